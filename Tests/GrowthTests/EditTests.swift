import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

struct EditTests {
    private func refusal(_ edit: MapEdit, in world: World) -> String {
        do {
            _ = try world.census.applying(edit)
            return "accepted"
        } catch { return error.description }
    }

    @Test func wrongEditsAreRefusedWithTheirReason() throws {
        var (taken, nameless) = (node(4, in: 1), node(4, in: 1))
        (taken.address, nameless.city) = ("10.0.0.2", "")
        var moved = taken
        moved.id = NodeID(1)
        let cases: [(MapEdit, String)] = [
            (.add([node(2, in: 1)], rebalance: false), "node 2 exists"),
            (.add([node(4, in: 1), node(4, in: 2)], rebalance: false), "node 4 exists"),
            (.add([taken], rebalance: false), "node 2 has the address"),
            (.add([nameless], rebalance: false), "a node needs"),
            (.add([node(0, in: 1)], rebalance: false), "a node needs"),
            (.add((4...65).map { node($0, in: 1) }, rebalance: false), "at most 64 nodes"),
            (.decommission([NodeID(9)]), "there is no node 9: the nodes are 1, 2, 3"),
            (.decommission([NodeID(1)]), "too few connected nodes stay for 3 replicas; add a node in city1"),
            (.keep([NodeID(1)]), "not being decommissioned"), (.deadAfter(seconds: 0), "1 second to 30 days"),
            (.readdress([node(9, in: 1)]), "there is no node 9"), (.readdress([moved]), "node 2 has the address"),
        ]
        let world = try World()
        for (edit, reason) in cases { #expect(refusal(edit, in: world).contains(reason), "\(edit)") }
    }

    @Test func aDecommissionThatCannotFinishIsRefused() throws {
        var world = try World()
        let edit = MapEdit.decommission([NodeID(1)])
        try world.edit(.add([node(4, in: 2)], rebalance: false))
        #expect(refusal(edit, in: world).contains("fewer cities"))
        try world.edit(.add([node(5, in: 1)], rebalance: false))
        world.disks[NodeID(5)] = 600
        #expect(refusal(edit, in: world).contains("the disk and the memory"))
        world.disks[NodeID(5)] = 625
        #expect(refusal(edit, in: world) == "accepted")
        world.down = [NodeID(2), NodeID(3)]
        #expect(refusal(edit, in: world).contains("has no leader"))
    }

    @Test func aDecommissionMayNotTakeTheTargetOfAnother() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1)], rebalance: false))
        try world.edit(.decommission([NodeID(1)]))
        #expect(refusal(.decommission([NodeID(4)]), in: world).contains("cannot leave node 1"))
    }

    @Test func aDeadNodeCanBeDecommissioned() throws {
        var world = try World(nodes: 6)
        world.down = [NodeID(1)]
        try world.edit(.decommission([NodeID(1)]))
        #expect(world.run().last == .drop(NodeID(1)))
    }

    @Test func aCancelledDecommissionLeavesWhatHasMoved() throws {
        var world = try World()
        try world.edit(.add([node(4, in: 1)], rebalance: false))
        try world.edit(.decommission([NodeID(1)]))
        world.plan()
        #expect(try world.edit(.keep([NodeID(1)])).moves.count == 1)
        #expect(world.run().isEmpty && world.census.isAtRest && world.map.shards(of: NodeID(4)).count == 1)
        #expect(world.map.edits == 3 && world.map.number == 5)
    }

    @Test func aNewAddressKeepsTheSite() throws {
        var world = try World()
        var moved = node(1, in: 7)
        moved.address = "10.9.9.9"
        #expect(try world.edit(.readdress([moved])).moves.isEmpty)
        #expect(world.map.topology.nodes[0].address == "10.9.9.9" && world.map.topology.nodes[0].city == "city1")
    }

    @Test func theRoomForParticipantsNeverChanges() throws {
        var world = try World(shards: 70)
        let room = world.map.topology.maximumParticipants
        try world.edit(.add((4...6).map { node($0, in: Int($0) % 3) }, rebalance: false))
        for shard in 1...10 {
            for from in UInt32(1)...3 {
                world.map = world.map.applying(.move(ShardID(UInt16(shard)), from: NodeID(from), to: NodeID(from + 3)))
            }
        }
        #expect(world.map.topology.maximumParticipants > room && world.map.fixed.maximumParticipants == room)
    }
}
