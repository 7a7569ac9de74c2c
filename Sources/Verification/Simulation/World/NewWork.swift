import SuanpanClearingModel

/// Payments that were sent for the first time in the liveness phase, and how many were accepted.
package struct NewWork {
    private var sent: [Int]
    private var accepted: [Int]

    package init(shards: Int) {
        sent = Array(repeating: 0, count: shards + 1)
        accepted = sent
    }

    package mutating func sent(to shard: ShardID) { sent[Int(shard.rawValue)] += 1 }

    /// A request from this phase was answered.
    package mutating func answered(_ decision: Decision) {
        if decision.status == .decided, decision.outcome == .accepted { accepted[Int(decision.shard.rawValue)] += 1 }
    }

    /// The shards that accepted none of their new payments. Empty if everything works.
    package var missing: [String] {
        sent.indices.filter { sent[$0] >= Self.enough && accepted[$0] == 0 }.map {
            "shard \($0) accepted none of \(sent[$0]) new payments"
        }
    }

    /// Whether every shard has got enough new payments, and has accepted one.
    package var isDone: Bool { sent.indices.dropFirst().allSatisfy { sent[$0] >= Self.enough && accepted[$0] > 0 } }

    /// At least one of this many new payments must be accepted. Only few payments are wrong on purpose.
    private static let enough = 10

    /// The factor by which to increase a world's rate, so that most shards get enough new payments in this time.
    static func surge(_ parameters: WorldParameters, seconds: UInt64) -> UInt64 {
        let wanted = UInt64(3 * enough * parameters.shards)
        let usual = max(1, seconds * UInt64(parameters.rate))
        return (wanted + usual - 1) / usual
    }
}
