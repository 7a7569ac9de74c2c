import Glibc
import SuanpanFiles
import SuanpanText
import SuanpanWorkload

/// What one process has used, either since its start or between two readings.
package struct ProcessUse: Codable, Hashable, Sendable {
    package var cpu = ProcessCPU()
    /// Bytes that the kernel wrote to disk for this process: log, checkpoints, prepared log files.
    package var writtenBytes: UInt64 = 0
    /// Syncs of the log, from the node's own metrics.
    package var syncs: UInt64 = 0
    /// Memory at the time of the last reading.
    package var residentBytes: UInt64 = 0

    package init() {}

    package static var own: ProcessUse { of(getpid()) ?? ProcessUse() }

    /// What a node says about itself. All its CPU time counts as user time.
    package init(metrics page: String) {
        func sample(_ name: String) -> Double { page.sample("suanpan_\(name)") ?? 0 }
        cpu.user = UInt64(sample("cpu_seconds_total") * 1e9)
        writtenBytes = UInt64(sample("log_written_bytes_total"))
        syncs = UInt64(sample("log_syncs_total"))
        residentBytes = UInt64(sample("resident_bytes"))
    }

    /// What a process has used. `nil` if the process has ended.
    package static func of(_ process: Int32) -> ProcessUse? {
        guard let cpu = ProcessCPU.of(process) else { return nil }
        var use = ProcessUse()
        use.cpu = cpu
        use.writtenBytes = FileStore.read("/proc/\(process)/io")?.number(after: "write_bytes:") ?? 0
        use.residentBytes = (FileStore.read("/proc/\(process)/status")?.number(after: "VmRSS:") ?? 0) << 10
        return use
    }

    /// What adds up while a process runs.
    private static var sums: [WritableKeyPath<ProcessUse, UInt64>] {
        [\.cpu.user, \.cpu.system, \.writtenBytes, \.syncs]
    }

    /// What a process has used between two readings.
    package static func - (later: ProcessUse, earlier: ProcessUse) -> ProcessUse {
        sums.reduce(into: later) { $0[keyPath: $1] -= min(earlier[keyPath: $1], later[keyPath: $1]) }
    }

    /// Adds what was used in two periods. `second` must be the later one.
    package static func + (first: ProcessUse, second: ProcessUse) -> ProcessUse {
        sums.reduce(into: second) { $0[keyPath: $1] += first[keyPath: $1] }
    }
}

extension String {
    /// The value of a metric without labels, in a page of metrics.
    func sample(_ name: String) -> Double? {
        let line = utf8.split(separator: UInt8(ascii: "\n")).first { $0.starts(with: "\(name) ".utf8) }
        return line.flatMap { Double(Substring($0.dropFirst(name.utf8.count + 1))) }
    }
}
