import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// This node's replica of the directory.
final class DirectoryShard {
    unowned let group: Group
    private(set) var ledger: DirectoryLedger
    /// Ledger time and ordinal for the next command.
    var sequence: EntrySequence
    private var replies: [DirectoryReply] = []
    /// Whether this leader has proposed the cluster's secret in its term.
    private var hasProposedSecret = false
    /// When this replica has applied the last cut-off. If that was before its start: when it first led.
    private var cutOffAppliedAt: MonotonicTime?
    /// What this leader has recalled from the shards, while the epoch has not begun.
    var recalling = Recalling()
    /// Who waits for the result of a command, oldest first. For what the leader does by itself this is nobody.
    private(set) var waiting = Deque<(index: LogIndex, term: Term, reply: ReplyAddress)>()

    init(of group: Group, ledger: DirectoryLedger) {
        self.group = group
        self.ledger = ledger
        sequence = ledger.sequence
    }

    func becameReady(in engine: Engine) {
        cutOffAppliedAt = cutOffAppliedAt ?? engine.now
        sequence = ledger.sequence
        hasProposedSecret = false
        recalling = Recalling()
        // The map may be from a checkpoint.
        if let map = ledger.map { engine.maps.offer(map, in: engine) }
    }

    /// Logs what a leader decides by itself.
    func tick(in engine: Engine) {
        if ledger.epoch == engine.map.epoch {
            proposeSecret(in: engine)
            keepSchedule(in: engine)
        } else {
            recall(in: engine)
        }
        keepLogFresh(in: engine)
    }

    /// The first leader of a new cluster logs the cluster's secret.
    ///
    /// A leader that is ready has applied everything that was committed before. So if an earlier leader's secret was
    /// committed, this leader knows it and proposes none.
    private func proposeSecret(in engine: Engine) {
        guard ledger.secret == .none, group.isReady, !hasProposedSecret, !engine.isDiskFull,
            group.mayPropose(in: engine)
        else { return }
        var builder = EntryBuilder()
        let isAdded = builder.add(engine.configuration.secret)
        precondition(isAdded, "an empty entry has room for a secret")
        let payload = sequence.seal(&builder, wall: engine.wall, flush: false)
        if case .accepted = engine.propose(payload, in: group) { hasProposedSecret = true }
    }

    /// Cuts off when the schedule says so. There is one such command at a time, because the next one depends on it.
    private func keepSchedule(in engine: Engine) {
        guard group.isReady, !engine.isDiskFull, !waiting.contains(where: { $0.reply.isNobody }),
            group.mayPropose(in: engine), let operation = dueCutOff(in: engine)
        else { return }
        var builder = EntryBuilder()
        let isAdded = builder.add(operation)
        precondition(isAdded, "an empty entry has room for a window operation")
        _ = log(&builder, reply: .nobody, in: engine)
    }

    /// If the clock has gone back behind the last cut-off, it cannot say when the next one is due. Elapsed time can.
    private func dueCutOff(in engine: Engine) -> WindowOperation? {
        guard engine.wall < ledger.cutOffAt, let cutOffAppliedAt else {
            return ledger.dueCutOff(at: engine.wall)
        }
        let seconds = UInt64(ledger.scheduleSeconds)
        guard engine.now - cutOffAppliedAt >= .seconds(seconds) else { return nil }
        return ledger.dueCutOff(at: WallTime(ledger.cutOffAt.rawValue + seconds * 1_000_000))
    }

    /// Logs an empty entry if the log `isStale`.
    private func keepLogFresh(in engine: Engine) {
        guard group.isReady, !engine.isDiskFull, engine.isStale(sequence.ledgerTime), group.mayPropose(in: engine)
        else { return }
        var builder = EntryBuilder()
        _ = engine.propose(sequence.seal(&builder, wall: engine.wall, flush: false), in: group)
    }

