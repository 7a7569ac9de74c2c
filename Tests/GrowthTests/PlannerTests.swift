import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

/// `World.plan` checks cities, room and the number of arriving replicas at every move.
struct PlannerTests {
    @Test(arguments: UInt64(1)...40)
    func everyPlanEnds(seed: UInt64) throws {
        var world = try World(seed: seed)
        let fixed = TopologyDigest(world.map)
        for id in UInt32(20)..<26 {
            let some = world.nodes[Int(world.random.below(UInt64(world.nodes.count)))]
            switch world.random.below(5) {
            case 0, 1:
                if seed % 2 == 0 { world.disks[NodeID(id)] = world.random.below(1_500) }
                if seed % 3 == 0 { world.memories[NodeID(id)] = world.random.below(1_500) }
                let new = node(id, in: Int(world.random.below(4)), dataCentre: Int(world.random.below(2)))
                try world.edit(.add([new], rebalance: world.random.below(2) == 0))
            case 2: _ = try? world.edit(.decommission([some]))
            case 3 where world.dead.isEmpty: world.kill([some])
            default: try world.edit(.rebalance(true))
            }
            // The next event comes in the middle of the moves.
            for _ in 0..<world.random.below(6) where world.plan() == nil { _ = world.finishOne() }
        }
        world.run()
        #expect(world.census.isAtRest || !world.planner.blockers.isEmpty, "it waits, and does not say why")
        #expect(TopologyDigest(world.map) == fixed)
    }

