import CSuanpanPlatform
import Glibc

/// The cores and the memory that this process may use. They are those of the machine, unless the CPU affinity of the
/// process or one of its control groups allows less, as in a container. See cgroups(7) for their two versions.
package struct ResourceLimits: Sendable {
    /// The numbers of the CPUs on which the process may run.
    package let processors: [Int]
    private let machineBytes: UInt64
    private let mount: String
    /// The path of the process's group by the name of a controller of version 1. The group of version 2 has no name.
    private var paths: [Substring: Substring] = [:]

    /// The limits of this process at this moment.
    package init() {
        var numbers = [Int32](repeating: 0, count: 8_192)
        let count = suanpan_allowed_processors(&numbers, numbers.count)
        self.init(
            processors: numbers.prefix(count).map { Int($0) },
            machineBytes: UInt64(sysconf(Int32(_SC_PHYS_PAGES))) * UInt64(sysconf(Int32(_SC_PAGESIZE))),
            groups: FileStore.read("/proc/self/cgroup") ?? "", mount: "/sys/fs/cgroup")
    }

    /// - Parameters:
    ///   - groups: the text of `/proc/self/cgroup`, whose lines are `NUMBER:CONTROLLERS:PATH`.
    ///   - mount: the folder that has the groups.
    package init(processors: [Int], machineBytes: UInt64, groups: String, mount: String) {
        self.processors = processors
        self.machineBytes = machineBytes
        self.mount = mount
        for line in groups.split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            for name in fields[1].split(separator: ",", omittingEmptySubsequences: false) { paths[name] = fields[2] }
        }
    }

    /// How many cores the process can keep busy. A quota can make this a fraction.
    package var cores: Double { quota?.cores ?? Double(processors.count) }

    package var memoryBytes: UInt64 {
        // Without a limit, version 2 says "max", and version 1 a number beyond any machine's memory.
        let file = paths["memory"] == nil ? "memory.max" : "memory.limit_in_bytes"
        return groups(of: "memory").compactMap { UInt64(words(in: file, of: $0, "memory").first ?? "") }
            .reduce(machineBytes, min)
    }

    /// The CPU time that all processes under the quota have used so far, in nanoseconds. `nil` = no quota is tighter
    /// than the affinity, or the kernel does not count that time.
    package var timeUnderQuota: (user: UInt64, system: UInt64)? {
        guard let quota else { return nil }
        guard paths["cpu"] != nil else {
            let words = words(in: "cpu.stat", of: quota.group, "cpu")
            guard let user = words.number(after: "user_usec"), let system = words.number(after: "system_usec")
            else { return nil }
            return (user * 1_000, system * 1_000)
        }
        // In version 1 another controller counts the time. If it has no group of that path, the process's own group
        // comes nearest. Only the sum is exact: its two parts are samples.
        let counting = groups(of: "cpuacct")
        guard let group = counting.contains(quota.group) ? quota.group : counting.first,
            let sum = UInt64(words(in: "cpuacct.usage", of: group, "cpuacct").first ?? "")
        else { return nil }
        let samples = words(in: "cpuacct.stat", of: group, "cpuacct").number(after: "system") ?? 0
        let system = min(sum, samples * (1_000_000_000 / UInt64(sysconf(Int32(_SC_CLK_TCK)))))
        return (sum - system, system)
    }

    /// The tightest quota of CPU time, if it allows less than the affinity does. Of equal ones it is the highest,
    /// because more processes share that.
    private var quota: (cores: Double, group: String)? {
        let files = paths["cpu"] == nil ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
        let quotas = groups(of: "cpu").reversed().compactMap { group -> (cores: Double, group: String)? in
            // The quota and its period. Without a quota, version 2 says "max", and version 1 says -1.
            let times = files.flatMap { words(in: $0, of: group, "cpu") }.compactMap { UInt64($0) }
            return times.count == 2 ? (Double(times[0]) / Double(times[1]), group) : nil
        }
        return quotas.filter { $0.cores < Double(processors.count) }.min { $0.cores < $1.cores }
    }

    /// The paths of the process's group and of all above it, whose limits hold too. A container may have its own group
    /// mounted as the top, although it sees the machine's path. Then only the top exists.
    private func groups(of controller: Substring) -> [String] {
        let parts = (paths[controller] ?? paths[""] ?? "").split(separator: "/")
        return (0...parts.count).reversed().map { parts.prefix($0).map { "/\($0)" }.joined() }
            .filter { FileStore.exists(folder(of: $0, controller)) }
    }

    private func folder(of group: String, _ controller: Substring) -> String {
        paths[controller] == nil ? mount + group : "\(mount)/\(controller)\(group)"
    }

    private func words(in file: String, of group: String, _ controller: Substring) -> [Substring] {
        (FileStore.read("\(folder(of: group, controller))/\(file)") ?? "").split(whereSeparator: \.isWhitespace)
    }
}

extension [Substring] {
    fileprivate func number(after name: Substring) -> UInt64? {
        drop { $0 != name }.dropFirst().first.flatMap { UInt64($0) }
    }
}
