import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Connects Raft with the log, the network and the state machines.
extension Engine {
    /// Calls the Raft replica of a group, and then carries out the effects that the replica returns.
    @discardableResult
    func raft<Result>(of group: Group, _ call: (inout RaftReplica, inout [RaftEffect]) -> Result) -> Result {
        let result = call(&group.raft, &raftEffects.waiting)
        while !raftEffects.isEmpty {
            let effects = raftEffects.take()
            for effect in effects { handle(effect, of: group) }
            raftEffects.reuse(effects)
        }
        saveFence(of: group)
        return result
    }

    private func handle(_ effect: RaftEffect, of group: Group) {
        switch effect {
        case .persistEntries(let entries, let sequence):
            persists.add(sequence, of: group, at: log.append(entries, shard: group.shard), now: now)
        case .persistTruncate(let from, let term, let sequence):
            // Removing these entries may set `Fence.noVote`. The fence must be on disk before the entries are gone.
            saveFence(of: group)
            let logSequence = log.appendTruncate(shard: group.shard, from: from, term: term)
            persists.add(sequence, of: group, at: logSequence, now: now)
        case .persistHardState(let state, let sequence):
            persists.add(sequence, of: group, at: log.appendHardState(state, shard: group.shard), now: now)
        case .send(let message): if group.comparison.trusts(message.to.node) { peer(message.to.node)?.add(message) }
        case .committed(let index): group.commit = max(group.commit, index)
        case .becameLeader(let term):
            group.leaderSince = now
            leaders.learn(me.node, leads: group.shard, in: term)
            emit(.leader, of: group.shard, ["term": "\(term)"])
            sendNotices()
        case .becameFollower(let term, let leader):
            if group.leaderSince != nil {
                group.leaderSince = nil
                group.lostLeadership(in: self)
                queries.failAll(group, in: self)
                emit(.leadershipLost, of: group.shard, ["term": "\(term)"])
            }
            guard let leader else { return }
            leaders.learn(leader.node, leads: group.shard, in: term)
            refusePostponed(group)
        case .readReady(let token, let index): queries.confirmed(token, at: index, group, in: self)
        case .readFailed(let token): queries.fail(token, group, in: self)
        case .loadEntries(let learner, let from, let maxBytes) where mayTakeTime(learner, in: group):
            moves.read(group, for: learner, from: from, maxBytes: maxBytes, in: self)
        case .loadEntries(let follower, let from, let maxBytes):
            readLog(group.shard, from: from, maxBytes: maxBytes, for: .follower(group, follower))
        case .needsSnapshot(let follower): snapshotSender.begin(of: group, to: follower, in: self)
        case .quarantined(let replica): emit(.replicaQuarantined, of: group.shard, ["replica": "\(replica)"])
        case .cameBackEmpty(let replica):
            emit(
                .replicaCameBackEmpty, of: group.shard,
                [
                    "replica": "\(replica)",
                    "action": "where no quorum is left that has the data: suanpan cluster recover",
                ])
        case .halted(let reason): emit(.replicaHalted, of: group.shard, ["reason": "\(reason)"])
        case .membershipCommitted(let membership):
            emit(.membership, of: group.shard, ["members": "\(membership)"])
            if group.isLeader { moves.hurry() }
        }
    }

    /// The log is durable up to `logSequence`. Notifies each group's Raft replica which of its writes are durable, with
    /// one call for each group.
    func durable(through logSequence: LogSequence) {
        persists.release(through: logSequence)
        for group in groups.all {
            guard let sequence = group.persisted else { continue }
            group.persisted = nil
            raft(of: group) { $0.persisted(through: sequence, now: now, &$1) }
        }
    }

    func propose(_ payload: Slab, in group: Group) -> Proposal { raft(of: group) { $0.propose(payload, &$1) } }
}
