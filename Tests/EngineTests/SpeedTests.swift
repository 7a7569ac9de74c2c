import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import Testing

@Suite("How quick nodes are")
struct SpeedTests {
    @Test("the way to a peer and back does not contain the time for which the peer kept the heartbeat")
    func roundTrip() {
        // The peer's clock is an hour ahead. Each way takes 20 ms, and the peer replies after 30 ms.
        let here = MonotonicTime(1_000_000_000)
        let there = here + .seconds(3_600)
        var (mine, theirs) = (RoundTrip(), RoundTrip())
        theirs.hear(sentAt: here, echo: nil, now: there + .milliseconds(20))
        #expect(theirs.span == nil)
        let echo = theirs.echo(now: there + .milliseconds(50))
        mine.hear(sentAt: there + .milliseconds(50), echo: echo, now: here + .milliseconds(70))
        #expect(mine.span == MonotonicTime.Span.milliseconds(40))
    }

    @Test("each node measures the way to each other node")
    func links() throws {
        let cluster = EngineCluster(.sample())
        try cluster.require(cluster.allGroupsAreLed)
        cluster.run(milliseconds: 200)
        for machine in cluster.machines {
            let trips = try #require(machine.engine).roundTrips
            // Messages take no time in this cluster.
            #expect(trips.count == 2 && trips.allSatisfy { $0.span == MonotonicTime.Span.zero }, "\(trips)")
        }
    }

    @Test("a new leader knows its shard's failover time")
    func failoverTime() throws {
        let shard = ShardID(1)
        let cluster = try Scenario(shards: 1).cluster
        let old = try #require(cluster.leader(of: shard))
        func reported() -> MonotonicTime.Span? {
            cluster.machines.compactMap { $0.engine?.failoverTime(of: shard) }.first
        }
        #expect(reported() == nil, "there was no leader before")
        let silentSince = cluster.now
        for other in cluster.machines where other.node != old { cluster.silent.insert([old, other.node].sorted()) }
        try cluster.require(reported() != nil)
        let silence = cluster.now - silentSince
        // The last heartbeat came a little earlier.
        let failoverTime = try #require(reported())
        #expect(failoverTime >= silence && failoverTime <= silence + Limits.heartbeatInterval)
        let counted = cluster.machines.compactMap { $0.engine?.distributions.failoverTime }
        #expect(counted.contains { $0.count > 0 && $0.sum >= failoverTime.nanoseconds })
    }
}
