import SuanpanClearingModel
import SuanpanWire
import Testing

@Suite("A node that names the leader")
struct RedirectTests {
    /// From now on, the node refuses everything and names this leader.
    private func name(_ leader: Int, at node: Int, _ world: World) {
        world.cluster.nodes[node].refusal = Refusal(
            .notLeader, shard: world.shard(of: 1), leader: world.cluster.topology.nodes[leader].id)
    }

    @Test("gets its requests again at once if it names itself, however many it has refused")
    func newLeader() {
        var world = World(after: 3)
        let leader = world.leader(of: 1)
        name(leader, at: leader, world)
        for sequence in 1...100 { world.submit(UInt64(sequence)) }
        world.step()
        #expect(world.completions.isEmpty && world.cluster.submits == 100)
        world.cluster.nodes[leader].refusal = nil
        world.step()
        #expect((1...100).allSatisfy { world.isAccepted(UInt64($0)) })
    }

    @Test(
        "is tried less and less often if it names itself again and again, or a node that names it", arguments: [1, 2])
    func circle(nodes: Int) {
        var world = World(after: 3)
        let (leader, other) = (world.leader(of: 1), world.follower(of: 1))
        name(nodes == 1 ? leader : other, at: leader, world)
        name(leader, at: other, world)
        world.submit(1)
        world.step(1_000)
        #expect(world.completions.isEmpty && (10...40).contains(world.cluster.submits))
    }
}
