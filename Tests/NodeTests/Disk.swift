import SuanpanLogStore
import SuanpanNode
import SuanpanWire

/// Operations performed one after the other on real files.
final class Disk {
    let directory: DataDirectory
    let batches = Collector<DiskBatch>()
    let threads: DiskThreads
    private var next: UInt64 = 1

    init(_ path: String, gate: DiskGate? = nil) throws {
        directory = try DataDirectory(path: path)
        let batches = batches
        threads = DiskThreads(directory: directory, gate: gate) { batches.add($0) }
    }

    deinit { threads.stop() }

    /// Begins operations as one batch. `results` waits for them.
    func begin(_ kinds: [DiskOperation.Kind], lane: DiskOperation.Lane = .write) -> [DiskOperation] {
        let operations = kinds.map { kind in
            defer { next += 1 }
            return DiskOperation(id: next, lane: lane, kind: kind)
        }
        threads.submit(operations)
        return operations
    }

    /// The results in the order of the operations.
    func results(of operations: [DiskOperation]) -> [DiskCompletion.Result] {
        operations.map { operation in
            let batches = batches.wait { $0.contains { $0.completions.contains { $0.id == operation.id } } }
            for batch in batches {
                for completion in batch.completions where completion.id == operation.id { return completion.result }
            }
            return .failed(DiskError(code: 0, message: "no completion"))
        }
    }

    /// Performs operations as one batch.
    func perform(_ kinds: [DiskOperation.Kind], lane: DiskOperation.Lane = .write) -> [DiskCompletion.Result] {
        results(of: begin(kinds, lane: lane))
    }

    func perform(_ kind: DiskOperation.Kind, lane: DiskOperation.Lane = .write) -> DiskCompletion.Result {
        perform([kind], lane: lane)[0]
    }
}

extension DiskCompletion.Result {
    var bytes: [UInt8]? { if case .bytes(let slab) = self { Array(slab.bytes) } else { nil } }
    var isDone: Bool { if case .done = self { true } else { false } }
    var number: UInt64? { if case .number(let number) = self { number } else { nil } }
    var error: DiskError? { if case .failed(let error) = self { error } else { nil } }
    var names: [FileEntry]? { if case .names(let names) = self { names } else { nil } }
}
