import ClearingModel
import Wire

/// Which node a data directory belongs to. An empty directory gets an identity only from `cluster init`, or with a
/// new incarnation. So a node never takes an empty new disk for its old one.
package struct NodeIdentity: Hashable, Sendable {
    package var cluster: ClusterID
    package var replica: ReplicaID

    package init(cluster: ClusterID, replica: ReplicaID) {
        self.cluster = cluster
        self.replica = replica
    }

    /// The bytes of the identity file (`FileName.identity`) for a directory that no node has used yet.
    package var encoded: [UInt8] { identityFile(generation: 0) }

    /// Reads an identity file. Returns `nil` if both copies in the file are damaged.
    package init?(_ bytes: [UInt8]) {
        guard let file = bytes.withUnsafeBytes({ FileHeader(identityFile: $0) }) else { return nil }
        self = file.owner
    }

    /// The replica that an identity file names; `nil` if both copies in the file are damaged.
    ///
    /// - Throws: if the file is of another cluster, node or format version.
    package static func replica(
        in bytes: UnsafeRawBufferPointer, cluster: ClusterID, node: NodeID
    ) throws(RecoveryError) -> ReplicaID? {
        guard let header = FileHeader(identityFile: bytes) else { return nil }
        let replica = ReplicaID(node: node, incarnation: header.owner.replica.incarnation)
        try NodeIdentity(cluster: cluster, replica: replica).check(header, of: .identity)
        return replica
    }

    /// The bytes of the identity file: two copies of the same block, with the last generation.
    func identityFile(generation: UInt64) -> [UInt8] {
        let block = FileHeader(magic: Layout.identityMagic, owner: self, number: generation).encoded()
        return block + block
    }

    /// Refuses a file of another cluster, node, incarnation or format version.
    func check(_ header: FileHeader, of file: FileName) throws(RecoveryError) {
        let found = header.owner
        if header.version != NodeLog.formatVersion { throw .unsupportedVersion(header.version, file: file) }
        if found.cluster != cluster { throw .foreignCluster(found: found.cluster, configured: cluster, file: file) }
        if found.replica.node != replica.node {
            throw .otherNode(found: found.replica.node, configured: replica.node, file: file)
        }
        if found.replica.incarnation != replica.incarnation {
            throw .otherIncarnation(found: found.replica.incarnation, configured: replica.incarnation, file: file)
        }
    }

    func encode(into writer: inout some ByteSink & ~Copyable) {
        writer.cluster(cluster)
        writer.id(replica.node)
        writer.id(replica.incarnation)
    }

    init(_ bytes: UnsafeRawBufferPointer, _ offset: Int) {
        cluster = ClusterID(bytes, offset)
        replica = ReplicaID(node: Layout.id(bytes, offset + 16), incarnation: Layout.id(bytes, offset + 20))
    }
}

/// The first block of a segment, and each of the two blocks of the identity file.
struct FileHeader {
    static let bytes = 4_096

    /// `Layout.segmentMagic` or `Layout.identityMagic`.
    var magic: UInt64
    var version = NodeLog.formatVersion
    var owner: NodeIdentity
    /// The number of the segment, or the last generation.
    var number: UInt64
    /// The size of the segment in bytes. 0 in the identity file.
    var size = 0

    func encoded() -> [UInt8] {
        var writer = WireWriter(reserving: Self.bytes)
        writer.u64(magic)
        writer.u32(version)
        writer.u32(magic == Layout.segmentMagic ? UInt32(Layout.alignment) : 0)
        owner.encode(into: &writer)
        writer.u64(number)
        writer.u64(UInt64(size))
        writer.u32(0)
        writer.u32(writer.checksum(from: 0))
        writer.zeros(Self.bytes - writer.count)
        return writer.bytes
    }
}

extension FileHeader {
    /// Reads a header. Returns `nil` if the header is damaged.
    init?(_ bytes: UnsafeRawBufferPointer, magic: UInt64) {
        guard bytes.count >= 64, Layout.load(bytes, 0, UInt64.self) == magic,
            Layout.isIntact(Layout.slice(bytes, 0, 64))
        else { return nil }
        self.magic = magic
        version = Layout.load(bytes, 8)
        owner = NodeIdentity(bytes, 16)
        number = Layout.load(bytes, 40)
        size = Int(truncatingIfNeeded: Layout.load(bytes, 48, UInt64.self))
    }

    /// Reads the first undamaged copy in an identity file.
    init?(identityFile bytes: UnsafeRawBufferPointer) {
        let magic = Layout.identityMagic
        let second = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(Self.bytes))
        guard let header = FileHeader(bytes, magic: magic) ?? FileHeader(second, magic: magic) else { return nil }
        self = header
    }
}