    @Test(arguments: UInt64(1)...30)
    func anAcceptedDecommissionFinishes(seed: UInt64) throws {
        var world = try World(seed: seed)
        let leaving = Array(world.nodes.shuffled(using: &world.random).prefix(1 + Int(seed % 2)))
        let before = world.map
        guard let preview = try? world.edit(.decommission(leaving)) else { return #expect(world.map == before) }
        let moves = world.run().count { if case .move = $0 { true } else { false } }
        #expect(world.census.isAtRest && !world.nodes.contains(where: leaving.contains))
        #expect(moves == preview.moves.count && moves == leaving.flatMap(before.shards).count)
        #expect(leaving.allSatisfy { world.map.incarnation(of: $0) == .first })
    }

    @Test(arguments: UInt64(1)...20)
    func aSecondRebalanceMovesNothing(seed: UInt64) throws {
        var world = try World(seed: seed)
        try world.edit(.add([node(20, in: 0), node(21, in: 1)], rebalance: true))
        world.run()
        #expect(world.census.isAtRest)
        #expect(try world.edit(.rebalance(true)).moves.isEmpty)
        #expect(world.run() == [.endRebalance])
    }

    @Test func aClusterAtRestNeedsNothing() throws {
        var world = try World(nodes: 6)
        try world.edit(.add([node(7, in: 1)], rebalance: false))
        #expect(world.run(balancesLeaders: true).isEmpty && world.planner.blockers.isEmpty)
    }

    @Test func aRebalanceSharesReplicasAndLeaders() throws {
        var world = try World(shards: 11)
        let preview = try world.edit(.add((4...6).map { node($0, in: Int($0) % 3) }, rebalance: true))
        world.run()
        #expect(world.nodes.map { world.map.shards(of: $0).count } == [6, 6, 6, 6, 6, 6])
        #expect(preview.moves.count == 18 && preview.moves.allSatisfy { $0.bytes == 100 })
        let leaders = world.map.topology.placements.dropFirst().map(\.preferredLeader)
        #expect(world.nodes.allSatisfy { node in leaders.count { $0 == node } <= 3 }, "\(leaders)")
    }

    @Test func aRebalanceWaitsForANodeThatWasJustAdded() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1)], rebalance: true))
        world.down = [NodeID(4)]
        #expect(world.run().isEmpty && world.planner.blockers == ["the rebalance waits for node 4"])
        world.down = []
        #expect(world.run().last == .endRebalance && !world.map.shards(of: NodeID(4)).isEmpty)
    }

    @Test func aNodeLosesItsReplicasOnlyWhenItIsDead() throws {
        var world = try World(nodes: 6, shards: 8)
        world.down = [NodeID(1)]
        #expect(world.run().isEmpty)
        world.dead = world.down
        world.run()
        #expect(world.map.shards(of: NodeID(1)).isEmpty && world.map.shards(of: NodeID(4)).count == 9)
        #expect(world.nodes.contains(NodeID(1)), "it may return as a spare")
    }

    @Test(arguments: [3, 5])
    func aDeadCityMovesNothing(replicas: Int) throws {
        var world = try World(nodes: 9, shards: 8, replicas: replicas)
        world.kill([NodeID(1), NodeID(4), NodeID(7)])
        let moves = world.run()
        // With five replicas, the dead city's second one may go to the city that has only one.
        #expect(replicas == 5 || moves.isEmpty)
        #expect(world.members.allSatisfy { $0.contains(where: world.dead.contains) })
        #expect(world.planner.blockers.contains { $0.contains("fewer cities; add a node in city1") })
    }

    @Test func aShardWithoutALeaderStays() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1), node(5, in: 2)], rebalance: false))
        world.kill([NodeID(1), NodeID(2)])
        #expect(world.run().isEmpty)
    }

    @Test func aReplicaWhoseTargetDiesGoesElsewhere() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1), node(5, in: 1)], rebalance: false))
        try world.edit(.decommission([NodeID(1)]))
        #expect(world.plan() == .move(.directory, from: NodeID(1), to: NodeID(4)))
        world.down = [NodeID(4)]
        #expect(world.planner.blockers == ["the directory waits: node 4 is not connected"])
        world.dead = world.down
        world.run()
        #expect(world.census.isAtRest && world.map.shards(of: NodeID(5)).count == 5)
    }

    @Test(arguments: [\World.disks, \World.memories].indices)
    func aNodeIsFilledToFourFifths(resource: Int) throws {
        for (bytes, replicas) in [(499, 3), (500, 4)] {
            var world = try World()
            world[keyPath: [\World.disks, \World.memories][resource]][NodeID(4)] = UInt64(bytes)
            try world.edit(.add([node(4, in: 1)], rebalance: false))
            world.kill([NodeID(1)])
            #expect(world.run().count == replicas)
            #expect(world.planner.blockers.count { $0.contains("no other node has the disk and the memory") } == 1)
        }
    }

    @Test func aNodeIsDroppedOnlyWhenEveryLeaderHasTheMap() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1)], rebalance: false))
        try world.edit(.decommission([NodeID(4)]))
        var census = world.census
        #expect(Planner(census).next() == .drop(NodeID(4)))
        census.reports[0].mapNumber -= 1
        #expect(Planner(census).next() == nil)
    }

    @Test func leadersFollowOnlyAHeavyLoad() throws {
        var world = try World(shards: 6)
        let own = world.members.indices.dropFirst().filter { world.members[$0][0] == NodeID(1) }
        for shard in own { world.loads[shard] = 400 }
        #expect(own.count == 2 && world.run(balancesLeaders: true).isEmpty)
        for shard in own { world.loads[shard] = 4_000 }
        #expect(world.run().isEmpty)
        #expect(world.run(balancesLeaders: true).count == 1)
        #expect(world.map.topology.placements.map { Set($0.nodes) } == world.members.map { Set($0) })
    }

    @Test func aWipedNodeIsAMoveWithoutASource() throws {
        var census = try World(shards: 1).census
        let wiped = try #require(census.reports.firstIndex { $0.replicas.allSatisfy { $0.leadsIn == nil } })
        census.reports[wiped].replica.incarnation = Incarnation(2)
        census.reports[wiped].replicas = []
        census.map.give(census.reports[wiped].replica)
        #expect(!census.isAtRest && Planner(census).next() == nil)
        #expect(census.moves.map(\.move.from) == [nil, nil] && census.moves.allSatisfy { $0.blocker == nil })
    }
}
