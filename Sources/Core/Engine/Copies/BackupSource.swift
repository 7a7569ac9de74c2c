import DequeModule
import SuanpanBackup
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Serves backups from any replica (docs/internals/decisions/0038-backup.md). It reads for one request at a time, and
/// at the pace of other copies, so that payments come first. It keeps no file for a backup.
final class BackupSource {
    private static let maximumWaiting = 4 * (Limits.maximumShards + 1)

    private var waiting = Deque<(request: BackupRequest, address: ReplyAddress)>()
    private var isReading = false
    private var budget = CopyBudget()

    func serve(_ request: BackupRequest, _ address: ReplyAddress, in engine: Engine) {
        guard engine.isRunning, waiting.count < Self.maximumWaiting else {
            return engine.refuse(address, shard: .directory, engine.isRunning ? .overloaded : .unavailable)
        }
        waiting.append((request, address))
        goOn(in: engine)
    }

    /// Also call it in every tick.
    func goOn(in engine: Engine) {
        while !isReading, engine.now >= budget.due, let (request, address) = waiting.popFirst() {
            guard engine.connections[address.connection] != nil else { continue }
            var isAtOnce = true
            isReading = true
            read(request, in: engine) { [unowned self, unowned engine] reply in
                engine.send(reply, to: address)
                budget.spend(reply.bytes.count, in: engine)
                isReading = false
                if !isAtOnce { goOn(in: engine) }
            }
            isAtOnce = false
        }
    }

    private func read(_ request: BackupRequest, in engine: Engine, then: @escaping (BackupReply) -> Void) {
        var reply = BackupReply(founding: engine.map.founding, mapNumber: engine.map.number)
        func respond(_ bytes: Slab) {
            reply.bytes = bytes
            then(reply)
        }
        guard reply.mapNumber <= request.mapNumber else { return respond(engine.map.slab) }
        guard let group = engine.groups[request.shard], !group.lacksState, engine.isLogBegun(of: group),
            group.raft.halted == nil
        else { return then(reply) }
        reply.applied = group.appliedEnd
        reply.isCurrent = group.raft.leaderIsLive && engine.isInSync(group.shard)
        switch request.part {
        case .base: respond(engine.base(of: group)?.slab ?? .empty)
        case .entries(let index): engine.readEntries(after: index, into: reply, then: then)
        case .checkpoint(let index, let offset):
            engine.runs.read(
                .checkpoint(group.shard, index), offset: offset, count: BackupPart.chunkBytes, then: respond)
        case .run(let name, let offset):
            engine.runs.read(.run(name), offset: offset, count: BackupPart.chunkBytes, then: respond)
        }
    }
}

extension Group {
    var appliedEnd: LogEnd { LogEnd(shard, index: head.index, term: head.term, ledgerTime: lastLedgerTime) }
}

extension Engine {
    /// The checkpoint from which this replica could replay the kept days; `nil` while it lacks some of that.
    fileprivate func base(of group: Group) -> BackupBase? {
        let checkpoints = log.checkpoints(of: group.shard).map(\.index).filter { $0 <= group.applied }
        let opening = dayOpenings(of: group).min() ?? checkpoints.last?.next ?? LogIndex(1)
        var base = BackupBase(through: group.appliedEnd, checkpoint: checkpoints.first { $0 < opening } ?? .zero)
        base.first = base.checkpoint.next
        if let gap = log.missing(of: group.shard, from: base.first).last {
            guard let later = checkpoints.last(where: { $0 >= gap.through }) else { return nil }
            (base.checkpoint, base.first) = (later, min(max(opening, gap.through.next), later.next))
        }
        guard let shard = group.clearing else { return base }
        guard shard.missingRunRecords == 0, shard.hasTriedBackfill || missingEntries(of: shard).isEmpty else {
            return nil
        }
        base.runs = shard.idRuns.soundNames + shard.refundRuns.soundNames
        return base.runs.count <= BackupBase.maximumRuns ? base : nil
    }

    /// Reads the entry at `index` for its mark, and then the entries of one term after it.
    fileprivate func readEntries(after index: LogIndex, into reply: BackupReply, then: @escaping (BackupReply) -> Void)
    {
        var reply = reply
        let (applied, shard) = (reply.applied, reply.applied.shard)
        guard index < applied.index else {
            if index == applied.index { reply.previous = applied }
            return then(reply)
        }
        let known = log.checkpoints(of: shard).map { ($0.index, $0.term) } + [log.start(of: shard)]
        reply.previous = LogEnd(shard, index: index, term: known.first { $0.0 == index }?.1 ?? .zero, ledgerTime: .zero)
        let readOn: ([RaftEntry]) -> Void = { [unowned self] previous in
            if let entry = previous.first {
                let header = entry.kind == .data ? EntryHeader.peek(entry.payload.bytes) : nil
                (reply.previous.term, reply.previous.ledgerTime) = (entry.term, header?.ledgerTime ?? .zero)
            }
            let respond: ([RaftEntry]) -> Void = { entries in
                reply.term = entries.first?.term ?? .zero
                let given = entries.prefix(Limits.maximumRecords).prefix {
                    $0.index <= applied.index && $0.term == reply.term
                }
                reply.bytes = Piece.bytes(of: given)
                then(reply)
            }
            readLog(shard, from: index.next, maxBytes: configuration.repairReplyBytes, for: .backup(respond))
        }
        if index == .zero { readOn([]) } else { readLog(shard, from: index, maxBytes: 1, for: .backup(readOn)) }
    }
}
