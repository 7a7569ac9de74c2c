import Glibc
import SuanpanFiles

/// Describes this machine, and measures the CPU time of all its cores.
package enum Host {
    package static var description: String {
        "\(processors) cores, \(memoryBytes >> 30) GiB of memory, Linux \(kernel)"
    }

    /// A description of this machine, with the name of the CPU, if the kernel knows it.
    package static var machine: String {
        let cpus = FileStore.read("/proc/cpuinfo") ?? ""
        let name = ["model name", "Hardware", "CPU part"].compactMap { cpus.value(after: $0) }.first
        return "\(name ?? ""), \(description)"
    }

    package static var processors: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }
    package static var memoryBytes: Int { sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)) }
    package static var kernel: String { FileStore.read("/proc/sys/kernel/osrelease")?.filter { !$0.isNewline } ?? "" }

    /// Memory that programs could take now without swapping.
    package static var freeMemoryBytes: Int {
        FileStore.read("/proc/meminfo")?.number(after: "MemAvailable:").map { Int($0) << 10 } ?? memoryBytes
    }

    /// What all cores have done since the machine started (`/proc/stat`).
    package static var time: HostTime { FileStore.read("/proc/stat").flatMap { HostTime(stat: $0) } ?? HostTime() }
}

/// Reads the files of /proc, and metrics without labels in Prometheus' text format.
extension String {
    /// The rest of the first line that begins with `label`.
    fileprivate func value(after label: String) -> Substring? {
        let line = split(separator: "\n").first { $0.hasPrefix(label) }
        return line?.dropFirst(label.count).drop { $0.isWhitespace || $0 == ":" }
    }

    func number(after label: String) -> UInt64? {
        value(after: label).flatMap { Double($0.prefix { !$0.isWhitespace }) }.map { UInt64($0) }
    }
}

/// The time of all cores in nanoseconds, by what they did.
package struct HostTime: Codable, Hashable, Sendable {
    package var user: UInt64 = 0
    package var system: UInt64 = 0
    /// Hardware and software interrupts. This is network and disk work that belongs to no process.
    package var interrupts: UInt64 = 0
    /// Time in which the host ran other virtual machines instead of this one.
    package var stolen: UInt64 = 0
    package var idle: UInt64 = 0

    package init() {}

    /// Reads the first line of `/proc/stat`. Returns `nil` if the text has another form.
    package init?(stat text: String) {
        let line = text.prefix { $0 != "\n" }.split(separator: " ")
        let fields = line.dropFirst().compactMap { UInt64($0) }
        guard line.first == "cpu", fields.count >= 8 else { return nil }
        let tick = 1_000_000_000 / UInt64(sysconf(Int32(_SC_CLK_TCK)))
        user = (fields[0] + fields[1]) * tick
        system = fields[2] * tick
        idle = (fields[3] + fields[4]) * tick
        interrupts = (fields[5] + fields[6]) * tick
        stolen = fields[7] * tick
    }

    package var busy: UInt64 { user + system + interrupts }
    package var total: UInt64 { busy + stolen + idle }

    package static func - (later: HostTime, earlier: HostTime) -> HostTime {
        let parts: [WritableKeyPath<HostTime, UInt64>] = [\.user, \.system, \.interrupts, \.stolen, \.idle]
        return parts.reduce(into: later) { $0[keyPath: $1] -= min(earlier[keyPath: $1], later[keyPath: $1]) }
    }
}

extension Host {
    /// In place of `machine`, if the nodes do not run here.
    static var elsewhere: String { "nodes on other machines, load on \(machine)" }
}
