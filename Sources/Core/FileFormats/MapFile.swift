import ClearingModel
import Wire

/// The file `map` of a data directory: the newest cluster map that the node knows. It has two equal halves, so that one
/// damaged block loses nothing. docs/reference/log.md describes the bytes.
package struct MapFile: Hashable, Sendable {
    /// No file is larger.
    package static let maximumBytes = 2 * (Limits.maximumSectionBytes + Layout.alignment)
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
        writer.u32(NodeLog.formatVersion)
        writer.u32(isPrepared ? 1 : 0)
        writer.u32(UInt32(body.count))
        writer.bytes += body.bytes
        writer.u32(writer.checksum(from: 0))
        writer.zeros((Layout.alignment - writer.count % Layout.alignment) % Layout.alignment)
        return writer.bytes + writer.bytes
    }

    /// Reads the first undamaged half. `nil` if there is none, or it has another format version.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        let half = bytes.count / 2
        guard let file = Self.read(Layout.slice(bytes, 0, half)) ?? Self.read(Layout.slice(bytes, half, half))
        else { return nil }
        self = file
    }

    private static func read(_ bytes: UnsafeRawBufferPointer) -> MapFile? {
        var reader = WireReader(bytes)
        guard (try? reader.u64()) == magic, (try? reader.u32()) == NodeLog.formatVersion,
            let flag = try? reader.u32(), let length = try? reader.u32(), let body = try? reader.raw(Int(length)),
            (try? reader.u32()) == crc32c(Layout.slice(bytes, 0, 20 + body.count)),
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

/// Reads and replaces the small files of a data directory. Like the log, it only emits disk operations.
package final class SmallFiles {
    /// Between the ids of the log's operations and those of the runs.
    private static let ids: Range<UInt64> = 1 << 62..<1 << 63

    private var operations: [DiskOperation] = []
    private var waiting: [UInt64: (DiskCompletion.Result) -> Void] = [:]
    private var nextID = ids.lowerBound

    package init() {}

    package var isIdle: Bool { waiting.isEmpty }

    package func drain(to ops: inout [DiskOperation]) {
        guard !operations.isEmpty else { return }
        ops += operations
        operations = []
    }

    /// Takes the result of an operation. Returns `false` if the operation is somebody else's.
    package func complete(_ completion: DiskCompletion) -> Bool {
        guard Self.ids.contains(completion.id) else { return false }
        waiting.removeValue(forKey: completion.id)?(completion.result)
        return true
    }

    package func perform(_ kind: DiskOperation.Kind, then: @escaping (DiskCompletion.Result) -> Void) {
        waiting[nextID] = then
        operations.append(DiskOperation(id: nextID, lane: .background, kind: kind))
        nextID += 1
    }

    /// Replaces a file as a whole. `then` gets `nil` when the new content is durable.
    package func replace(
        _ file: FileName, through temporary: FileName, with bytes: [UInt8], then: @escaping (DiskError?) -> Void
    ) {
        let steps: [DiskOperation.Kind] = [
            .remove(temporary), .open(temporary, create: true), .write(temporary, offset: 0, [Slab(bytes)]),
            .sync(temporary), .close(temporary), .rename(from: temporary, to: file), .syncDirectory,
        ]
        perform(steps[...], then: then)
    }

    private func perform(_ steps: ArraySlice<DiskOperation.Kind>, then: @escaping (DiskError?) -> Void) {
        guard let step = steps.first else { return then(nil) }
        perform(step) { [unowned self] result in
            if case .failed(let error) = result { then(error) } else { perform(steps.dropFirst(), then: then) }
        }
    }
}
