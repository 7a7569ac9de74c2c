import SuanpanClearingModel

/// Payments that were sent for the first time in the liveness phase, and how many were accepted.
package struct NewWork {
    private var sent: [Int]
    private var accepted: [Int]
    /// How the other payments of each shard ended.
    private var rejections: [Set<String>]

    package init(shards: Int) {
        sent = Array(repeating: 0, count: shards + 1)
        accepted = sent
        rejections = Array(repeating: [], count: shards + 1)
    }

    package mutating func sent(to shard: ShardID) { sent[Int(shard.rawValue)] += 1 }

    /// A request from this phase was answered.
    package mutating func answered(_ decision: Decision) {
        guard decision.status == .decided, let outcome = decision.outcome else { return }
        let shard = Int(decision.shard.rawValue)
        if outcome == .accepted { accepted[shard] += 1 } else { rejections[shard].insert("\(outcome)") }
    }

    /// The shards that accepted none of their new payments. Empty if everything works.
    package var missing: [String] {
        sent.indices.filter { sent[$0] >= Self.enough && accepted[$0] == 0 }.map {
            "shard \($0) accepted none of \(sent[$0]) new payments" + rejections[$0].sorted().map { ", \($0)" }.joined()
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
