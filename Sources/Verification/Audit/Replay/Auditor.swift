import SuanpanClearingModel

/// The part of a cluster's history that an audit replays. `nil` = all days, or all shards.
package struct AuditScope: Sendable {
    package var day: BusinessDay?
    package var shard: ShardID?

    package init(day: BusinessDay? = nil, shard: ShardID? = nil) {
        self.day = day
        self.shard = shard
    }

    /// The directory belongs to every scope.
    func includes(_ number: Int) -> Bool { number == 0 || shard.map { Int($0.rawValue) == number } ?? true }
}

/// What a running node says of its replica of a clearing shard.
package struct ReportedState: Sendable {
    let cluster: String
    let node: NodeID
    let shard: Int
    let epoch: Epoch
    let applied: LogIndex
    let runningHash: UInt64

    package init(cluster: String, node: NodeID, shard: ShardID, term: Term, applied: LogIndex, runningHash: UInt64) {
        self.cluster = cluster
        self.node = node
        self.shard = Int(shard.rawValue)
        epoch = term.epoch
        self.applied = applied
        self.runningHash = runningHash
    }
}

/// Replays the log of every shard with its own decoder and its own model, and compares the results.
///
/// ```
///  data directories ──► NodeReader ──► ReplicaLog (per node and shard)
///                                          │ same entry everywhere? committed up to where?
///          a backup ──► BackupLog,   or ShardLog (per shard)
///                                          │ entries in the order of ledger time
///          DirectoryModel ──────────► ShardModel ──► StreamBook: closed batches = applied batches?
///          (group 0)                       │         books: debits = credits + in flight?
///                                          ├───────► WindowBook: positions sum to 0? settled as reported?
///                                      OutcomeStore ◄─┬─ JournalCheck: every acknowledged decision
///                                                     ├─ SortedRunCheck: the runs of all nodes
///                                                     ├─ NotificationCheck: the notifications
///                                                     └─ products: what only all shards together can show
/// ```
/// The audit shares only `ClearingModel` and the checksum with the program that wrote the logs. It reads the formats as
/// log.md, entries.md and backup.md in docs/reference describe them. It does not write, lock or create anything.
package enum Auditor {
    /// Audits a live or stopped cluster. The directories are read twice. The second reading is needed on a live
    /// cluster: it completes the data that the first one needs (see `Replay`).
    ///
    /// - Parameters:
    ///   - directories: the data directory of each node, perhaps also of dropped ones. The report names missing and
    ///     unreadable ones.
    ///   - journal: a journal that `suanpan load` has written.
    ///   - notifications: a journal of subscribers. Together they must have received every payment since the first one.
    ///   - isCancelled: asked often. Once it is true, the audit ends with the verdict `unknown`.
    ///   - progress: called now and then with a description of the step, and the part of it that is done.
    package static func run(
        topology: ClusterTopology, directories: [NodeID: String], journal: String? = nil, notifications: String? = nil,
        scope: AuditScope = AuditScope(), isCancelled: @escaping () -> Bool = { false },
        progress: (String, Double) -> Void = { _, _ in }
    ) -> AuditReport {
        let findings = Findings(isCancelled: isCancelled)
        // Open the journals before the logs are read (see `JournalFile`).
        let journal = JournalFile(journal, findings: findings)
        let notifications = JournalFile(notifications, findings: findings)

        let readers = open(directories, topology, findings)
        // The room for participants follows from the first placements. Nothing else depends on where replicas are.
        var topology = topology
        let first = readers.compactMap { $0.map()?.firstPlacements }.first { $0.count == topology.placements.count }
        topology.placements = first ?? topology.placements
        let files = FileCache()
        let logs = (0...topology.shardCount).map {
            ShardLog(shard: $0, readers: readers, files: files, findings: findings)
        }
        var checkpoints: [CheckpointFile] = []
        var firstCut: [UInt64] = []
        for pass in 0..<2 {
            for (at, reader) in readers.enumerated() {
                reader.advance()
                if isCancelled() { return Findings.cancelled }
                let done = Double(at + 1) / Double(readers.count)
                if pass == 0 { progress("node \(reader.node): read \(reader.bytesRead >> 20) MiB", done) }
            }
            checkpoints = readers.flatMap { $0.checkpoints(noting: pass == 1) }
            for log in logs { log.update(checkpoints: checkpoints) }
            if pass == 0 { firstCut = logs.map(\.through) }
        }
        for reader in readers { reader.noteDamage() }
        for log in logs where scope.includes(log.shard) { log.compare(hinted: firstCut[log.shard]) }

        let replay = Replay(topology: topology, logs: logs, checkpoints: checkpoints, scope: scope, findings: findings)
        replay.run(firstCut: firstCut, progress: progress)
        findings.report.nodesRead = readers.count
        return finish(replay, journal, notifications, scope, findings, progress)
    }

    /// Audits a backup, also while it is written. It needs nothing else of the cluster.
    ///
    /// - Parameters:
    ///   - states: what the running nodes have just reported. Those of other clusters are ignored.
    ///   - patience: how many tenths of a second the backup may take to reach these states.
    package static func run(
        backup path: String, states: [ReportedState] = [], patience: Int = 50, journal: String? = nil,
        notifications: String? = nil, scope: AuditScope = AuditScope(), isCancelled: @escaping () -> Bool = { false },
        progress: (String, Double) -> Void = { _, _ in }
    ) -> AuditReport {
        let findings = Findings(isCancelled: isCancelled)
        let journal = JournalFile(journal, findings: findings)
        let notifications = JournalFile(notifications, findings: findings)
        guard let folder = BackupFolder(path, findings: findings) else { return findings.report }
        let topology = folder.topology
        let files = FileCache()
        if let shard = scope.shard, !(1...topology.shardCount).contains(Int(shard.rawValue)) {
            findings.unchecked("the backup has no shard \(shard)")
        }
        let states = states.filter { $0.cluster == topology.cluster.description && scope.includes($0.shard) }
        folder.advance(to: states, patience: patience)
        let logs = (0...topology.shardCount).map { BackupLog(shard: $0, in: folder, files: files, findings: findings) }
        let replay = Replay(
            topology: topology, logs: logs, checkpoints: logs.flatMap(\.checkpoints), scope: scope, findings: findings)
        for shard in replay.shards {
            shard.states = states.filter { $0.shard == shard.log.shard && $0.epoch == shard.log.epoch }
            shard.compareStates()
        }
        replay.run(firstCut: logs.map(\.through), progress: progress)
        if case let rest = states.count - findings.report.replicasCompared, rest > 0, scope.day == nil {
            findings.note(
                "\(rest) of \(states.count) running replicas were not compared: the backup lacks their last entry")
        }
        if !replay.endsTogether {
            findings.report.leftOut.append(
                "the sums of windows that some shard has not closed in the backup: its logs end at different moments")
        }
        return finish(replay, journal, notifications, scope, findings, progress)
    }

    /// The checks that follow the replay.
    private static func finish(
        _ replay: Replay, _ journal: JournalFile?, _ notifications: JournalFile?, _ scope: AuditScope,
        _ findings: Findings, _ progress: (String, Double) -> Void
    ) -> AuditReport {
        var bytes = 0
        for shard in replay.shards where scope.includes(shard.log.shard) && !findings.isCancelled() {
            guard let model = shard.model else { continue }
            let check = SortedRunCheck(model, isBackup: replay.isBackup, findings: findings)
            check.run(shard.log.runs, isPartial: scope.day != nil) { size, done in
                bytes += size
                guard bytes >> 28 != (bytes - size) >> 28 else { return }
                progress(
                    "checked \(bytes >> 20) MiB of sorted runs",
                    (Double(model.shard - 1) + done) / Double(model.shardCount))
            }
            if let day = scope.day { describe(day, in: shard, model, findings) }
        }
        if let shard = scope.shard {
            findings.report.leftOut.append(
                "all shards but shard \(shard): so neither its credits and the sums of windows, nor the payments of "
                    + "its refunds were compared with them")
        }
        replay.checkProducts(findings)
        if let journal { JournalCheck(journal: journal, replay: replay, findings: findings).run(progress) }
        if let notifications {
            NotificationCheck(journal: notifications, replay: replay, findings: findings).run(progress)
        }
        if findings.isCancelled() { return Findings.cancelled }
        sum(replay, scope, findings)
        return findings.report
    }

    static func open(
        _ paths: [NodeID: String], _ topology: ClusterTopology, _ findings: Findings
    ) -> [NodeReader] {
        Set(topology.nodes.map(\.id) + paths.keys).sorted().compactMap { node in
            guard let directory = paths[node] else {
                findings.note("node \(node): its data directory was not given")
                return nil
            }
            let reader = NodeReader(
                node: node, directory: directory, cluster: topology.cluster,
                shardCount: topology.shardCount, findings: findings)
            return reader.open() ? reader : nil
        }
    }

    /// Says what the replay of one day has left out.
    private static func describe(_ day: BusinessDay, in shard: ShardReplay, _ model: ShardModel, _ findings: Findings) {
        if model.openDays.contains(where: { $0.day == day.rawValue }) {
            findings.note("\(shard.log.name): day \(day) is still open after entry \(shard.index)")
        } else if !model.closedDays.contains(day.rawValue) {
            findings.unchecked("\(shard.log.name): the replayed entries do not have day \(day)")
        }
        var parts = shard.start > 0 ? ["the entries up to \(shard.start)"] : []
        if shard.index < shard.log.through { parts.append("the entries after \(shard.index)") }
        parts.append("the sorted runs that this day does not need")
        findings.report.leftOut.append("\(shard.log.name): " + parts.joined(separator: "; "))
    }

    private static func sum(_ replay: Replay, _ scope: AuditScope, _ findings: Findings) {
        let shards = replay.shards.filter { scope.includes($0.log.shard) }
        for shard in [replay.directory] + shards {
            findings.report.shards.append(
                AuditReport.Shard(
                    shard: ShardID(UInt16(shard.log.shard)), replicas: shard.log.replicas,
                    committed: LogIndex(shard.index), records: shard.model?.records ?? 0,
                    accepted: shard.model?.payments ?? 0, isComplete: shard.isComplete))
        }
        let models = shards.compactMap(\.model)
        for model in models {
            findings.report.payments += model.payments
            findings.report.records += model.records
            findings.report.repeated += model.repeated
            findings.report.reserved += UInt64(model.reservations.count)
        }
        findings.report.openWindow = replay.windows.state.open
        findings.report.settledWindow = replay.windows.state.settled
        findings.report.closedWindow = models.map(\.closedThrough).min() ?? .zero
        if replay.directory.isComplete, let fault = replay.windows.fault { findings.problem(fault) }
        // Without the complete replay of all shards these sums mean nothing.
        guard replay.shards.allSatisfy(\.isComplete) else { return }
        findings.report.balances = replay.streams.balances(of: models, onlyClosed: !replay.endsTogether)
        findings.report.cash = replay.windows.cash(of: models)
        for balance in findings.report.balances {
            findings.report.imbalance += balance.difference
            if let fault = balance.fault { findings.problem(fault) }
        }
        for fault in findings.report.cash.compactMap(\.fault) { findings.problem(fault) }
    }
}
