import SuanpanClearingModel

/// A vote waits behind everything that its node has given to the link before.
struct ShortQueues: Invariant {
    static let rule = "while faults stay, what a node has given to the link to a peer leaves within 3 s"
    private(set) var tally = Tally()

    /// - Parameter wait: how long the link needs for what waits in the sender's socket, in microseconds.
    mutating func holds(wait: UInt64, from: NodeID, to: NodeID) -> String? {
        tally.checks += 1
        return wait > 3_000_000 ? "what node \(from) sends to node \(to) now waits for \(wait) µs" : nil
    }
}
