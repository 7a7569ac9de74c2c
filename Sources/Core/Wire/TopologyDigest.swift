import SuanpanClearingModel

/// Everything in a map that never changes, except the cluster's id: one number for each key of the topology file.
///
/// These keys decide which shard gets an id, how an entry is applied, and which nodes vote first. Nodes that disagree
/// on one of them would build different ledgers from the same log. The placements are the first ones.
public struct TopologyDigest: WireValue, Hashable {
    /// In the order of the bytes. The placements also give `replicas`, and the room for participants.
    public enum Key: String, CaseIterable, Sendable {
        case shards, placements, pins, slots, zoneOffsetMinutes, nextDayOpens, previousDayCloses, retainedDays
        case bootstrapID

        /// The keys by which a client finds a payment's shard and day. Its file may differ in the others.
        public static let routing = allCases.filter { ![.placements, .retainedDays, .bootstrapID].contains($0) }
    }

    /// One for each key: its value, or the CRC-32C of a list.
    private var numbers: [UInt32]

    public init(_ map: ClusterMap) { self.init(map.fixed, bootstrapID: map.bootstrapID) }

    public init(_ topology: ClusterTopology, bootstrapID: UInt64 = 0) {
        func checksum<Item>(_ list: [Item], _ write: (Item, inout WireWriter) -> Void) -> UInt32 {
            var writer = WireWriter()
            for item in list { write(item, &writer) }
            return writer.checksum(from: 0)
        }
        numbers = Key.allCases.map { key -> UInt32 in
            switch key {
            case .shards: UInt32(topology.shardCount)
            case .placements: checksum(topology.placements) { $0.encode(into: &$1) }
            case .pins:
                checksum(topology.slots.pins) { pin, writer in
                    writer.id(pin.participant)
                    writer.id(pin.shard)
                }
            case .slots: checksum(topology.slots.shards) { $1.id($0) }
            case .zoneOffsetMinutes: UInt32(bitPattern: topology.calendar.zoneOffsetMinutes)
            case .nextDayOpens: UInt32(topology.calendar.nextDayOpens)
            case .previousDayCloses: UInt32(topology.calendar.previousDayCloses)
            case .retainedDays: UInt32(topology.retainedDays)
            case .bootstrapID: checksum([bootstrapID]) { $1.u64($0) }
            }
        }
    }

    /// Names the keys that differ, as in `'pins', 'slots'`; `nil` = none does.
    public func difference(from other: TopologyDigest, in compared: [Key] = Key.allCases) -> String? {
        let keys = zip(Key.allCases, zip(numbers, other.numbers)).filter { compared.contains($0) && $1.0 != $1.1 }
        return keys.isEmpty ? nil : keys.map { "'\($0.0.rawValue)'" }.joined(separator: ", ")
    }

    public func encode(into writer: inout WireWriter) {
        for number in numbers { writer.u32(number) }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        numbers = []
        for _ in Key.allCases { numbers.append(try reader.u32()) }
    }
}
