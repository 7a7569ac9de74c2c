import ClearingModel

/// The input of an audit. It is only read.
package struct AuditInput: Sendable {
    package var topology: ClusterTopology
    /// The data directory of each node. The report names missing and unreadable ones.
    package var directories: [NodeID: String]
    /// A journal that `suanpan load` has written.
    package var journal: String?
    /// A journal of notifications. Together the subscribers must have received every payment since the first one.
    package var notifications: String?
    /// Called now and then with a description of the progress.
    package var progress: @Sendable (String) -> Void

    package init(
        topology: ClusterTopology, directories: [NodeID: String], journal: String? = nil, notifications: String? = nil,
        progress: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.topology = topology
        self.directories = directories
        self.journal = journal
        self.notifications = notifications
        self.progress = progress
    }
}

/// Replays the log of every shard with its own decoder and its own model, and compares the results.
///
/// ```
///  data directories ──► NodeReader ──► ReplicaLog (per node and shard)
///                                          │ same entry everywhere? committed up to where?
///                                      ShardLog (per shard)
///                                          │ entries in the order of ledger time
///          DirectoryModel ──────────► ShardModel ──► StreamBook: closed batches = applied batches?
///          (group 0)                       │         books: debits = credits + in flight?
///                                          ├───────► WindowBook: positions sum to 0? settled as reported?
///                                      OutcomeStore ◄─┬─ JournalCheck: every acknowledged decision
///                                                     ├─ NotificationCheck: the notifications
///                                                     └─ products: what only all shards together can show
/// ```
/// The audit shares only `ClearingModel` and the checksum with the program that wrote the logs. It reads the formats as
/// docs/reference/log.md and docs/reference/entries.md describe them. It does not write, lock or create anything.
package enum Auditor {
    /// Audits a live or stopped cluster. The directories are read twice. The second reading is needed on a live
    /// cluster: it completes the data that the first one needs (see `Replay`).
    package static func run(_ input: AuditInput) -> AuditReport {
        let findings = Findings()
        let topology = input.topology
        // Open the journals before the logs are read (see `JournalFile`).
        let journal = JournalFile(input.journal, findings: findings)
        let notifications = JournalFile(input.notifications, findings: findings)

        let readers = open(input, findings)
        let files = FileCache()
        let logs = (0...topology.shardCount).map {
            ShardLog(shard: $0, readers: readers, files: files, findings: findings)
        }
        var checkpoints: [CheckpointFile] = []
        var firstCut: [UInt64] = []
        for pass in 0..<2 {
            for reader in readers {
                reader.advance()
                if pass == 0 { input.progress("node \(reader.node): read \(reader.bytesRead >> 20) MiB") }
            }
            checkpoints = readers.flatMap { $0.checkpoints(noting: pass == 1) }
            for log in logs { log.update(checkpoints: checkpoints) }
            if pass == 0 { firstCut = logs.map(\.through) }
        }
        for reader in readers { reader.noteDamage() }
        check(logs, firstCut, findings)

        let replay = Replay(topology: topology, logs: logs, checkpoints: checkpoints, findings: findings)
        replay.run(firstCut: firstCut, progress: input.progress)
        replay.checkProducts(findings)
        if let journal {
            var check = JournalCheck(journal, replay: replay, findings: findings)
            check.run()
        }
        if let notifications {
            var check = NotificationCheck(notifications, replay: replay, findings: findings)
            check.run()
        }
        sum(replay, findings)
        findings.report.nodesRead = readers.count
        return findings.report
    }

    private static func open(_ input: AuditInput, _ findings: Findings) -> [NodeReader] {
        input.topology.nodes.compactMap { node in
            guard let directory = input.directories[node.id] else {
                findings.note("node \(node.id): its data directory was not given")
                return nil
            }
            let reader = NodeReader(
                node: node.id, directory: directory, cluster: input.topology.cluster,
                shardCount: input.topology.shardCount, findings: findings)
            return reader.open() ? reader : nil
        }
    }

    private static func check(_ logs: [ShardLog], _ firstCut: [UInt64], _ findings: Findings) {
        for log in logs {
            if log.holders.isEmpty {
                findings.unchecked("\(log.name): no node's log could be read")
            } else if !log.hasQuorum {
                findings.unchecked(
                    "\(log.name): only \(log.readableVoters) of \(log.voters?.voters.count ?? 0) voters' logs could be "
                        + "read, no quorum: which entries after \(log.firm) are committed is unknown")
            }
            log.compare(hinted: firstCut[log.shard])
        }
    }

    private static func sum(_ replay: Replay, _ findings: Findings) {
        for shard in [replay.directory] + replay.shards {
            findings.report.shards.append(
                AuditReport.Shard(
                    shard: ShardID(UInt16(shard.log.shard)), replicas: shard.log.holders.count,
                    committed: LogIndex(shard.index), records: shard.model?.records ?? 0,
                    accepted: shard.model?.payments ?? 0, isComplete: shard.isComplete))
            findings.report.payments += shard.model?.payments ?? 0
            findings.report.records += shard.model?.records ?? 0
            findings.report.repeated += shard.model?.repeated ?? 0
            findings.report.reserved += UInt64(shard.model?.reservations.count ?? 0)
        }
        let models = replay.shards.compactMap(\.model)
        findings.report.openWindow = replay.windows.state.open
        findings.report.settledWindow = replay.windows.state.settled
        findings.report.closedWindow = models.map(\.closedThrough).min() ?? .zero
        if replay.directory.isComplete, let fault = replay.windows.fault { findings.problem(fault) }
        // Without the complete replay of all shards these sums mean nothing.
        guard replay.shards.allSatisfy(\.isComplete) else { return }
        findings.report.balances = replay.streams.balances(of: models)
        findings.report.cash = replay.windows.cash(of: models)
        for balance in findings.report.balances {
            findings.report.imbalance += balance.difference
            guard let fault = balance.fault else { continue }
            if balance.first > WindowID(1), balance.window <= replay.streams.joinedThrough {
                findings.unchecked("\(fault). A restart of credits may have booked the difference in an earlier window")
            } else {
                findings.problem(fault)
            }
        }
        for fault in findings.report.cash.compactMap(\.fault) { findings.problem(fault) }
    }
}
