import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanMeters
import SuanpanWire
import Testing

@Suite("The metrics of an engine")
struct MeterTests {
    private func samples(of node: UInt32, in cluster: EngineCluster) throws -> [Substring] {
        var page = MetricsText()
        page.add(Engine.meters, of: try #require(cluster.machine(NodeID(node)).engine))
        return page.text.split(separator: "\n").filter { !$0.hasPrefix("#") }
    }

    @Test("show what it has done")
    func page() throws {
        let scenario = try Scenario(nodes: 1, shards: 1)
        _ = try scenario.pay(1...3)
        let samples = try samples(of: 1, in: scenario.cluster)
        for sample: Substring in [
            "suanpan_submitted_records_total 3", #"suanpan_decisions_total{outcome="accepted"} 3"#,
            #"suanpan_shard_leader{shard="directory"} 1"#, #"suanpan_shard_queue_records{shard="1"} 0"#,
            #"suanpan_ledger_imbalance_minor_units{currency="CNY"} 0"#, "suanpan_open_window 1",
        ] {
            #expect(samples.contains(sample))
        }
        #expect(samples.contains { $0.hasPrefix("suanpan_commit_seconds_count ") && !$0.hasSuffix(" 0") })
        let silent = Engine.meters.map(\.metric.name).filter { name in !samples.contains { $0.hasPrefix(name) } }
        let rare = [
            "suanpan_clock_offset_seconds", "suanpan_shard_blocked", "suanpan_node_state",
            "suanpan_move_progress_ratio", "suanpan_stranded_replicas", "suanpan_fork_index",
            "suanpan_backup_age_seconds",
        ]
        #expect(Set(silent).isSubset(of: rare))
    }

    @Test("count a payment once, however often it is sent, and even if its sender has gone")
    func retries() throws {
        let scenario = try Scenario(nodes: 1, shards: 1)
        let paid = try scenario.pay(1...3)
        let unseen = scenario.payment(4, from: 0, to: 1)
        scenario.submit(unseen)
        scenario.cluster.machines[0].holdsDisk = true
        scenario.cluster.settle()
        scenario.cluster.close(scenario.client)
        scenario.cluster.machines[0].holdsDisk = false
        scenario.cluster.run(milliseconds: 50)
        scenario.expectKnown(paid + paid)
        #expect(scenario.decide(unseen)?.status == .duplicate)
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1, amount: 7))?.status == .idConflict)
        let samples = try samples(of: 1, in: scenario.cluster)
        #expect(samples.contains(#"suanpan_decisions_total{outcome="accepted"} 4"#))
        #expect(samples.contains(#"suanpan_submit_statuses_total{status="duplicate"} 7"#))
    }

    @Test("follow a replica that moves")
    func move() throws {
        let scenario = try Scenario(nodes: 3, shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...3)
        #expect(scenario.edit(.add([cluster.addMachine()], rebalance: false))?.result == .done)
        try cluster.require(cluster.census?.reports.count == 4)
        #expect(scenario.edit(.decommission([NodeID(1)]))?.result == .done)
        // The learner stores nothing for now.
        let learner = cluster.machine(NodeID(4))
        try cluster.require(learner.engine?.inspectedGroups == 1)
        learner.holdsDisk = true
        cluster.run(milliseconds: 100)
        let shard = try #require(cluster.census?.moves.first).move.shard
        let own = Set(try samples(of: 4, in: cluster))
        #expect(own.isSuperset(of: ["suanpan_replicas_wanted 1", "suanpan_replicas_held 1"]))
        #expect(own.contains(#"suanpan_shard_learner{shard="\#(shard)"} 1"#))
        #expect(own.contains(#"suanpan_shard_not_voting{shard="\#(shard)"} 0"#))
        #expect(own.contains(#"suanpan_node_state{member="1",state="leaving"} 1"#))
        let all = try (1...4).flatMap { try samples(of: $0, in: cluster) }
        #expect(all.count { $0.hasPrefix(#"suanpan_move_progress_ratio{shard="\#(shard)",member="4"} "#) } == 1)

        learner.holdsDisk = false
        cluster.releaseDisk(learner)
        try cluster.require(cluster.machine(NodeID(1)).engine?.isDropped == true, within: 30_000)
        cluster.run(milliseconds: 100)
        #expect(try samples(of: 1, in: cluster).allSatisfy { !$0.contains("{shard=") })
        #expect(try samples(of: 4, in: cluster).contains(#"suanpan_node_state{member="1",state="dropped"} 1"#))
    }

    @Test("name a dead node that no other can replace")
    func deadNode() throws {
        let scenario = try Scenario(nodes: 3, shards: 1)
        let cluster = scenario.cluster
        #expect(scenario.edit(.deadAfter(seconds: 1))?.result == .done)
        cluster.kill(NodeID(3))
        try cluster.require(cluster.census?.dead == [NodeID(3)])
        let leader = try samples(of: #require(cluster.leader(of: .directory)).rawValue, in: cluster)
        for sample: Substring in [
            #"suanpan_node_state{member="3",state="dead"} 1"#, #"suanpan_stranded_replicas{member="3"} 2"#,
            "suanpan_move_blockers 1", "suanpan_map_number 2",
        ] {
            #expect(leader.contains(sample))
        }
    }
}
