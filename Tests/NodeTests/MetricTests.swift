import SuanpanEngine
import SuanpanMeters
import SuanpanNode
import Testing

struct MetricTests {
    @Test(arguments: Metric.all)
    func namesAndHelpsAreAsPrometheusWantsThem(metric: Metric) {
        let name = metric.name
        #expect(name.wholeMatch(of: /suanpan_[a-z_]+/) != nil)
        #expect(!name.contains("milli") && !name.contains("micro"), "seconds, not \(name)")
        if metric.kind == .histogram { #expect(name.hasSuffix("_seconds")) }
        // A node writes the help as it is.
        #expect(metric.help.hasSuffix(".") && !metric.help.contains("\\") && !metric.help.contains("\n"))
    }

    @Test func namesAreUnique() { #expect(Set(Metric.all.map(\.name)).count == Metric.all.count) }

    @Test func aHistogramHasThreeNames() throws {
        let commits = try #require(Metric.all.first { $0.name == "suanpan_commit_seconds" })
        let names = ["suanpan_commit_seconds_bucket", "suanpan_commit_seconds_sum", "suanpan_commit_seconds_count"]
        #expect(commits.samples == names && commits.labels == ["le"])
        let leader = try #require(Metric.all.first { $0.name == "suanpan_shard_leader" })
        #expect(leader.samples == ["suanpan_shard_leader"] && leader.labels == ["shard"])
    }
}
