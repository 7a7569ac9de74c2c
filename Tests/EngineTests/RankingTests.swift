import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The ranking of leaders")
struct RankingTests {
    /// One shard with a replica on each node. The first node is its preferred leader.
    private final class Shard {
        let id = ShardID(1)
        let scenario: Scenario
        let cluster: EngineCluster
        let nodes: [NodeID]
        /// By position in `nodes`: the milliseconds between two moments at which the disk does its work.
        var syncs: [Int: Int] = [:]
        private var elapsed = 0
        private var sent: UInt64 = 0

        init(replicas: Int = 3) throws {
            scenario = try Scenario(EngineCluster(.sample(nodes: replicas, shards: 1, replicas: replicas)))
            cluster = scenario.cluster
            nodes = cluster.topology.placements[1].nodes
            cluster.run(milliseconds: 500)
            try #require(leader == 0)
        }

        var leader: Int? { cluster.leader(of: id).flatMap(nodes.firstIndex) }
        var term: UInt64 { cluster.running.map { $0.engine!.groupStatuses()[1].term.rawValue }.max() ?? 0 }
        subscript(position: Int) -> EngineCluster.Machine { cluster.machine(nodes[position]) }

        func cut(_ pairs: [Int]...) { cluster.partitions = Set(pairs.map { $0.map { nodes[$0] }.sorted() }) }

        func run(seconds: Double, paying: Bool = true) {
            for _ in 0..<Int(seconds * 20) {
                for position in nodes.indices {
                    self[position].holdsDisk = syncs[position] != nil
                    if elapsed % (syncs[position] ?? 50) == 0, elapsed > 0 { cluster.releaseDisk(self[position]) }
                }
                if paying, let node = cluster.leader(of: id) {
                    if scenario.client.connection?.node != node { cluster.connect(scenario.client, to: node) }
                    sent += 1
                    scenario.submit(scenario.payment(sent, from: 0, to: 1, amount: 1))
                }
                cluster.run(milliseconds: 50)
                elapsed += 50
            }
        }
    }

    private static let never = 1_000_000

    @Test("a leader with a slow disk gives way only to a faster quorum", arguments: [0, 1, 2])
    func fasterQuorum(slowFollowers: Int) throws {
        let shard = try Shard()
        for position in 0...slowFollowers { shard.syncs[position] = 1_000 }
        shard.run(seconds: 5)
        #expect((shard.leader == 0) == (slowFollowers > 0) && shard.leader != nil)
        #expect(shard[0].gaveWay(because: .stalled) == (slowFollowers == 0))
    }

    @Test("a leader whose disk stalls gives way to the follower with the quicker disk", arguments: [1, 2])
    func quickerDisk(slow: Int) throws {
        let shard = try Shard()
        shard.syncs[slow] = 400
        shard.run(seconds: 2)
        let term = shard.term
        shard.syncs[0] = Self.never
        shard.run(seconds: 5)
        #expect(shard.leader == 3 - slow && shard.term == term + 1)
    }

    @Test("a successor with a slow disk meets no rival while it writes its vote", arguments: [1, 2])
    func slowSuccessor(slow: Int) throws {
        let shard = try Shard()
        shard.syncs = [0: Self.never, slow: 1_000]
        shard.run(seconds: 2.1, paying: false)
        let term = shard.term
        shard.scenario.operate(.transferLeadership(shard: shard.id, to: shard.nodes[slow]), shard: shard.id)
        shard.run(seconds: 2.5, paying: false)
        #expect(shard.leader == slow && shard.term == term + 1)
    }

    @Test("a leader whose disk stalls stays for half a second, and no longer")
    func stall() throws {
        let shard = try Shard()
        shard.syncs[0] = Self.never
        shard.run(seconds: 0.45)
        #expect(shard.leader == 0)
        shard.run(seconds: 0.15)
        #expect(shard.leader != 0 && shard.leader != nil)
    }

