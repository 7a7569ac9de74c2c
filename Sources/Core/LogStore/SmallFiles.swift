import SuanpanFileFormats
import SuanpanWire

/// Reads and replaces the small files of a data directory. Like the log, it only emits disk operations.
package final class SmallFiles {
    /// Between the ids of the log's operations and those of the sorted runs.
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

    /// Replaces the file `map`. With `beginsEpoch`, the file `epoch` gets the map first.
    package func store(_ file: MapFile, beginsEpoch: Bool, then: @escaping (DiskError?) -> Void) {
        guard beginsEpoch else { return replace(.map, through: .mapTemporary, with: file.encoded, then: then) }
        replace(.epoch, through: .mapTemporary, with: file.encoded) { [unowned self] error in
            if let error { then(error) } else { store(file, beginsEpoch: false, then: then) }
        }
    }

    private func perform(_ steps: ArraySlice<DiskOperation.Kind>, then: @escaping (DiskError?) -> Void) {
        guard let step = steps.first else { return then(nil) }
        perform(step) { [unowned self] result in
            if case .failed(let error) = result { then(error) } else { perform(steps.dropFirst(), then: then) }
        }
    }
}
