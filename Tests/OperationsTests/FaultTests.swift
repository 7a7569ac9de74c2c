import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace
import Testing

/// What faults mean for each node, alone and together.
struct FaultTests {
    private let one = Target.node(NodeID(1))
    private let two = Target.node(NodeID(2))

    /// Faults that last at the same time in one cluster.
    private func active(_ faults: [Fault], nodes: Int = 5) throws -> [ActiveFault] {
        let topology = try TopologyPlan(nodes: nodes, shards: 2, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        return try faults.map { try ActiveFault($0, in: .of(topology, processes: [:], replies: [:])) }
    }

    /// The nodes from which a node receives nothing, and those that receive nothing from it.
    private func silence(of node: UInt32, _ faults: [ActiveFault]) -> [[UInt32]] {
        let links = faults.faults(of: NodeID(node)).links
        return [links.filter(\.incoming.isPartitioned).map(\.peer), links.filter(\.outgoing.isPartitioned).map(\.peer)]
    }

    @Test func aPartitionHoldsAtBothEnds() throws {
        let cut = try active([.partition(.around(two))])
        #expect(cut[0].text == "partition between node 2 and all others" && cut[0].nodes == [2])
        #expect(silence(of: 2, cut) == [[1, 3, 4, 5], [1, 3, 4, 5]])
        #expect(silence(of: 1, cut) == [[2], [2]])

        let oneWay = try active([.partition(.between(one, .list([NodeID(2), NodeID(3)]), isOneWay: true))])
        #expect(oneWay[0].text == "partition from node 1 to nodes 2, 3" && oneWay[0].nodes == [1, 2, 3])
        #expect(silence(of: 1, oneWay) == [[], [2, 3]])
        #expect(silence(of: 2, oneWay) == [[1], []])
        #expect(oneWay.faults(of: 4) == NodeFaults())

        let clients = try active([.partition(.clients(one))])
        #expect(clients.faults(of: 1).areClientsPartitioned && !clients.faults(of: 2).areClientsPartitioned)
    }

    @Test func faultsReadWellInAReport() throws {
        let both = Target.list([NodeID(1), NodeID(2)])
        let texts: [Fault: String] = [
            .kill(one): "kill of node 1, which led 4 shards",
            .pause(both): "pause of nodes 1, 2, which led 4 shards, for 1.5 s",
            .restart(one): "restart of node 1",
            .disk(both, .full): "full disks of nodes 1, 2, for 1.5 s",
            .disk(one, .failSync(5)): "failing disk of node 1 (at sync number 5), for 1.5 s",
            .clock(two, milliseconds: -7_200_000): "clock of node 2 set 2 h behind, for 1.5 s",
            .slow(.around(two), .init(delayMilliseconds: 50, bytesPerSecond: 500_000)):
                "latency of 50 ms and limit of 500,000 bytes a second between node 2 and all others, for 1.5 s",
            .insideGateways(.init(.delayResponse(milliseconds: 31_000), count: 1)):
                "1 late response (31 s) at the gateway",
            .insideGateways(.init(.repeatEvents, count: nil)): "repeated events at the gateway, for 1.5 s",
        ]
        for (fault, text) in texts { #expect(try active([fault])[0].text(lasting: 1.5, led: 4) == text) }
        let kill = try active([.kill(one)])[0]
        #expect(kill.text(lasting: 1, led: 1).hasSuffix("led 1 shard"))
        #expect(kill.text(lasting: 1, led: 0).hasSuffix("led no shard"))
    }

    @Test func aRingLeavesTheNeighbours() throws {
        let ring = try active([.partition(.ring)])
        #expect(silence(of: 1, ring) == [[3, 4], [3, 4]])
        #expect(silence(of: 3, ring) == [[1, 5], [1, 5]])
        #expect(silence(of: 5, ring) == [[2, 3], [2, 3]])
    }

    /// Otherwise a message would wait at both ends.
    @Test func onlyTheSenderDelays() throws {
        let slow = try active([.slow(.between(one, two, isOneWay: false), Fault.Pace(delayMilliseconds: 30))])
        for (node, peer) in [(UInt32(1), UInt32(2)), (2, 1)] {
            let links = slow.faults(of: NodeID(node)).links
            #expect(links.map(\.peer) == [peer] && links[0].outgoing.delayMilliseconds == 30)
            #expect(links[0].incoming.isClear)
        }
    }

    @Test func theWorstOfEachValueApplies() throws {
        let both = Fault.Links.between(one, two, isOneWay: false)
        let faults = try active([
            .slow(both, Fault.Pace(delayMilliseconds: 50)),
            .slow(.around(one), Fault.Pace(delayMilliseconds: 30, bytesPerSecond: 1_000_000)),
            .slow(both, Fault.Pace(bytesPerSecond: 2_000_000)), .partition(.between(one, two, isOneWay: true)),
            .disk(one, .slow(milliseconds: 20)), .disk(one, .slow(milliseconds: 10)), .disk(one, .full),
            .disk(one, .failSync(7)), .disk(one, .failSync(3)), .clock(one, milliseconds: 3_000),
            .clock(.all, milliseconds: -1_000),
        ])
        let sum = faults.faults(of: 1)
        #expect(sum.links.map(\.peer) == [2, 3, 4, 5])
        let way = sum.links[0].outgoing
        #expect(way.isPartitioned && way.delayMilliseconds == 50 && way.bytesPerSecond == 1_000_000)
        #expect(sum.disk.syncDelayMilliseconds == 20 && sum.disk.isFull && sum.disk.failingSync == 3)
        #expect(sum.clockMilliseconds == 2_000)
        #expect(Array(faults.reversed()).faults(of: 1) == sum)
    }

    @Test func faultsThatCannotBe() {
        let impossible: [Fault] = [
            .partition(.ring), .partition(.around(.all)), .partition(.between(one, one, isOneWay: false)),
            .kill(.node(NodeID(9))),
        ]
        for fault in impossible {
            #expect(throws: Failure.self, "\(fault)") { try active([fault], nodes: 3) }
        }
    }

    @Test func aWarningOnlyIfNoSideHasAQuorum() throws {
        let status = try ClusterStatus.sample()
        let pair = Target.list([NodeID(1), NodeID(2)])
        let slow = Fault.slow(.around(pair), Fault.Pace(delayMilliseconds: 9))
        let everyLink = Fault.partition(.between(.all, .all, isOneWay: true))
        let faults = try active([.partition(.around(pair)), slow, everyLink, .disk(pair, .stall)], nodes: 3)
        let warnings = faults.map { status.warning(of: $0) }
        #expect(warnings[0] == nil && warnings[1] == nil)
        for warning in warnings[2...] {
            #expect(warning?.contains("will have no quorum: payments wait until the fault is over") == true)
        }
    }

    @Test func theShardsOfALeaderThatIsHitGetAnotherOne() throws {
        let status = try ClusterStatus.sample()
        let hits = try active(
            [
                .kill(one), .restart(one), .partition(.around(one)), .disk(one, .stall), .disk(one, .full),
                .clock(one, milliseconds: -600),
            ], nodes: 3)
        for fault in hits {
            #expect(status.handOver(during: fault) == "the directory and shard 3 get another leader", "\(fault.text)")
        }
        let harmless = try active(
            [
                .partition(.clients(one)), .disk(one, .slow(milliseconds: 20)), .clock(one, milliseconds: 400),
                // Nobody is left who could lead.
                .kill(.all),
            ], nodes: 3)
        for fault in harmless { #expect(status.handOver(during: fault) == nil, "\(fault.text)") }
    }

    @Test func theStatusNamesTheCommandThatHelps() throws {
        var status = try ClusterStatus.sample()
        #expect(status.areBack([1, 2, 3]))
        status.faults = ["pause of node 2"]
        status.nodes[1].state = .paused
        let text = """
            degraded: node 2 is paused: suanpan fault heal
            fault injection, pause of node 2: suanpan fault heal

            """
        #expect(status.health.text(in: Workspace()) == text)
        #expect(!status.areBack([2]) && status.areBack([1, 3]))
    }
}
