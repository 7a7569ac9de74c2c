import SuanpanClearingModel
import SuanpanClientCore
import SuanpanTestKit
import SuanpanWire
import Testing

/// Each node replies to `capacity` requests in a millisecond, in their order.
struct AdmissionTests {
    private var world = World(after: 3)
    private var capacity = 10
    /// The milliseconds that a reply takes beside its queue, and the replies of each of the last milliseconds.
    private var latency = 0
    private var underWay: [[(connection: UInt32, bytes: [UInt8])]] = []
    /// Replies leave in bursts, once in so many milliseconds, as after the syncs of a slow disk.
    private var syncTime = 1
    private var steps = 0
    /// By token.
    private var offeredAt: [MonotonicTime] = []

    init() { for node in 0..<3 { world.cluster.nodes[node].holdsReplies = true } }

    /// Offers so many payments of each debtor in every millisecond.
    private mutating func run(_ milliseconds: Int, offering rates: KeyValuePairs<UInt32, Int> = [:]) {
        for _ in 0..<milliseconds {
            for (debtor, rate) in rates {
                for _ in 0..<rate {
                    world.submit(UInt64(offeredAt.count), debtor: debtor)
                    offeredAt.append(world.now)
                }
            }
            underWay.append([])
            for node in 0..<3 {
                let count = min(capacity, world.cluster.nodes[node].held.count)
                underWay[underWay.count - 1] += world.cluster.nodes[node].held.prefix(count)
                world.cluster.nodes[node].held.removeFirst(count)
            }
            steps += 1
            while steps % syncTime < 5, underWay.count > latency { world.cluster.replies += underWay.removeFirst() }
            world.step()
        }
    }

    private var shed: [UInt64] { world.completions.filter { $0.result == .refused(.overloaded) }.map(\.token) }

    /// In milliseconds, of all payments that have ended.
    private var waits: [Double] {
        world.completions.map { (world.completedAt[$0.token]! - offeredAt[Int($0.token)]).milliseconds }
    }

    @Test mutating func anOverloadIsShedEarlyAndTheRestIsServed() throws {
        run(4_000, offering: [1: 20])
        world.completions = []
        run(1_000, offering: [1: 20])
        #expect(world.completions.count - shed.count == 10_000)
        #expect(try #require(waits.max()) < 500)
        #expect(shed.allSatisfy { world.cluster.decided[World.instruction($0).id] == nil })
        #expect(world.cluster.submits == world.cluster.decided.count, "a busy leader got a payment twice")

        run(1_000, offering: [1: 3])
        world.completions = []
        run(500, offering: [1: 3])
        #expect(shed.isEmpty && waits.allSatisfy { $0 < 5 })
    }

    @Test mutating func theBacklogOfAFailoverAtThePeakIsNotShed() {
        capacity = 114
        run(100, offering: [1: 80])
        let successor = world.follower(of: 1)
        world.kill(world.leader(of: 1))
        world.lead(1, nil)
        run(300, offering: [1: 80])
        world.lead(1, successor)
        run(1_200, offering: [1: 80])
        run(10)
        #expect(shed.isEmpty && world.cluster.decided.count == offeredAt.count)
    }

    @Test(arguments: [(200, 1), (200, 3), (400, 1), (400, 3)])
    mutating func aLongerWayIsNoQueue(milliseconds: Int, rate: Int) {
        lengthenTheWay(by: milliseconds, rate: rate)
        run(5_000, offering: [1: rate])
        #expect(shed.count == 0 && world.core.waitingRequests == 0)
    }

    @Test(arguments: [(200, 10), (400, 3)])
    mutating func aLongerWayThatFillsTheWindowShedsOnlyAtFirst(milliseconds: Int, rate: Int) {
        lengthenTheWay(by: milliseconds, rate: rate)
        run(4_000, offering: [1: rate])
        world.completions = []
        run(4_000, offering: [1: rate])
        #expect(shed.count == 0 && world.core.waitingRequests == 0)
    }

    @Test(arguments: [150, 250, 390])
    mutating func theBurstsOfASlowQuorumAreNoQueue(milliseconds: Int) {
        lengthenTheWay(by: milliseconds, rate: 2)
        syncTime = milliseconds
        world.cluster.responseDelay = UInt16(2 * milliseconds)
        run(10_000, offering: [1: 2])
        #expect(shed.count == 0 && world.core.waitingRequests == 0)
    }

