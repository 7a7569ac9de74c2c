import Glibc
import LocalCluster

/// A process that ends all faults if this command is killed. Its standard input is a pipe, which closes together with
/// this command.
final class Watchdog {
    private let process: Int32
    private let leash: Int32

    /// - Parameter purges: whether the process then also stops the cluster, and removes it.
    init(_ launcher: Launcher, purges: Bool) throws(LaunchError) {
        let log = launcher.workspace.faultLog
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw .file(path: log, action: "make a pipe for", code: errno) }
        defer { close(ends[0]) }
        // Only this command may hold this end.
        _ = fcntl(ends[1], F_SETFD, FD_CLOEXEC)
        let options = ["--dir", launcher.workspace.root, "--after-parent"] + (purges ? ["--purge"] : [])
        leash = ends[1]
        process = try ChildProcess.start(launcher.binary, ["cluster", "heal"] + options, log: log, input: ends[0])
    }

    /// Call this when no fault is left.
    func end() {
        ChildProcess.end(process)
        close(leash)
    }
}
