import SuanpanClearingModel
import SuanpanRaft
import Testing

@Suite("Raft: followers challenge a live leader")
struct RaftChallengeTests {
    private func group(of voters: UInt32) -> ReplicaGroup {
        let cluster = ReplicaGroup(voters)
        cluster.elect(1)
        return cluster
    }

    private func challenge(by nodes: some Sequence<UInt32>, in cluster: ReplicaGroup) {
        let successors = cluster.nodes.dropFirst().map(\.id.node)
        for node in nodes { cluster.act(replica(node)) { $0.challengeLeader(preferring: successors, now: $1, &$2) } }
    }

    @Test("a quorum elects another leader in one term, without the old one", arguments: [3, 5, 7] as [UInt32])
    func quorum(voters: UInt32) throws {
        let cluster = group(of: voters)
        let term = cluster[1].term
        // No time passes, so the followers still take the leader for live.
        cluster.crash(replica(1))
        challenge(by: 2...voters, in: cluster)
        cluster.settle()
        let successor = try #require(cluster.leader).node.rawValue
        #expect(successor != 1 && cluster[successor].term == term.next)
    }

    @Test(
        "three of five succeed in whichever order they challenge",
        arguments: [[2, 3, 4], [2, 4, 3], [3, 2, 4], [3, 4, 2], [4, 2, 3], [4, 3, 2]] as [[UInt32]])
    func staggered(order: [UInt32]) {
        let cluster = group(of: 5)
        for node in order + order where cluster.leader == replica(1) {
            challenge(by: [node], in: cluster)
            cluster.run(.milliseconds(80))
        }
        #expect(order.map { replica($0) }.contains { $0 == cluster.leader })
    }

    @Test("a follower that does not want to lead supports the other one", arguments: [2, 3] as [UInt32])
    func support(node: UInt32) {
        let cluster = group(of: 3)
        cluster.act(replica(node)) {
            $0.challengeLeader(preferring: [NodeID(5 - node)], wantsToLead: false, now: $1, &$2)
        }
        challenge(by: [5 - node], in: cluster)
        cluster.settle()
        #expect(cluster.leader == replica(5 - node))
    }

    @Test("a follower whose clock is wrong only supports the other one", arguments: [2, 3] as [UInt32])
    func wrongClock(node: UInt32) {
        let cluster = group(of: 3)
        cluster.setClock(node, offsetMicros: 5_000_000)
        cluster.run(.milliseconds(200))
        let term = cluster[1].term
        challenge(by: [node, 5 - node], in: cluster)
        cluster.run(.milliseconds(200))
        #expect(cluster.leader == replica(5 - node) && cluster[5 - node].term == term.next)
    }

    @Test("a minority changes nothing, and goes on following", arguments: [3, 5, 7] as [UInt32])
    func minority(voters: UInt32) {
        let cluster = group(of: voters)
        let term = cluster[1].term
        challenge(by: 2...voters / 2 + 1, in: cluster)
        cluster.settle()
        #expect((1...voters).allSatisfy { cluster[$0].term == term && cluster[$0].leader == replica(1) })
    }

    @Test("a challenge that is not repeated ends", arguments: [[2, 3], [3, 2]] as [[UInt32]])
    func expiry(order: [UInt32]) {
        let cluster = group(of: 3)
        for node in order {
            challenge(by: [node], in: cluster)
            cluster.run(.seconds(1))
        }
        #expect(cluster.leader == replica(1))
    }

    @Test("only the follower that has a committed entry can win", arguments: [2, 3] as [UInt32])
    func newerLog(behind: UInt32) {
        let cluster = group(of: 3)
        cluster.propose(1, "paid")
        cluster.settle(partitioned: [replica(behind)])
        #expect(cluster[1].commit > cluster[behind].lastIndex)
        cluster.crash(replica(1))
        challenge(by: 2...3, in: cluster)
        cluster.run(.milliseconds(50))
        #expect(cluster.leader == replica(5 - behind))
    }
}
