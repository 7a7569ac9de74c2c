import SuanpanClearingModel

/// The latency and the bandwidth of one direction of a link.
package struct Pace: Sendable {
    var milliseconds: UInt64
    var bytesPerSecond: Int

    package init(milliseconds: UInt64 = 0, bytesPerSecond: Int = 1 << 40) {
        self.milliseconds = milliseconds
        self.bytesPerSecond = bytesPerSecond
    }
}

/// The bytes in one direction of a slow connection.
struct SlowPipe {
    var unsent: [UInt8] = []
    private var underWay: [(due: MonotonicTime, bytes: [UInt8])] = []

    var isEmpty: Bool { unsent.isEmpty && underWay.isEmpty }

    /// Sends as much as the pace allows in a step, and returns what has arrived by its end.
    mutating func advance(by step: MonotonicTime.Span, to now: MonotonicTime, _ pace: Pace) -> [UInt8] {
        let sent = Array(unsent.prefix(pace.bytesPerSecond * Int(step.milliseconds) / 1_000))
        unsent.removeFirst(sent.count)
        if !sent.isEmpty { underWay.append((now + .milliseconds(pace.milliseconds), sent)) }
        let arrived = underWay.prefix { $0.due <= now }
        underWay.removeFirst(arrived.count)
        return arrived.flatMap(\.bytes)
    }
}
