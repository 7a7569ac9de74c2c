import Glibc
import SuanpanFiles
import SuanpanVerdicts
import SuanpanWorkload

extension ProcessUse {
    package static var own: ProcessUse { of(getpid()) ?? ProcessUse() }

    /// What a node says about itself. All its CPU time counts as user time.
    package init(metrics page: String) {
        self.init()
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
}

extension String {
    /// The value of each metric in a page of metrics, added up over its labels.
    package var metricSums: [Substring: Double] {
        utf8.split(separator: UInt8(ascii: "\n")).reduce(into: [:]) { sums, line in
            guard line.first != UInt8(ascii: "#"), let space = line.lastIndex(of: UInt8(ascii: " ")) else { return }
            let name = line[..<(line.firstIndex(of: UInt8(ascii: "{")) ?? space)]
            sums[Substring(name), default: 0] += Double(Substring(line[space...].dropFirst())) ?? 0
        }
    }
}
