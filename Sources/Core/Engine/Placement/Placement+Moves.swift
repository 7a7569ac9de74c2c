import DequeModule
import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// Moves the members of the shards that this node leads towards the map. It remembers no step, so another leader goes
/// on wherever this one stops.
///
/// ```
///   wanted, connected ──▶ learner ──▶ has everything ──▶ voter        a voter too many ──▶ removed ──▶ asleep
/// ```
final class Moves {
    private var due = MonotonicTime(0)
    /// Limits the old entries that this node sends to learners. The reads wait here until it allows them.
    private var budget = CopyBudget()
    private var reads = Deque<(group: Group, learner: ReplicaID, from: LogIndex, maxBytes: Int)>()

    /// The next tick looks at the members again.
    func hurry() { due = MonotonicTime(0) }

    func tick(in engine: Engine) {
        guard engine.now >= due else { return }
        due = engine.now.next(multipleOf: Limits.reportInterval)
        engine.maps.save(in: engine)
        engine.followMapWithReplicas()
        engine.sendReports()
        // A leader with an old map would move replicas back.
        let number = engine.map.number
        guard engine.phase == .running, engine.peers.allSatisfy({ $0.report?.mapNumber ?? 0 <= number }) else { return }
        for group in engine.groups.all where group.isLeader {
            step(group, in: engine)
            sendRemovals(group, in: engine)
        }
        engine.planning.plan(in: engine)
    }

    // MARK: The steps of a leader

    /// Takes the first step that fits, and that Raft allows now.
    private func step(_ group: Group, in engine: Engine) {
        let (members, wanted) = (group.raft.membership, group.wanted)
        func connected(_ node: NodeID) -> ReplicaID? { engine.peer(node)?.replica }
        func propose(_ changes: [MembershipChange]) -> Bool {
            changes.contains { change in
                guard case .accepted = engine.raft(of: group, { $0.propose(membership: change, &$1) }) else {
                    return false
                }
                if case .promote(let replica) = change {
                    engine.emit(.learnerPromoted, of: group.shard, ["replica": "\(replica)"])
                }
                return true
            }
        }
        let obsolete = members.members.filter { member in
            member.incarnation < connected(member.node)?.incarnation ?? .zero
                || (members.isLearner(member) && !wanted.contains(member.node))
        }
        if propose(obsolete.map { .remove($0) }) { return }
        let absent = wanted.filter { members.replica(on: $0) == nil }.compactMap(connected)
        if propose(absent.map { .addLearner($0) }) { return }
        if !wanted.contains(engine.me.node), handOver(group, in: engine) { return }
        if members.voters.count > wanted.count {
            // A voter that is away goes first, and this leader last.
            func rank(_ voter: ReplicaID) -> Int { voter == engine.me ? 2 : connected(voter.node) == nil ? 0 : 1 }
            let unwanted = members.voters.filter { !wanted.contains($0.node) }.sorted { rank($0) < rank($1) }
            if propose(unwanted.map { .remove($0) }) { return }
        }
        _ = propose(members.learners.filter { isReady($0, group, in: engine) }.map { .promote($0) })
    }

    /// A transfer holds up payments for a moment. So after each try, the leader waits longer.
    private func handOver(_ group: Group, in engine: Engine) -> Bool {
        let whole = engine.wholePeers(of: group).filter(group.wanted.contains)
        guard engine.now - group.lastPreferredTry >= group.preferredBackOff,
            engine.housekeeping.transferLeadership(of: group, among: whole, in: engine)
        else { return false }
        group.noteTransferTry(now: engine.now)
        return true
    }

    /// Whether a learner may vote. It has applied the newest membership, so it cannot have been removed since its
    /// report. To replace a live voter it also needs the old entries: otherwise a move would lose a copy of them.
    private func isReady(_ learner: ReplicaID, _ group: Group, in engine: Engine) -> Bool {
        guard let node = engine.peer(learner.node)?.report, node.replica == learner, let report = node[group.shard],
            report.progress > .unfit, report.applied >= group.raft.membershipIndex
        else { return false }
        let voters = group.raft.membership.voters
        let replacesDead = voters.contains { voter in
            guard !group.wanted.contains(voter.node), let peer = engine.peer(voter.node) else { return false }
            return engine.now - peer.aliveAt >= engine.map.deadAfter
        }
        if voters.count < group.wanted.count || replacesDead { return true }
        guard report.progress == .complete else { return false }
        // It may lack something only if all voters say that they lack as much.
        return voters.allSatisfy { voter in
            let theirs = voter == engine.me ? engine.report(of: group) : engine.peer(voter.node)?.report?[group.shard]
            return theirs?.missingEntries ?? 0 >= report.missingEntries
                && theirs?.missingRunRecords ?? 0 >= report.missingRunRecords
        }
    }

    /// Tells the nodes that still have a replica, and are neither members nor wanted. After an unsafe recovery, the
    /// leader first copies what it lacks.
    private func sendRemovals(_ group: Group, in engine: Engine) {
        guard group.isReady else { return }
        for peer in engine.peers where peer.report?[group.shard] != nil && !group.wanted.contains(peer.node) {
            guard group.head.membership.replica(on: peer.node) == nil,
                group.raft.membership.replica(on: peer.node) == nil
            else { continue }
            if engine.leftOutReplicas(of: group).contains(peer.node) {
                let own = engine.report(of: group)
                if own.progress == .copying || own.missingRunRecords > 0 { continue }
            }
            engine.sendFrame(.removal, to: peer.node) {
                Removal(shard: group.shard, head: group.head).encode(into: &$0)
            }
        }
    }

    // MARK: Old entries for learners

    /// Reads entries that are no longer in memory, as soon as the copy rate allows it.
    func read(_ group: Group, for learner: ReplicaID, from: LogIndex, maxBytes: Int, in engine: Engine) {
        reads.append((group, learner, from, maxBytes))
        readForLearners(in: engine)
    }

    func sent(_ entries: [RaftEntry], in engine: Engine) {
        let bytes = entries.reduce(0) { $0 + $1.payload.count }
        budget.spend(bytes, in: engine)
    }

    func readForLearners(in engine: Engine) {
        while engine.now >= budget.due, let (group, learner, from, maxBytes) = reads.popFirst() {
            guard group.isLeader else { continue }
            engine.readLog(group.shard, from: from, maxBytes: maxBytes, for: .follower(group, learner))
        }
    }
}

extension Engine {
    /// Whether a follower is a learner of a shard that has all its voters. Otherwise the shard needs it soon.
    func mayTakeTime(_ follower: ReplicaID, in group: Group) -> Bool {
        let members = group.raft.membership
        return members.isLearner(follower) && members.voters.count >= group.wanted.count
            && members.voters.allSatisfy { $0 == me || peer($0.node)?.replica == $0 }
    }
}
