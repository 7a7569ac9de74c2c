import Foundation
import Testing

extension TimedProcesses {
    /// Whether the kernel lets this test make a control group that can limit CPU time.
    static let canLimitCPU = ["/sys/fs/cgroup/cpu", "/sys/fs/cgroup"].contains { top in
        let group = "\(top)/suanpan-test-\(getpid())"
        guard mkdir(group, 0o755) == 0 else { return false }
        defer { rmdir(group) }
        return ["cpu.max", "cpu.cfs_quota_us"].contains { access("\(group)/\($0)", W_OK) == 0 }
    }

    @Test(.enabled(if: canLimitCPU, "only root can limit the CPU, and most containers forbid it"))
    func aNodeUsesNoMoreThanItsCPULimit() throws {
        let share = 0.25
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--cpus", "\(share)")
        defer { cluster.end() }
        // A node that starts again has its limit too.
        try cluster.kill(.node(1))
        try cluster.restart(.node(1))
        try eventually("a leader") { try cluster.leader(of: 1) != nil }

        func used() throws -> Double { try #require(try cluster.metrics(of: 1)["suanpan_cpu_seconds_total"]) }
        let throttled = try #require(try cluster.status().cpuLimit).throttledSeconds
        let before = try used()
        let began = ContinuousClock.now
        let load = try cluster.run("load", "--rate", "max", "--for", "3s")
        let time = try used() - before
        let seconds = (ContinuousClock.now - began) / Duration.seconds(1)
        #expect(Load.ends.contains(load.code), "\(load)")
        // The kernel deals out time in slices, so a few milliseconds may be too much.
        #expect(time <= share * seconds + 0.05, "\(time) s of CPU time in \(seconds) s")
        let limit = try #require(try cluster.status().cpuLimit)
        #expect(limit.cpus == share)
        #expect(limit.throttledSeconds > throttled, "the node could have used more")
        try cluster.down()
        #expect(try cluster.status().cpuLimit?.cpus == nil)
    }
}