    @Test mutating func anOverloadOfASlowQuorumIsShed() throws {
        lengthenTheWay(by: 390, rate: 2)
        syncTime = 390
        world.cluster.responseDelay = 780
        capacity = 3
        run(8_000, offering: [1: 6])
        world.completions = []
        run(2_000, offering: [1: 6])
        #expect(!shed.isEmpty && world.completions.count - shed.count > 5_000)
        #expect(try #require(waits.max()) < 3_000)
    }

    private mutating func lengthenTheWay(by milliseconds: Int, rate: Int) {
        capacity = 100
        world.cluster.outcome = { _ in .reserved }
        world.cluster.responseDelay = 50
        run(3_000, offering: [1: rate])
        latency = milliseconds
        world.cluster.responseDelay = UInt16(50 + milliseconds * 3 / 2)
    }

    @Test(arguments: [(200, 20), (380, 12)])
    mutating func aDistantQuorumIsNoQueueFromTheFirstPayment(milliseconds: Int, rate: Int) {
        (capacity, latency) = (100, milliseconds)
        world.cluster.outcome = { _ in .reserved }
        world.cluster.quorumRoundTrip = UInt16(milliseconds)
        world.cluster.responseDelay = UInt16(milliseconds + 10)
        run(5_000, offering: [1: rate])
        world.completions = []
        run(3_000, offering: [1: rate])
        #expect(shed.count == 0 && world.core.waitingRequests == 0)
    }

    @Test mutating func anOverloadOfADistantQuorumIsShed() throws {
        latency = 200
        world.cluster.quorumRoundTrip = 200
        run(5_000, offering: [1: 20])
        world.completions = []
        run(1_000, offering: [1: 20])
        #expect(world.completions.count - shed.count == 10_000)
        #expect(try #require(waits.max()) < 700)
    }

    @Test mutating func aRoundTripThatARestartedLeaderMeasuredUnderLoadIsNoDistance() throws {
        run(2_000, offering: [1: 5])
        world.cluster.quorumRoundTrip = 900
        run(8_000, offering: [1: 20])
        #expect(try #require(waits.suffix(10_000).max()) < 600)
    }

    @Test mutating func aSlightOverloadIsNoLongerWay() throws {
        (latency, capacity) = (100, 16)
        run(2_000, offering: [1: 10])
        run(15_000, offering: [1: 17])
        #expect(try #require(waits.suffix(10_000).max()) < 600)
    }

    @Test mutating func aDeadShardDelaysNoOther() throws {
        let world = world
        let other = try #require((2...50).first { world.shard(of: $0) != world.shard(of: 1) })
        self.world.lead(1, nil)
        run(3_000, offering: [1: 10, other: 3])
        run(300)
        #expect(shed.isEmpty && waits.count == 9_000)
        #expect(waits.suffix(3_000).allSatisfy { $0 < 5 })
    }

    @Test mutating func aResponseOfABankPassesTheQueue() {
        run(3_000, offering: [1: 20])
        let response = World.instruction(1_000_000).withAuthorisation().accepting
        let isTaken = world.core.submit(
            response, identity: 0, deadline: world.now + .seconds(5), token: 0, now: world.now, &world.out)
        run(1)
        #expect(isTaken && !shed.isEmpty && world.cluster.decided[response.id] != nil)
    }

    @Test mutating func theLimitFeelsTheDelayOfResponses() {
        world.cluster.outcome = { _ in .reserved }
        world.cluster.responseDelay = 20
        run(2_000, offering: [1: 5])
        #expect(shed.isEmpty)
        world.cluster.responseDelay = 900
        run(1_000, offering: [1: 5])
        #expect(world.core.waitingRequests > 500)
        // The leader stays prompt, so the banks are slow, and holding payments back helps nobody.
        run(4_000, offering: [1: 5])
        world.completions = []
        run(1_000, offering: [1: 5])
        #expect(shed.isEmpty && world.core.waitingRequests == 0)
    }

