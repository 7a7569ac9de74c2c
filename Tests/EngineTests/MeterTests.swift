import ClearingModel
import Engine
import Meters
import TestKit
import Testing

@Suite("The metrics of an engine")
struct MeterTests {
    @Test("show what it has done")
    func page() throws {
        let scenario = try Scenario(nodes: 1, shards: 1)
        _ = try scenario.pay(1...3)
        var page = MetricsText()
        page.add(Engine.meters, of: try #require(scenario.cluster.machines[0].engine))
        let samples = page.text.split(separator: "\n").filter { !$0.hasPrefix("#") }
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
            "suanpan_move_progress_ratio", "suanpan_stranded_replicas",
        ]
        #expect(Set(silent).isSubset(of: rare))
    }
}
