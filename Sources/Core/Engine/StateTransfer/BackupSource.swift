import DequeModule
import SuanpanBackup
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Serves backups from any replica (docs/internals/recovery.md#backups). It reads for one request at a time, and
/// at the pace of other copies, so that payments come first. It keeps no file for a backup.
final class BackupSource: NodePart {
    private static let maximumWaiting = 4 * (Limits.maximumShards + 1)
    /// Another backup counts as better if it is so much younger. So two sound ones do not take turns in the map.
    private static let margin = MonotonicTime.Span.seconds(10)

    private var waiting = Deque<(request: BackupRequest, address: ReplyAddress)>()
    private var isReading = false
    /// The last report of the best backup.
    private var heard: (report: BackupReport, at: MonotonicTime)?
    private let budget = CopyBudget()

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
    }

    func serve(_ request: BackupRequest, _ address: ReplyAddress) {
        guard phase == .running, waiting.count < Self.maximumWaiting else {
            return replicas.refuse(address, shard: .directory, phase == .running ? .overloaded : .unavailable)
        }
        compareLog(with: request)
        if let report = request.report {
            hear(report)
            return links.send(BackupReply(context.map), to: address)
        }
        waiting.append((request, address))
        serveWaiting()
    }

    /// Lets the backup be a witness for a leader that awaits the date. The index tells at once, but elections raise it.
    private func compareLog(with request: BackupRequest) {
        guard let group = replicas.groups[request.shard], group.isReady, group.awaitsDate(in: context),
            request.mapNumber >= context.map.number, case .entries(let index) = request.part
        else { return }
        if let end = request.contradictedEnd { return group.backupEnd.ledgerTime = end }
        group.backupEnd.index = ClusterMap.epoch(of: request.mapNumber) > context.map.epoch ? LogIndex(.max) : index
    }

    private var age: MonotonicTime.Span? { heard.flatMap { heard in heard.report.age.map { $0 + (now - heard.at) } } }

    /// What this node knows of the cluster's backup; `nil` = it has never had one.
    var status: NodeStatus.Backup? {
        let place = heard?.report.place ?? context.map.backup
        return place.isEmpty ? nil : NodeStatus.Backup(place: place, ageSeconds: age.map { $0.milliseconds / 1_000 })
    }

    private func hear(_ report: BackupReport) {
        guard report.epoch == context.map.lineage.newest else { return }
        let isBetter = report.age.map { new in age.map { new + Self.margin < $0 } ?? true } ?? false
        if isBetter || status == nil || report.place == heard?.report.place { heard = (report, now) }
    }

    /// Serves the requests that the copy rate allows now. Call it in every tick.
    func serveWaiting() {
        while !isReading, now >= budget.due, let (request, address) = waiting.popFirst() {
            guard links.connections[address.connection] != nil else { continue }
            var isAtOnce = true
            isReading = true
            read(request) { [unowned self] reply in
                links.send(reply, to: address)
                budget.spend(reply.bytes.count, rate: replicas.copyRate, now: now)
                isReading = false
                if !isAtOnce { serveWaiting() }
            }
            isAtOnce = false
        }
    }

    private func read(_ request: BackupRequest, then: @escaping (BackupReply) -> Void) {
        var reply = BackupReply(context.map)
        func respond(_ bytes: Slab) {
            reply.bytes = bytes
            then(reply)
        }
        guard reply.mapNumber <= request.mapNumber else { return respond(context.map.slab) }
        guard let group = replicas.groups[request.shard], !group.lacksState, replicas.isLogBegun(of: group),
            group.raft.halted == nil
        else { return then(reply) }
        reply.applied = group.appliedEnd
        reply.lacksRuns = group.clearing?.missingRunRecords ?? 0 > 0
        reply.isCurrent = group.raft.leaderIsLive && group.catchUp.keepsUp(applied: group.applied, now: now)
        switch request.part {
        case .base: respond(replicas.base(of: group)?.slab ?? .empty)
        case .entries(let index): replicas.readEntries(after: index, into: reply, then: then)
        case .checkpoint(let index, let offset):
            replicas.runs.read(
                .checkpoint(group.shard, index), offset: offset, count: BackupPart.chunkBytes, then: respond)
        case .run(let name, let offset):
            replicas.runs.read(.run(name), offset: offset, count: BackupPart.chunkBytes, then: respond)
        }
    }
}

