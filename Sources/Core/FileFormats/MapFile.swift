import SuanpanClearingModel
import SuanpanWire

/// The file `map` of a data directory: the newest cluster map that the node knows. It has two equal halves, so that one
/// damaged block loses nothing. docs/reference/log.md describes the bytes.
package struct MapFile: Hashable, Sendable {
    /// No file is larger.
    package static let maximumBytes = 2 * (Limits.maximumSectionBytes + FileFormat.alignment)
    private static let magic: UInt64 = 0x3150_414D_4E41_5553  // "SUANMAP1"

    package var map: ClusterMap
    /// Whether `cluster init` has stored the map on a node that has no incarnation yet.
    package var isPrepared: Bool

    package init(_ map: ClusterMap, isPrepared: Bool = false) {
        self.map = map
        self.isPrepared = isPrepared
    }

    package var encoded: [UInt8] {
        var body = WireWriter()
        body.version = map.activeVersion
        map.encode(into: &body)
        var writer = WireWriter()
        writer.u64(Self.magic)
        writer.u32(UInt32(map.activeVersion.rawValue))
        writer.u32(isPrepared ? 1 : 0)
        writer.u32(UInt32(body.count))
        writer.bytes += body.bytes
        writer.u32(writer.checksum(from: 0))
        writer.zeros((FileFormat.alignment - writer.count % FileFormat.alignment) % FileFormat.alignment)
        return writer.bytes + writer.bytes
    }

    /// Reads the first undamaged half. `nil` if there is none, or its version is unknown.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        guard let (version, flag, body) = Self.intactHalf(of: bytes), version.isKnown,
            let map = try? ClusterMap.decode(body, version: version)
        else { return nil }
        self.init(map, isPrepared: flag == 1)
    }

    /// The version that a node must know to use this file; `nil` if the file is damaged.
    package static func neededVersion(_ bytes: UnsafeRawBufferPointer) -> ClusterVersion? {
        MapFile(bytes)?.map.requiredVersion ?? intactHalf(of: bytes)?.version
    }

    private static func intactHalf(
        of bytes: UnsafeRawBufferPointer
    ) -> (version: ClusterVersion, flag: UInt32, body: UnsafeRawBufferPointer)? {
        let size = bytes.count / 2
        for half in [FileFormat.slice(bytes, 0, size), FileFormat.slice(bytes, size, size)] {
            var reader = WireReader(half)
            guard (try? reader.u64()) == magic, let version = try? reader.u32(), let flag = try? reader.u32(),
                let length = try? reader.u32(), let body = try? reader.raw(Int(length)),
                (try? reader.u32()) == crc32c(FileFormat.slice(half, 0, 20 + body.count))
            else { continue }
            return (ClusterVersion(field: version), flag, body)
        }
        return nil
    }
}

extension ClusterMap {
    /// Whether an entry of the directory has room for it.
    package var fitsEntry: Bool {
        var writer = WireWriter()
        encode(into: &writer)
        return writer.count <= Limits.maximumSectionBytes - 8
    }
}
