import SuanpanClearingModel

/// Replays all shards together in the order of ledger time. So a batch that one shard closes and another one applies
/// can be compared soon.
final class Replay {
    let topology: ClusterTopology
    let directory: ShardReplay
    let shards: [ShardReplay]
    let streams: StreamBook
    let windows: WindowBook
    /// The logs of a backup end at different moments. So a shard may have used what another log does not have yet.
    let isBackup: Bool
    private let findings: Findings

    init(
        topology: ClusterTopology, logs: [any CommittedLog], checkpoints: [CheckpointFile], scope: AuditScope,
        findings: Findings
    ) {
        let streams = StreamBook(shardCount: topology.shardCount)
        let model = DirectoryModel(topology: topology, findings: findings)
        self.topology = topology
        self.findings = findings
        self.streams = streams
        isBackup = logs[0] is BackupLog
        windows = model.windows
        directory = ShardReplay(
            log: logs[0], model: nil, directory: model, checkpoints: checkpoints, findings: findings)
        shards = logs.dropFirst().map { log in
            let shard = ShardModel(
                shard: log.shard, topology: topology, directory: model, streams: streams, entries: log,
                findings: findings)
            return ShardReplay(
                log: log, model: shard, directory: model, checkpoints: checkpoints, findings: findings, day: scope.day,
                isLeftOut: !scope.includes(log.shard))
        }
    }

    /// Whether no shard has used what the replay of another one lacks. Only then must open windows balance too. A
    /// backup ends like that if the cluster was quiet, unless the totals of an epoch are in the way.
    var endsTogether: Bool { !isBackup || streams.fitTogether && shards.allSatisfy { $0.log.epoch == .zero } }

    /// `nil` if there is no shard with this number.
    func shard(_ number: UInt64) -> ShardReplay? {
        number >= 1 && number <= UInt64(shards.count) ? shards[Int(number) - 1] : nil
    }

    /// - Parameter firstCut: for each shard, the last committed entry when the nodes were read for the first time.
    func run(firstCut: [UInt64], progress: (String, Double) -> Void) {
        for shard in shards { windows.announce(isBackup ? Epoch(.max) : shard.log.epoch) }
        // The directory does not depend on the shards. It is replayed first, so that the shards find all its changes.
        directory.target = directory.log.through
        while directory.nextTime(directory.target) != nil { directory.step() }
        for shard in shards { shard.target = min(firstCut[shard.log.shard], shard.latestEnd) }
        var done: UInt64 = 0
        var announced: UInt64 = 1_000_000
        while let shard = earliest() {
            if findings.isCancelled() { return }
            let before = shard.model?.records ?? 0
            shard.step()
            done += (shard.model?.records ?? 0) - before
            if done >= announced {
                let begun = shards.filter { $0.index > 0 }
                let (passed, all) = begun.reduce((0.0, 0.0)) {
                    ($0.0 + Double($1.index - $1.start), $0.1 + Double(max($1.target, $1.index) - $1.start))
                }
                progress("replayed \(done) records", passed / all)
                announced = done + 1_000_000
            }
        }
        if !isBackup { extend() }
        judge()
    }

    private func earliest() -> ShardReplay? {
        shards.compactMap { shard in shard.nextTime(shard.target).map { (time: $0, shard: shard) } }
            .min { $0.time < $1.time }?.shard
    }

    /// Replays some shards further, until all shards fit together. The nodes of a live cluster were read one after the
    /// other. So one shard may have applied credits, or logged a confirmation, from entries that the replay of another
    /// shard has not reached.
    ///
    /// All the necessary entries were committed before the first reading ended, so the second reading has them.
    private func extend() {
        var moved = true
        while moved {
            moved = false
            let needed = streams.ahead.map(\.source) + streams.unapplied.map(\.destination)
            for number in Set(needed).sorted() {
                let shard = shards[number - 1]
                guard shard.nextTime(shard.log.through) != nil else { continue }
                shard.target = max(shard.target, shard.index)
                shard.step()
                moved = true
            }
        }
        for (source, destination) in streams.ahead {
            let applied = streams.stream(from: source, to: destination).applied[0]
            guard shards[source - 1].isComplete else { continue }
            findings.problem(
                "credit batch \(applied.cursor.name) from shard \(source) to shard \(destination), applied in entry "
                    + "\(applied.index) of shard \(destination): shard \(source) never closed it "
                    + "(\(applied.lines) lines of \(applied.total) minor units were credited for nothing)")
        }
        for (source, destination) in streams.unapplied where shards[destination - 1].isComplete {
            let stream = streams.stream(from: source, to: destination)
            let confirmed = StreamCursor(number: stream.confirmedThrough)
            let applied = StreamCursor(number: stream.appliedThrough)
            findings.problem(
                "shard \(source) logged a confirmation of credit batch \(confirmed.name) to shard \(destination), "
                    + "which applied only \(applied.name)")
        }
    }

    /// Adds the errors that no epoch explains, and says what the epochs have changed.
    private func judge() {
        let models = shards.compactMap(\.model)
        for fault in streams.faults + windows.faults(of: models) { findings.problem(fault) }
        for epoch in models.epochs { findings.note(models.describe(epoch)) }
        for fault in streams.endedFaults { findings.note("\(fault). A later epoch has corrected that") }
        findings.report.epoch = models.epochs.last ?? .zero
    }
}
