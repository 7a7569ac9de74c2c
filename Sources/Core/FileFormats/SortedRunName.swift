import SuanpanClearingModel
import SuanpanWire

/// Names a sorted run. Its bytes follow from the log alone, so runs of one name are equal on all replicas.
package struct SortedRunName: Hashable, Sendable {
    package var kind: SortedRunKind
    package var shard: ShardID
    package var ordinals: Range<Ordinal>
    /// The digest of the index at the end of the sorted run. An unsafe recovery can give ordinals again, but not this.
    package var digest: UInt64
    /// The version of the entry with its last ordinal. The whole layout follows from it. So a repair cannot mix blocks
    /// of two layouts: their checksums cover the name.
    package var version: ClusterVersion

    package init(
        _ kind: SortedRunKind, _ shard: ShardID, _ ordinals: Range<Ordinal>, digest: UInt64, version: ClusterVersion
    ) {
        self.kind = kind
        self.shard = shard
        self.ordinals = ordinals
        self.digest = digest
        self.version = version
    }

    package var from: Ordinal { ordinals.lowerBound }
    package var to: Ordinal { ordinals.upperBound }
    package var span: Int { Int(to.rawValue - from.rawValue) }
}

extension SortedRunName: WireValue {
    package func encode(into writer: inout WireWriter) {
        writer.u8(kind.rawValue)
        writer.id(shard)
        writer.id(from)
        writer.id(to)
        writer.u64(digest)
        writer.id(version)
    }

    package init(decoding reader: inout WireReader) throws(WireError) {
        var kind = SortedRunKind.ids
        try reader.field(&kind, "run kind")
        let shard: ShardID = try reader.id()
        let from: Ordinal = try reader.id()
        let to: Ordinal = try reader.id()
        guard from < to, to.rawValue <= Ordinal.count else { throw .invalid(field: "run range", value: to.rawValue) }
        self.init(kind, shard, from..<to, digest: try reader.u64(), version: try reader.id())
        guard version.isKnown else { throw .invalid(field: "run version", value: UInt64(version.rawValue)) }
    }
}
