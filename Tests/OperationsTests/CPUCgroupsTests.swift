import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import Testing

/// Where the control groups are, and what is written to them.
struct CPUCgroupsTests {
    @Test func theQuotaOfAPeriod() throws {
        let root = try TemporaryDirectory()
        let quota = try CPUQuota(cpus: 0.4, cores: 2)
        func limits() -> [String]? {
            CPUCgroups(root: root.path).map { groups in
                groups.limits(quota).map { "\(groups.top.dropFirst(root.path.count))/\($0.file) = \($0.text)" }
            }
        }
        #expect(limits() == nil)
        root.write("cgroup.controllers", "")
        #expect(limits() == ["/cpu.max = 2000 5000"])
        try FileStore.makeDirectory("\(root.path)/cpu")
        root.write("cpu/cpu.cfs_quota_us", "")
        #expect(limits() == ["/cpu/cpu.cfs_period_us = 5000", "/cpu/cpu.cfs_quota_us = 2000"])
        #expect(try CPUQuota(cpus: 2, cores: 2).microseconds == 10_000)
    }

    @Test func aShareThatCannotBe() {
        for cpus in [0, -0.5, 0.19, 2.01, Double.infinity, Double.nan] {
            let error = #expect(throws: Failure.self) { try CPUQuota(cpus: cpus, cores: 2) }
            #expect(error?.code == .usage && error?.description.contains("--cpus \(cpus): give 0.2 to 2 cores") == true)
        }
    }

    @Test(arguments: [
        ("nr_periods 90\nnr_throttled 7\nthrottled_time 1500000000\n", 1.5),
        ("usage_usec 17\nnr_throttled 7\nthrottled_usec 2500000\nnr_bursts 0\n", 2.5), ("", 0.0),
    ])
    func theThrottledTime(stat: String, seconds: Double) {
        #expect(CPULimits.throttledSeconds(stat: stat) == seconds)
    }
}
