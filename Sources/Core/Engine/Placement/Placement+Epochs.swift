import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Enters a new epoch after a loss (docs/internals/decisions/0037-loss-epochs.md).
///
/// ```
///   a map of a later epoch ──▶ durable ──▶ all connections end, and all replicas leave their terms
///                                          ├─ a shard with a quorum elects a leader
///                                          └─ a lost shard waits until `cluster recover` names its replica
/// ```
extension Engine {
    func serve(_ request: RecoveryRequest, _ reply: ReplyAddress, _ connection: Connection) {
        guard request.node == me.node, request.map.map(isOfThisCluster) ?? true else {
            return refuse(reply, shard: .directory, .wrongCluster, message: "this is node \(me) of another founding")
        }
        guard phase == .running else { return refuse(reply, shard: .directory, .unavailable) }
        if let first = request.map {
            if first.epoch > maps.newest.epoch {
                emit(.operation, ["operator": connection.authority.summary, "command": "begin epoch \(first.epoch)"])
                maps.offer(first, in: self)
            }
            // Another operator may have begun this epoch, or a later one.
            if first.epoch == map.epoch, first.recovery == map.recovery { request.leads.forEach(recoverUnsafely) }
        }
        let replicas = groups.all.map { group in
            RecoveryReply.Replica(
                end: LogEnd(
                    group.shard, index: group.raft.lastIndex, term: group.raft.lastTerm,
                    ledgerTime: group.lastLedgerTime),
                isUsable: group.raft.isRecoverable, leads: group.isReady, epoch: group.ledger.epoch,
                voters: group.raft.membership.voters,
                applied: group.clearing?.ledger.nextOrdinal ?? Ordinal(directory?.ledger.version.rawValue ?? 0))
        }
        var message = RecoveryReply(me, map: map, replicas: replicas)
        // One against one, neither side has halted.
        let undecided = groups.all.filter {
            isForked($0) && !forks.map(\.shard).contains($0.shard) && !$0.raft.leaderIsLive
        }
        message.forks = forks + undecided.compactMap(\.comparison.search?.fork)
        send(message, to: reply)
    }

    private func recoverUnsafely(_ shard: ShardID) {
        guard let group = groups[shard], raft(of: group, { $0.recoverUnsafely(&$1) }) else { return }
        emit(.unsafeRecovery, of: shard, ["entries": "\(group.raft.lastIndex)"])
    }

    /// Stops the node if a map's recovery has given this disk up. Nothing is written any more.
    func isAdmitted(by new: ClusterMap) -> Bool {
        if new.admits(me, from: map.epoch) { return true }
        fail(
            configuration: true,
            "the cluster was recovered without this disk (epoch \(new.epoch)), so its data contradicts the others. It "
                + "may have lost payments, so \(Self.newDisk(for: me.node))")
        return false
    }

    /// The new map is durable. Nothing that was heard before counts any more: it may be of a history that is lost.
    func enterEpoch() {
        emit(.epochBegins, ["epoch": "\(map.epoch)"])
        for group in groups.all { enterEpoch(group) }
        for connection in connections.all where !connection.isClosing {
            // Its other side learns of the epoch from the next hello.
            dismiss(connection)
            connection.saidGoodbye = true
            subscriptions.ended(connection)
            if case .peer(let replica) = connection.kind { peerClosed(replica.node, connection) }
        }
        leaders = LeaderTable(shards: groups.shardCount)
        windows = .first
        for group in groups.all { learn(group.ledger.windowState) }
    }

    func enterEpoch(_ group: Group) {
        group.clearing?.rules = RulesWatch()
        group.comparison.search = nil
        raft(of: group) { $0.enter(map.epoch, lostIn: map.lostIn(group.shard), &$1) }
    }

    /// Whether a removed replica's log starts at an entry that its shard has lost. It must never wake: it would take
    /// entries of two histories for one.
    func isAheadOfShard(_ shard: ShardID) -> Bool {
        let start = log.start(of: shard)
        return map.losses.contains { $0.shard == shard && start.term.epoch < $0.epoch && start.index > $0.kept }
    }

    /// Refuses a request to a leader whose ledger has not begun the epoch yet. Returns whether it did.
    func refusesForEpoch(_ reply: ReplyAddress, _ group: Group) -> Bool {
        guard group.ledger.epoch < map.epoch else { return false }
        let message = "epoch \(map.epoch) has not begun: if that lasts, see 'suanpan cluster status'"
        refuse(reply, shard: group.shard, .unavailable, message: message)
        return true
    }

    /// The directory on this node, if shards may fetch its changes.
    var servedDirectory: DirectoryLedger? {
        guard let directory, directory.ledger.epoch == map.epoch, directory.group.raft.halted == nil else { return nil }
        return directory.ledger
    }
}
