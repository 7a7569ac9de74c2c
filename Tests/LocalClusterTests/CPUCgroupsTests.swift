import LocalCluster
import Testing

/// Where the control groups are, and what is written to them. The files are those of real machines, shortened.
struct CPUCgroupsTests {
    @Test func versionOne() throws {
        let memberships = """
            9:name=systemd:/
            4:memory:/session/7
            2:cpuacct:/
            1:cpu:/
            0::/
            """
        let mounts = """
            28 1 254:0 / / rw,relatime - ext4 /dev/vda rw,discard
            32 23 0:29 / /sys/fs/cgroup rw,relatime - tmpfs tmpfs rw,mode=755
            34 32 0:31 / /sys/fs/cgroup/cpuacct rw,relatime - cgroup cgroup rw,cpuacct
            33 32 0:30 / /sys/fs/cgroup/cpu rw,relatime - cgroup cgroup rw,cpu
            42 32 0:39 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw
            """
        let groups = try #require(CPUCgroups(memberships: memberships, mounts: mounts))
        #expect(groups.version == .one)
        #expect(groups.top == "/sys/fs/cgroup/cpu")
    }

    @Test func versionTwo() throws {
        let mounts = """
            24 29 0:22 / /sys rw,nosuid,nodev,noexec,relatime shared:7 - sysfs sysfs rw
            30 24 0:26 / /sys/fs/cgroup rw,nosuid,nodev,noexec,relatime shared:9 - cgroup2 cgroup2 rw,nsdelegate
            """
        let groups = try #require(
            CPUCgroups(memberships: "0::/user.slice/user-0.slice/session-1.scope\n", mounts: mounts))
        #expect(groups.version == .two)
        #expect(groups.top == "/sys/fs/cgroup")
    }

    /// systemd in its hybrid mode mounts both versions. Version 2 has no controllers then.
    @Test func bothVersions() throws {
        let mounts = """
            31 30 0:27 / /sys/fs/cgroup/unified rw,nosuid shared:10 - cgroup2 cgroup2 rw,nsdelegate
            37 30 0:33 / /sys/fs/cgroup/cpu,cpuacct rw,nosuid shared:16 - cgroup cgroup rw,cpu,cpuacct
            """
        let memberships = "4:cpu,cpuacct:/user.slice\n1:name=systemd:/user.slice/a:b\n0::/user.slice/a:b\n"
        let groups = try #require(CPUCgroups(memberships: memberships, mounts: mounts))
        #expect(groups.version == .one)
    }

    /// A container sees only its own group, but knows the whole path.
    @Test func aContainer() throws {
        let mounts = "690 689 0:30 /docker/12ab /sys/fs/cgroup/cpu ro master:16 - cgroup cgroup rw,cpu\n"
        let groups = try #require(CPUCgroups(memberships: "4:cpu:/docker/12ab/sub\n", mounts: mounts))
        #expect(groups.top == "/sys/fs/cgroup/cpu")
        #expect(CPUCgroups(memberships: "4:cpu:/docker/12abc\n", mounts: mounts) == nil)
    }

    @Test func noGroups() {
        #expect(CPUCgroups(memberships: "", mounts: "") == nil)
        let mounts = "28 1 254:0 / / rw,relatime - ext4 /dev/vda rw,discard\n"
        #expect(CPUCgroups(memberships: "0::/\n", mounts: mounts) == nil)
    }

    @Test func theQuotaOfAPeriod() throws {
        let quota = try CPUQuota(cpus: 0.4, cores: 2)
        func limits(_ membership: String, _ mount: String) -> [String]? {
            CPUCgroups(memberships: membership, mounts: "33 32 0:30 / /groups rw - \(mount)")?.limits(quota)
                .map { "\($0.file) = \($0.text)" }
        }
        #expect(limits("1:cpu:/", "cgroup cgroup rw,cpu") == ["cpu.cfs_period_us = 5000", "cpu.cfs_quota_us = 2000"])
        #expect(limits("0::/", "cgroup2 cgroup2 rw") == ["cpu.max = 2000 5000"])
        #expect(try CPUQuota(cpus: 2, cores: 2).microseconds == 10_000)
    }

    @Test func aShareThatCannotBe() {
        for cpus in [0, -0.5, 0.19, 2.01, Double.infinity, Double.nan] {
            let error = #expect(throws: LaunchError.self) { try CPUQuota(cpus: cpus, cores: 2) }
            #expect(error?.exitCode == 64 && error?.description.contains("--cpus \(cpus): give 0.2 to 2,") == true)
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
