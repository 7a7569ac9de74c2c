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
        map.encode(into: &body)
        var writer = WireWriter()
        writer.u64(Self.magic)
        writer.u32(FileFormat.formatVersion)
        writer.u32(isPrepared ? 1 : 0)
        writer.u32(UInt32(body.count))
        writer.bytes += body.bytes
        writer.u32(writer.checksum(from: 0))
        writer.zeros((FileFormat.alignment - writer.count % FileFormat.alignment) % FileFormat.alignment)
        return writer.bytes + writer.bytes
    }

    /// Reads the first undamaged half. `nil` if there is none, or it has another format version.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        let half = bytes.count / 2
        guard let file = Self.read(FileFormat.slice(bytes, 0, half)) ?? Self.read(FileFormat.slice(bytes, half, half))
        else { return nil }
        self = file
    }

    private static func read(_ bytes: UnsafeRawBufferPointer) -> MapFile? {
        var reader = WireReader(bytes)
        guard (try? reader.u64()) == magic, (try? reader.u32()) == FileFormat.formatVersion,
            let flag = try? reader.u32(), let length = try? reader.u32(), let body = try? reader.raw(Int(length)),
            (try? reader.u32()) == crc32c(FileFormat.slice(bytes, 0, 20 + body.count)),
            let map = try? ClusterMap.decode(body)
        else { return nil }
        return MapFile(map, isPrepared: flag == 1)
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
