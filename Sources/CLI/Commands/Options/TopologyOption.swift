import Glibc
import SuanpanConfiguration
import SuanpanSupervisor
import Synchronization

/// The text of `--topology`. It may be a pipe, which can be read once, and which a daemon does not inherit.
enum TopologyOption {
    private static let variable = "SUANPAN_TOPOLOGY_COPY"
    private static let known = Mutex<String?>(nil)

    static func text(_ path: String) throws -> String {
        if let text = known.withLock({ $0 }) { return text }
        let copy = Daemon.isThisProcess ? getenv(variable).map { String(cString: $0) } : nil
        let text = try TopologyFile.readText(copy ?? path)
        known.withLock { $0 = text }
        return text
    }

    /// Keeps the text for the daemon that this process is about to start.
    static func handOver(_ path: String) throws {
        guard let copy = tmpfile(), fputs(try text(path), copy) >= 0, fflush(copy) == 0 else { return }
        setenv(variable, "/proc/\(getpid())/fd/\(fileno(copy))", 1)
    }
}
