import SuanpanClearingModel
import SuanpanLogTestKit
import SuanpanRaft

// Replicas that come and go.
extension AuditedCluster {
    private func next(_ replica: ReplicaID) -> ReplicaID {
        ReplicaID(node: replica.node, incarnation: Incarnation(replica.incarnation.rawValue + 1))
    }

    /// Logs the membership in force, in every shard, on some nodes.
    private func logMembership(to chosen: [Int]) {
        for shard in 0...shardCount { append(.configuration, membership.encoded(), shard: shard, to: chosen) }
        settle()
    }

    /// Logs other members of every shard, given as positions of nodes.
    func setMembers(voters: [Int], learners: [Int] = [], to chosen: [Int]? = nil) {
        membership = Membership(voters: voters.map { nodes[$0].log.me }, learners: learners.map { nodes[$0].log.me })
        logMembership(to: chosen ?? awake)
    }

    /// A node gets snapshots of all shards and becomes a voter. Then the other one is no member any more.
    func move(from: Int, to: Int) {
        let staying = awake.filter { $0 != from }
        setMembers(voters: awake, learners: [to])
        for shard in 0...shardCount { snapshot(shard, to: to) }
        awake.append(to)
        setMembers(voters: awake)
        awake = staying + [to]
        setMembers(voters: awake)
    }

    /// A node that is no member hears so from the leaders.
    func remove(_ at: Int) {
        let node = nodes[at]
        for shard in node.log.shards {
            node.log.appendLogStart(
                shard: shard, index: indexes[Int(shard.rawValue)], term: term, membership: membership)
            node.settle()
            node.log.removeCheckpoints(of: shard, ops: &node.ops)
        }
        settle()
    }

    /// A node's disk is wiped: another incarnation comes in by a membership change, with snapshots of every shard.
    func replace(_ at: Int) {
        settle()
        let old = nodes[at].log.me
        membership = Membership(voters: membership.voters.map { $0 == old ? next(old) : $0 })
        logMembership(to: nodes.indices.filter { $0 != at })
        wipe(at)
    }

    /// A node begins anew on an empty disk, as its next incarnation, with snapshots of every shard.
    private func wipe(_ at: Int) {
        nodes[at] = LogHarness(
            cluster: topology.cluster, me: next(nodes[at].log.me), shards: topology.placements.map(\.shard))
        nodes[at].recover()
        for shard in 0...shardCount { snapshot(shard, to: at) }
        settle()
    }

    /// A node takes over the state of a shard, and its log goes on behind it.
    func snapshot(_ shard: Int, to at: Int) {
        let id = ShardID(UInt16(shard))
        nodes[at].checkpoint(
            id, index: indexes[shard], term: term,
            shard == 0 ? directoryLedger.encodeCheckpoint() : ledger(shard).encodeCheckpoint(), membership: membership)
        nodes[at].log.appendLogStart(shard: id, index: indexes[shard], term: term, membership: membership)
    }

    /// The quorum is permanently lost: an operator makes one replica the only voter, and the next incarnations of all
    /// others learners.
    func recover(on survivor: Int) {
        settle()
        term = Term(term.rawValue + 1)
        let voter = nodes[survivor].log.me
        membership = Membership(voters: [voter], learners: membership.voters.filter { $0 != voter }.map(next))
        logMembership(to: [survivor])
    }

    /// A node that `recover` left out comes back on an empty disk, and votes again.
    ///
    /// - Parameter present: the nodes that have come back so far, this one among them.
    func rejoin(_ at: Int, present: [Int]) {
        wipe(at)
        let new = nodes[at].log.me
        membership = Membership(voters: membership.voters + [new], learners: membership.learners.filter { $0 != new })
        logMembership(to: present)
    }
}
