import Glibc

/// Identifies a process by its number and its start time, in clock ticks since the machine started.
///
/// The system uses process numbers again. The start time prevents a command from sending a signal to the wrong process.
package struct ProcessIdentity: Codable, Hashable, Sendable {
    package var pid: Int32
    package var startTime: UInt64

    /// The process that has this number now. `nil` if there is no such process, or if it has already ended.
    package init?(pid: Int32) {
        guard let stat = Self.stat(pid) else { return nil }
        self.pid = pid
        startTime = stat.startTime
    }

    package static var current: ProcessIdentity? { ProcessIdentity(pid: getpid()) }

    package var isAlive: Bool { Self.stat(pid)?.startTime == startTime }

    /// Whether the process was stopped by a signal (`cluster pause`) and has not ended.
    package var isPaused: Bool { Self.stat(pid).map { $0 == ("T", startTime) } ?? false }

    /// Seconds since the process started.
    var age: UInt64 {
        let now = Deadline.now() / 1_000_000_000
        return now - min(now, startTime / UInt64(sysconf(Int32(_SC_CLK_TCK))))
    }

    /// Sends a signal if the process is still alive. Returns whether the signal was sent.
    package func signal(_ number: Int32) -> Bool { isAlive && kill(pid, number) == 0 }

    /// Reads fields 3, 20 and 22 of `/proc/PID/stat` (proc(5)); `nil` for a process that has ended. The process name
    /// comes before these fields and may contain any character. So the fields are counted from the bracket after it.
    private static func stat(_ pid: Int32) -> (state: Character, startTime: UInt64)? {
        guard pid > 0, let text = FileStore.read("/proc/\(pid)/stat"), let bracket = text.lastIndex(of: ")") else {
            return nil
        }
        let fields = text[text.index(after: bracket)...].split(separator: " ")
        guard fields.count > 19, let state = fields[0].first, let threads = Int(fields[17]),
            let start = UInt64(fields[19])
        else { return nil }
        // "Z" only says that the main thread has ended. The process keeps its files and locks until all threads have.
        return state == "Z" && threads <= 1 || state == "X" ? nil : (state, start)
    }
}
