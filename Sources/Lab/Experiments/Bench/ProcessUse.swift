import Glibc
import SuanpanFiles
import SuanpanText
import SuanpanWorkload

/// What one process has used, either since its start or between two readings.
package struct ProcessUse: Codable, Hashable, Sendable {
    package var cpu = ProcessCPU()
    /// Bytes that the kernel wrote to disk for this process: log, checkpoints, prepared log files.
    package var writtenBytes: UInt64 = 0
    /// Syncs of the log. This and the next four are from a node's own metrics.
    package var syncs: UInt64 = 0
    /// The CPU time of the event loop, and the time in which the log thread was busy, in nanoseconds.
    package var loopTime: UInt64 = 0
    package var diskTime: UInt64 = 0
    /// Bytes appended to the log, and sent to other nodes.
    package var logBytes: UInt64 = 0
    package var peerBytes: UInt64 = 0
    /// Memory at the time of the last reading.
    package var residentBytes: UInt64 = 0

    package init() {}

    package static var own: ProcessUse { of(getpid()) ?? ProcessUse() }

    /// What a node says about itself. All its CPU time counts as user time.
    package init(metrics page: String) {
        let samples = page.metricSums
        func sample(_ name: String) -> Double { samples[Substring("suanpan_\(name)")] ?? 0 }
        cpu.user = UInt64(sample("cpu_seconds_total") * 1e9)
        writtenBytes = UInt64(sample("log_written_bytes_total"))
        syncs = UInt64(sample("log_syncs_total"))
        loopTime = UInt64(sample("loop_cpu_seconds_total") * 1e9)
        diskTime = UInt64(sample("log_thread_busy_seconds_total") * 1e9)
        logBytes = UInt64(sample("log_appended_bytes_total"))
        peerBytes = UInt64(sample("peer_sent_bytes_total"))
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
        [\.cpu.user, \.cpu.system, \.writtenBytes] + metrics
    }

    private static var metrics: [WritableKeyPath<ProcessUse, UInt64>] {
        [\.syncs, \.loopTime, \.diskTime, \.logBytes, \.peerBytes]
    }

    /// Copies the counters that only a node's own metrics have.
    mutating func takeMetrics(from other: ProcessUse) {
        for counter in Self.metrics { self[keyPath: counter] = other[keyPath: counter] }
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
    /// The value of each metric in a page of metrics, added up over its labels.
    var metricSums: [Substring: Double] {
        utf8.split(separator: UInt8(ascii: "\n")).reduce(into: [:]) { sums, line in
            guard line.first != UInt8(ascii: "#"), let space = line.lastIndex(of: UInt8(ascii: " ")) else { return }
            let name = line[..<(line.firstIndex(of: UInt8(ascii: "{")) ?? space)]
            sums[Substring(name), default: 0] += Double(Substring(line[space...].dropFirst())) ?? 0
        }
    }
}
