/// Maps each slot to a shard. The map never changes. The largest participants are pinned: each has its own entry.
///
/// Only `route` decides which shard gets a transaction. Today all transactions of a participant go to one shard. A
/// later version may split the largest participants over several shards, so other code must not assume one shard.
public struct SlotMap: Hashable, Sendable {
    /// The number of slots, which never changes.
    public static let slotCount = 4096

    /// The shard of each slot.
    public private(set) var shards: [ShardID]
    /// The pinned participants, in ascending order of ids.
    public private(set) var pins: [Pin]
    /// The participants of `pins`, in the same order.
    @usableFromInline let pinned: ParticipantSet

    public struct Pin: Hashable, Sendable {
        /// A direct participant. Those that it sponsors go with it.
        public var participant: ParticipantID
        public var shard: ShardID
        public init(participant: ParticipantID, shard: ShardID) {
            self.participant = participant
            self.shard = shard
        }
    }

    /// Distributes the slots over shards 1 to `shardCount`, so that all have about the same load, pins included.
    ///
    /// - Parameters:
    ///   - largest: participants to pin, with their share of all debits (0 to 1), largest first.
    public init(shardCount: Int, largest: [(participant: ParticipantID, share: Double)] = []) {
        precondition(shardCount >= 1 && shardCount <= Limits.maximumShards, "shards: 1 to \(Limits.maximumShards)")
        var load = [Double](repeating: 0, count: shardCount)
        var pins: [Pin] = []
        var rest = 1.0
        for (participant, share) in largest {
            // The next largest participant goes to the shard with the least load (longest-processing-time rule).
            let target = load.indices.min { (load[$0], $0) < (load[$1], $1) }!
            load[target] += share
            rest -= share
            pins.append(Pin(participant: participant, shard: ShardID(UInt16(target + 1))))
        }
        // The other participants spread evenly over the slots, so every slot adds the same load.
        let perSlot = max(rest, 0.001) / Double(Self.slotCount)
        shards = (0..<Self.slotCount).map { _ in
            let target = load.indices.min { (load[$0], $0) < (load[$1], $1) }!
            load[target] += perSlot
            return ShardID(UInt16(target + 1))
        }
        self.pins = pins.sorted { $0.participant < $1.participant }
        pinned = ParticipantSet(self.pins.map(\.participant))
        precondition(pinned.members.count == pins.count, "a participant is pinned once")
    }

    /// Builds a map from stored parts. `nil` if the number of slots, a shard, a pin or the order of the pins is wrong.
    public init?(shards: [ShardID], pins: [Pin], shardCount: Int) {
        let valid = { (s: ShardID) in !s.isDirectory && Int(s.rawValue) <= shardCount }
        guard shards.count == Self.slotCount, shards.allSatisfy(valid),
            pins.allSatisfy({ valid($0.shard) && $0.participant.sponsor == nil }),
            zip(pins, pins.dropFirst()).allSatisfy({ $0.participant < $1.participant })
        else { return nil }
        self.shards = shards
        self.pins = pins
        pinned = ParticipantSet(pins.map(\.participant))
    }

    /// The shard that decides the transactions of this debtor with this sequence. For an indirect participant it is the
    /// shard of the sponsor, because both pay with the sponsor's money.
    @inlinable
    public func route(_ participant: ParticipantID, sequence: UInt64) -> ShardID {
        let participant = participant.direct
        if let position = pinned.position(of: participant) { return pins[position].shard }
        return shards[Self.slot(of: participant)]
    }

    @inlinable public func route(_ id: TransactionID) -> ShardID { route(id.debtor, sequence: id.sequence) }

    /// The shard that holds the position to which credits of `participant` go.
    @inlinable public func home(of participant: ParticipantID) -> ShardID { route(participant, sequence: 0) }

    /// The slot of a direct participant that is not pinned: the top 12 bits of a multiplicative hash (Knuth, TAOCP 3,
    /// §6.4).
    @inlinable
    public static func slot(of participant: ParticipantID) -> Int {
        Int(truncatingIfNeeded: (UInt64(participant.rawValue) &* 0x9E37_79B9_7F4A_7C15) >> 52)
    }
}
