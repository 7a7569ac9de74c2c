import SuanpanClearingModel

/// Checks the sorted runs of one shard on all nodes, and with them what the replay had to believe of earlier ordinals.
final class SortedRunCheck {
    private let model: ShardModel
    private let findings: Findings
    private let isBackup: Bool
    private let buffer = ScratchBuffer()
    /// The digests of the index that names and first blocks state, by ordinal.
    private var digests: [UInt64: (value: UInt64, run: String)] = [:]
    /// The sorted runs of which one intact copy was read.
    private var whole: [SortedRunName] = []
    /// The slots of facts that no sorted run has shown yet.
    private var unconfirmed: Set<Slot>
    /// For each believed row: the newest version below the border, and the end of the sorted run that has it.
    private var newest: [UInt64: (version: RefundBook.Version, end: UInt64)] = [:]
    /// Believed rows of which a merge may have dropped that version.
    private var replaced: Set<UInt64> = []

    init(_ model: ShardModel, isBackup: Bool, findings: Findings) {
        self.model = model
        self.isBackup = isBackup
        self.findings = findings
        unconfirmed = model.restored.fromFacts
    }

    /// - Parameters:
    ///   - isPartial: leaves out the sorted runs that have nothing to do with the replayed records.
    ///   - progress: gets the number of bytes of each file that was read, and the part of the sorted runs that is done.
    func run(_ files: [(name: String, node: NodeReader)], isPartial: Bool, progress: (Int, Double) -> Void) {
        let holders = Dictionary(grouping: files, by: \.name)
        let runs = holders.keys.sorted().compactMap(SortedRunName.init).filter { run in
            let needed = (run.hasSlots ? firstSlot : model.products.refunds.firstOrdinal)..<UInt64.max
            let isNeeded = run.ordinals.overlaps(needed) && run.ordinals.lowerBound < model.nextOrdinal
            return run.shard == model.shard && (isNeeded || !isPartial)
        }
        for (done, run) in runs.enumerated() {
            var checksums: [UInt32?] = []
            // A live node may have merged the sorted run meanwhile.
            for file in holders[run.text, default: []].compactMap({ $1.file($0) }) {
                if findings.isCancelled() { return }
                check(file, run, &checksums)
                progress(file.size, Double(done + 1) / Double(runs.count))
            }
        }
        judgeBeliefs()
    }

    /// The first ordinal that can have a slot of a day that was open in the replay.
    private var firstSlot: UInt64 { model.restored.earlyDays.values.min() ?? model.restored.border }

    /// - Parameter checksums: of the blocks, as the copies before have them.
    private func check(_ file: DataFile, _ run: SortedRunName, _ checksums: inout [UInt32?]) {
        let window = FileWindow(file, buffer)
        func read(_ block: Int) -> UnsafeRawBufferPointer? {
            window.bytes(block * SortedRunName.blockBytes, SortedRunName.blockBytes)
        }
        let isCompared = whole.last?.text == run.text
        let blocks =
            isCompared
            ? run.scan(bytes: file.size, cluster: model.topology.cluster, read: read, code: { _, _ in }, item: { _ in })
            : model.compare(run, bytes: file.size, read: read) { run.hasSlots ? takeSlot($0) : takeRow($0, of: run) }
        findings.report.runsChecked += 1
        func problem(_ text: String) {
            findings.problem(
                "\(file.path): \(text). Its checksums are right: keep the disk, and replace it by an empty one")
        }
        if let fault = blocks.fault { problem(fault) }
        if blocks.damaged > 0, isBackup {
            findings.problem("\(file.path) is damaged: take it from a copy")
        } else if blocks.damaged > 0 {
            findings.note(
                "\(file.path) has \(blocks.damaged.counted("damaged block")): the node copies them from a peer")
        } else if !isCompared {
            whole.append(run)
        }
        if let block = Array(zip(checksums, blocks.checksums)).firstIndex(where: { $0 != nil && $1 != nil && $0 != $1 })
        {
            problem("block \(block) is not that of another node's run with the same name")
        }
        if !isCompared { checksums = blocks.checksums }
        for case let (ordinal, value?) in [
            (run.ordinals.lowerBound, blocks.startDigest), (run.ordinals.upperBound, run.digest),
        ] {
            let other = digests[ordinal] ?? (value, file.path)
            if other.value != value { problem("its digest at ordinal \(ordinal) is not that of \(other.run)") }
            digests[ordinal] = other
        }
    }

