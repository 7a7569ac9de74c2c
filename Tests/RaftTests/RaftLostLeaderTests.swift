import SuanpanClearingModel
import SuanpanRaft
import Testing

@Suite("Raft: elections after the leader was lost")
struct RaftLostLeaderTests {
    /// Replica `leader` has led this group and is dead. Nobody has noticed it yet.
    private func group(of voters: UInt32, without leader: UInt32 = 1) -> ReplicaGroup {
        let cluster = ReplicaGroup(voters)
        cluster.elect(leader)
        cluster.crash(replica(leader))
        cluster.network.removeAll()
        return cluster
    }

    /// These replicas notice that replica 1 is dead, or silent.
    private func miss(_ nodes: some Sequence<UInt32>, in cluster: ReplicaGroup) {
        for node in nodes { cluster.act(replica(node)) { $0.peerLost(NodeID(1), now: $1, &$2) } }
    }

    /// Those whose pre-votes are on their way.
    private func preCandidates(in cluster: ReplicaGroup) -> Set<UInt32> {
        let senders = cluster.network.compactMap { message in
            if case .preVote = message.body { message.from.node.rawValue } else { nil }
        }
        return Set(senders)
    }

    @Test(
        "the next voter starts a pre-vote at once, and the others 15 to 30 ms later", arguments: [3, 5, 7] as [UInt32])
    func ring(voters: UInt32) {
        for leader in [1, voters] {
            let cluster = group(of: voters, without: leader)
            let next = leader % voters + 1
            let others = (1...voters).filter { $0 != leader && $0 != next }
            cluster.loseConnections(to: leader)
            #expect(preCandidates(in: cluster) == [next])
            cluster.network.removeAll()
            for other in others { cluster.tick(replica(other), after: .milliseconds(14)) }
            #expect(cluster.network.isEmpty)
            for other in others { cluster.tick(replica(other), after: .milliseconds(16)) }
            #expect(preCandidates(in: cluster) == Set(others))
        }
    }

    @Test("replicas that refused a pre-vote grant it when they miss the leader too", arguments: [3, 5, 7] as [UInt32])
    func lateGrants(voters: UInt32) {
        let cluster = group(of: voters)
        miss([2], in: cluster)
        cluster.deliverAll()
        cluster.deliverAll()
        #expect(cluster.network.isEmpty && cluster[2].role == .preCandidate)
        miss(3...voters, in: cluster)
        cluster.deliverAll()
        #expect(cluster[2].role == .candidate)
    }

    @Test("a pre-vote is not granted later if the leader was heard for an election timeout since then")
    func oldPreVote() {
        let cluster = ReplicaGroup(3)
        cluster.elect(1)
        miss([2], in: cluster)
        cluster.deliverAll()
        cluster.tick(replica(3), after: Limits.electionTimeoutMinimum)
        let heartbeat = RaftMessage.Body.heartbeat(.init(sequence: 9, commit: .zero, match: .zero, quarantined: false))
        cluster.deliver(RaftPaperTests.message(1, 3, term: cluster[1].term.rawValue, heartbeat))
        cluster.network.removeAll()
        miss([3], in: cluster)
        #expect(cluster.network.isEmpty)
    }

    @Test("a replica that has more entries than the pre-candidate does not wait for its own next round")
    func newerLog() {
        let cluster = ReplicaGroup(3)
        cluster.elect(1)
        cluster.propose(1, "x")
        cluster.deliverAll { $0.to == replica(3) }
        cluster.sync(replica(3))
        cluster.crash(replica(1))
        miss([3], in: cluster)
        // Nobody replies to replica 3. The seventh round begins 480 ms after the sixth.
        for _ in 0..<6 {
            cluster.network.removeAll()
            while cluster.network.isEmpty { cluster.tick(replica(3), after: .milliseconds(10)) }
        }
        cluster.network.removeAll()
        miss([2], in: cluster)
        cluster.deliverAll()
        cluster.network.removeAll()
        cluster.tick(replica(3), after: .milliseconds(15))
        #expect(preCandidates(in: cluster) == [3])
    }

    /// The others follow the leader again, so the candidate cannot win. But its higher term ends the leadership.
    @Test(
        "a leader that wakes during the election of a replica with fewer entries leads again soon",
        arguments: [3, 5] as [UInt32], [false, true])
    func wokenLeader(voters: UInt32, hasRequestedVotes: Bool) {
        let cluster = ReplicaGroup(voters)
        cluster.elect(1)
        miss(2...voters, in: cluster)
        cluster.deliverAll { $0.to != replica(1) }
        cluster.deliverAll { $0.to == replica(2) }
        #expect(cluster[2].role == .candidate)
        if hasRequestedVotes { cluster.sync(replica(2)) }
        cluster.propose(1, "late")
        cluster.deliverAll { $0.from == replica(1) }
        cluster.run(.milliseconds(50))
        #expect(cluster[1].role == .leader && cluster[1].commit == cluster[1].lastIndex)
    }
}
