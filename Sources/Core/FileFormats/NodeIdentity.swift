import SuanpanClearingModel
import SuanpanWire

/// Which node a data directory belongs to. An empty directory gets an identity only from `cluster init`, or with a
/// new incarnation. So a node never takes an empty new disk for its old one.
public struct NodeIdentity: Hashable, Sendable {
    public var cluster: ClusterID
    public var replica: ReplicaID

    package init(cluster: ClusterID, replica: ReplicaID) {
        self.cluster = cluster
        self.replica = replica
    }

    /// The bytes of the identity file (`FileName.identity`) for a directory that no node has used yet.
    package var encoded: [UInt8] { identityFile(generation: 0, version: .first) }

    /// Reads an identity file. Returns `nil` if both copies in the file are damaged.
    package init?(_ bytes: [UInt8]) {
        guard let file = bytes.withUnsafeBytes({ FileHeader(identityFile: $0) }) else { return nil }
        self = file.owner
    }

    /// The bytes of the identity file: two copies of the same block, with the last generation. A program that does not
    /// know `version` does not start on the directory.
    package func identityFile(generation: UInt64, version: ClusterVersion) -> [UInt8] {
        var header = FileHeader(magic: FileFormat.identityMagic, version: version, owner: self, number: generation)
        header.isTailZeroed = true
        return header.encoded() + header.encoded()
    }

    @inlinable
    public func encode(into writer: inout some ByteSink & ~Copyable) {
        writer.cluster(cluster)
        writer.id(replica.node)
        writer.id(replica.incarnation)
    }

    package init(_ bytes: UnsafeRawBufferPointer, _ offset: Int) {
        cluster = ClusterID(bytes, offset)
        replica = ReplicaID(node: FileFormat.id(bytes, offset + 16), incarnation: FileFormat.id(bytes, offset + 20))
    }
}

/// The first block of a segment, and each of the two blocks of the identity file.
package struct FileHeader {
    package static let bytes = 4_096

    /// `FileFormat.segmentMagic` or `FileFormat.identityMagic`.
    package var magic: UInt64
    package var version: ClusterVersion
    package var owner: NodeIdentity
    /// The number of the segment, or the last generation.
    package var number: UInt64
    /// The size of the segment in bytes. 0 in the identity file.
    package var size: Int
    /// Only in the identity file: whether the last generation began with nothing but zeros behind the end of the log.
    /// Release 0.1.0 leaves a torn tail where it is, and clears this flag before it writes.
    package var isTailZeroed = false

    package init(magic: UInt64, version: ClusterVersion, owner: NodeIdentity, number: UInt64, size: Int = 0) {
        self.magic = magic
        self.version = version
        self.owner = owner
        self.number = number
        self.size = size
    }

    package func encoded() -> [UInt8] {
        var writer = WireWriter(reserving: Self.bytes)
        writer.u64(magic)
        writer.u32(UInt32(version.rawValue))
        writer.u32(magic == FileFormat.segmentMagic ? UInt32(FileFormat.alignment) : 0)
        owner.encode(into: &writer)
        writer.u64(number)
        writer.u64(UInt64(size))
        writer.u32(isTailZeroed ? 1 : 0)
        writer.u32(writer.checksum(from: 0))
        writer.zeros(Self.bytes - writer.count)
        return writer.bytes
    }
}

extension FileHeader {
    /// Reads a header. Returns `nil` if the header is damaged.
    package init?(_ bytes: UnsafeRawBufferPointer, magic: UInt64) {
        guard bytes.count >= 64, FileFormat.load(bytes, 0, UInt64.self) == magic,
            FileFormat.isIntact(FileFormat.slice(bytes, 0, 64))
        else { return nil }
        self.magic = magic
        version = FileFormat.version(in: bytes)
        owner = NodeIdentity(bytes, 16)
        number = FileFormat.load(bytes, 40)
        size = Int(truncatingIfNeeded: FileFormat.load(bytes, 48, UInt64.self))
        isTailZeroed = FileFormat.load(bytes, 56, UInt32.self) & 1 != 0
    }

    /// Reads the first undamaged copy in an identity file.
    package init?(identityFile bytes: UnsafeRawBufferPointer) {
        let magic = FileFormat.identityMagic
        let second = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(Self.bytes))
        guard let header = FileHeader(bytes, magic: magic) ?? FileHeader(second, magic: magic) else { return nil }
        self = header
    }
}