extension Group {
    var appliedEnd: LogEnd { LogEnd(shard, index: head.index, term: head.term, ledgerTime: lastLedgerTime) }
}

extension Replicas {
    /// The checkpoint from which this replica could replay the kept days; `nil` while it lacks some of that.
    fileprivate func base(of group: Group) -> BackupBase? {
        let checkpoints = log.checkpoints(of: group.shard).map(\.index).filter { $0 <= group.applied }
        let opening = dayOpenings(of: group).min() ?? checkpoints.last?.next ?? LogIndex(1)
        var base = BackupBase(through: group.appliedEnd, checkpoint: checkpoints.first { $0 < opening } ?? .zero)
        base.first = base.checkpoint.next
        if let gap = log.missing(of: group.shard, from: base.first).last {
            guard let later = checkpoints.last(where: { $0 >= gap.through }) else { return nil }
            base.checkpoint = later
            base.first = min(max(opening, gap.through.next), later.next)
        }
        guard let shard = group.clearing else { return base }
        let isWhole = shard.missingRunRecords == 0 && (shard.hasTriedBackfill || missingEntries(of: shard).isEmpty)
        guard isWhole || hasGivenUpPast(shard) else { return nil }
        // The chain of digests that proves a sorted run ends at a gap.
        base.runs = [shard.idRuns, shard.refundRuns].flatMap { runs in
            let first = runs.gaps(below: shard.ledger.border).last?.upperBound ?? .zero
            return runs.soundNames.filter { $0.ordinals.lowerBound >= first }
        }
        return base.runs.count <= BackupBase.maximumRuns ? base : nil
    }

    /// Reads the entry at `index` for its mark, and then the entries of one term after it.
    fileprivate func readEntries(after index: LogIndex, into reply: BackupReply, then: @escaping (BackupReply) -> Void)
    {
        var reply = reply
        let applied = reply.applied
        let shard = reply.applied.shard
        guard index < applied.index else {
            if index == applied.index { reply.previous = applied }
            return then(reply)
        }
        let known = log.checkpoints(of: shard).map { ($0.index, $0.term) } + [log.start(of: shard)]
        reply.previous = LogEnd(shard, index: index, term: known.first { $0.0 == index }?.1 ?? .zero, ledgerTime: .zero)
        func readFollowing() {
            let respond: EntryReader = { entries, _ in
                reply.term = entries.first?.term ?? .zero
                let given = entries.prefix(Limits.maximumRecords).prefix {
                    $0.index <= applied.index && $0.term == reply.term
                }
                reply.bytes = Piece.bytes(of: given)
                then(reply)
            }
            readLog(shard, from: index.next, maxBytes: context.configuration.repairReplyBytes, then: respond)
        }
        // A cluster on old images uses terms again, so only the ledger time tells its entry from the backup's. An
        // entry without a time has that of the last data entry before it.
        func readMark(at position: LogIndex) {
            guard position > .zero, index - position < Self.mostEntriesWithoutTime else { return readFollowing() }
            readLog(shard, from: position, maxBytes: 1) { entries, _ in
                guard let entry = entries.first else { return readFollowing() }
                if position == index { reply.previous.term = entry.term }
                guard entry.kind == .data else { return readMark(at: position.previous) }
                reply.previous.ledgerTime = EntryHeader.peek(entry.payload.bytes)?.ledgerTime ?? .zero
                readFollowing()
            }
        }
        readMark(at: index)
    }

    /// Each election and each change of members writes one such entry, and each costs a read.
    private static let mostEntriesWithoutTime = 100
}
