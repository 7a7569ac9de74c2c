import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A node with slow links")
struct SlowLinkTests {
    private static let narrow = Pace(bytesPerSecond: 100_000)

    private let shard = ShardID(1)
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let leader: NodeID
    private let followers: [NodeID]
    private var sent: UInt64 = 0
    private var underWay: [UInt64] = []

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
        leader = cluster.topology.placements[1].preferredLeader
        followers = Array(cluster.topology.placements[1].nodes.dropFirst())
        cluster.run(milliseconds: 500)
        try #require(cluster.leader(of: shard) == leader)
    }

    /// It rises with each election.
    private var term: UInt64 { cluster.running.map { $0.engine!.groupStatuses()[1].term.rawValue }.max() ?? 0 }

    /// Offers the leader 2,000 payments a second, which is 256 KB on each of its links. Returns how many of the
    /// requests have no decision at the end.
    ///
    /// - Parameter window: the most requests under way to one leader. The others are not sent.
    @discardableResult
    private mutating func pay(seconds: Int, window: Int = .max) -> Int {
        let client = scenario.client
        var requests: [UInt64] = []
        for _ in 0..<seconds * 20 {
            if let node = cluster.leader(of: shard), client.connection?.node != node {
                cluster.connect(client, to: node)
                underWay = []
            }
            underWay.removeAll { client.decisions[$0] != nil || client.refusals[$0] != nil }
            if underWay.count < window {
                let request = scenario.submit((1...100).map { scenario.payment(sent + $0, from: 0, to: 1, amount: 1) })
                requests.append(request)
                underWay.append(request)
                sent += 100
            }
            cluster.run(milliseconds: 50)
        }
        return requests.count { client.decisions[$0] == nil }
    }

    @Test(
        "loses its shard, does not get it back during the fault, and leads again after it",
        arguments: [narrow, Pace(bytesPerSecond: 20_000), Pace(milliseconds: 200)], [false, true])
    mutating func handsOver(pace: Pace, isOneWay: Bool) {
        cluster.slow(leader, pace, isOneWay: isOneWay)
        pay(seconds: 3)
        #expect(cluster.machine(leader).engine?.groupStatuses()[1].part != .leader)
        #expect(followers.allSatisfy { cluster.machine($0).engine?.slowPeers == [leader] })
        let before = term
        #expect(pay(seconds: 25) == 0)
        #expect(term == before)
        cluster.paces = [:]
        pay(seconds: 15)
        #expect(cluster.leader(of: shard) == leader && cluster.hashesAgree)
        #expect(cluster.running.allSatisfy { $0.engine?.slowPeers == [] })
    }

    @Test("loses its shard although the lag comes and goes, as with lost packets")
    mutating func lostPackets() {
        for _ in 0..<6 where cluster.leader(of: shard) == leader {
            for (pace, time) in [(Pace(milliseconds: 95), 900), (Pace(), 300)] {
                cluster.slow(leader, pace)
                cluster.run(milliseconds: time)
            }
        }
        #expect(cluster.leader(of: shard) != leader && cluster.machine(leader).gaveWay(because: .slow))
    }

    @Test("stays a follower after restarts, while one end of each link remembers", arguments: [[0], [1], [1, 2]])
    mutating func restart(positions: [Int]) {
        cluster.slow(leader, Pace(milliseconds: 100))
        pay(seconds: 3)
        for node in positions.map({ ([leader] + followers)[$0] }) {
            cluster.kill(node)
            cluster.start(node)
            cluster.run(milliseconds: 5_000)
        }
        let before = term
        cluster.run(milliseconds: 20_000)
        #expect(cluster.leader(of: shard) != leader && term == before)
        // It gives way again, also if it has forgotten the shorter round trips itself.
        scenario.operate(.transferLeadership(shard: shard, to: leader), shard: shard)
        cluster.run(milliseconds: 5_000)
        #expect(cluster.leader(of: shard) != leader && term >= before + 2)
    }

    @Test("keeps its shard if all links are as slow")
    mutating func allLinks() {
        let before = term
        for machine in cluster.machines { cluster.slow(machine.node, Pace(milliseconds: 100)) }
        pay(seconds: 10)
        cluster.paces = [:]
        pay(seconds: 3)
        #expect(term == before && !cluster.machines.contains { $0.has(.linkSlow) })
    }

    @Test("is not one whose payments queue up for another reason")
    mutating func overload() {
        let before = term
        for node in followers { cluster.machine(node).holdsDisk = true }
        #expect(pay(seconds: 5) == 100)
        #expect(term == before && !cluster.machines.contains { $0.has(.linkSlow) })
    }

    @Test("does not pass its shard round in circles if no link carries the load")
    mutating func noLinkIsEnough() {
        for machine in cluster.machines { cluster.slow(machine.node, Pace(bytesPerSecond: 150_000)) }
        // The link between the followers is idle, so nothing shows that it is no better.
        pay(seconds: 5, window: 6)
        let before = term
        pay(seconds: 40, window: 6)
        #expect(term == before)
    }

    @Test("moves no shard that it follows, and sends its subscribers to the leader")
    mutating func slowFollower() {
        let before = term
        let bank = Listener(scenario, [.regulator("test")], from: Subscribe.now, at: followers[0])
        cluster.slow(followers[0], Self.narrow)
        #expect(pay(seconds: 2) == 0)
        #expect(bank.refusal?.leader == leader)
        #expect(pay(seconds: 10) == 0)
        #expect(term == before)
    }

    @Test("keeps its shard if one of its links is good")
    mutating func oneLink() {
        let before = term
        cluster.slow(leader, to: [followers[0]], Self.narrow)
        #expect(pay(seconds: 10) == 0)
        #expect(term == before && cluster.machine(followers[0]).engine?.slowPeers == [leader])
    }

    @Test("keeps its shard if the good link leads to a stalled disk")
    mutating func stalledSuccessor() {
        let before = term
        cluster.machine(followers[1]).holdsDisk = true
        pay(seconds: 1)
        cluster.partitions = [[leader, followers[1]].sorted()]
        cluster.slow(leader, to: [followers[0]], Pace(milliseconds: 100))
        pay(seconds: 5)
        #expect(term == before && cluster.machine(followers[0]).engine?.slowPeers == [leader])
    }

    @Test("is not one in a city that has always been far away", arguments: [60, 100] as [UInt64])
    mutating func distantCity(milliseconds: UInt64) throws {
        for machine in cluster.machines { cluster.kill(machine.node) }
        cluster.slow(leader, Pace(milliseconds: milliseconds))
        for machine in cluster.machines { cluster.start(machine.node) }
        try cluster.require(cluster.leader(of: shard) == leader, within: 20_000)
        let before = term
        pay(seconds: 10)
        #expect(term == before && !cluster.machines.contains { $0.has(.linkSlow) })
    }

    @Test("still leads if no other node can")
    mutating func lastResort() {
        cluster.slow(leader, Pace(milliseconds: 100))
        pay(seconds: 3)
        #expect(cluster.leader(of: shard) != leader)
        for node in followers { cluster.machine(node).disk.freeBytes = 1_000 }
        cluster.expect(cluster.leader(of: shard) == leader, within: 10_000)
        let before = term
        cluster.run(milliseconds: 15_000)
        #expect(term == before)
    }
}

