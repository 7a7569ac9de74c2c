import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

/// Several nodes on a machine. `World.plan` checks at every move that no machine gets two replicas of a shard.
struct MachineTests {
    private func nodes(machines: Int, each: Int, cities: Int = 1) -> [TopologyNode] {
        (0..<machines * each).map { node(UInt32($0 + 1), in: $0 / each % cities, on: "m\($0 / each)") }
    }

    @Test(arguments: [3, 4, 6], [1, 3])
    func theFirstPlacementIsApartAndEven(machines: Int, cities: Int) throws {
        for (each, shards) in [(2, 5), (4, 12), (3, 36)] {
            let all = nodes(machines: machines, each: each, cities: cities)
            let made = try topology(of: all, shards: shards, replicas: 3)
            for placement in made.placements {
                let sites = placement.nodes.compactMap(made.node)
                #expect(Set(sites.map(\.machine)).count == 3 && Set(sites.map(\.city)).count == cities)
            }
            let leaders = made.placements.dropFirst().compactMap { made.node($0.preferredLeader) }
            let ofNodes = all.map { node in leaders.count { $0 == node } }
            let ofMachines = all.map { node in leaders.count { $0.machine == node.machine } }
            for counts in [ofNodes, ofMachines] { #expect(counts.max()! - counts.min()! <= 1, "\(counts)") }
        }
    }

    @Test func replicasNeedAsManyMachines() {
        #expect(throws: PlacementError.self) { try topology(of: nodes(machines: 2, each: 4), shards: 1, replicas: 3) }
    }

    @Test(arguments: UInt64(1)...40)
    func noHistoryPutsTwoReplicasOnAMachine(seed: UInt64) throws {
        let (replicas, cities) = (seed % 4 == 0 ? 5 : 3, Int(seed % 3) + 1)
        let first = nodes(machines: replicas + Int(seed % 2), each: 2, cities: cities)
        var world = World(try topology(of: first, shards: 6, replicas: replicas), seed: seed)
        for id in UInt32(20)..<28 {
            let number = Int(world.random.below(UInt64(replicas + 2)))
            let together = world.map.topology.nodes.filter { $0.machine == "m\(number)" }.map(\.id)
            let some = Array(together.prefix(1 + Int(world.random.below(3))))
            switch world.random.below(4) {
            case 0: _ = try? world.edit(.decommission(some))
            case 1 where world.dead.isEmpty: world.kill(some)
            default: try world.edit(.add([node(id, in: number % cities, on: "m\(number)")], rebalance: true))
            }
            for _ in 0..<world.random.below(8) where world.plan() == nil { _ = world.finishOne() }
        }
        world.run()
        #expect(world.map.topology.machineConflict == nil)
        #expect(world.census.isAtRest || !world.planner.blockers.isEmpty, "it waits, and does not say why")
    }

    @Test func aDeadMachineIsReplacedOnlyByAnotherOne() throws {
        var world = World(try topology(of: nodes(machines: 3, each: 2), shards: 5, replicas: 3))
        world.kill([NodeID(1), NodeID(2)])
        #expect(world.run().isEmpty && world.planner.blockers.contains { $0.contains("add a machine in city0") })
        try world.edit(.add([node(7, in: 0)], rebalance: false))
        #expect(world.run().count == 6 && world.map.shards(of: NodeID(7)).count == 6)
    }

    @Test func aNodeJoinsAMachineThatHadNoName() throws {
        var world = World(try topology(of: (1...3).map { node($0, in: 0) }, shards: 5, replicas: 3))
        #expect(throws: MapEditError.self) { try world.edit(.add([node(4, in: 1, on: "node-2")], rebalance: true)) }
        try world.edit(.add([node(4, in: 0, on: "node-2")], rebalance: true))
        world.run()
        #expect(world.nodes.map { world.map.shards(of: $0).count } == [6, 3, 6, 3])
    }

    @Test func nodesSwapTheirAddressesAndKeepTheirMachines() throws {
        var world = World(try topology(of: nodes(machines: 3, each: 1), shards: 1, replicas: 3))
        var (one, two) = (node(1, in: 0), node(2, in: 0))
        swap(&one.address, &two.address)
        try world.edit(.readdress([one, two]))
        #expect(world.map.topology.nodes.map(\.address) == ["10.0.0.2", "10.0.0.1", "10.0.0.3"])
        #expect(world.map.topology.nodes.map(\.machine) == ["m0", "m1", "m2"])
    }
}
