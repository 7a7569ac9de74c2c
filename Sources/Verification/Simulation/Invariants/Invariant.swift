/// A rule of the system, with the number of its checks. Each rule has its own file with the same name.
///
/// A check returns a description of the violation, or `nil`.
protocol Invariant {
    /// The rule in one sentence, with its source.
    static var rule: String { get }
    var tally: Tally { get }
}

/// How often a rule was checked, and how often the result was not certain.
struct Tally {
    var checks: UInt64 = 0
    var unknown: UInt64 = 0
}

extension Invariant {
    static var name: String { "\(Self.self)" }
    var coverage: Coverage.Row { Coverage.Row(invariant: Self.name, checks: tally.checks, unknown: tally.unknown) }
}