@Suite("Credits between leaders without a good link")
struct CreditRelayTests {
    enum Fault: CaseIterable {
        case cut, slow
        /// The source's node starts during the cut, so it never learns who leads the destination.
        case cutAtStart
    }

    @Test("go through a common peer, so that windows close and no shard moves", arguments: Fault.allCases, [3, 6])
    func relay(fault: Fault, nodes: Int) throws {
        let scenario = try Scenario(nodes: nodes)
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let (from, to) = try (#require(cluster.leader(of: source)), #require(cluster.leader(of: destination)))
        try #require(from != to)
        if fault == .slow {
            cluster.slow(from, to: [to], Pace(bytesPerSecond: 2_000))
        } else {
            cluster.partitions = [[from, to].sorted()]
        }
        if fault == .cutAtStart {
            cluster.kill(from)
            cluster.start(from)
            cluster.run(milliseconds: 1_000)
            // The shard can return only from a node that reaches its preferred leader.
            let third = cluster.topology.placement(of: source)?.nodes.first { $0 != from && $0 != to }
            for node in [third, from] {
                scenario.operate(.transferLeadership(shard: source, to: node), shard: source)
                cluster.run(milliseconds: 1_000)
            }
        }
        cluster.run(milliseconds: 3_000)
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.expect(cluster.confirmedBatches(from: source, to: destination) == 1, within: 500)
        #expect(scenario.postedCredits(of: scenario.participants[creditor]) == 100)
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        for (node, shard) in [(from, source), (to, destination)] {
            cluster.expect(cluster.machine(node).engine?.closedThrough(in: shard) == WindowID(1), within: 500)
            #expect(cluster.leader(of: shard) == node)
        }
    }
}

extension EngineCluster.Machine {
    /// Whether its log has a transfer of leadership with this reason.
    func gaveWay(because handicap: Handicap) -> Bool {
        log.contains { $0.kind == .leadershipTransfer && $0.fields.contains { $0.value == handicap.reason } }
    }
}

extension EngineCluster {
    /// Slows the links of a node down; by default all of them, in both directions.
    func slow(_ node: NodeID, to others: [NodeID]? = nil, _ pace: Pace, isOneWay: Bool = false) {
        for other in others ?? machines.map(\.node) where other != node {
            paces[[node, other]] = pace
            if !isOneWay { paces[[other, node]] = pace }
        }
    }
}
