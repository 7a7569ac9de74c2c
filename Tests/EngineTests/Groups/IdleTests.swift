import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import Testing

@Suite("Idle shards")
struct IdleTests {
    @Test("cost a node no more than their number says")
    func cost() throws {
        func seconds(shards: Int) throws -> Double {
            let cluster = EngineCluster(.sample(shards: shards))
            cluster.run(milliseconds: 3_000)
            try #require(cluster.allGroupsAreLed && cluster.daysAreOpen)
            // Other processes share the cache, so the best try counts.
            return (0..<10).reduce(.infinity) { best, _ in
                let start = threadTime()
                cluster.run(milliseconds: 200)
                return min(best, threadTime() - start)
            }
        }
        let (few, many) = (try seconds(shards: 24), try seconds(shards: 240))
        // A quadratic cost would give 100. A linear one gives more than 10, because only the few fit in the cache.
        #expect(many < few * 40, "\(few) s with 24 shards, \(many) s with 240")
    }

    @Test("do not block the event loop with their checkpoints")
    func checkpoints() throws {
        var atOnce = 0
        var shards: Set<ShardID> = []
        let cluster = EngineCluster(
            .sample(nodes: 1, shards: 12), configure: { $0.checkpointLagSegments = 1 },
            watch: { event, _ in
                guard case .turned(let machine) = event, let engine = machine.engine else { return }
                let taken = engine.effects.events.filter { $0.kind == .checkpoint }
                atOnce = max(atOnce, taken.count)
                shards.formUnion(taken.compactMap(\.shard))
            })
        let scenario = try Scenario(cluster)
        // The state of each shard takes two megabytes.
        for first in stride(from: UInt32(1), to: 40_000, by: 2_000) {
            scenario.change((first..<first + 2_000).map { .participant(bank($0)) })
            cluster.run(milliseconds: 5)
        }
        cluster.expect(shards.count == cluster.topology.placements.count, within: 10_000)
        #expect(atOnce <= 6)
    }

    @Test("take payments, credits, confirmations and directory changes at once")
    func awake() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        for number in UInt64(1)...3 {
            cluster.run(milliseconds: 2_000)
            let payment = scenario.payment(number, from: 0, to: creditor)
            #expect(scenario.decide(payment, atMost: 100)?.outcome == .accepted)
            cluster.expect(cluster.appliedBatches(from: source, to: destination) == number, within: 100)
            cluster.expect(cluster.confirmedBatches(from: source, to: destination) == number, within: 200)
            cluster.run(milliseconds: 2_000)
            scenario.change([.participant(bank(12, netDebitCap: number))])
            cluster.expect(cluster.directoryReached(UInt64(scenario.participants.count) + number), within: 100)
        }
    }
}
