import SuanpanClearingModel
import SuanpanRaft
import Testing

@Suite("Raft: replicas on new disks")
struct RaftBootstrapTests {
    private static let (one, two, three) = (replica(1), replica(2), replica(3))

    private func onNewDisks(_ members: [ReplicaID], of cluster: ReplicaGroup) {
        for id in members {
            cluster.crash(id)
            cluster.startOnNewDisk(id)
        }
    }

    /// All running replicas enter the epoch in which the group is lost.
    private func enterEpoch(_ cluster: ReplicaGroup) {
        for node in cluster.nodes { cluster.act(node.id) { $0.enter(Epoch(1), lostIn: Epoch(1), &$2) } }
    }

    private func recover(_ id: ReplicaID, _ cluster: ReplicaGroup) -> Bool {
        cluster.act(id) { $0.recoverUnsafely(&$2) } == true
    }

    private func isStill(_ cluster: ReplicaGroup) -> Bool { cluster.nodes.allSatisfy { $0.raft?.role != .leader } }

    @Test("a group begins once every voter has said that its disk is new, and not before")
    func beginning() {
        let cluster = ReplicaGroup(3)
        onNewDisks([Self.one, Self.two, Self.three], of: cluster)
        cluster.crash(Self.three)
        cluster.run(.seconds(10))
        #expect(isStill(cluster) && cluster[1].term == .zero && cluster[2].term == .zero)
        #expect(cluster[1].awaitedForBootstrap == [Self.three])
        cluster.restart(Self.three, fence: .noVote)
        cluster.run(.seconds(2))
        #expect(cluster.leader != nil && cluster.nodes.allSatisfy { $0.raft!.fence.isEmpty })
        #expect(cluster[1].awaitedForBootstrap.isEmpty)
    }

    @Test("a replica that missed the bootstrap is notified again, or by the leader", arguments: [false, true])
    func straggler(hearsLeader: Bool) {
        let cluster = ReplicaGroup(3)
        onNewDisks([Self.one, Self.two, Self.three], of: cluster)
        var lost = 0
        for _ in 0..<300 {
            cluster.tickAll()
            for _ in 0..<10 {
                cluster.network.removeAll { message in
                    guard message.to == Self.three, case .allDisksNew = message.body else { return false }
                    lost += 1
                    return hearsLeader || lost < 5
                }
                cluster.deliverAll()
                cluster.syncAll()
            }
        }
        #expect(lost > 0 && cluster.leader != nil && cluster[3].fence.isEmpty)
        #expect(cluster[3].commit == cluster[1].commit)
    }

    @Test("a group of one begins by itself")
    func alone() {
        let cluster = ReplicaGroup(1)
        onNewDisks([Self.one], of: cluster)
        cluster.run(.seconds(2))
        #expect(cluster.leader == Self.one)
    }

    /// Issue of the field: `--format` gave two empty disks the names of lost ones, and they outvoted the third.
    @Test("two of three disks are replaced by empty ones under their old names: nobody leads, and nothing is lost")
    func quorumLost() {
        let cluster = RaftMembershipTests.busy()
        let last = cluster[1].lastIndex
        var noticed: Set<ReplicaID> = []
        cluster.watch = { id, effect in
            if case .cameBackEmpty(let replica) = effect, id == Self.one { noticed.insert(replica) }
        }
        // The one that has everything comes last.
        cluster.crash(Self.one)
        onNewDisks([Self.two, Self.three], of: cluster)
        cluster.run(.seconds(10))
        #expect(isStill(cluster) && cluster[2].term == .zero && cluster[3].term == .zero)
        cluster.restart(Self.one)
        cluster.run(.seconds(10))
        #expect(isStill(cluster) && cluster[1].lastIndex == last && noticed == [Self.two, Self.three])

        // An operator decides; the two replicas stay what they are, learn everything, and vote again.
        enterEpoch(cluster)
        #expect(recover(Self.one, cluster))
        cluster.run(.milliseconds(20))
        cluster.change(1, .addLearner(Self.two))
        // As a voter it would be half of the group, and bring it to a halt: what may vote is brought up to date first.
        #expect(cluster.leader == Self.one && cluster[2].fence == .noVote)
        if case .accepted = cluster.change(1, .promote(Self.two)) {
            Issue.record("a recovering replica became a voter")
        }
        cluster.run(.milliseconds(200))
        cluster.change(1, .addLearner(Self.three))
        cluster.run(.seconds(3))
        #expect(cluster.leader == Self.one && cluster[1].commit > last)
        for id in [Self.two, Self.three] {
            #expect(cluster[id].fence.isEmpty && cluster[id].commit == cluster[1].commit)
            #expect(cluster.disk(id.node.rawValue).entry(at: last) == cluster.disk(1).entry(at: last))
            let promoted = cluster.change(1, .promote(id))
            guard case .accepted = promoted else {
                Issue.record("\(promoted)")
                continue
            }
            cluster.run(.milliseconds(200))
        }
        cluster.crash(Self.one)
        cluster.run(.seconds(3))
        #expect(cluster.leader != nil)
    }