    @Test("the slow links of a successor do not hide the leader's stalled disk")
    func stallBehindSlowLinks() throws {
        let shard = try Shard()
        shard.cluster.slow(shard.nodes[1], to: [shard.nodes[2]], Pace(milliseconds: 500))
        shard.run(seconds: 5)
        shard.cut([0, 2])
        shard.syncs[0] = Self.never
        shard.run(seconds: 0.8)
        #expect(!shard[0].gaveWay(because: .stalled))
        shard.run(seconds: 1)
        #expect(shard[0].gaveWay(because: .stalled))
    }

    @Test("a leader stays if all disks stall at once, also behind slow links", arguments: [0, 100, 250] as [UInt64])
    func allDisksStall(delay: UInt64) throws {
        let shard = try Shard()
        for node in shard.nodes where delay > 0 { shard.cluster.slow(node, Pace(milliseconds: delay)) }
        shard.run(seconds: 5)
        shard.syncs = [0: Self.never, 1: Self.never, 2: Self.never]
        shard.run(seconds: 3)
        #expect(!shard[0].has(.leadershipTransfer))
    }

    @Test("a leader whose disk stalls stays if every quorum needs that disk", arguments: [false, true])
    func everyQuorumNeedsStalledDisk(isVoterDead: Bool) throws {
        let shard = try Shard()
        if isVoterDead { shard.cluster.kill(shard.nodes[2]) } else { shard.cut([1, 2]) }
        shard.run(seconds: 2)
        shard.syncs[0] = Self.never
        shard.run(seconds: 5)
        #expect(!shard[0].has(.leadershipTransfer))
    }

    @Test("a leader that waits for a stalled disk gives way to a follower with other voters", arguments: [3, 5])
    func quorumBeyondReach(replicas: Int) throws {
        let shard = try Shard(replicas: replicas)
        if replicas == 3 { shard.cut([0, 2]) } else { shard.cut([0, 3], [0, 4]) }
        shard.syncs[replicas == 3 ? 0 : 2] = Self.never
        shard.run(seconds: 2)
        #expect(shard.leader == 1)
    }

    @Test("a leader whose quorum is steadily slow stays, although an idle voter beyond its reach seems fast")
    func idleVoterBeyondReach() throws {
        let shard = try Shard(replicas: 5)
        shard.cluster.kill(shard.nodes[2])
        shard.cut([0, 4], [1, 4])
        shard.syncs = [3: 1_000]
        shard.run(seconds: 4)
        let term = shard.term
        shard.cut([0, 4])
        shard.run(seconds: 6)
        #expect(shard.leader == 0 && shard.term == term)
    }

    enum Obstacle: CaseIterable { case followersApart, voterFarAway, voterDead }

    @Test("a leader with a slow disk stays if its follower has no faster quorum", arguments: Obstacle.allCases)
    func noFasterQuorum(obstacle: Obstacle) throws {
        let shard = try Shard()
        switch obstacle {
        case .followersApart: shard.cut([1, 2])
        case .voterDead: shard.cluster.kill(shard.nodes[2])
        case .voterFarAway:
            shard.cut([0, 2])
            shard.cluster.slow(shard.nodes[2], Pace(milliseconds: 300))
        }
        shard.run(seconds: 2)
        let term = shard.term
        shard.syncs[0] = 1_000
        shard.run(seconds: 5)
        #expect(shard.leader == 0 && shard.term == term)
    }

    @Test("a follower whose clock is wrong does not take over from a slow leader", arguments: [1, 2])
    func wrongClock(position: Int) throws {
        let shard = try Shard()
        shard.cluster.kill(shard.nodes[position])
        shard[position].daysAhead = 1
        shard.cluster.start(shard.nodes[position])
        shard.run(seconds: 12)
        let term = shard.term
        shard.syncs[0] = Self.never
        shard.run(seconds: 2)
        #expect(shard.leader == 3 - position && shard.term == term + 1)
    }

