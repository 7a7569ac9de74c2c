import SuanpanClearingModel
import SuanpanRaft
import Testing

/// A group whose messages and syncs take time. It tells the replicas how slow their peers are, as the engine does.
private final class SlowGroup {
    typealias Span = MonotonicTime.Span

    let group: ReplicaGroup
    /// The time of a message, by sender, and of a sync, by node.
    var delays: [UInt32: Span] = [:]
    var syncTimes: [UInt32: Span] = [:]
    /// Pairs of nodes without a link.
    var cuts: Set<Set<UInt32>> = []
    private(set) var elapsed = Span.zero
    private var underWay: [(due: Span, message: RaftMessage)] = []
    private var writtenAt: [ReplicaID: Span] = [:]
    private var lastSyncs: [ReplicaID: Span] = [:]

    init(_ group: ReplicaGroup) {
        self.group = group
        group.watch = { [unowned self] replica, effect in
            switch effect {
            case .persistEntries, .persistHardState: writtenAt[replica] = writtenAt[replica] ?? elapsed
            default: break
            }
        }
    }

    private func delay(_ replica: ReplicaID) -> Span { delays[replica.node.rawValue] ?? .zero }

    private func areLinked(_ one: ReplicaID, _ other: ReplicaID) -> Bool {
        one != other && !cuts.contains([one.node.rawValue, other.node.rawValue])
    }

    private func syncAge(_ replica: ReplicaID) -> Span {
        Span(nanoseconds: elapsed.nanoseconds - (writtenAt[replica] ?? elapsed).nanoseconds)
    }

    private func longestSync(_ replica: ReplicaID) -> Span { lastSyncs[replica] ?? .zero }

    /// Returns whether the condition came true within the time.
    @discardableResult
    func run(_ span: Span, until condition: () -> Bool = { false }) -> Bool {
        let end = elapsed + span
        while elapsed < end, !condition() { step() }
        return condition()
    }

    private func step() {
        elapsed = elapsed + .milliseconds(10)
        let running = group.nodes.map(\.id).filter(group.isUp)
        for me in running {
            let paces = running.filter { areLinked(me, $0) }.map { peer in
                PeerPace(
                    node: peer.node, roundTrip: delay(me) + delay(peer), syncAge: syncAge(peer),
                    longestSync: longestSync(peer), mayVote: group[peer.node.rawValue].mayVote)
            }
            let age = syncAge(me)
            group.act(me) { raft, _, _ in (raft.paces, raft.syncAge) = (paces, age) }
        }
        group.tickAll()
        underWay += exchange(&group.network, with: []).map { (elapsed + delay($0.from), $0) }
        let arrived = underWay.filter { $0.due <= elapsed }
        underWay.removeAll { $0.due <= elapsed }
        for (_, message) in arrived where areLinked(message.from, message.to) { group.deliver(message) }
        for me in running where syncAge(me) >= syncTimes[me.node.rawValue] ?? .zero {
            if writtenAt[me] != nil { lastSyncs[me] = syncAge(me) }
            writtenAt[me] = nil
            group.sync(me)
        }
    }

    var hasReadyLeader: Bool { group.leader.map { group[$0.node.rawValue].hasCommittedInTerm } ?? false }
}

@Suite("Raft: slow quorums")
struct RaftPaceTests {
    private static let paces: [(delay: UInt64, sync: UInt64)] = [(0, 400), (0, 2_000), (400, 0), (2_000, 2_000)]

    @Test("a slow majority elects a leader, and keeps it", arguments: paces, [3, 5] as [UInt32])
    func election(pace: (delay: UInt64, sync: UInt64), voters: UInt32) {
        for seed in UInt64(1)...10 {
            let slow = SlowGroup(RaftOperationTests.busy(voters, seed: seed))
            for node in 1...voters {
                slow.delays[node] = .milliseconds(pace.delay)
                // In half of the groups, one voter has a quick disk.
                if node < voters || seed % 2 == 0 { slow.syncTimes[node] = .milliseconds(pace.sync) }
            }
            for node in 1...voters / 2 { slow.group.crash(replica(node)) }
            let limit = MonotonicTime.Span.milliseconds(1_500 + 6 * (2 * pace.delay + pace.sync))
            let isElected = slow.run(limit) { slow.hasReadyLeader }
            #expect(isElected, "seed \(seed)")
            let term = slow.group[voters].term
            slow.run(.seconds(10))
            #expect(slow.hasReadyLeader && slow.group[voters].term == term, "seed \(seed)")
        }
    }

