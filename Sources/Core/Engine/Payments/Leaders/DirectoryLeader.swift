import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// The leader of the directory. Like a `ShardLeader`, it lives as long as one leadership.
final class DirectoryLeader: NodePart {
    let context: NodeContext
    let links: Links
    let replicas: Replicas
    let group: Group
    private let replica: DirectoryShard
    var ledger: DirectoryLedger { replica.ledger }
    /// Ledger time and ordinal for the next command.
    var sequence: EntrySequence
    /// Whether this leader has proposed the cluster's secret in its term.
    private var hasProposedSecret = false
    /// What this leader has fetched from the shards, while the epoch has not begun.
    var resync = ResyncProgress()
    /// Who waits for the result of a command, oldest first. For what the leader does by itself this is nobody.
    private(set) var waiting = Deque<(index: LogIndex, term: Term, reply: ReplyAddress)>()
    /// The changes that are not logged yet, oldest first. See `logQueuedChanges`.
    var queuedChanges = Deque<Change>()
    /// The entry of the last change that this leader has logged.
    var lastChange = LogIndex.zero
    /// How many changes of merchants each direct participant has sent in the second that ends at `until`.
    private var merchantChanges = (until: MonotonicTime(rawValue: 0), counts: [ParticipantID: Int]())

    init(of replica: DirectoryShard, _ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.replica = replica
        group = replica.group
        sequence = replica.ledger.sequence
        replica.cutOffAppliedAt = replica.cutOffAppliedAt ?? context.now
    }

    /// The number of commands that are queued, or logged and not applied yet.
    var openCommands: Int { queuedChanges.count + waiting.count }

    /// Logs what a leader decides by itself.
    func tick() {
        if ledger.epoch == context.map.epoch {
            proposeSecret()
            keepSchedule()
        } else {
            continueResync()
        }
        keepLogFresh()
    }

    /// The first leader of a new cluster logs the cluster's secret.
    ///
    /// A leader that is ready has applied everything that was committed before. So if an earlier leader's secret was
    /// committed, this leader knows it and proposes none.
    private func proposeSecret() {
        guard ledger.secret == .none, group.isReady, !hasProposedSecret, !replicas.isDiskFull,
            group.mayPropose(in: context)
        else { return }
        var builder = EntryBuilder()
        let isAdded = builder.add(context.configuration.secret)
        precondition(isAdded, "an empty entry has room for a secret")
        let payload = seal(&builder)
        if case .accepted = replicas.propose(payload, in: group) { hasProposedSecret = true }
    }

    /// Cuts off when the schedule says so. There is one such command at a time, because the next one depends on it.
    private func keepSchedule() {
        guard group.isReady, !replicas.isDiskFull, !waiting.contains(where: { $0.reply.isNobody }),
            group.mayPropose(in: context), let operation = dueCutOff()
        else { return }
        var builder = EntryBuilder()
        let isAdded = builder.add(operation)
        precondition(isAdded, "an empty entry has room for a window operation")
        _ = log(&builder, reply: .nobody)
    }

    /// If the clock has gone back behind the last cut-off, it cannot say when the next one is due. Elapsed time can.
    private func dueCutOff() -> WindowOperation? {
        guard wall < ledger.cutOffAt, let cutOffAppliedAt = replica.cutOffAppliedAt else {
            return ledger.dueCutOff(at: wall)
        }
        let seconds = UInt64(ledger.scheduleSeconds)
        guard now - cutOffAppliedAt >= .seconds(seconds) else { return nil }
        return ledger.dueCutOff(at: WallTime(ledger.cutOffAt.rawValue + seconds * 1_000_000))
    }

    /// Logs an empty entry if the log `isStale`, or lacks the active version.
    private func keepLogFresh() {
        let isDue = context.isStale(sequence.ledgerTime) || sequence.version < context.map.activeVersion
        guard isDue, group.isReady, !replicas.isDiskFull, group.mayPropose(in: context) else { return }
        var builder = EntryBuilder()
        _ = replicas.propose(seal(&builder), in: group)
    }

    /// Counts an acquirer's change of a merchant, and returns why it is kept out of the log; `nil` = it may be logged.
    func admit(_ merchant: Merchant) -> DirectoryError? {
        // Only the texts of a valid merchant are short.
        guard merchant.isValid else { return .invalidMerchant }
        if now >= merchantChanges.until { merchantChanges = (now + .seconds(1), [:]) }
        let count = merchantChanges.counts[merchant.acquirer.direct, default: 0] + 1
        merchantChanges.counts[merchant.acquirer.direct] = count
        return count > Limits.merchantChanges ? .tooManyChanges : nil
    }

    /// Whether a client's command can be logged now. If not, this refuses the command.
    func mayLog(for reply: ReplyAddress) -> Bool {
        guard group.isReady else { return refuse(reply, .notLeader) }
        if phase != .running { return refuse(reply, .shuttingDown) }
        if replicas.isDiskFull { return refuse(reply, .diskFull) }
        if replicas.refusesForEpoch(reply, group) || replicas.refusesForDate(reply, group) { return false }
        return group.mayPropose(in: context) || refuse(reply, .overloaded)
    }

    /// Logs a client's command, after `mayLog`. The reply follows when the command is applied.
    ///
    /// - Parameter add: puts the command into an entry; false if it does not fit.
    /// - Returns: false if the command was refused.
    func logCommand(for reply: ReplyAddress, _ add: (inout EntryBuilder) -> Bool) -> Bool {
        var builder = EntryBuilder()
        guard add(&builder) else { return refuse(reply, .frameTooLarge, "send fewer changes in one request") }
        return log(&builder, reply: reply) || refuse(reply, .notLeader)
    }

    /// Refuses a command that is not in the log. Returns false.
    @discardableResult
    private func refuse(_ reply: ReplyAddress, _ code: RefusalCode, _ message: String = "") -> Bool {
        replicas.refuse(reply, shard: .directory, code, message: message)
        return false
    }

    /// Logs a command. The reply follows when the command is applied.
    ///
    /// - Returns: false if this replica is losing its leadership. Then there is no reply.
    func log(_ builder: inout EntryBuilder, reply: ReplyAddress) -> Bool {
        let payload = seal(&builder)
        guard case .accepted(let index, let term) = replicas.propose(payload, in: group) else { return false }
        waiting.append((index, term, reply))
        return true
    }

    private func seal(_ builder: inout EntryBuilder) -> Slab {
        sequence.version = max(sequence.version, context.map.activeVersion)
        return sequence.seal(&builder, wall: wall, flush: false)
    }

    /// Sends the result of the command in an entry that was just applied.
    func reply(to entry: RaftEntry) {
        guard let command = waiting.first, command.index <= entry.index else { return }
        guard command.index == entry.index, command.term == entry.term, let reply = replica.replies.first else {
            preconditionFailure("a command was replaced by another entry")
        }
        waiting.removeFirst()
        switch reply {
        case .change(let result): links.send(result, to: command.reply)
        case .window(let result): links.send(result.named(by: context.map), to: command.reply)
        case .map(let result): links.send(result, to: command.reply)
        }
    }

    /// Refuses every command that is not applied yet. A logged one is in doubt: the next leader may still commit it.
    func refuseAll() {
        for command in waiting where !command.reply.isNobody {
            replicas.refuse(command.reply, shard: group.shard, .notLeader, inDoubt: true)
        }
        waiting.removeAll()
        while let change = queuedChanges.popFirst() { refuse(change.reply, .notLeader) }
    }
}