    @Test("an idle shard returns after ten seconds, but not to a slow disk", arguments: [false, true])
    func preferredLeader(hasSlowDisk: Bool) throws {
        let shard = try Shard()
        shard.scenario.operate(.transferLeadership(shard: shard.id, to: shard.nodes[1]), shard: shard.id)
        shard.run(seconds: 1, paying: false)
        if hasSlowDisk { shard.syncs[0] = 450 }
        shard.run(seconds: 8, paying: false)
        #expect(shard.leader == 1)
        shard.run(seconds: 3, paying: false)
        #expect(shard.leader == (hasSlowDisk ? 1 : 0) && shard[1].gaveWay(because: .notPreferred) == !hasSlowDisk)
        shard.run(seconds: 3)
        #expect((shard[0].engine?.slowSync != nil) == hasSlowDisk)
        shard.syncs = [:]
        shard.run(seconds: 15, paying: false)
        #expect(shard.leader == 0 && shard[0].engine?.slowSync == nil)
    }

    @Test("a shard does not return while its only quorum has a slow disk")
    func noReturnWithSlowQuorum() throws {
        let shard = try Shard()
        shard.scenario.operate(.transferLeadership(shard: shard.id, to: shard.nodes[1]), shard: shard.id)
        shard.run(seconds: 1)
        shard.cluster.kill(shard.nodes[2])
        shard.syncs[1] = 400
        shard.run(seconds: 20)
        #expect(shard.leader == 1)
        shard.syncs = [:]
        shard.run(seconds: 13)
        #expect(shard.leader == 0)
    }

    @Test("a city with slow links loses its shards, however many nodes it has", arguments: [4, 5, 6, 7])
    func slowCity(nodes: Int) throws {
        let cluster = try Scenario(nodes: nodes, shards: nodes).cluster
        cluster.run(milliseconds: 500)
        let sites = cluster.topology.nodes
        let inside = sites.filter { $0.city == sites[0].city }.map(\.id)
        let outside = sites.map(\.id).filter { !inside.contains($0) }
        for node in inside { cluster.slow(node, to: outside, Pace(milliseconds: 100)) }
        cluster.run(milliseconds: 3_000)
        #expect(cluster.topology.placements.allSatisfy { cluster.leader(of: $0.shard).map(outside.contains) == true })
        #expect(outside.allSatisfy { cluster.machine($0).engine?.slowPeers == inside })
    }

    @Test("a follower with a handicap lets the other one campaign first", arguments: [1, 2])
    func deference(position: Int) throws {
        let shard = try Shard()
        shard[position].disk.freeBytes = 1_000
        shard.run(seconds: 2)
        let term = shard.term
        shard.cluster.kill(shard.nodes[0])
        shard.run(seconds: 1, paying: false)
        #expect(shard.leader == 3 - position && shard.term == term + 1)
    }

    @Test("every change of leader has its reason in the logs of both nodes")
    func reasons() throws {
        let shard = try Shard()
        func reason(_ kind: EngineEvent.Kind, at position: Int) -> String? {
            shard[position].log.last { $0.kind == kind && $0.shard == shard.id }?.fields.last?.value
        }
        shard.scenario.operate(.transferLeadership(shard: shard.id, to: shard.nodes[1]), shard: shard.id)
        shard.run(seconds: 1)
        #expect(reason(.leadershipTransfer, at: 0) == "an operator has asked for it")
        #expect(reason(.leadershipLost, at: 0) == "the leadership was transferred")
        #expect(reason(.leader, at: 1) == "the leadership was transferred")
        shard.cluster.separate([shard.nodes[1]])
        shard.run(seconds: 1, paying: false)
        #expect(reason(.leadershipLost, at: 1) == "no quorum replied")
        #expect(reason(.leader, at: try #require(shard.leader)) == "the leader's node was silent or disconnected")
    }

    @Test("a lag lasts if it is reached for one second of ten")
    func lag() {
        var (lag, now) = (Lag(), MonotonicTime(0))
        func add(_ milliseconds: UInt64, times: Int) {
            for _ in 0..<times {
                now = now + Limits.heartbeatInterval
                lag.add(.milliseconds(milliseconds), now: now)
            }
        }
        add(900, times: 19)
        #expect(lag.atLeast == .zero && lag.atMost == .milliseconds(900))
        add(0, times: 120)
        add(200, times: 1)
        #expect(lag.atLeast == .milliseconds(200))
        add(0, times: 20)
        #expect(lag.atLeast == .zero && lag.atMost == .milliseconds(200))
        add(0, times: 40)
        #expect(lag.atMost == .zero)
    }
}