    // MARK: - Below the border

    private func takeSlot(_ bytes: UnsafeRawBufferPointer) {
        let slot = Slot(fingerprint: bytes.little(0), word: bytes.little(8))
        let outcomes = model.outcomes
        if !unconfirmed.isEmpty { unconfirmed.remove(slot) }
        let again = outcomes.find(slot.fingerprint) { ordinal in
            guard let id = outcomes.id(at: ordinal), let first = model.restored.earlyDays[id.day] else { return false }
            let own = outcomes.slot(id, outcomes.fingerprint(of: id), ordinal: slot.ordinal, outcome: slot.outcome)
            return first <= slot.ordinal && own == slot
        }
        guard let ordinal = again.ordinal, let id = outcomes.id(at: ordinal) else { return }
        findings.problem(
            "shard \(model.shard): \(TransactionID(id)) was decided at ordinal \(slot.ordinal), and for lack of a fact "
                + "again at \(ordinal)")
    }

    private func takeRow(_ bytes: UnsafeRawBufferPointer, of run: SortedRunName) {
        let row = EncodedRefundRow(bytes)
        guard model.products.refunds.believed[row.key] != nil, run.ordinals.lowerBound < model.restored.border else {
            return
        }
        if row.version.ordinal >= model.restored.border {
            replaced.insert(row.key)
        } else if row.version.ordinal >= newest[row.key]?.version.ordinal ?? 0 {
            newest[row.key] = (row.version, max(run.ordinals.upperBound, newest[row.key]?.end ?? 0))
        }
    }

    /// The ordinal from which intact sorted runs reach the border without a gap.
    private func firstCovered(hasSlots: Bool) -> UInt64 {
        let ranges = whole.filter { $0.hasSlots == hasSlots }.map(\.ordinals).sorted { $0.upperBound > $1.upperBound }
        return ranges.reduce(model.restored.border) { $1.upperBound >= $0 ? min($0, $1.lowerBound) : $0 }
    }

    private func judgeBeliefs() {
        let name = "shard \(model.shard)"
        let border = model.restored.border
        let refunds = model.products.refunds
        var given = 0
        for slot in unconfirmed.sorted(by: { $0.word < $1.word }) {
            if whole.contains(where: { $0.hasSlots && $0.ordinals.contains(slot.ordinal) }) {
                findings.problem("\(name): a fact names a slot of ordinal \(slot.ordinal) that the runs do not have")
            } else {
                given += 1
            }
        }
        let firstRow = firstCovered(hasSlots: false)
        for (key, sum) in refunds.believed.sorted(by: { $0.key < $1.key }) {
            let found = newest[key]
            let payment = refunds.rows[key]?.key?.payment
            // A fact about an original that has just become too old may name a row before `firstOrdinal`.
            let isTooOld = payment.map { Int($0.day) + refunds.days <= Int(model.newestDay) } ?? false
            let end = found?.end ?? (isTooOld ? 0 : refunds.firstOrdinal)
            // A row never disappears. But its last version is certain only if no later sorted run is missing or hides
            // one.
            let isCertain =
                end >= border || (end >= firstRow && !replaced.contains(key)) || (sum == nil && found != nil)
            if !isCertain {
                given += 1
            } else if found?.version.sum != sum {
                let payment = payment.map { "payment \(TransactionID($0))" } ?? "a payment"
                findings.problem("\(name): a refund of \(payment) had a false fact, or none: the runs have another row")
            }
        }
        let firstID = firstCovered(hasSlots: true)
        findings.report.takenAsGiven += given
        if given > 0 {
            findings.note(
                "\(name): \(given) slots and refund rows below ordinal \(border) are taken as the leader found them")
        }
        if firstSlot < firstID {
            findings.note("\(name): no run has ordinal \(firstID - 1), so an id decided up to there may lack its fact")
        }
    }
}
