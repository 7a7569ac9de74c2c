import ArgumentParser
import SuanpanWorkload

/// A duration on the command line, as in `200ms`, `5s`, `2m` or `1h`.
struct DurationOption: ExpressibleByArgument, CustomStringConvertible, Comparable {
    let seconds: Double
    /// The duration as the user typed it.
    let description: String

    init(seconds: Int) {
        self.seconds = Double(seconds)
        description = "\(seconds)s"
    }

    init?(argument: String) {
        guard let seconds = LoadPlan.seconds(argument) else { return nil }
        self.seconds = seconds
        description = argument
    }

    /// The allowed range for a command's timeout.
    static let timeouts = DurationOption(argument: "1ms")!...DurationOption(argument: "24h")!
    /// Like `timeouts`, but zero is allowed too.
    static let waits = DurationOption(seconds: 0)...timeouts.upperBound
    /// The allowed range for the time that a bank has to respond to an authorisation request.
    static let responseTimeouts = DurationOption(argument: "100ms")!...DurationOption(argument: "10m")!

    static func < (a: Self, b: Self) -> Bool { a.seconds < b.seconds }
    static func == (a: Self, b: Self) -> Bool { a.seconds == b.seconds }

    var duration: Duration { .seconds(seconds) }
    /// Rounded up.
    var wholeSeconds: Int { Int(seconds.rounded(.up)) }
    var defaultValueDescription: String { description }
}
