import SuanpanClearingModel

/// The payments of an abandoned disk, or of the abandoned histories in a backup, that the kept history lacks.
///
/// A log has no outcomes, so both sides are replayed. An entry belongs to both if its index and ledger time are equal.
package struct LostPayments: Sendable {
    package struct Payment: Sendable {
        package let instruction: Instruction
        package let ledgerTime: WallTime
        /// `accepted`, or `reserved` if the abandoned history ends before the authorisation.
        package let outcome: Outcome
        /// What the kept history has decided for the same id; `nil` = nothing.
        package let keptOutcome: Outcome?
    }

    /// Where the history is that counts.
    package enum Kept: Sendable {
        case disks([NodeID: String])
        case backup(String)
    }

    /// In the order of ledger time.
    package private(set) var payments: [Payment] = []
    /// What could not be read or compared. The list is complete only without any.
    package private(set) var gaps: [String] = []
    /// Shard, index and ledger time of the abandoned entries so far.
    private var listed: Set<[UInt64]> = []
    /// The shards of which the cluster has kept nothing.
    private var down: Set<Int> = []

    /// - Parameter abandoned: data directories and backups.
    package init(topology: ClusterTopology, abandoned: [String], kept: Kept) {
        let findings = Findings()
        let files = FileCache()
        var topology = topology
        let logs: [Side]
        switch kept {
        case .disks(let paths):
            let readers = Auditor.open(paths, topology, findings)
            topology.placements = readers.compactMap { $0.map()?.firstPlacements }.first ?? topology.placements
            logs = Self.sides(of: readers, topology, files, findings)
        case .backup(let path):
            guard let folder = backup(in: path, topology) else { return }
            topology = folder.topology
            logs = (0...topology.shardCount).map {
                Side(BackupLog(shard: $0, in: folder, files: files, findings: findings))
            }
        }
        let replay = Replay(
            topology: topology, logs: logs.map(\.log), checkpoints: logs.flatMap(\.checkpoints), scope: AuditScope(),
            findings: findings)
        replay.run(firstCut: logs.map(\.log.through)) { _, _ in }
        down = replay.shards.first?.model?.directory.map?.down ?? []
        for path in abandoned { add(path, kept: replay) }
        payments.sort { $0.ledgerTime < $1.ledgerTime }
    }

    /// One history of a shard.
    fileprivate struct Side {
        let log: any CommittedLog
        let checkpoints: [CheckpointFile]
    }

    private static func sides(
        of readers: [NodeReader], _ topology: ClusterTopology, _ files: FileCache, _ findings: Findings
    ) -> [Side] {
        for reader in readers { reader.advance() }
        let checkpoints = readers.flatMap { $0.checkpoints(noting: false) }
        return (0...topology.shardCount).map { shard in
            let log = ShardLog(shard: shard, readers: readers, files: files, findings: findings)
            log.update(checkpoints: checkpoints)
            if readers.count == 1 { log.includeLastEntries() }
            return Side(log: log, checkpoints: checkpoints.filter { Int($0.shard) == shard })
        }
    }

    private mutating func backup(in path: String, _ topology: ClusterTopology) -> BackupFolder? {
        let findings = Findings()
        guard let folder = BackupFolder(path, findings: findings), folder.topology.cluster == topology.cluster else {
            gaps.append("\(path) has no log of cluster \(topology.cluster) that this program can read: check the path")
            return nil
        }
        folder.readSetAside()
        folder.advance(to: [], patience: 0)
        gaps += findings.report.problems + findings.report.unchecked
        return folder
    }

    private mutating func add(_ path: String, kept: Replay) {
        let topology = kept.topology
        let findings = Findings()
        // The cache knows a file by its node, and two disks may have belonged to the same one.
        let files = FileCache()
        func disk(of node: NodeID, _ findings: Findings) -> NodeReader {
            NodeReader(
                node: node, directory: path, cluster: topology.cluster, shardCount: topology.shardCount,
                findings: findings)
        }
        let owner = disk(of: .zero, Findings()).owner()?.replica.node
        if let reader = owner.map({ disk(of: $0, findings) }), reader.open() {
            for side in Self.sides(of: [reader], topology, files, findings).dropFirst() where side.log.replicas > 0 {
                add(side, in: path, kept: kept)
            }
            // Damage may hide the last entries of any shard.
            reader.noteDamage()
            return gaps += findings.report.problems + findings.report.notes.filter { !$0.hasSuffix("repaired since") }
        }
        guard let folder = backup(in: path, topology) else { return }
        for tip in folder.tips {
            guard let shard = kept.shard(UInt64(tip.shard)), isNew(tip.index, at: tip.ledgerTime, in: shard) else {
                continue
            }
            let log = BackupLog(shard: Int(tip.shard), end: tip, in: folder, files: files, findings: findings)
            add(Side(log), in: path, kept: kept)
        }
    }

    /// Whether an entry is neither in the kept history nor listed yet.
    private func isNew(_ index: UInt64, at time: UInt64, in kept: ShardReplay) -> Bool {
        guard let model = kept.model, !listed.contains([UInt64(model.shard), index, time]) else { return false }
        if down.contains(model.shard) { return true }
        if index <= kept.start { return model.epoch(thatLost: time) != nil }
        return index > kept.index || model.outcomes.head(index: index)?.ledgerTime != time
    }

    private mutating func add(_ side: Side, in path: String, kept replay: Replay) {
        let log = side.log
        let kept = replay.shards[log.shard - 1]
        guard kept.isComplete || down.contains(log.shard) else {
            return gaps.append(
                "\(log.name): its kept log cannot be replayed to the end: see 'suanpan audit'. If the nodes run on "
                    + "other machines, name the current backup with --backup")
        }
        // A shard's own log decides its payments. Without the other logs, the checks of an audit mean nothing.
        let ignored = Findings()
        let directory = DirectoryModel(topology: replay.topology, findings: ignored)
        let model = ShardModel(
            shard: log.shard, topology: replay.topology, directory: directory,
            streams: StreamBook(shardCount: replay.topology.shardCount), entries: log, findings: ignored)
        let own = ShardReplay(
            log: log, model: model, directory: directory, checkpoints: side.checkpoints, findings: ignored)
        var entries: [(index: UInt64, time: UInt64)] = []
        if own.start > kept.index || own.start > 0 && kept.model?.epoch(thatLost: model.ledgerTime) != nil {
            gaps.append("\(path): \(log.name) begins after entry \(own.start), and earlier entries are lost too")
        }
        while let time = own.nextTime(log.through) {
            own.step()
            if isNew(own.index, at: time, in: kept) { entries.append((own.index, time)) }
        }
        if own.index < log.through { gaps.append("\(path): \(log.name) cannot be read after entry \(own.index)") }
        for (index, time) in entries {
            listed.insert([UInt64(log.shard), index, time])
            for slot in 0..<Limits.maximumRecords {
                guard let ordinal = model.outcomes.ordinal(index: index, slot: slot) else { break }
                guard let outcome = Outcome(rawValue: model.outcomes[ordinal]),
                    [.accepted, .reserved].contains(outcome),
                    let id = model.outcomes.id(at: ordinal), model.outcomes.find(id) == ordinal,
                    let instruction = model.outcomes.instruction(at: (index, slot))
                else { continue }
                let code = down.contains(log.shard) ? nil : kept.model?.outcome(of: id)
                payments.append(
                    Payment(
                        instruction: instruction, ledgerTime: WallTime(rawValue: time), outcome: outcome,
                        keptOutcome: code.flatMap(Outcome.init(rawValue:))))
            }
        }
    }
}

extension LostPayments.Side {
    fileprivate init(_ log: BackupLog) { self.init(log: log, checkpoints: log.checkpoints) }
}