    @Test("one of three disks is replaced: the leader gives it everything, under the same name")
    func minorityLost() {
        let cluster = RaftMembershipTests.busy()
        onNewDisks([Self.three], of: cluster)
        cluster.run(.seconds(2))
        #expect(cluster[3].fence.isEmpty && cluster[3].commit == cluster[1].commit)
        cluster.crash(Self.one)
        cluster.run(.seconds(3))
        #expect(cluster.leader != nil)
    }

    /// Found as seed 397: a follower that had begun with the group vouched for the next start too, and the replica
    /// voted.
    @Test("no follower vouches for a disk that is new again, however long the leader is away")
    func noWordOfFollowers() {
        let cluster = ReplicaGroup(3)
        onNewDisks([Self.one, Self.two, Self.three], of: cluster)
        cluster.run(.seconds(2))
        let leader = cluster.leader!
        let others = [Self.one, Self.two, Self.three].filter { $0 != leader }
        cluster.crash(others[0])
        cluster.startOnNewDisk(others[0])
        cluster.run(.seconds(5), partitioned: [leader])
        #expect(cluster[others[0]].fence == .noVote && cluster[others[0]].term == .zero)
        #expect(cluster[others[1]].role != .leader)
        cluster.run(.seconds(5))
        #expect(cluster[others[0]].fence.isEmpty)
    }

    /// 2 hears that the disks of 1 and 3 are new, and then nothing. 1 and 3 begin and decide something, and 3 loses its
    /// disk.
    @Test("disks that were new at different times do not begin a group")
    func differentTimes() {
        let cluster = ReplicaGroup(3)
        onNewDisks([Self.one, Self.two, Self.three], of: cluster)
        func run(_ passes: (RaftMessage) -> Bool) {
            for _ in 0..<100 {
                cluster.tickAll()
                for _ in 0..<10 {
                    cluster.network.removeAll { !passes($0) }
                    cluster.deliverAll()
                    cluster.syncAll()
                }
            }
        }
        run { message in
            guard message.to == Self.two else { return true }
            if case .newDisk(_, let all) = message.body { return all == 0 }
            return false
        }
        #expect(cluster[2].fence == .noVote && cluster.leader != nil)
        #expect(cluster[1].commit > .zero && cluster[1].commit == cluster[3].commit)
        cluster.crash(Self.one)
        cluster.crash(Self.three)
        cluster.startOnNewDisk(Self.three)
        run { _ in true }
        #expect(cluster[2].fence == .noVote && cluster[3].fence == .noVote)
        cluster.restart(Self.one)
        run { _ in true }
        #expect(cluster[3].term == .zero || cluster[3].commit == cluster[1].commit)
    }

    @Test("what was said to another run of a replica does not count for this one")
    func otherStart() {
        let cluster = ReplicaGroup(3)
        onNewDisks([Self.one, Self.two, Self.three], of: cluster)
        var sent: [RaftMessage] = []
        for _ in 0..<20 where sent.isEmpty {
            cluster.tickAll(after: .milliseconds(50))
            cluster.deliverAll()
            sent = cluster.network.filter { if case .allDisksNew = $0.body { $0.to == Self.two } else { false } }
        }
        #expect(!sent.isEmpty)
        cluster.network.removeAll()
        cluster.crash(Self.two)
        cluster.startOnNewDisk(Self.two)
        for message in sent { cluster.deliver(message) }
        #expect(cluster[2].fence == .noVote)
    }

    @Test("an unsafe recovery needs an epoch in which the group is lost, and an undamaged replica, and happens once")
    func recoverRefusals() {
        let cluster = RaftMembershipTests.busy()
        #expect(!recover(Self.one, cluster) && !recover(Self.two, cluster))
        cluster.crash(Self.three)
        cluster.restart(Self.three, fence: .noCampaign)
        enterEpoch(cluster)
        #expect(!recover(Self.three, cluster))
        #expect(recover(Self.two, cluster) && !recover(Self.two, cluster))
    }

