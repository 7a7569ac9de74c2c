import ClearingModel
import Raft
import TestKit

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

    /// The quorum is lost for good: an operator makes one replica the only voter, and the next incarnations of all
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
