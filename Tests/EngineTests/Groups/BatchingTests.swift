import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import Testing

/// Payments to the shards that one node leads. No time passes unless a test says so.
private final class Sender {
    let scenario: Scenario
    let leader: EngineCluster.Machine
    /// A debtor of each shard that the node leads.
    let debtors: [Int]
    private var paid: UInt64 = 0

    init(shards: Int = 1, configure: @escaping (inout EngineConfiguration) -> Void = { _ in }) throws {
        let scenario = try Scenario(shards: shards, configure: configure)
        let cluster = scenario.cluster
        let homes = scenario.participants.map(cluster.topology.slots.home)
        let led = { (node: NodeID) in Set(homes).sorted().filter { cluster.leader(of: $0) == node } }
        let node = try #require(cluster.machines.map(\.node).max { led($0).count < led($1).count })
        self.scenario = scenario
        leader = cluster.machine(node)
        debtors = led(node).compactMap(homes.firstIndex)
        cluster.connect(scenario.client, to: node)
        cluster.run(milliseconds: 200)
    }

    var cluster: EngineCluster { scenario.cluster }
    var followers: [EngineCluster.Machine] { cluster.machines.filter { $0 !== leader } }

    /// Entries of the node's shards that are not committed yet.
    var entriesInFlight: Int { leader.engine?.inspectResources().uncommittedEntries ?? 0 }

    /// Sends one request, and ends loop iterations until nothing moves any more.
    func submit(_ count: Int = 1, shard: Int = 0) -> UInt64 {
        let debtor = debtors[shard]
        let payments = (1...UInt64(count)).map {
            scenario.payment(paid + $0, from: debtor, to: Int(UInt64(debtor) + 1 + (paid + $0) % 11) % 12, amount: 1)
        }
        paid += UInt64(count)
        defer { cluster.settle() }
        return scenario.submit(payments)
    }

    func isDecided(_ request: UInt64) -> Bool { scenario.client.decisions[request] != nil }

    /// While it is set, nothing is committed.
    func holdFollowers(_ isHeld: Bool) {
        for machine in followers { machine.holdsDisk = isHeld }
        cluster.settle()
        cluster.settle()
    }

    /// Lets two requests meet.
    func load() throws {
        holdFollowers(true)
        let requests = [submit(), submit()]
        holdFollowers(false)
        try cluster.require(requests.allSatisfy(isDecided), within: 10)
    }
}

@Suite("Rounds of entries")
struct BatchingTests {
    @Test("requests that come one at a time never wait, whatever their size")
    func lone() throws {
        let sender = try Sender()
        for count in [1, 1, 100, 1, 20, 1] { #expect(sender.isDecided(sender.submit(count))) }
    }

    @Test("after two requests have met, the next ones wait for a tick or a full round")
    func loaded() throws {
        let sender = try Sender()
        try sender.load()
        let early = sender.submit()
        #expect(!sender.isDecided(early))
        let many = sender.submit(Int(Limits.roundRecords))
        #expect(sender.isDecided(early) && sender.isDecided(many))
        let some = sender.submit()
        #expect(!sender.isDecided(some))
        sender.cluster.run(milliseconds: 5)
        #expect(sender.isDecided(some))
        sender.cluster.run(milliseconds: 100)
        #expect(sender.isDecided(sender.submit()))
    }

    @Test("two callers that wait for their replies are not held up for long, because waiting gathers nothing")
    func closedLoop() throws {
        let sender = try Sender()
        var waited = 0
        for _ in 0..<100 {
            sender.holdFollowers(true)
            let requests = [sender.submit(), sender.submit()]
            sender.holdFollowers(false)
            while !requests.allSatisfy(sender.isDecided), waited < 1_000 {
                sender.cluster.run(milliseconds: 5)
                waited += 1
            }
        }
        #expect((1...8).contains(waited))
    }

    @Test("the entries of all shards of a round share one sync on every node")
    func oneSync() throws {
        let sender = try Sender(shards: 9)
        try #require(sender.debtors.count >= 2)
        try sender.load()
        // The credits of these payments are on their way until then.
        sender.cluster.run(milliseconds: 80)
        let requests = sender.debtors.indices.flatMap { [sender.submit(8, shard: $0), sender.submit(8, shard: $0)] }
        let engine = try #require(sender.leader.engine)
        var syncs: [NodeID: Int] = [:]
        for machine in sender.cluster.machines {
            machine.stopsDisk = { [node = machine.node] kind in
                if case .sync = kind { syncs[node, default: 0] += 1 }
                return false
            }
        }
        engine.tick(now: sender.cluster.now, wall: sender.cluster.wall)
        sender.cluster.settle()
        #expect(requests.allSatisfy(sender.isDecided))
        #expect(Array(syncs.values) == [1, 1, 1])
    }

    @Test("an entry does not wait for those in flight, during the longest round trip between two cities")
    func distance() throws {
        let sender = try Sender()
        sender.holdFollowers(true)
        let ticks = 2 * Int(Limits.cityDistance.upperBound) / Int(Limits.tickInterval.milliseconds)
        var requests: [UInt64] = []
        for tick in 1...ticks {
            requests.append(sender.submit(Int(Limits.tickRecords)))
            sender.cluster.run(milliseconds: 5)
            try #require(sender.entriesInFlight == tick)
        }
        sender.holdFollowers(false)
        #expect(requests.allSatisfy(sender.isDecided))
    }

    @Test("with the records of two full entries in flight, the next entry waits, but not for another tick")
    func fullPipeline() throws {
        let sender = try Sender { $0.entryRecords = 100 }
        sender.holdFollowers(true)
        let requests = [100, 60, 40, 40, 40].map { count in
            defer { sender.cluster.run(milliseconds: 5) }
            return sender.submit(count)
        }
        #expect(sender.entriesInFlight == 3)
        sender.holdFollowers(false)
        #expect(requests.allSatisfy(sender.isDecided))
    }

    @Test("a stream has one credit batch in each flush interval, and loses no credit")
    func credits() throws {
        let sender = try Sender(shards: 2)
        let engine = try #require(sender.leader.engine)
        let before = engine.metrics.creditBatchesSent
        for _ in 0..<40 {
            _ = sender.submit(11)
            sender.cluster.run(milliseconds: 5)
        }
        #expect((9...11).contains(engine.metrics.creditBatchesSent - before))
        sender.cluster.run(milliseconds: 50)
        #expect(sender.scenario.participants.compactMap(sender.scenario.postedCredits).reduce(0, +) == 440)
    }

    @Test("a node ticks rarely only while it is idle and all its shards have leaders")
    func ticks() throws {
        let sender = try Sender()
        let intervals = { Set(sender.cluster.machines.compactMap { $0.engine?.tickInterval }) }
        #expect(intervals() == [Limits.idleTickInterval])
        _ = sender.submit()
        sender.cluster.run(milliseconds: 5)
        #expect(intervals() == [Limits.tickInterval])
        sender.cluster.expect(intervals() == [Limits.idleTickInterval], within: 200)
        sender.cluster.kill(sender.leader.node)
        #expect(intervals() == [Limits.tickInterval])
    }
}
