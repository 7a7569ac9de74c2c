import SuanpanClearingModel

/// Replays the committed log of one shard with its model.
final class ShardReplay {
    let log: any CommittedLog
    /// `nil` for the directory, which has its own model.
    let model: ShardModel?
    private let directory: DirectoryModel
    private let findings: Findings
    private let buffer = ScratchBuffer()

    /// The last entry to replay: the last committed one when the nodes were read for the first time.
    var target: UInt64 = 0
    /// The last entry that was read, of any kind.
    private(set) var index: UInt64 = 0
    /// Whether the replay had to stop.
    private var isStuck = false
    /// Whether everything up to the target was replayed and the target is certain. Without a quorum nobody knows
    /// which other entries were committed.
    var isComplete: Bool { log.hasQuorum && !isStuck && index >= target }

    private var term: UInt64 = 0
    /// The payload of the entry at `index`, if it is a data entry and was not applied yet.
    private var next: UnsafeRawBufferPointer?
    private var checkpoints: [CheckpointFile]
    /// What running nodes have reported of this shard, and is not compared yet.
    var states: [ReportedState] = []
    /// The replay starts after this entry.
    private(set) var start: UInt64 = 0
    /// The replay of one day ends when this day has closed.
    private let day: BusinessDay?
    /// The first checkpoint in which that day is closed.
    private(set) var latestEnd = UInt64.max

    /// - Parameter isLeftOut: the shard is not replayed, and never complete.
    init(
        log: any CommittedLog, model: ShardModel?, directory: DirectoryModel, checkpoints: [CheckpointFile],
        findings: Findings,
        day: BusinessDay? = nil, isLeftOut: Bool = false
    ) {
        self.day = day
        self.log = log
        self.model = model
        self.directory = directory
        self.findings = findings
        self.checkpoints = checkpoints.filter { Int($0.shard) == log.shard && log.counts($0) }
            .sorted { $0.index < $1.index }
        isStuck = isLeftOut
        if isLeftOut { return }
        let first = max(log.base, lastCheckpointBeforeDay() ?? 0)
        if first > 0 { restore(from: first) }
        if let day, let model, model.newestDay >= day.rawValue {
            findings.unchecked("\(log.name): no checkpoint from before day \(day) is left, so its beginning is unknown")
        }
    }

    // MARK: - Starting from a checkpoint

    /// The index of the last checkpoint in which the day has not opened yet.
    private func lastCheckpointBeforeDay() -> UInt64? {
        guard let day = day?.rawValue else { return nil }
        for checkpoint in checkpoints.reversed() {
            guard let state = checkpoint.section(0)?.withUnsafeBytes({ try? model?.decoded($0) }) else { continue }
            if state.newestDay < day { return checkpoint.index }
            if !state.openDays.contains(where: { $0.day == day }) { latestEnd = checkpoint.index }
        }
        return nil
    }

    /// Starts from the oldest usable checkpoint from this entry on.
    private func restore(from first: UInt64) {
        for checkpoint in checkpoints where checkpoint.index >= first {
            do throws(DecodeError) {
                try restore(checkpoint)
            } catch {
                findings.note("\(checkpoint.path) cannot be used to start from: \(error)")
                if model == nil || model?.index == 0 { continue }
                break
            }
            index = checkpoint.index
            start = checkpoint.index
            term = checkpoint.term
            checkpoints.removeAll { $0.index < checkpoint.index }
            let why = first == log.base ? "entries up to \(first) are past their retention on every node; " : ""
            findings.note(
                "\(log.name): \(why)the replay starts from \(checkpoint.path), whose state after entry \(index) is "
                    + "taken as it is")
            compareCheckpoints(through: index)
            return
        }
        isStuck = true
        findings.unchecked(
            "\(log.name): no checkpoint from entry \(first) on can start the replay: nothing was checked")
    }

    private func restore(_ checkpoint: CheckpointFile) throws(DecodeError) {
        guard let state = checkpoint.section(0) else { throw DecodeError("its state is damaged") }
        guard let memtables = checkpoint.section(1) else { throw DecodeError("its memtables are damaged") }
        try memtables.withUnsafeBufferPointer { bytes throws(DecodeError) in
            try model?.restore(memtables: UnsafeRawBufferPointer(bytes))
        }
        try state.withUnsafeBufferPointer { bytes throws(DecodeError) in
            let state = UnsafeRawBufferPointer(bytes)
            if let model { try model.restore(state) } else { try directory.restore(state) }
        }
    }

    /// The ledger time of the next data entry up to `limit`; `nil` if there is none.
    func nextTime(_ limit: UInt64) -> UInt64? {
        if let next { return index <= limit ? next.little(8, UInt64.self) : nil }
        while !isStuck, index < limit {
            guard let (entryTerm, isData, payload) = log.entry(index + 1, in: buffer) else {
                isStuck = true
                findings.unchecked(
                    "\(log.name): entry \(index + 1) cannot be read anywhere (\(log.copies(of: index + 1))): "
                        + "restore one of the disks; nothing after it was checked")
                return nil
            }
            index += 1
            if entryTerm.rawValue < term {
                findings.problem("\(log.name), entry \(index): term \(entryTerm) after term \(term)")
            }
            term = entryTerm.rawValue
            guard isData else {
                compareCheckpoints(through: index)
                continue
            }
            guard payload.count >= EntryHead.size else {
                bad("\(payload.count) bytes are too short for an entry")
                return nil
            }
            next = payload
            return payload.little(8, UInt64.self)
        }
        return nil
    }

    /// Applies the entry that `nextTime` has found.
    func step() {
        guard let payload = next else { return }
        next = nil
        do throws(DecodeError) {
            if let model {
                try model.apply(payload, index: index, term: term)
            } else {
                try directory.apply(payload, index: index, term: Term(term))
            }
        } catch {
            return bad("\(error)")
        }
        if let day, model?.closedDays.contains(day.rawValue) == true { target = min(target, index) }
        compareCheckpoints(through: index)
    }

    private func bad(_ why: String) {
        isStuck = true
        let place = log.place(of: index).map { " (\($0))" } ?? ""
        findings.problem("\(log.name), entry \(index)\(place): its checksum is right, but it is no entry: \(why)")
    }

    // MARK: - Checkpoints

    /// Compares what running nodes have reported of this entry with the model.
    func compareStates() {
        while let model, let at = states.firstIndex(where: { $0.applied.rawValue == index }) {
            let state = states.remove(at: at)
            findings.report.replicasCompared += 1
            guard state.runningHash != model.runningHash else { continue }
            findings.problem(
                "\(log.name): node \(state.node) has the running hash \(state.runningHash) after entry \(index), the "
                    + "replay \(model.runningHash). Its ledger and the backup disagree: keep its disk")
        }
    }

    /// Compares checkpoints with the model. The running hash in a checkpoint contains every outcome and every batch of
    /// that node's ledger.
    private func compareCheckpoints(through index: UInt64) {
        compareStates()
        while let first = checkpoints.first, first.index <= index {
            checkpoints.removeFirst()
            guard let model, first.index == index else { continue }
            guard let state = first.section(0) else {
                findings.note("\(first.path) is damaged: the node uses the one before it")
                continue
            }
            findings.report.checkpointsCompared += 1
            if let fault = state.withUnsafeBytes({ model.fault(inState: $0) }) {
                findings.problem(
                    "\(log.name): \(first.path) is the state after entry \(index), and \(fault). A node's ledger and "
                        + "the replay disagree: keep its disk, and compare the entries before with another node's")
            }
        }
    }
}
