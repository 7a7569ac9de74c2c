import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanVerdicts

/// Describes this machine, or the part of it that a container or the CPU affinity leaves to this process.
package enum Host {
    /// For example `2 cores`, or `0.5 cores` under a quota.
    package static var cores: String { ResourceLimits().cores.counted("core") }

    /// The name of the CPU if the kernel knows it, cores, memory and the kernel's version. Saved results have this
    /// text, so it also says if a debug build has measured them.
    package static var machine: String {
        let cpus = FileStore.read("/proc/cpuinfo") ?? ""
        let name = ["model name", "Hardware", "CPU part"].compactMap { cpus.value(after: $0) }.first
        let bytes = ResourceLimits().memoryBytes
        let memory = bytes < 4 << 30 ? "\((bytes >> 20).grouped) MiB" : "\(bytes >> 30) GiB"
        let kernel = FileStore.read("/proc/sys/kernel/osrelease")?.filter { !$0.isNewline } ?? ""
        return "\(name ?? ""), \(cores), \(memory) of memory, Linux \(kernel)\(Build.isDebug ? ", debug build" : "")"
    }
}

/// The kernel's counters of CPU time at one moment.
package struct HostReading {
    /// What the CPUs on which this process may run have done.
    private let time: HostTime
    /// The share of those CPUs that the process may use, from 0 to 1.
    private let share: Double
    private let underQuota: (user: UInt64, system: UInt64)?

    /// - Parameter stat: the text of `/proc/stat`.
    package init(limits: ResourceLimits = ResourceLimits(), stat: String = FileStore.read("/proc/stat") ?? "") {
        let names = Set(limits.processors.map { "cpu\($0)" })
        let lines = stat.split(separator: "\n").map { $0.split(separator: " ") }
        let own = lines.filter { names.contains(String($0.first ?? "")) }
        // Some containers get a file that has only their own CPUs, with other numbers. Its first line has their sum.
        time = HostTime(lines: own.count == names.count ? own : Array(lines.prefix(1)))
        share = limits.cores / Double(limits.processors.count)
        underQuota = limits.timeUnderQuota
    }

    /// What became of the CPU time that this process and its children were allowed to use between two readings.
    package func time(since earlier: HostReading) -> HostTime {
        let all = time - earlier.time
        guard share < 1 else { return all }
        var used = all
        if let now = underQuota, let before = earlier.underQuota {
            used = HostTime()
            used.user = now.user - min(before.user, now.user)
            used.system = now.system - min(before.system, now.system)
        }
        let allowed = UInt64(Double(all.total) * share)
        let left = allowed - min(used.busy, allowed)
        // The rest of the quota was of use only as far as the CPUs were idle.
        used.idle = min(left, all.idle)
        used.stolen = left - used.idle
        return used
    }
}

/// Reads the files of /proc, and metrics without labels in Prometheus' text format.
extension String {
    /// The rest of the first line that begins with `label`.
    fileprivate func value(after label: String) -> Substring? {
        let line = split(separator: "\n").first { $0.hasPrefix(label) }
        return line?.dropFirst(label.count).drop { $0.isWhitespace || $0 == ":" }
    }

    package func number(after label: String) -> UInt64? {
        value(after: label).flatMap { Double($0.prefix { !$0.isWhitespace }) }.map { UInt64($0) }
    }
}

extension HostTime {
    /// The sum of lines of `/proc/stat`, each as its words: a name, and then the ticks of each kind of work.
    fileprivate init(lines: [[Substring]]) {
        self.init()
        let tick = 1_000_000_000 / UInt64(sysconf(Int32(_SC_CLK_TCK)))
        for line in lines {
            let fields = line.dropFirst().compactMap { UInt64($0) }
            guard fields.count >= 8 else { continue }
            user += (fields[0] + fields[1]) * tick
            system += fields[2] * tick
            idle += (fields[3] + fields[4]) * tick
            interrupts += (fields[5] + fields[6]) * tick
            stolen += fields[7] * tick
        }
    }

    fileprivate static func - (later: HostTime, earlier: HostTime) -> HostTime {
        let parts: [WritableKeyPath<HostTime, UInt64>] = [\.user, \.system, \.interrupts, \.stolen, \.idle]
        return parts.reduce(into: later) { $0[keyPath: $1] -= min(earlier[keyPath: $1], later[keyPath: $1]) }
    }
}