    /// Logs a command. The reply follows when the command is applied.
    ///
    /// - Returns: false if this replica is losing its leadership. Then there is no reply.
    func log(_ builder: inout EntryBuilder, reply: ReplyAddress, in engine: Engine) -> Bool {
        let payload = sequence.seal(&builder, wall: engine.wall, flush: false)
        guard case .accepted(let index, let term) = engine.propose(payload, in: group) else { return false }
        waiting.append((index, term, reply))
        return true
    }

    /// Refuses every command that is not applied yet, in doubt: the next leader may still commit the command.
    func refuseAll(in engine: Engine) {
        for command in waiting where !command.reply.isNobody {
            engine.refuse(command.reply, shard: group.shard, .notLeader, inDoubt: true)
        }
        waiting.removeAll()
        engine.planning.lostLeadership()
    }

    func install(_ restored: DirectoryLedger) {
        precondition(waiting.isEmpty, "a leader takes no snapshot")
        ledger = restored
        cutOffAppliedAt = nil
    }

    func apply(_ entry: RaftEntry, in engine: Engine) {
        let (refusedSecrets, cutOffAt) = (ledger.refusedSecrets, ledger.cutOffAt)
        ledger.apply(entry.payload.bytes, index: entry.index, term: entry.term, replies: &replies)
        if let map = ledger.map { engine.maps.offer(map, in: engine) }
        if ledger.cutOffAt != cutOffAt { cutOffAppliedAt = engine.now }
        if ledger.refusedSecrets > refusedSecrets {
            engine.emit(.secretRefused, of: group.shard, ["index": "\(entry.index)", "action": "suanpan audit"])
        }
        while let command = waiting.first, command.index <= entry.index {
            waiting.removeFirst()
            guard command.index == entry.index, command.term == entry.term, let reply = replies.first else {
                preconditionFailure("a command was replaced by another entry")
            }
            switch reply {
            case .change(let result): engine.send(result, to: command.reply)
            case .window(let result): engine.send(result, to: command.reply)
            case .map(let result):
                engine.send(result, to: command.reply)
                engine.planning.applied(engine.maps.newest, in: engine)
            }
        }
        engine.learn(ledger.windows)
    }
}

/// Directory requests of operators and readers.
extension Engine {
    func changeDirectory(_ request: DirectoryChangeRequest, _ reply: ReplyAddress, _ connection: Connection) {
        guard logCommand(for: reply, { $0.add(request) }) else { return }
        emit(.directoryChange, ["operator": connection.authority.summary, "changes": "\(request.changes.count)"])
    }

    /// Logs a command for the directory. The reply follows when the command is applied.
    ///
    /// - Parameter add: puts the command into an entry; false if it does not fit.
    /// - Returns: false if the command was refused.
    func logCommand(for reply: ReplyAddress, _ add: (inout EntryBuilder) -> Bool) -> Bool {
        func refused(_ code: RefusalCode, _ message: String = "") -> Bool {
            refuse(reply, shard: .directory, code, message: message)
            return false
        }
        guard let directory, directory.group.isReady else { return refused(.notLeader) }
        if phase != .running { return refused(.shuttingDown) }
        if isDiskFull { return refused(.diskFull) }
        if refusesForEpoch(reply, directory.group) || refusesForDate(reply, directory.group) { return false }
        // A settlement agent may repeat its commands without end. Half of the slots stay for operators.
        let isOperator = connections[reply.connection]?.authority.operatorName != nil
        guard directory.waiting.count < Limits.directoryCommands / (isOperator ? 1 : 2),
            directory.group.mayPropose(in: self)
        else { return refused(.overloaded) }
        var builder = EntryBuilder()
        guard add(&builder) else { return refused(.frameTooLarge, "send fewer changes in one request") }
        return directory.log(&builder, reply: reply, in: self) || refused(.notLeader)
    }

    func listDirectory(_ request: DirectoryListRequest, _ reply: ReplyAddress) {
        // Only the leader replies, because another replica may have an old list. An operator who edits an old list and
        // sends it back would undo newer changes.
        guard let directory, directory.group.isReady else { return refuse(reply, shard: .directory, .notLeader) }
        if refusesForEpoch(reply, directory.group) { return }
        send(directory.ledger.list(request), to: reply)
    }
}
