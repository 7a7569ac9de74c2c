import SuanpanClearingModel
import SuanpanWire

/// Where a subscriber continues: the first payment of each shard that it has not received.
///
/// As text it is `CLUSTER:NUMBER.NUMBER.…`, with a number for each shard. `now` in place of a number means that only
/// later payments of the shard are wanted. After a disaster recovery a number is `EPOCH-NUMBER`.
public struct FeedCursor: Hashable, Sendable, CustomStringConvertible {
    package let cluster: ClusterID
    private var next: [Ordinal]
    private var epochs: [EpochID]

    /// The same position in every shard: `zero` = from the start, `Subscribe.now` = only what is decided later.
    package init(_ topology: ClusterTopology, from next: Ordinal) {
        cluster = topology.cluster
        self.next = Array(repeating: next, count: topology.shardCount)
        epochs = Array(repeating: .initial, count: topology.shardCount)
    }

    /// Before the oldest payment that the cluster keeps.
    public static func start(of topology: ClusterTopology) -> FeedCursor { FeedCursor(topology, from: .zero) }

    /// After the last payment, at the time of the subscription.
    public static func now(of topology: ClusterTopology) -> FeedCursor { FeedCursor(topology, from: Subscribe.now) }

    /// The number of shards that the cursor knows.
    package var shardCount: Int { next.count }

    /// For a shard that the cursor does not know, the start.
    package subscript(shard: ShardID) -> Ordinal {
        get { next.indices.contains(Int(shard.rawValue) - 1) ? next[Int(shard.rawValue) - 1] : .zero }
        set { if next.indices.contains(Int(shard.rawValue) - 1) { next[Int(shard.rawValue) - 1] = newValue } }
    }

    /// Moves the cursor past what was received. Keep it together with what you have booked.
    package mutating func pass(_ part: NotificationBatch) { set(part.shard, to: part.next, in: part.epochID) }

    /// For a position that the same client has just been told. A cursor that is stored needs the epoch's id.
    package mutating func set(_ shard: ShardID, to ordinal: Ordinal, in epoch: Epoch) {
        set(shard, to: ordinal, in: EpochID(epoch, random: 0))
    }

    package mutating func set(_ shard: ShardID, to ordinal: Ordinal, in epoch: EpochID) {
        guard next.indices.contains(Int(shard.rawValue) - 1) else { return }
        next[Int(shard.rawValue) - 1] = ordinal
        epochs[Int(shard.rawValue) - 1] = epoch
    }

    /// The epoch in which a shard has given its number.
    package func epochID(of shard: ShardID) -> EpochID {
        epochs.indices.contains(Int(shard.rawValue) - 1) ? epochs[Int(shard.rawValue) - 1] : .initial
    }

    package func epoch(of shard: ShardID) -> Epoch { epochID(of: shard).number }

    /// The text form, to store.
    public var description: String {
        let numbers = zip(epochs, next).map { $1 == Subscribe.now ? "now" : $0 == .initial ? "\($1)" : "\($0)-\($1)" }
        return "\(cluster):" + numbers.joined(separator: ".")
    }

    /// Reads the text form; `nil` if the text is no cursor.
    public init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let cluster = ClusterID(String(parts[0])) else { return nil }
        self.cluster = cluster
        next = []
        epochs = []
        for number in parts[1].split(separator: ".", omittingEmptySubsequences: false) {
            let halves = number.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
            guard let epoch = halves.count == 1 ? EpochID.initial : EpochID(halves[0]),
                let ordinal = number == "now" ? Subscribe.now.rawValue : UInt64(halves[halves.count - 1]),
                number == "now" || ordinal <= Ordinal.count
            else { return nil }
            next.append(Ordinal(ordinal))
            epochs.append(epoch)
        }
    }
}

/// What a subscription has received from one shard.
package struct NotificationBatch: Sendable {
    package var shard: ShardID
    /// In the order of the shard's log. Often empty: then the subscriber only learns how far the node has looked.
    package var lines: [PaymentNotification]
    /// Everything below this ordinal has been delivered.
    package var next: Ordinal
    /// Payments below `next` may be missing, because the cluster no longer keeps their day.
    package var isExpired: Bool
    /// The epoch of `next`.
    package var epochID: EpochID
    package var epoch: Epoch { epochID.number }
    /// See `FeedFrame.lostAfter`.
    package var lostAfter: WallTime?

    package init(
        shard: ShardID, lines: [PaymentNotification], next: Ordinal, isExpired: Bool, epoch: EpochID = .initial,
        lostAfter: WallTime? = nil
    ) {
        epochID = epoch
        self.lostAfter = lostAfter
        self.shard = shard
        self.lines = lines
        self.next = next
        self.isExpired = isExpired
    }
}

package enum FeedEvent: Sendable {
    case received(NotificationBatch)
    /// The subscription has ended. It would be refused again.
    case refused(Refusal)
}

/// One shard of a subscription: its cursor, and the replica that serves it.
struct FeedStream {
    /// The subscription request, which contains the cursor.
    var subscription: Subscribe
    var identity: Int
    var token: UInt64
    /// The connection that carries the feed; `nil` while the client looks for a replica.
    var connection: Int?
    /// The replica to try next, as a position in the shard's list.
    var replica = 0
    /// The leader that a refusal has named, as a position in `ClientCore.nodes`. It is tried before `replica`.
    var leader: Int?
    /// Failed attempts in a row.
    var failures = 0
    var retryAt: MonotonicTime
    /// Each attempt has its own number. So frames of an earlier one are not mistaken for frames of the present one.
    var attempt: UInt64 = 0
    var subscribedAt = MonotonicTime(0)
    var isOver = false
}
