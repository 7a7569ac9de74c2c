import Testing
import Text

struct MetricTests {
    @Test(arguments: Metric.allCases)
    func namesAndHelpsAreAsPrometheusWantsThem(metric: Metric) {
        let name = metric.rawValue
        #expect(name.wholeMatch(of: /suanpan_[a-z_]+/) != nil)
        #expect(!name.contains("milli") && !name.contains("micro"), "seconds, not \(name)")
        if metric.kind == .histogram { #expect(name.hasSuffix("_seconds")) }
        // A node writes the help as it is.
        #expect(metric.help.hasSuffix(".") && !metric.help.contains("\\") && !metric.help.contains("\n"))
    }

    @Test func aHistogramHasThreeNames() {
        let names = ["suanpan_commit_seconds_bucket", "suanpan_commit_seconds_sum", "suanpan_commit_seconds_count"]
        #expect(Metric.commitTime.samples == names && Metric.commitTime.labels == ["le"])
        #expect(Metric.shardLeader.samples == ["suanpan_shard_leader"] && Metric.shardLeader.labels == ["shard"])
    }
}
