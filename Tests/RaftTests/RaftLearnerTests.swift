import SuanpanClearingModel
import SuanpanRaft
import Testing

@Suite("Raft: a learner never leaves its group without a leader")
struct RaftLearnerTests {
    private static let (one, two) = (replica(1), replica(2))

    /// Lets time pass, while the disk of `stalled` completes no write.
    private func run(_ cluster: ReplicaGroup, milliseconds: Int, stalled: ReplicaID) {
        for _ in 0..<milliseconds / 10 {
            cluster.tickAll()
            repeat {
                for node in cluster.nodes where node.id != stalled && node.raft != nil { cluster.sync(node.id) }
            } while cluster.deliverAll() > 0
        }
    }

    @Test("a learner is promoted only when the end of its recovery is durable", arguments: [3, 5] as [UInt32])
    func promotionWaitsForDisk(voters: UInt32) {
        let cluster = RaftMembershipTests.busy(voters)
        let learner = replica(voters + 1)
        cluster.addStranger(learner)
        cluster.crash(learner)
        cluster.restart(learner, fence: .noVote)
        // As many voters are dead as the group can lose, so the next election needs the new one.
        for node in (voters / 2 + 2)...voters { cluster.crash(replica(node)) }
        cluster.change(1, .addLearner(learner))
        run(cluster, milliseconds: 500, stalled: learner)
        #expect(cluster[learner].fence.isEmpty && cluster[learner].lastIndex == cluster[1].lastIndex)
        #expect(cluster.change(1, .promote(learner)) == .refused(.behind(Int(cluster[1].lastIndex.rawValue))))

        // The entries become durable, and the end of the recovery does not.
        cluster.sync(learner, cluster.disk(voters + 1).pending.count - 1)
        run(cluster, milliseconds: 100, stalled: learner)
        #expect(
            cluster[learner].durableIndex == cluster[1].lastIndex && cluster.disk(voters + 1).hardState.isRecovering)
        #expect(cluster.change(1, .promote(learner)) == .refused(.behind(Int(cluster[1].lastIndex.rawValue))))

        cluster.settle()
        let promotion = cluster[1].lastIndex.next
        #expect(cluster.change(1, .promote(learner)) == .accepted(promotion, cluster[1].term))
        cluster.crash(learner)
        cluster.restart(learner)
        cluster.run(.seconds(2))
        #expect(cluster.leader != nil && cluster[1].commit >= promotion)
    }

    /// Replica 3 has left the newest log to the learner, and is dead. With five voters, replica 5 is dead too.
    private func strand(_ learner: ReplicaID, voters: UInt32, seed: UInt64 = 1) -> ReplicaGroup {
        let cluster = ReplicaGroup(voters: (1...voters).map { replica($0) }, learners: [learner], seed: seed)
        cluster.elect(1)
        cluster.leaveNewestLog(to: learner, from: 3)
        if voters == 5 { cluster.crash(replica(5)) }
        #expect(cluster[1].membership.isVoter(learner) && cluster[learner].membership.isLearner(learner))
        #expect(cluster[learner].lastTerm > cluster[1].lastTerm && cluster[1].lastIndex > cluster[2].lastIndex)
        return cluster
    }

    @Test("a learner with the newest log leads for one commit", arguments: [3, 5] as [UInt32], UInt64(1)...10)
    func learnerWithNewestLog(voters: UInt32, seed: UInt64) throws {
        let learner = replica(voters + 1)
        let cluster = strand(learner, voters: voters, seed: seed)
        var leaders: [ReplicaID] = []
        cluster.watch = { if case .becameLeader = $1 { leaders.append($0) } }
        cluster.run(.seconds(2))
        let leader = try #require(cluster.leader)
        #expect(leaders == [learner, leader] && cluster[leader].membership.isVoter(leader))
        #expect(cluster[leader].hasCommittedInTerm && cluster[1].membership.isLearner(learner))

        // The learner does not campaign again when it loses the next leader.
        cluster.run(.seconds(3), partitioned: [learner])
        #expect(cluster[learner].role == .follower)
    }

    @Test("a learner does not count its own vote")
    func ownVote() {
        let learner = replica(4)
        let cluster = strand(learner, voters: 3)
        cluster.crash(Self.two)
        let term = cluster[learner].term
        cluster.run(.seconds(5))
        #expect(cluster[learner].role == .preCandidate && cluster[learner].term == term)
    }

    @Test("a learner that leads does not count itself for a commit or a read")
    func ownAcknowledgement() {
        let learner = replica(4)
        let cluster = strand(learner, voters: 3)
        for _ in 0..<1_000 where cluster[learner].role != .leader {
            cluster.tickAll()
            cluster.syncAll()
            cluster.deliverAll()
        }
        cluster.read(4, token: 7)
        cluster.run(.milliseconds(200), partitioned: [Self.two])
        #expect(cluster[learner].role == .leader && cluster[1].durableIndex == cluster[learner].lastIndex)
        #expect(!cluster[learner].hasCommittedInTerm && cluster.reads(4).isEmpty)
    }

    @Test("a learner with a fence does not campaign", arguments: [Fence.noVote, .noCampaign, .noState])
    func fenced(fence: Fence) {
        let learner = replica(4)
        let cluster = strand(learner, voters: 3)
        cluster.crash(learner)
        cluster.restart(learner, fence: fence)
        var requests = 0
        cluster.watch = { id, effect in
            if id == learner, case .send(let message) = effect, case .preVote = message.body { requests += 1 }
        }
        cluster.run(.seconds(5))
        #expect(requests == 0 && cluster.leader == nil)
    }

    @Test("a learner that nobody has asked for a vote does not campaign")
    func unasked() {
        let learner = replica(4)
        let cluster = strand(learner, voters: 3)
        cluster.crash(Self.one)
        cluster.run(.seconds(5))
        #expect(cluster[learner].role == .follower)
    }
}

extension ReplicaGroup {
    /// Replica 1, the leader, writes the learner's promotion to its own disk only, and all replicas restart. Then
    /// `successor` wins the next term, reaches only the learner, and dies.
    func leaveNewestLog(to learner: ReplicaID, from successor: UInt32) {
        change(1, .promote(learner))
        settle(partitioned: [replica(1)])
        for node in nodes { crash(node.id) }
        for node in nodes.dropFirst() { restart(node.id) }
        electOnly(successor)
        network.removeAll { $0.to != learner }
        deliverAll()
        sync(learner)
        crash(replica(successor))
        network.removeAll()
        restart(replica(1))
    }
}
