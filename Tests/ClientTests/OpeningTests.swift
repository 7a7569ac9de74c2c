import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Testing

@Suite("A connection that is slow to open")
struct OpeningTests {
    /// Where a new connection to a silent node stops.
    enum Hang: CaseIterable { case handshake, hello }

    private func world(keepsAllConnected: Bool, identities: Int = 1) -> World {
        var configuration = ClientConfiguration()
        configuration.keepAllConnected = keepsAllConnected
        return World(identities: identities, configuration: configuration)
    }

    private func silence(_ node: Int, _ hang: Hang, in world: World) {
        world.cluster.nodes[node].isPaused = true
        if hang == .handshake { world.cluster.nodes[node].handshakeSteps = 60_000 }
    }

    @Test("a first payment passes a silent preferred leader", arguments: Hang.allCases, [true, false])
    func firstPayment(hang: Hang, keepsAllConnected: Bool) {
        var world = world(keepsAllConnected: keepsAllConnected)
        silence(world.leader(of: 1), hang, in: world)
        world.lead(1, world.follower(of: 1))
        world.submit(1)
        world.step(170)
        #expect(world.isAccepted(1) && world.core.isConnectedToLiveNodes)
    }

    @Test("a first subscription passes a silent replica", arguments: Hang.allCases, [true, false])
    func firstSubscription(hang: Hang, keepsAllConnected: Bool) {
        var world = world(keepsAllConnected: keepsAllConnected)
        silence(0, hang, in: world)
        world.subscribe(from: 0)
        world.step(180)
        #expect((1...4).allSatisfy { world.cluster.publisher(of: ShardID($0)) != nil })
    }

    @Test("the idle connection of another identity does not hide that the node is silent", arguments: Hang.allCases)
    func later(hang: Hang) {
        var world = world(keepsAllConnected: false, identities: 2)
        world.submit(1)
        world.step(10)
        silence(world.leader(of: 1), hang, in: world)
        world.lead(1, world.follower(of: 1))
        world.submit(2, identity: 1)
        world.step(320)
        #expect(world.isAccepted(1) && world.isAccepted(2))
    }

    @Test("the slow handshake of one identity does not delay the payments of another")
    func slowBesideOpen() {
        var world = world(keepsAllConnected: false, identities: 2)
        let leader = world.leader(of: 1)
        world.submit(1)
        world.step(10)
        world.cluster.nodes[leader].handshakeSteps = 4_000
        world.submit(2, identity: 1)
        for sequence in UInt64(3)...9 {
            world.step(500)
            world.submit(sequence)
            world.step(2)
            #expect(world.isAccepted(sequence))
        }
        world.step(500)
        #expect(world.isAccepted(2) && world.cluster.nodes[leader].dials == 2)
    }

    @Test("the handshake with a distant leader finishes, and the followers get few probes", arguments: [true, false])
    func distantLeader(keepsAllConnected: Bool) {
        var world = world(keepsAllConnected: keepsAllConnected)
        let leader = world.leader(of: 1)
        world.cluster.nodes[leader].handshakeSteps = 900
        world.submit(1)
        // The backoffs after the last probe and after its redirect follow the handshake.
        world.step(900 + 120)
        #expect(world.isAccepted(1))
        #expect(world.cluster.nodes[leader].dials == 1 && world.cluster.nodes[leader].submits == 1)
        #expect(world.cluster.submits < 25)
    }

    @Test("a client that is far from all nodes needs no probe, and sends all its payments at once")
    func distantCluster() {
        var world = world(keepsAllConnected: false)
        for node in 0..<3 { world.cluster.nodes[node].handshakeSteps = 600 }
        world.cluster.nodes[world.leader(of: 1)].handshakeSteps = 599
        for sequence in UInt64(1)...5 { world.submit(sequence) }
        world.step(602)
        #expect((1...5).allSatisfy(world.isAccepted) && world.cluster.submits == 5)
    }

    @Test("a client that is far from all nodes subscribes at the preferred leaders, whichever node replies first")
    func distantSubscriber() {
        var world = world(keepsAllConnected: true)
        for node in 0..<3 { world.cluster.nodes[node].holdsReplies = true }
        world.subscribe(from: 0)
        world.step(200)
        for node in 0..<3 {
            world.cluster.release(node)
            world.step(20)
        }
        #expect((1...4).allSatisfy { world.cluster.publisher(of: ShardID($0))?.node == world.cluster.leaders[Int($0)] })
    }

    @Test("a payment that the silent node may have stays in doubt, whatever the others refuse")
    func staysInDoubt() {
        var world = world(keepsAllConnected: false)
        world.submit(1)
        world.step(10)
        silence(world.leader(of: 1), .handshake, in: world)
        world.submit(2, within: .seconds(4))
        world.step(3_000)
        // No connection to the leader is left, so this one can only reach followers.
        world.submit(3, within: .seconds(1))
        world.step(1_100)
        #expect(world.result(2) == .unknown)
        #expect(world.result(3)?.isRefusal == true)
    }
}

extension RecordResult {
    fileprivate var isRefusal: Bool { if case .refused = self { true } else { false } }
}
