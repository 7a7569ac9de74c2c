import Glibc
import SuanpanFiles
import Testing

/// The limits of a process on a machine with 8 CPUs and 1,000 bytes, for the layouts of control groups that exist.
struct ResourceLimitsTests {
    private let mount: TemporaryDirectory

    init() throws { mount = try TemporaryDirectory() }

    private func limits(_ groups: String, processors: Int = 8, _ files: [String: String]) throws -> ResourceLimits {
        for (path, text) in files {
            try FileStore.makeDirectory(
                ([mount.path[...]] + path.split(separator: "/").dropLast()).joined(separator: "/"))
            mount.write(path, text + "\n")
        }
        return ResourceLimits(processors: Array(0..<processors), machineBytes: 1_000, groups: groups, mount: mount.path)
    }

    @Test(arguments: ["", "0::/\n", "0::/gone\n", "2:cpu,cpuacct:/gone\n1:memory:/\n", "nonsense"])
    func withoutGroupsTheMachineIsTheLimit(groups: String) throws {
        let limits = try limits(groups, [:])
        #expect(limits.cores == 8 && limits.memoryBytes == 1_000 && limits.timeUnderQuota == nil)
    }

    @Test func version2InAContainer() throws {
        let limits = try limits(
            "0::/\n",
            ["cpu.max": "150000 100000", "memory.max": "600", "cpu.stat": "usage_usec 9\nuser_usec 7\nsystem_usec 2"])
        #expect(limits.cores == 1.5 && limits.memoryBytes == 600)
        #expect(try #require(limits.timeUnderQuota) == (7_000, 2_000))
    }

    @Test func version2HasTheTightestLimitOfAllGroupsAbove() throws {
        let limits = try limits(
            "0::/pods/a:b/own\n",
            [
                "pods/cpu.max": "400000 100000", "pods/memory.max": "300",
                "pods/a:b/cpu.max": "2500 5000", "pods/a:b/memory.max": "2000",
                "pods/a:b/cpu.stat": "user_usec 5\nsystem_usec 1",
                "pods/a:b/own/cpu.max": "max 100000", "pods/a:b/own/memory.max": "max",
                "pods/a:b/own/cpu.stat": "user_usec 1\nsystem_usec 1",
                "pods/other/cpu.max": "1000 100000", "pods/other/memory.max": "1",
            ])
        #expect(limits.cores == 0.5 && limits.memoryBytes == 300)
        #expect(try #require(limits.timeUnderQuota) == (5_000, 1_000))
    }

    /// Docker mounts the container's group as the top, but the process sees the path that it has on the machine.
    @Test func version1InAContainer() throws {
        let limits = try limits(
            "4:memory:/docker/c1\n3:cpu,cpuacct:/docker/c1\n0::/docker/c1\n",
            [
                "cpu/cpu.cfs_quota_us": "100000", "cpu/cpu.cfs_period_us": "100000",
                "cpuacct/cpuacct.usage": "5000000000", "cpuacct/cpuacct.stat": "user 390\nsystem 100",
                "memory/memory.limit_in_bytes": "512",
            ])
        #expect(limits.cores == 1 && limits.memoryBytes == 512)
        #expect(try #require(limits.timeUnderQuota) == (4_000_000_000, 1_000_000_000))
    }

    @Test func version1MayCountTheTimeInAnotherGroup() throws {
        let limits = try limits(
            "4:memory:/a\n2:cpuacct:/b\n1:cpu:/a/own\n",
            [
                "cpu/a/cpu.cfs_quota_us": "200000", "cpu/a/cpu.cfs_period_us": "100000",
                "cpu/a/own/cpu.cfs_quota_us": "-1", "cpu/a/own/cpu.cfs_period_us": "100000",
                "cpuacct/cpuacct.usage": "90", "cpuacct/a/cpuacct.usage": "0", "cpuacct/b/cpuacct.usage": "70",
                "memory/a/memory.limit_in_bytes": "9223372036854771712",
            ])
        #expect(limits.cores == 2 && limits.memoryBytes == 1_000)
        #expect(try #require(limits.timeUnderQuota) == (70, 0))
    }

    @Test func anAffinityThatIsTighterThanTheQuotaCounts() throws {
        let limits = try limits(
            "0::/\n", processors: 2, ["cpu.max": "300000 100000", "cpu.stat": "user_usec 7\nsystem_usec 2"])
        #expect(limits.cores == 2 && limits.timeUnderQuota == nil)
    }

    @Test func theAffinityIsTheOneThatTheKernelShows() throws {
        let status = try #require(FileStore.read("/proc/self/status"))
        let list = try #require(status.firstMatch(of: /Cpus_allowed_list:\s*(\S+)/)).1
        let allowed = list.split(separator: ",").flatMap { range in
            let ends = range.split(separator: "-").map { Int($0)! }
            return Array(ends[0]...ends[ends.count - 1])
        }
        // The kernel's list may also have CPUs that are offline.
        let online = sysconf(Int32(_SC_NPROCESSORS_ONLN))
        let processors = ResourceLimits().processors
        #expect(Set(processors).isSubset(of: allowed) && processors.count == min(allowed.count, online))
    }
}
