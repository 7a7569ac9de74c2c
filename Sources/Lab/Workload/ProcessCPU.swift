import Glibc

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
        guard let file = fopen("/proc/\(process)/stat", "r") else { return nil }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 1_024)
        let count = fread(&bytes, 1, bytes.count, file)
        // The command's name is in parentheses and may contain spaces, so count the fields from the last parenthesis.
        guard let end = bytes[..<count].lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields = String(decoding: bytes[end + 1..<count], as: UTF8.self).split(separator: " ")
        guard fields.count > 12, let user = UInt64(fields[11]), let system = UInt64(fields[12]) else { return nil }
        let tick = 1_000_000_000 / UInt64(sysconf(Int32(_SC_CLK_TCK)))
        return ProcessCPU(user: user * tick, system: system * tick)
    }
}
