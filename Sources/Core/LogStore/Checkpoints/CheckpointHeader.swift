import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanRaft
import SuanpanWire

/// The first block of a checkpoint file. The sections follow, each at a multiple of 4 KiB.
struct CheckpointHeader {
    static let bytes = 4_096
    static let maximumSections = 8
    static let membershipOffset = 256
    private static let chainOffset = bytes - 12

    struct Section {
        var offset: UInt64
        var length: UInt64
        var checksum: UInt32
    }

    /// Returns the layout of sections that have these lengths.
    static func layout(_ lengths: [UInt64]) -> [Section] {
        precondition(lengths.count <= maximumSections, "a checkpoint has at most \(maximumSections) sections")
        var offset = UInt64(bytes)
        return lengths.map { length in
            defer { offset += UInt64(FileFormat.aligned(Int(length))) }
            return Section(offset: offset, length: length, checksum: 0)
        }
    }

    var info: CheckpointInfo
    var sections: [Section]
    /// The version of the state.
    var version: ClusterVersion

    func encoded(cluster: ClusterID) -> Slab {
        var writer = WireWriter(reserving: Self.bytes)
        writer.u64(FileFormat.checkpointMagic)
        writer.u32(UInt32(version.rawValue))
        writer.u32(UInt32(info.shard.rawValue))
        writer.cluster(cluster)
        writer.id(info.index)
        writer.id(info.term)
        writer.u64(info.isSnapshot ? 1 : 0)
        writer.u32(UInt32(sections.count))
        var membership = WireWriter()
        info.membership.encode(into: &membership)
        writer.u32(UInt32(membership.count))
        for section in sections {
            writer.u64(section.offset)
            writer.u64(section.length)
            writer.u32(section.checksum)
            writer.u32(0)
        }
        writer.zeros(Self.membershipOffset - writer.count)
        membership.bytes.withUnsafeBytes { writer.raw($0) }
        writer.zeros(Self.chainOffset - writer.count)
        writer.u64(info.chain)
        writer.u32(writer.checksum(from: 0))
        return Slab(writer)
    }
}

extension CheckpointHeader {
    init(info: CheckpointInfo, content: [[Slab]], version: ClusterVersion) {
        self.version = version
        self.info = info
        sections = Self.layout(content.map { UInt64($0.reduce(0) { $0 + $1.count }) })
        for (at, slabs) in content.enumerated() {
            sections[at].checksum = slabs.reduce(0) { crc32c($1.bytes, from: $0) }
        }
    }

    /// The version of a header, also an unknown one; `nil` if the header is damaged.
    static func version(in bytes: UnsafeRawBufferPointer) -> ClusterVersion? {
        guard bytes.count == Self.bytes, FileFormat.load(bytes, 0, UInt64.self) == FileFormat.checkpointMagic,
            FileFormat.isIntact(bytes)
        else { return nil }
        return FileFormat.version(in: bytes)
    }

    /// Reads a header. Returns `nil` if the header is damaged or belongs to another checkpoint.
    init?(_ bytes: UnsafeRawBufferPointer, cluster: ClusterID, shard: ShardID, index: LogIndex) {
        guard let version = Self.version(in: bytes), version.isKnown,
            FileFormat.load(bytes, 12, UInt32.self) == UInt32(shard.rawValue), ClusterID(bytes, 16) == cluster,
            FileFormat.load(bytes, 32, UInt64.self) == index.rawValue
        else { return nil }
        self.version = version
        let count = Int(FileFormat.load(bytes, 56, UInt32.self))
        let membershipLength = Int(FileFormat.load(bytes, 60, UInt32.self))
        guard count <= Self.maximumSections, membershipLength <= Self.chainOffset - Self.membershipOffset else {
            return nil
        }
        var reader = WireReader(FileFormat.slice(bytes, Self.membershipOffset, membershipLength))
        guard let membership = try? Membership(decoding: &reader) else { return nil }
        info = CheckpointInfo(
            shard: shard, index: index, term: FileFormat.id(bytes, 40), membership: membership,
            isSnapshot: FileFormat.load(bytes, 48, UInt64.self) & 1 == 1,
            chain: FileFormat.load(bytes, Self.chainOffset))
        sections = stride(from: 64, to: 64 + 24 * count, by: 24).map { at in
            Section(
                offset: FileFormat.load(bytes, at), length: FileFormat.load(bytes, at + 8),
                checksum: FileFormat.load(bytes, at + 16))
        }
    }
}
