import SuanpanClearingModel

/// A vote waits behind everything that its node has given to the link before.
struct ShortQueues: Invariant {
    static let rule =
        "while faults stay, what a node has given to the link to a peer leaves within 3 s, plus the time for one frame"
    private(set) var tally = Tally()

    /// - Parameters:
    ///   - wait: how long the link needs for what waits in the sender's socket, in microseconds.
    ///   - largestFrame: how long it needs for the largest frame among that. One frame of any size must pass.
    mutating func holds(wait: UInt64, largestFrame: UInt64, from: NodeID, to: NodeID) -> String? {
        tally.checks += 1
        guard wait > 3_000_000 + largestFrame else { return nil }
        return "what node \(from) sends to node \(to) now waits for \(wait) µs"
    }
}