    @Test("a group that is not lost elects a leader in the new epoch, and a lost one waits for the operator")
    func epochs() {
        let cluster = RaftMembershipTests.busy()
        for node in cluster.nodes { cluster.act(node.id) { $0.enter(Epoch(1), lostIn: .zero, &$2) } }
        cluster.run(.seconds(3))
        #expect(cluster.leader != nil && cluster[2].lastTerm.epoch == Epoch(1))
        for node in cluster.nodes { cluster.act(node.id) { $0.enter(Epoch(2), lostIn: Epoch(2), &$2) } }
        cluster.run(.seconds(5))
        #expect(isStill(cluster))
        // The other two still name each other as voters.
        #expect(recover(Self.three, cluster))
        cluster.run(.seconds(5))
        #expect(cluster.nodes.filter { $0.raft?.role == .leader }.map(\.id) == [Self.three])
    }

    @Test("a replica that distrusts its disk ends its leadership, and votes again after a grant")
    func distrust() {
        let cluster = RaftMembershipTests.busy()
        cluster.act(Self.one) { $0.distrustDisk(&$2) }
        #expect(cluster[1].role == .follower && cluster[1].fence == .noVote)
        cluster.run(.seconds(3))
        #expect(cluster.leader != nil && cluster[1].fence.isEmpty)
    }

    @Test("a learner that has everything can be what a group goes on with")
    func learnerGoesOn() {
        let cluster = RaftMembershipTests.busy()
        cluster.change(1, .remove(Self.three))
        cluster.run(.milliseconds(200))
        cluster.change(1, .addLearner(Self.three))
        cluster.run(.milliseconds(200))
        let last = cluster[3].lastIndex
        #expect(cluster[3].membership.isLearner(Self.three) && last == cluster[1].lastIndex)
        cluster.crash(Self.one)
        cluster.crash(Self.two)
        cluster.run(.seconds(2))
        enterEpoch(cluster)
        #expect(recover(Self.three, cluster))
        cluster.run(.seconds(1))
        #expect(cluster.leader == Self.three && cluster[3].commit > last)
    }

    /// The first election was cut short by the power: one disk has a term, two have nothing, and nobody has an entry.
    @Test("a group that was cut short in its first election can begin anew by an unsafe recovery")
    func firstElectionCutShort() {
        let cluster = ReplicaGroup(3)
        cluster.timeOut(1)
        cluster.deliverAll()
        cluster.deliverAll()
        cluster.sync(Self.one)
        #expect(cluster.disk(1).hardState.term == Term(1))
        cluster.crash(Self.one)
        cluster.restart(Self.one)
        onNewDisks([Self.two, Self.three], of: cluster)
        cluster.run(.seconds(5))
        #expect(isStill(cluster))
        enterEpoch(cluster)
        #expect(recover(Self.one, cluster))
        for learner in [Self.two, Self.three] {
            cluster.run(.milliseconds(200))
            cluster.change(1, .addLearner(learner))
        }
        cluster.run(.seconds(2))
        #expect(cluster.leader == Self.one && cluster[2].fence.isEmpty && cluster[3].commit == cluster[1].commit)
    }

    @Test("an unsafe recovery lasts over a restart, and the replica ignores those that it left")
    func unsafeRecovery() {
        let cluster = RaftMembershipTests.busy()
        let last = cluster[3].lastIndex
        cluster.crash(Self.one)
        cluster.crash(Self.two)
        cluster.run(.seconds(3))
        #expect(isStill(cluster))
        enterEpoch(cluster)
        #expect(recover(Self.three, cluster))
        cluster.run(.seconds(1))
        #expect(cluster.leader == Self.three && cluster[3].commit > last)
        cluster.crash(Self.three)
        cluster.restart(Self.three)
        cluster.run(.seconds(2))
        cluster.propose(3, "after")
        cluster.run(.milliseconds(100))
        let (term, commit) = (cluster[3].term, cluster[3].commit)
        #expect(cluster.leader == Self.three && commit == cluster[3].lastIndex)
        // The others return, and enter the epoch. They are a quorum of the old group, and nobody to this one.
        cluster.restart(Self.one)
        cluster.restart(Self.two)
        enterEpoch(cluster)
        cluster.run(.seconds(3))
        #expect(cluster[3].role == .leader && cluster[3].term == term && cluster[3].commit >= commit)
    }
}
