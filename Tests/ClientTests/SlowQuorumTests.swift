import SuanpanClearingModel
import SuanpanClientCore
import Testing

@Suite("A leader whose quorum is slow")
struct SlowQuorumTests {
    private var world = World()
    private let leader: Int

    init() {
        world.step(10)
        leader = world.leader(of: 1)
        world.cluster.nodes[leader].holdsDecisions = true
    }

    private mutating func pay(_ number: UInt64, taking milliseconds: Int) {
        world.submit(number, within: .seconds(10))
        world.step(milliseconds)
        world.cluster.release(leader)
        world.step(5)
    }

    @Test("keeps its connection, as long as it shows that it lives")
    mutating func connection() {
        let dials = world.cluster.nodes[leader].dials
        pay(1, taking: 5_000)
        #expect(world.isAccepted(1) && world.cluster.nodes[leader].dials == dials)
    }

    @Test("is not suspected again while it decides at the same pace")
    mutating func suspicion() {
        pay(1, taking: 700)
        let submits = world.cluster.submits
        pay(3, taking: 700)
        #expect(world.isAccepted(3) && world.cluster.submits == submits + 1)
    }

    @Test("is not taken for a quick one because of one quick reply")
    mutating func quickReply() {
        pay(1, taking: 700)
        pay(2, taking: 700)
        pay(4, taking: 2)
        world.step(200)
        let submits = world.cluster.submits
        pay(3, taking: 700)
        #expect(world.isAccepted(3) && world.cluster.submits == submits + 1)
    }

    @Test("is left as soon as any other leader after a single stall")
    mutating func singleStall() {
        pay(1, taking: 900)
        world.step(200)
        let successor = world.follower(of: 1)
        world.cluster.nodes[leader].isPaused = true
        world.lead(1, successor)
        world.submit(2)
        world.step(250)
        #expect(world.isAccepted(2))
    }

    @Test("is left as soon as any other leader when its peers miss it")
    mutating func failure() {
        pay(1, taking: 900)
        pay(2, taking: 900)
        let successor = world.follower(of: 1)
        world.cluster.nodes[leader].isPaused = true
        world.submit(3)
        world.step(150)
        world.reportMissed(leader)
        world.lead(1, successor)
        world.step(50)
        #expect(world.isAccepted(3))
    }
}
