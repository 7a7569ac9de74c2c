import SuanpanFileFormats
import SuanpanWire

/// Writes one sorted run, from a memtable or from the runs of the level below.
///
/// ```
/// steps ──▶ temporary file ──▶ sync ──▶ rename ──▶ sync of the directory ──▶ the set has the run
/// ```
/// A memtable has only committed records, so the run need not wait for this replica's log.
final class SortedRunBuild {
    /// No further step is taken while so many bytes wait for the disk.
    private static let unwrittenLimit = 4 << 20
    /// One sync of gigabytes at the end would hold up the memtables and the log for seconds.
    private static let unsyncedLimit = 8 << 20

    enum State {
        case writing, finishing, failed
        case durable(SortedRun)
    }

    private(set) var state = State.writing
    let encoder: SortedRunEncoder
    private let source: any SortedRunSource
    private let disk: SortedRunDisk
    private var unwritten = 0
    private var unsynced = 0
    private var error: DiskError?

    private var name: SortedRunName { encoder.header.name }

    init(_ encoder: SortedRunEncoder, from source: any SortedRunSource, disk: SortedRunDisk) {
        self.encoder = encoder
        self.source = source
        self.disk = disk
        perform(.open(.runTemporary(name), create: true))
    }

    /// Takes a step if one is possible. Returns about how many items it has handled; 0 = none was possible.
    func step() -> Int {
        guard case .writing = state, unwritten < Self.unwrittenLimit else { return 0 }
        defer { writeOutput() }
        switch error == nil ? source.step(encoder) : .failed {
        case .worked(let items): return max(items, 1)
        case .waitsForDisk: return 0
        case .failed: abandon()
        case .done: finish()
        }
        return 1
    }

    /// Removes what was written.
    func abandon() {
        guard case .writing = state else { return }
        state = .failed
        encoder.output = []
        disk.perform(.remove(.runTemporary(name)))
        if let error { disk.events.append(.notWritten(name, error)) }
    }

    private func writeOutput() {
        for (block, bytes) in encoder.output {
            unwritten += bytes.count
            unsynced += bytes.count
            perform(.write(.runTemporary(name), offset: UInt64(block * SortedRunBlocks.size), [bytes])) {
                [count = bytes.count] in
                $0.unwritten -= count
            }
        }
        encoder.output = []
        if unsynced >= Self.unsyncedLimit {
            unsynced = 0
            perform(.sync(.runTemporary(name)))
        }
    }

    private func finish() {
        encoder.finish()
        writeOutput()
        state = .finishing
        let (name, file) = (name, FileName.runTemporary(name))
        perform(.sync(file)) { build in
            // The next step removes the file.
            guard build.error == nil else { return build.state = .writing }
            build.perform(.rename(from: file, to: .run(name)))
            build.perform(.syncDirectory) { build in
                guard build.error == nil else { return build.state = .writing }
                let run = SortedRun(name, cluster: build.disk.cluster)
                run.header = build.encoder.header
                run.filter = build.encoder.filter
                run.isSound = true
                build.state = .durable(run)
            }
        }
    }

    private func perform(_ kind: DiskOperation.Kind, then: @escaping (SortedRunBuild) -> Void = { _ in }) {
        disk.perform(kind) { [self] result in
            if case .failed(let failure) = result { error = error ?? failure }
            then(self)
        }
    }
}
