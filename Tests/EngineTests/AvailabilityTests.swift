import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanMeters
import Testing

/// What the nodes export about the availability of a shard.
struct AvailabilityTests {
    private let scenario: Scenario
    private let leader: NodeID
    private let followers: [NodeID]
    private var cluster: EngineCluster { scenario.cluster }

    init() throws {
        scenario = try Scenario(shards: 1)
        // The start of the cluster is a delay too.
        scenario.cluster.run(milliseconds: 12_000)
        let leader = try #require(scenario.cluster.leader(of: ShardID(1)))
        (self.leader, followers) = (leader, scenario.cluster.running.map(\.node).filter { $0 != leader })
    }

    /// By how much the sample that begins so grows on a node, during a change and the next three seconds.
    private func growth(of sample: String, on node: NodeID, _ change: () -> Void) throws -> Double {
        func value() throws -> Double {
            var page = MetricsText()
            page.add(Engine.meters, of: try #require(cluster.machine(node).engine))
            let line = page.text.split(separator: "\n").first { $0.hasPrefix("suanpan_shard_\(sample)") }
            return try #require(line?.split(separator: " ").last.flatMap { Double($0) })
        }
        let before = try value()
        change()
        cluster.run(milliseconds: 3_000)
        return try value() - before
    }

    @Test func aLostFollowerCostsNothingAndALostQuorumEverything() throws {
        #expect(try abs(growth(of: "available", on: followers[1]) {} - 3) < 0.1)
        #expect(try growth(of: "unavailable", on: leader) { cluster.kill(followers[0]) } == 0)
        #expect(try growth(of: "unavailable", on: leader) { cluster.kill(followers[1]) } > 2.7)
        #expect(try growth(of: "available", on: leader) {} == 0)
    }

    @Test func theSurvivorsCountAFailover() throws {
        #expect(try (0.01...1).contains(growth(of: "unavailable", on: followers[0]) { cluster.kill(leader) }))
    }

    @Test func aLeaderThatCommitsNothingIsNotAvailable() throws {
        let lost = try growth(of: "unavailable", on: leader) {
            for node in followers { cluster.machine(node).holdsDisk = true }
            cluster.connect(scenario.client, to: leader)
            scenario.submit(scenario.payment(1, from: 0, to: 1))
        }
        let isStalled = cluster.leader(of: ShardID(1)).flatMap { cluster.machine($0).engine?.isStalled(ShardID(1)) }
        #expect(lost > 2.4 && isStalled != false)
    }

    @Test(arguments: [false, true])
    func aTimeoutIsTheNetworksFaultOnlyAfterADelay(isDelayed: Bool) throws {
        var payment = scenario.payment(1, from: 0, to: 1)
        payment.requestAuthorisation()
        let failed = try growth(of: #"failed_payments_total{shard="1",cause="bankBlamed"}"#, on: leader) {
            #expect(scenario.decide(payment)?.outcome == .reserved)
            if isDelayed { cluster.kill(followers[0], power: true) }
            cluster.run(milliseconds: 5_000)
        }
        #expect(scenario.query(payment.id)?.outcome == .debtorTimeout && failed == (isDelayed ? 1 : 0))
    }
}
