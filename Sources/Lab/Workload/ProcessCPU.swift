import Glibc
import SuanpanFiles

/// The CPU time that a process has used, in nanoseconds.
package struct ProcessCPU: Codable, Hashable, Sendable {
    package var user: UInt64
    package var system: UInt64
    package var total: UInt64 { user + system }

    package init(user: UInt64 = 0, system: UInt64 = 0) {
        self.user = user
        self.system = system
    }

    /// The CPU time of a process, with all its threads, in steps of 10 ms. `nil` if the process does not exist.
    package static func of(_ process: Int32) -> ProcessCPU? {
        // The command's name is in parentheses and may contain spaces, so count the fields from the last parenthesis.
        let fields = FileStore.read("/proc/\(process)/stat")?.split(separator: ")").last?.split(separator: " ") ?? []
        guard fields.count > 12, let user = UInt64(fields[11]), let system = UInt64(fields[12]) else { return nil }
        let tick = 1_000_000_000 / UInt64(sysconf(Int32(_SC_CLK_TCK)))
        return ProcessCPU(user: user * tick, system: system * tick)
    }
}
