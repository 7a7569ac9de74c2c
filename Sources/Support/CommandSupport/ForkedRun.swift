import CSuanpanPlatform
import Glibc

/// Runs some work in a child process. If the work crashes or never ends, the parent process can continue.
package final class ForkedRun {
    package enum End: Equatable {
        case exited(Int32)
        case signalled(Int32)
    }

    private let process: pid_t
    private let output: Int32
    private var bytes: [UInt8] = []

    /// - Parameters:
    ///   - limit: seconds of CPU time. After this time the kernel ends the child process (SIGPROF).
    ///   - body: runs in the child process. The parent receives everything that it prints. Its result is the exit code.
    package init?(limit: UInt32, _ body: () -> Int32) {
        var output: Int32 = -1
        let parent = getpid()
        let child = suanpan_fork(&output)
        if child == 0 {
            signal(SIGINT, SIG_DFL)
            signal(SIGTERM, SIG_DFL)
            if suanpan_die_with_parent(parent) == 0 { _exit(1) }
            suanpan_limit_processor_time(limit)
            // Use `exit` and not `_exit`, because a build that collects a profile writes the profile here.
            exit(body())
        }
        guard child > 0 else { return nil }
        process = child
        self.output = output
    }

    /// The text that the child process has printed so far.
    package var text: String { String(decoding: bytes, as: UTF8.self) }

    package func kill() { _ = Glibc.kill(process, SIGKILL) }

    /// Waits until at least one of these runs has ended, or until `milliseconds` have passed. Returns the runs that
    /// have ended, and how each ended.
    package static func wait(_ runs: [ForkedRun], milliseconds: Int32) -> [(run: ForkedRun, end: End)] {
        var descriptors = runs.map { pollfd(fd: $0.output, events: Int16(POLLIN), revents: 0) }
        guard poll(&descriptors, nfds_t(descriptors.count), milliseconds) > 0 else { return [] }
        var ended: [(ForkedRun, End)] = []
        for (run, descriptor) in zip(runs, descriptors) where descriptor.revents != 0 {
            if let end = run.take() { ended.append((run, end)) }
        }
        return ended
    }

    /// Reads the new output. If there will be no more, returns how the child process ended.
    private func take() -> End? {
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        let count = read(output, &buffer, buffer.count)
        if count > 0 {
            bytes += buffer[..<count]
            return nil
        }
        if count < 0, errno == EINTR { return nil }
        close(output)
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        return status & 0x7F == 0 ? .exited(status >> 8 & 0xFF) : .signalled(status & 0x7F)
    }
}
