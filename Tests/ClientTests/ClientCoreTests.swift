import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Testing

@Suite("The client's core against a scripted cluster")
struct ClientCoreTests {
    @Test("a payment goes to its shard's leader and comes back decided")
    func onePayment() {
        var world = World()
        world.submit(1)
        world.step(5)
        #expect(world.isAccepted(1))
        #expect(world.core.pendingRequests == 0)
        #expect(world.core.readyConnections == 3)
    }

    @Test("a hint leads to the new leader, and only the first request pays for it")
    func leaderChange() {
        var world = World()
        world.submit(1)
        world.step(5)
        let next = world.follower(of: 1)
        world.lead(1, next)
        world.submit(2)
        world.step(3)
        #expect(world.isAccepted(2))
        let (before, all) = (world.cluster.nodes[next].submits, world.cluster.submits)
        world.submit(3)
        world.step(2)
        #expect(world.isAccepted(3))
        #expect(world.cluster.nodes[next].submits == before + 1)
        #expect(world.cluster.submits == all + 1)
    }

    @Test("a killed leader's requests go to the next one and are decided once")
    func killedLeader() {
        var world = World(after: 3)
        let old = world.leader(of: 1)
        world.cluster.nodes[old].losesReplies = true
        for sequence in 1...100 { world.submit(UInt64(sequence)) }
        world.step(2)
        let next = world.follower(of: 1)
        world.lead(1, nil)
        world.kill(old)
        world.step(30)
        #expect(world.completions.isEmpty)
        world.lead(1, next)
        world.step(60)
        #expect((1...100).allSatisfy { world.isAccepted(UInt64($0)) })
        #expect(world.cluster.timesDecided.values.allSatisfy { $0 == 1 })
        // Their decisions are the original ones, reported as duplicates.
        #expect(
            world.completions.allSatisfy {
                if case .decided(let d) = $0.result { d.status == .duplicate } else { false }
            })
    }

    @Test("a paused leader is left for the one that another replica names")
    func pausedLeader() {
        var world = World(after: 3)
        let old = world.leader(of: 1)
        world.cluster.nodes[old].isPaused = true
        for sequence in 1...50 { world.submit(UInt64(sequence)) }
        world.step(450)
        #expect(world.completions.isEmpty)
        world.lead(1, world.follower(of: 1))
        world.step(250)
        #expect((1...50).allSatisfy { world.isAccepted(UInt64($0)) })
        // It wakes, and what it still held is reported as a duplicate or refused; nothing ends twice.
        world.cluster.unpause(old)
        world.step(50)
        #expect(world.completions.count == 50)
        world.submit(51)
        world.step(5)
        #expect(world.isAccepted(51))
    }

    @Test("with many identities a paused leader is left as fast, hints or not", arguments: [1, 16])
    func pausedForAll(identities: Int) {
        var world = World(identities: identities, after: 3)
        let old = world.leader(of: 1)
        world.cluster.nodes[old].isPaused = true
        // The other replicas name the paused node for 500 ms. The client offers on, a payment every millisecond.
        var sequence: UInt64 = 0
        for step in 0..<900 {
            sequence += 1
            world.submit(sequence, identity: step % identities)
            world.step()
            if step == 500 { world.lead(1, world.follower(of: 1)) }
        }
        let first = world.completedAt.values.min() ?? MonotonicTime(.max)
        #expect((first - MonotonicTime(1_000_000_000)).milliseconds < 600)
        world.step(20)
        #expect(world.completions.count == 900)
    }

    @Test("a distant node gets more time before others are probed")
    func distantNode() {
        var world = World()
        for node in 0..<3 { world.cluster.nodes[node].holdsReplies = true }
        world.step(200)
        for node in 0..<3 { world.cluster.release(node) }
        world.step(2)
        world.cluster.nodes[world.leader(of: 1)].holdsReplies = true
        world.submit(1)
        world.step(300)
        #expect(world.cluster.submits == 1)
        world.step(100)
        #expect(world.cluster.submits > 1)
    }

    @Test("a slow leader is not flooded with repetitions")
    func slowLeader() {
        var world = World(after: 3)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].isPaused = true
        for sequence in 1...1_000 { world.submit(UInt64(sequence)) }
        world.step(700)
        world.cluster.unpause(leader)
        world.step(100)
        #expect(world.completions.count == 1_000)
        #expect(world.cluster.submits < 1_100)
    }

    @Test("after a lost reply the request is retried with the same id")
    func lostReply() {
        var world = World(after: 3)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].losesReplies = true
        world.submit(1, within: .seconds(20))
        world.step(20)
        world.cluster.nodes[leader].losesReplies = false
        world.step(9_000)
        #expect(world.isAccepted(1))
        #expect(world.cluster.timesDecided[World.instruction(1).id] == 1)
    }

    @Test("after a failover the oldest request is sent first, whichever connection and slot it had")
    func retriesKeepTheirOrder() {
        var configuration = ClientConfiguration()
        configuration.connections = 12
        var world = World(configuration: configuration, after: 3)
        let (leader, follower) = (world.leader(of: 1), world.follower(of: 1))
        world.cluster.nodes[leader].isPaused = true
        for sequence in 1...40 as ClosedRange<UInt64> {
            world.submit(sequence)
            world.step()
        }
        world.kill(leader)
        world.lead(1, follower)
        world.step(200)
        let arrivals = world.cluster.decided.sorted { $0.value.index < $1.value.index }.map(\.key.sequence)
        // The first request has gone out as a probe, before the other connections were lost.
        #expect(arrivals.count == 40 && Array(arrivals.dropFirst()) == arrivals.dropFirst().sorted())
    }

    @Test(
        "nobody leads: unknown at the deadline where a node that stopped leading had logged it",
        arguments: [false, true])
    func deadlineLeaderless(isLogged: Bool) {
        var world = World()
        world.cluster.nodes[world.follower(of: 1)].refusal = Refusal(.notLeader, inDoubt: isLogged)
        world.lead(1, nil)
        world.submit(1, within: .milliseconds(500))
        world.step(490)
        #expect(world.completions.isEmpty)
        world.step(20)
        #expect(world.result(1) == (isLogged ? .unknown : .refused(.notLeader)))
    }

    @Test(
        "what a leader had logged when it lost its shard is not called refused by a later node's word",
        arguments: [false, true], [RefusalCode.unauthorised, .malformed, .wrongShard, .frameTooLarge])
    func refusedAfterStepDown(isLogged: Bool, code: RefusalCode) {
        var world = World(after: 3)
        let old = world.leader(of: 1)
        let next = world.follower(of: 1)
        world.cluster.nodes[old].refusal = Refusal(.notLeader, inDoubt: isLogged, shard: world.shard(of: 1))
        world.cluster.nodes[next].refusal = Refusal(code, shard: world.shard(of: 1))
        world.lead(1, next)
        world.submit(1, within: .seconds(2))
        world.step(300)
        #expect(world.result(1) == (isLogged ? .unknown : .refused(code)))
    }

    @Test(
        "refused before the log until the deadline: known to be undecided",
        arguments: [RefusalCode.overloaded, .diskFull])
    func deadlineUndecided(code: RefusalCode) {
        var world = World()
        for node in 0..<3 { world.cluster.nodes[node].refusal = Refusal(code) }
        world.submit(1, within: .milliseconds(500))
        world.step(520)
        #expect(world.result(1) == .refused(code))
    }

    @Test("sent and no reply: unknown at the deadline")
    func deadlineUnknown() {
        var world = World(after: 3)
        for node in 0..<3 { world.cluster.nodes[node].losesReplies = true }
        world.submit(1, within: .milliseconds(700))
        world.step(720)
        #expect(world.result(1) == .unknown)
        #expect(world.core.pendingRequests == 0)
    }

    @Test("no node replies at all: refused as unavailable at the deadline")
    func nobodyThere() {
        var world = World()
        for node in 0..<3 { world.cluster.nodes[node].isUp = false }
        world.submit(1, within: .milliseconds(300))
        world.step(320)
        #expect(world.result(1) == .refused(.unavailable))
    }

    @Test("overload: waits for the retry delay of the refusal")
    func overload() {
        var world = World(after: 3)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].refusal = Refusal(
            .overloaded, shard: world.shard(of: 1), retryAfterMilliseconds: 50)
        world.submit(1)
        world.step(2)
        world.cluster.nodes[leader].refusal = nil
        let submits = world.cluster.nodes[leader].submits
        world.step(45)
        #expect(world.completions.isEmpty && world.cluster.nodes[leader].submits == submits)
        world.step(10)
        #expect(world.isAccepted(1))
    }

    @Test(
        "a node that shuts down or is full is left for another",
        arguments: [RefusalCode.shuttingDown, .diskFull, .unavailable])
    func leaves(code: RefusalCode) {
        var world = World(after: 3)
        let old = world.leader(of: 1)
        world.cluster.nodes[old].refusal = Refusal(code, shard: world.shard(of: 1))
        world.lead(1, world.follower(of: 1))
        world.submit(1)
        world.step(60)
        #expect(world.isAccepted(1))
    }

    @Test("what keeps a shard from deciding is reported: a full disk, or no leader")
    func blockers() {
        var world = World(after: 3)
        let (leader, shard) = (world.leader(of: 1), world.shard(of: 1))
        world.cluster.nodes[leader].refusal = Refusal(.diskFull, shard: shard)
        #expect(world.core.blockers(now: world.now).isEmpty)
        world.submit(1)
        world.step(5)
        #expect(world.core.blockers(now: world.now) == ["disk full on node \(leader + 1)"])
        world.cluster.nodes[leader].refusal = nil
        world.lead(1, nil)
        world.step(1_100)
        #expect(world.core.blockers(now: world.now) == ["no leader for shard \(shard)"])
        world.lead(1, leader)
        world.step(200)
        #expect(world.isAccepted(1) && world.core.blockers(now: world.now).isEmpty)
    }

    @Test(
        "a refusal that no repetition cures ends the request",
        arguments: [RefusalCode.unauthorised, .notSupported, .wrongShard, .malformed])
    func permanent(code: RefusalCode) {
        var world = World(after: 3)
        world.cluster.nodes[world.leader(of: 1)].refusal = Refusal(code)
        world.submit(1)
        world.step(3)
        #expect(world.result(1) == .refused(code))
    }

    @Test("a request that may have been decided is not called refused")
    func refusedInDoubt() {
        var world = World(after: 3)
        let old = world.leader(of: 1)
        world.cluster.nodes[old].losesReplies = true
        world.submit(1)
        world.step(2)
        let next = world.follower(of: 1)
        world.lead(1, next)
        world.cluster.nodes[next].refusal = Refusal(.unauthorised)
        world.kill(old)
        world.step(50)
        #expect(world.result(1) == .unknown)
    }

    @Test("another body under a known id is a conflict")
    func conflict() {
        var world = World()
        world.submit(1)
        world.step(5)
        var other = World.instruction(1)
        other.amount += 1
        let taken = world.core.submit(other, deadline: world.now + .seconds(1), token: 2, now: world.now, &world.out)
        world.step(5)
        #expect(taken)
        guard case .conflict? = world.result(2) else {
            return #expect(Bool(false), "\(String(describing: world.result(2)))")
        }
    }

    /// Found as seeds 3, 9 and 24. An id that was reported as `unknown` was retried again and again.
    @Test("an id whose records are gone is reported as such, and not as unknown")
    func expired() {
        var world = World()
        world.cluster.isExpired = { _ in true }
        world.submit(1)
        world.step(5)
        #expect(world.result(1) == .expired)
        #expect(world.cluster.submits == 1 && world.core.pendingRequests == 0)
    }

    @Test("a node of another cluster is refused by the client")
    func wrongCluster() {
        var world = World()
        let foreign = ClusterTopology(
            cluster: ClusterID(high: 9, low: 9), nodes: world.cluster.topology.nodes,
            placements: world.cluster.topology.placements, slots: world.cluster.topology.slots)
        world.core = ClientCore(topology: foreign, now: world.now)
        world.submit(1, within: .milliseconds(100))
        world.step(110)
        #expect(world.result(1) == .refused(.unavailable))
        #expect(world.refusedConnections.contains { $0.code == .wrongCluster })
    }

    @Test("a client gives up early if a quorum refuses its topology, but not for one node", arguments: [1, 2])
    func otherTopology(nodes: Int) {
        var world = World()
        for node in 0..<nodes { world.cluster.nodes[node].hasOtherTopology = true }
        for group in world.cluster.leaders.indices { world.cluster.leaders[group] = nodes == 1 ? 2 : nil }
        world.submit(1, within: .seconds(60))
        world.step(3_100)
        #expect(world.core.pendingRequests == 0 && world.core.topologyMismatch?.message == "'pins'")
        #expect((world.result(1) == .refused(.wrongCluster)) == (nodes == 2))
    }

    @Test("the in-flight window bounds what a connection carries")
    func window() {
        var configuration = ClientConfiguration()
        configuration.maximumInflightRequests = 10
        var world = World(configuration: configuration, after: 3)
        for sequence in 1...100 { world.submit(UInt64(sequence)) }
        #expect(world.core.waitingRequests == 90)
        world.step(15)
        #expect(world.completions.count == 100)
    }

    @Test("no more than `maximumPending` requests are taken")
    func pendingLimit() {
        var configuration = ClientConfiguration()
        configuration.maximumPending = 3
        var world = World(configuration: configuration)
        let taken = (1...5).map {
            world.core.submit(
                World.instruction(UInt64($0)), deadline: world.now + .seconds(1), token: UInt64($0), now: world.now,
                &world.out)
        }
        #expect(taken == [true, true, true, false, false])
        world.step(10)
        #expect(world.completions.count == 3 && world.core.hasRoom)
    }

    @Test("a call goes to the leader of its group and brings the reply's bytes")
    func call() throws {
        var world = World()
        let taken = world.core.call(
            PositionRequest(participant: ParticipantID(5)), deadline: world.now + .seconds(1), token: 4,
            now: world.now, &world.out)
        world.step(5)
        #expect(taken)
        let call = try #require(world.calls.first)
        let reply = try #require(call.result.reply(as: PositionReply.self))
        #expect(call.token == 4 && reply.participant == ParticipantID(5))
    }

    @Test("windows and reports are requested by calls too")
    func windows() throws {
        var world = World()
        let (deadline, report) = (world.now + .seconds(1), ReportRequest(shard: ShardID(2), window: WindowID(1)))
        let taken = [
            world.core.call(
                WindowRequest(.cutOff(WindowID(3))), deadline: deadline, token: 0, now: world.now, &world.out),
            world.core.call(report, deadline: deadline, token: 1, now: world.now, &world.out),
        ]
        world.step(5)
        try #require(taken == [true, true] && world.calls.count == 2)
        let results = world.calls.sorted { $0.token < $1.token }.map(\.result)
        let windows = try #require(results[0].reply(as: WindowReply.self))
        #expect(windows.result == .notNext && windows.windows == .first)
        let page = try #require(results[1].reply(as: ReportReply.self))
        #expect(page.result == .notClosed && page.shard == ShardID(2))
    }

    @Test("a request is not taken if the topology lacks its target")
    func withoutTarget() {
        var world = World()
        let beyond = ShardID(UInt16(world.core.topology.placements.count))
        let request = OperateRequest(.transferLeadership(shard: beyond, to: nil))
        let taken = world.core.call(request, deadline: world.now + .seconds(1), token: 0, now: world.now, &world.out)
        #expect(!taken)
    }
}