    @Test("a voter that returns during a slow election gets the request, and no second term is needed")
    func voterReturns() {
        let slow = SlowGroup(RaftOperationTests.busy(5))
        slow.syncTimes = [4: .seconds(1), 5: .seconds(3_600)]
        for node in [1, 2] as [UInt32] { slow.group.crash(replica(node)) }
        slow.group.deliver(
            RaftMessage(group: slow.group[3].group, from: replica(1), to: replica(3), term: Term(1), body: .timeoutNow))
        slow.run(.milliseconds(100))
        slow.group.restart(replica(2))
        let isElected = slow.run(.seconds(3)) { slow.hasReadyLeader }
        #expect(isElected && slow.group.leader == replica(3) && slow.group[3].term == Term(2))
    }

    @Test("a transfer to a target whose disk has just stalled fails, and the leader goes on")
    func transferToTheStalled() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.syncTimes[2] = .seconds(3_600)
        slow.group.act(replica(2)) { raft, _, _ in raft.hasStalledDisk = true }
        #expect(slow.group.transfer(1, to: 2) == .started(replica(2)))
        slow.run(.seconds(1))
        #expect(slow.group.leader == replica(1) && slow.group[1].term == Term(1))
        #expect(slow.group.propose(1, "x") != .transferring)
    }

    @Test("a transfer that begins after a pause of the machine ends when the round trip is short again")
    func transferAfterAPause() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.group.act(replica(2)) { raft, _, _ in raft.hasStalledDisk = true }
        slow.group.act(replica(1)) { raft, _, _ in
            raft.paces = [PeerPace(node: NodeID(2), roundTrip: .seconds(3_600))]
        }
        #expect(slow.group.transfer(1, to: 2) == .started(replica(2)))
        slow.run(.seconds(1))
        #expect(slow.group.leader == replica(1) && slow.group.propose(1, "x") != .transferring)
    }

    @Test("a replica with a slow disk campaigns, if it has the newest log")
    func newestLogIsSlow() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.syncTimes[2] = .seconds(5)
        slow.group.propose(1, "only node 2 gets this")
        slow.group.network.removeAll { $0.to == replica(3) }
        slow.group.crash(replica(1))
        slow.group.act(replica(2)) { raft, _, _ in raft.defers = true }
        let campaigns = slow.run(.seconds(6)) { slow.group[2].role == .candidate }
        #expect(campaigns)
    }

    @Test("a voter whose own quorum is idle, but has been slow, waits for the slow election of another candidate")
    func slowQuorumsBeyondReach() {
        let group = RaftOperationTests.busy()
        for node in [1, 2] as [UInt32] { group.crash(replica(node)) }
        group.act(replica(3)) { raft, _, _ in raft.paces = [PeerPace(node: NodeID(2), longestSync: .seconds(1))] }
        let candidacy = RaftMessage.Candidacy(lastIndex: group[3].lastIndex, lastTerm: Term(1), transfer: true)
        group.deliver(
            RaftMessage(group: group[3].group, from: replica(2), to: replica(3), term: Term(2), body: .vote(candidacy)))
        group.run(.seconds(2))
        #expect(group[3].role == .follower && group[3].term == Term(2))
        group.run(.seconds(2))
        #expect(group[3].role == .preCandidate)
    }

    @Test("a replica that refuses an older log does not wait for the end of that slow election")
    func olderCandidate() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.delays[2] = .seconds(1)
        slow.group.crash(replica(1))
        slow.group.act(replica(3)) { $0.peerLost(NodeID(1), now: $1, &$2) }
        let candidacy = RaftMessage.Candidacy(lastIndex: LogIndex(1), lastTerm: Term(1), transfer: false)
        slow.group.deliver(
            RaftMessage(
                group: slow.group[3].group, from: replica(2), to: replica(3), term: Term(2), body: .vote(candidacy)))
        let campaigns = slow.run(.milliseconds(100)) { slow.group[3].role == .preCandidate }
        #expect(campaigns)
    }

    @Test("a replica that asks for pre-votes again and again, and never wins, holds up no slow election")
    func hopelessCandidate() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.delays = [2: .seconds(1), 3: .seconds(1)]
        let candidacy = RaftMessage.Candidacy(lastIndex: slow.group[1].lastIndex, lastTerm: Term(1), transfer: false)
        slow.group.crash(replica(1))
        for _ in 0..<60 where !slow.hasReadyLeader {
            for node in [2, 3] as [UInt32] {
                slow.group.deliver(
                    RaftMessage(
                        group: slow.group[node].group, from: replica(1), to: replica(node), term: Term(2),
                        body: .preVote(candidacy)))
            }
            slow.run(.milliseconds(400))
        }
        #expect(slow.hasReadyLeader)
    }

    @Test("a replica yields to its rival in the second round of a slow election too")
    func rivalsInASecondRound() {
        let slow = SlowGroup(RaftOperationTests.busy(5))
        for node in 2...5 as ClosedRange<UInt32> { slow.delays[node] = .seconds(1) }
        let candidacy = RaftMessage.Candidacy(lastIndex: slow.group[1].lastIndex, lastTerm: Term(1), transfer: false)
        func preVote(from: UInt32, to: UInt32) {
            slow.group.deliver(
                RaftMessage(
                    group: slow.group[to].group, from: replica(from), to: replica(to), term: Term(2),
                    body: .preVote(candidacy)))
        }
        slow.group.crash(replica(1))
        slow.run(.milliseconds(20))
        slow.group.act(replica(3)) { $0.peerLost(NodeID(1), now: $1, &$2) }
        preVote(from: 2, to: 3)
        slow.group.tick(replica(3), after: .seconds(10))
        for _ in 0..<100 where slow.group[3].role == .follower {
            slow.group.tick(replica(3), after: .milliseconds(50))
        }
        #expect(slow.group[3].role == .preCandidate)
        preVote(from: 2, to: 3)
        #expect(slow.group[3].role == .follower)
    }

    @Test("a candidate whose disk is stalled does not end the campaign of another replica")
    func stalledCandidate() {
        let group = RaftOperationTests.busy()
        func deliver(_ body: RaftMessage.Body, from: UInt32, term: Term) {
            group.deliver(
                RaftMessage(group: group[2].group, from: replica(from), to: replica(2), term: term, body: body))
        }
        deliver(.timeoutNow, from: 1, term: Term(1))
        group.network.removeAll()
        deliver(
            .preVote(.init(lastIndex: group[3].lastIndex, lastTerm: Term(1), transfer: false)), from: 3, term: Term(2))
        #expect(group[2].role == .candidate && group.network.isEmpty)
    }

    @Test("a recovering voter is no quick quorum")
    func recoveringVoter() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.syncTimes[2] = .seconds(1)
        slow.group.propose(1, "only node 1 has this, so only it can win")
        slow.group.sync(replica(1))
        slow.group.network.removeAll()
        for node in [1, 3] as [UInt32] { slow.group.crash(replica(node)) }
        slow.group.restart(replica(1))
        slow.group.restart(replica(3), fence: .noVote)
        let isElected = slow.run(.seconds(6)) { slow.hasReadyLeader }
        #expect(isElected && slow.group[1].term == Term(2), "the first election must succeed")
    }

    @Test("a quorum that returns after a long time elects a leader as soon as ever", arguments: UInt64(1)...10)
    func quorumReturns(seed: UInt64) {
        let slow = SlowGroup(RaftOperationTests.busy(seed: seed))
        slow.syncTimes[2] = .seconds(3_600)
        slow.group.crash(replica(1))
        slow.run(.seconds(60))
        slow.group.restart(replica(1))
        let isElected = slow.run(.seconds(1)) { slow.hasReadyLeader }
        #expect(isElected)
    }

    @Test("a quick voter that returns ends a slow election", arguments: [5, 10, 15] as [UInt64])
    func quickVoterReturns(seconds: UInt64) {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.group.crash(replica(1))
        slow.delays[2] = .seconds(6)
        slow.syncTimes[2] = .seconds(6)
        slow.run(.seconds(seconds))
        slow.group.restart(replica(1))
        let isElected = slow.run(.seconds(2)) { slow.hasReadyLeader }
        #expect(isElected)
    }

    @Test("a leader that hears no quorum steps down, also on long links")
    func quorumCheck() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.delays = [1: .seconds(1), 2: .seconds(1), 3: .seconds(1)]
        slow.run(.seconds(10))
        #expect(slow.group.leader == replica(1))
        for node in [2, 3] as [UInt32] { slow.group.crash(replica(node)) }
        slow.run(.seconds(2))
        #expect(slow.group.leader == nil)
    }

    @Test("a transfer finishes in a slow group")
    func transfer() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.delays = [1: .milliseconds(300), 2: .milliseconds(300), 3: .milliseconds(300)]
        slow.syncTimes = [1: .seconds(1), 2: .seconds(1), 3: .seconds(1)]
        slow.group.propose(1, "shows how slow the disks are")
        slow.run(.seconds(3))
        slow.group.propose(1, "x")
        #expect(slow.group.transfer(1, to: 2) == .started(replica(2)))
        let hasMoved = slow.run(.seconds(10)) { slow.group.leader == replica(2) && slow.hasReadyLeader }
        #expect(hasMoved)
    }

    @Test(
        "a queue in one direction is no skew, but a larger skew still shows", arguments: [[1], [2, 3]] as [[UInt32]])
    func clockBehindQueue(senders: [UInt32]) {
        let slow = SlowGroup(RaftOperationTests.busy())
        for node in senders { slow.delays[node] = .seconds(2) }
        let isMisled = slow.run(.seconds(10)) { slow.group[1].hasWrongClock }
        #expect(!isMisled && slow.group.leader == replica(1))
        slow.group.setClock(1, offsetMicros: 5_000_000)
        let isNoticed = slow.run(.seconds(5)) { slow.group[1].hasWrongClock }
        #expect(isNoticed)
    }

    @Test("a queue does not hide that the leader's own clock has jumped")
    func jumpBehindQueue() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.delays[1] = .seconds(1)
        slow.run(.seconds(5))
        slow.group.setClock(1, offsetMicros: 1_200_000)
        let isNoticed = slow.run(.seconds(2)) { slow.group[1].hasWrongClock }
        #expect(isNoticed)
    }

    @Test("a transfer to a slow target ends when the target dies")
    func transferToTheDead() {
        let slow = SlowGroup(RaftOperationTests.busy())
        slow.syncTimes[2] = .seconds(3)
        slow.group.propose(1, "shows how slow the disk is")
        slow.run(.seconds(4))
        slow.group.propose(1, "x")
        slow.run(.milliseconds(100))
        #expect(slow.group.transfer(1, to: 2) == .started(replica(2)))
        slow.group.crash(replica(2))
        slow.run(.milliseconds(400))
        #expect(slow.group.propose(1, "y") != .transferring)
    }

    @Test("entries wait for room, but heartbeats do not, and one entry of any size passes")
    func room() {
        let group = RaftOperationTests.busy()
        func sentToThird() -> [Int] {
            exchange(&group.network, with: []).filter { $0.to == replica(3) }.map {
                if case .append(let append) = $0.body { append.entries.count } else { 0 }
            }
        }
        group.act(replica(1)) { raft, _, _ in raft.setRoom(0, for: NodeID(3)) }
        for _ in 0..<5 { group.propose(1, "0123456789") }
        group.tick(replica(1), after: .milliseconds(50))
        #expect(sentToThird() == [0] && group[1].sentToQuorum == group[1].lastIndex)
        group.act(replica(1)) { $0.sendEntries(to: NodeID(3), room: 1, &$2) }
        #expect(sentToThird() == [1])
        group.act(replica(1)) { $0.sendEntries(to: NodeID(3), room: 20, &$2) }
        #expect(sentToThird() == [2])
    }
}
