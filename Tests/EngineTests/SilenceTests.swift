import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A node that falls silent")
struct SilenceTests {
    /// A node that looks every 5 ms whether its peer has said something.
    private final class Watcher {
        private var silence = PeerSilence()
        private var stall = OwnStall()
        private var now = MonotonicTime(1_000_000_000)
        private var heardAt = MonotonicTime(1_000_000_000)

        /// The peer says something at these intervals. Returns whether it was ever suspected.
        func hears(every milliseconds: Int, seconds: Int) -> Bool {
            var isSuspected = false
            for _ in 0..<seconds * 1_000 / milliseconds {
                if hearsNothing(for: milliseconds) != nil { isSuspected = true }
                heardAt = now
            }
            return isSuspected
        }

        /// Returns after how many milliseconds the peer was suspected.
        func hearsNothing(for milliseconds: Int) -> Int? {
            var suspectedAfter: Int?
            for look in 1...milliseconds / 5 {
                now = now + .milliseconds(5)
                _ = stall.tick(now: now, hasReadSockets: true)
                if silence.becomesSuspicious(heardAt: heardAt, stall, now: now) { suspectedAfter = look * 5 }
            }
            return suspectedAfter
        }

        func isStalled(milliseconds: UInt64) { now = now + .milliseconds(milliseconds) }
    }

    @Test("is suspected soon, and only once")
    func suspected() {
        let watcher = Watcher()
        #expect(!watcher.hears(every: 50, seconds: 30))
        #expect(watcher.hearsNothing(for: 300) == 155)
        #expect(watcher.hearsNothing(for: 10_000) == nil)
    }

    @Test("gets more time if it was often silent for a moment, until that is long ago")
    func timeout() {
        let watcher = Watcher()
        #expect(!watcher.hears(every: 140, seconds: 5))
        #expect(watcher.hearsNothing(for: 300) == 210)
        #expect(!watcher.hears(every: 20, seconds: 21))
        #expect(watcher.hearsNothing(for: 300) == 155)
    }

    @Test("is not suspected by a node that was stalled itself")
    func ownPause() {
        let watcher = Watcher()
        #expect(!watcher.hears(every: 50, seconds: 5))
        for _ in 0..<3 {
            #expect(watcher.hearsNothing(for: 20) == nil)
            watcher.isStalled(milliseconds: 10_000)
        }
        #expect(watcher.hearsNothing(for: 20) == nil)
    }

    // MARK: - Whole nodes

    private let shard = ShardID(1)

    /// Whether another node than this one leads the shard.
    private func isTaken(from old: NodeID, in cluster: EngineCluster) -> Bool {
        cluster.machines.contains { machine in
            machine.node != old
                && machine.engine?.groupStatuses().contains { $0.shard == shard && $0.part == .leader } == true
        }
    }

    @Test("loses its shards within a quarter of a second", arguments: UInt64(1)...10)
    func leader(seed: UInt64) throws {
        let scenario = try Scenario(shards: 1, seed: seed)
        let cluster = scenario.cluster
        cluster.run(milliseconds: 1_000 + Int(seed) * 5)
        let leader = try #require(cluster.leader(of: shard))
        for other in cluster.machines where other.node != leader {
            cluster.silent.insert([leader, other.node].sorted())
        }
        let isTooEarly = cluster.reaches(isTaken(from: leader, in: cluster), within: 90)
        #expect(!isTooEarly)
        cluster.expect(isTaken(from: leader, in: cluster), within: 160)
        cluster.silent = []
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1))?.outcome == .accepted)
    }

    @Test("keeps its shards if only one other node misses it")
    func oneLink() throws {
        let cluster = try Scenario(shards: 1).cluster
        let leader = try #require(cluster.leader(of: shard))
        let other = try #require(cluster.machines.first { $0.node != leader })
        cluster.silent = [[leader, other.node].sorted()]
        let isLost = cluster.reaches(isTaken(from: leader, in: cluster), within: 900)
        #expect(!isLost && other.has(.peerSilent))
        cluster.silent = []
        cluster.run(milliseconds: 1_000)
        #expect(cluster.leader(of: shard) == leader)
    }

    @Test("is not suspected after a time in which all machines slept")
    func sleep() throws {
        let cluster = try Scenario(shards: 1).cluster
        cluster.jump(days: 1)
        cluster.run(milliseconds: 1_000)
        #expect(cluster.machines.allSatisfy { $0.has(.nodeStalled) && !$0.has(.peerSilent) })
    }
}