    @Test mutating func aPaymentThatAnotherSenderHasMadeIsShedAndThenFoundPaid() throws {
        let twice = World.instruction(1_000_000)
        func send(_ world: inout World) {
            world.completions = []
            world.submit(twice.id.sequence)
        }
        send(&world)
        run(5)
        #expect(world.isAccepted(twice.id.sequence))
        capacity = 1
        run(3_000, offering: [1: 20])
        send(&world)
        run(500, offering: [1: 20])
        #expect(world.result(twice.id.sequence) == .refused(.overloaded))
        capacity = 1_000
        run(1_000)
        send(&world)
        run(5)
        #expect(world.isAccepted(twice.id.sequence) && world.cluster.timesDecided[twice.id] == 1)
    }

    @Test mutating func aTryInDoubtIsNeverShed() {
        capacity = 0
        run(1, offering: [1: 1])
        let successor = world.follower(of: 1)
        world.kill(world.leader(of: 1))
        world.lead(1, successor)
        world.cluster.nodes[successor].refusal = Refusal(.overloaded)
        capacity = 10
        run(1, offering: [1: 1])
        run(5_100)
        #expect(world.result(0) == .unknown && world.result(1) == .refused(.overloaded))
    }

    @Test func feedsLeaveASilentNodeWhenItsPeersMissIt() throws {
        var world = World(shards: 1, after: 3)
        world.subscribe(from: 1)
        world.step(20)
        let silent = try #require(world.cluster.publisher(of: ShardID(1))?.node)
        world.cluster.nodes[silent].isPaused = true
        world.step(150)
        world.reportMissed(silent)
        world.step(100)
        #expect(world.cluster.publisher(of: ShardID(1)).map { $0.node != silent } == true)
    }

    @Test func aClientLeavesANodeWhoseOutputIsLateAlthoughItStillHearsIt() throws {
        var world = World(shards: 1, after: 3)
        world.subscribe(from: 1)
        world.step(20)
        let late = try #require(world.cluster.publisher(of: ShardID(1))?.node)
        world.cluster.publish([], of: ShardID(1), next: 1)
        world.reportMissed(late, isLate: true)
        world.step(100)
        #expect(world.cluster.publisher(of: ShardID(1)).map { $0.node != late } == true)
    }

    @Test(arguments: [true, false])
    func aFeedThatMovesToAMissedNodeStaysOnlyIfTheNodeReplies(isSilent: Bool) throws {
        var world = World(shards: 1, after: 3)
        let replicas = world.cluster.map.wanted(ShardID(1)).map(world.position)
        world.subscribe(from: 1)
        world.cluster.nodes[replicas[1]].isPaused = isSilent
        world.step(150)
        try #require(world.cluster.publisher(of: ShardID(1))?.node == replicas[0])
        world.reportMissed(replicas[1])
        world.step(20)
        world.kill(replicas[0])
        world.step(50)
        if !isSilent { world.cluster.publish([], of: ShardID(1), next: 1) }
        world.step(300)
        #expect(world.cluster.publisher(of: ShardID(1))?.node == replicas[isSilent ? 2 : 1])
    }

    @Test(arguments: [true, false])
    func aFeedThatMovesToAnIdleConnectionStaysOnlyIfTheNodeReplies(isSilent: Bool) throws {
        var world = World(shards: 1, after: 3)
        let replicas = world.cluster.map.wanted(ShardID(1)).map(world.position)
        world.subscribe(from: 1)
        world.step(20)
        world.cluster.nodes[replicas[1]].isPaused = isSilent
        for _ in 0..<4 {
            world.cluster.publish([], of: ShardID(1), next: 1)
            world.step(1_000)
        }
        try #require(world.cluster.publisher(of: ShardID(1))?.node == replicas[0])
        world.kill(replicas[0])
        world.step(500)
        #expect(world.cluster.publisher(of: ShardID(1))?.node == replicas[isSilent ? 2 : 1])
    }
}

extension World {
    /// The other nodes tell the client that they miss this one.
    func reportMissed(_ node: Int, isLate: Bool = false) {
        var writer = WireWriter()
        writer.frame(.suspicion, request: 0) {
            $0.id(NodeID(UInt32(node + 1)))
            if isLate { $0.u8(1) }
        }
        for connection in open where position(core.node(of: ConnectionID(connection)).id) != node {
            cluster.replies.append((connection, writer.bytes))
        }
    }
}
