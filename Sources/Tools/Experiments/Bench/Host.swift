import Glibc
import LocalCluster

/// Describes this machine, and measures the CPU time of all its cores.
package enum Host {
    package static var description: String {
        "\(processors) cores, \(memoryBytes >> 30) GiB of memory, Linux \(kernel)"
    }

    /// With the name of the CPU.
    package static var machine: String { "\(processorName), \(description)" }

    package static var processors: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }
    package static var memoryBytes: Int { sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)) }

    /// Memory that programs could take now without swapping.
    package static var freeMemoryBytes: Int {
        let lines = (FileStore.read("/proc/meminfo") ?? "").split(separator: "\n")
        let words = lines.first { $0.hasPrefix("MemAvailable:") }?.split(separator: " ") ?? []
        return words.dropFirst().first.flatMap { Int($0) }.map { $0 << 10 } ?? memoryBytes
    }

    package static var kernel: String {
        var name = utsname()
        uname(&name)
        return withUnsafeBytes(of: &name.release) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }

    /// The name of the CPU; empty if the kernel does not know it.
    package static var processorName: String {
        let names = ["model name", "Hardware", "CPU part"]
        for line in (FileStore.read("/proc/cpuinfo") ?? "").split(separator: "\n") {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let key = line[..<colon].filter { $0 != "\t" }
            if names.contains(String(key)) { return String(line[line.index(after: colon)...].drop { $0 == " " }) }
        }
        return ""
    }

    /// What all cores have done since the machine started (`/proc/stat`).
    package static var time: HostTime { FileStore.read("/proc/stat").flatMap { HostTime(stat: $0) } ?? HostTime() }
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
