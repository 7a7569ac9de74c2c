import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// Moves the members of the shards that this node leads towards the map. It remembers no step, so another leader goes
/// on wherever this one stops.
///
/// ```
///   wanted, connected ──▶ learner ──▶ has everything ──▶ voter        a voter too many ──▶ removed ──▶ asleep
/// ```
extension Placement {
    /// The next tick looks at the members again.
    func hurryMoves() { movesDue = MonotonicTime(0) }

    func tick() {
        guard now >= movesDue else { return }
        movesDue = now.next(multipleOf: Limits.reportInterval)
        saveMap()
        followMapWithReplicas()
        sendReports()
        // A leader with an old map would move replicas back.
        let number = context.map.number
        guard phase == .running, links.peers.allSatisfy({ $0.report?.mapNumber ?? 0 <= number }) else { return }
        for group in replicas.groups.all where group.isLeader {
            step(group)
            sendRemovals(group)
        }
        plan()
    }

    // MARK: The steps of a leader

    /// Takes the first step that fits, and that Raft allows now.
    private func step(_ group: Group) {
        let members = group.raft.membership
        let wanted = group.wanted
        func connected(_ node: NodeID) -> ReplicaID? { links.peer(node)?.replica }
        func propose(_ changes: [MembershipChange]) -> Bool {
            changes.contains { change in
                if givesOneMachineAQuorum(change, in: group) { return false }
                guard case .accepted = replicas.raft(of: group, { $0.propose(membership: change, &$1) }) else {
                    return false
                }
                if case .promote(let replica) = change {
                    context.emit(.learnerPromoted, of: group.shard, ["replica": "\(replica)"])
                }
                return true
            }
        }
        let obsolete = members.members.filter { member in
            member.incarnation < connected(member.node)?.incarnation ?? .zero
                || (members.isLearner(member) && !wanted.contains(member.node))
        }
        if propose(obsolete.map { .remove($0) }) { return }
        // The status advises emptying a disk that was replaced, so nothing moves to it.
        let isReplaced = context.map.isReplaced
        let absent = wanted.filter { members.replica(on: $0) == nil }.compactMap(connected).filter { !isReplaced($0) }
        if propose(absent.map { .addLearner($0) }) { return }
        if members.voters.count > wanted.count {
            // A voter that is away goes first, and this leader last.
            func rank(_ voter: ReplicaID) -> Int { voter == me ? 2 : connected(voter.node) == nil ? 0 : 1 }
            let unwanted = members.voters.filter { !wanted.contains($0.node) }.sorted { rank($0) < rank($1) }
            if propose(unwanted.map { .remove($0) }) { return }
        }
        _ = propose(members.learners.filter { !isReplaced($0) && isReady($0, group) }.map { .promote($0) })
    }

    /// While a replica moves between two nodes of one machine, both vote for a moment. If the shard also lacks another
    /// voter, these two could commit what no other machine has. Such a change waits for the other steps.
    private func givesOneMachineAQuorum(_ change: MembershipChange, in group: Group) -> Bool {
        let before = group.raft.membership.voters
        var after = before
        if case .promote(let replica) = change { after.append(replica) }
        if case .remove(let replica) = change { after.removeAll { $0 == replica } }
        func sites(_ voters: [ReplicaID]) -> [TopologyNode] { voters.compactMap { context.map.topology.node($0.node) } }
        let nodes = sites(after)
        // One of two voters of a machine may always go. Otherwise two such pairs would block each other.
        let keepsMachines = after.count <= before.count && nodes.machineCount == sites(before).machineCount
        guard group.wanted.count > 1, !keepsMachines else { return false }
        return nodes.contains { nodes.count(where: $0.sharesMachine) > max(1, after.count / 2) }
    }

    /// Whether a learner may vote. It keeps up, and has applied the newest membership, so it cannot have been removed
    /// since its report. To replace a live voter it also needs the old entries, or a move would lose a copy of them.
    private func isReady(_ learner: ReplicaID, _ group: Group) -> Bool {
        guard let node = links.peer(learner.node)?.report, node.replica == learner, let report = node[group.shard],
            report.progress > .unfit, report.applied >= group.raft.membershipIndex,
            group.summary(on: learner.node)?.standing.handicaps[.behind] == false
        else { return false }
        let voters = group.raft.membership.voters
        let replacesDead = voters.contains { voter in
            guard !group.wanted.contains(voter.node), let peer = links.peer(voter.node) else { return false }
            return now - peer.aliveAt >= context.map.deadAfter
        }
        if voters.count < group.wanted.count || replacesDead { return true }
        guard report.progress == .complete else { return false }
        // It may lack something only if all voters say that they lack as much.
        return voters.allSatisfy { voter in
            let theirs = voter == me ? self.report(of: group) : links.peer(voter.node)?.report?[group.shard]
            return theirs?.missingEntries ?? 0 >= report.missingEntries
                && theirs?.missingRunRecords ?? 0 >= report.missingRunRecords
        }
    }

    /// Tells the nodes that still have a replica, and are neither members nor wanted. After an unsafe recovery, the
    /// leader first copies what it lacks.
    private func sendRemovals(_ group: Group) {
        guard group.isReady else { return }
        for peer in links.peers where peer.report?[group.shard] != nil && !group.wanted.contains(peer.node) {
            guard group.head.membership.replica(on: peer.node) == nil,
                group.raft.membership.replica(on: peer.node) == nil
            else { continue }
            if replicas.leftOutReplicas(of: group).contains(peer.node) {
                let own = self.report(of: group)
                if own.progress == .copying || own.missingRunRecords > 0 { continue }
            }
            links.sendFrame(.removal, to: peer.node) {
                Removal(shard: group.shard, head: group.head).encode(into: &$0)
            }
        }
    }
}
