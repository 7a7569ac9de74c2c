import CPlatform
import Glibc

/// Processes that this program has started, whatever they run.
package enum ChildProcess {
    enum Ending: Hashable, CustomStringConvertible {
        case exited(Int32)
        case signalled(Int32)

        init(waitStatus: Int32) {
            let signal = waitStatus & 0x7f
            self = signal == 0 ? .exited(waitStatus >> 8 & 0xff) : .signalled(signal)
        }

        var description: String {
            switch self {
            case .exited(let code): "exited with code \(code)"
            case .signalled(SIGKILL): "was killed (SIGKILL)"
            case .signalled(let signal): "ended by signal \(signal) (\(String(cString: strsignal(signal))))"
            }
        }
    }

    /// The path of the running program. Also correct after the program was built again during the run.
    static var ownBinary: String {
        var buffer = [CChar](repeating: 0, count: 4_096)
        let count = readlink("/proc/self/exe", &buffer, buffer.count)
        guard count > 0 else { return CommandLine.arguments[0] }
        let path = String(decoding: buffer[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let deleted = " (deleted)"
        return path.hasSuffix(deleted) ? String(path.dropLast(deleted.count)) : path
    }

    /// Starts a program in its own session. Its output is appended to the file `log`. Returns its process id.
    ///
    /// - Parameter input: an open file that becomes its standard input. With `nil`, it reads nothing.
    package static func start(
        _ binary: String, _ arguments: [String], log: String, input: Int32? = nil
    ) throws(LaunchError) -> Int32 {
        let words = [binary] + arguments
        let argv = words.map { strdup($0) } + [nil]
        defer { for pointer in argv { free(pointer) } }
        var pid: pid_t = 0
        let code = suanpan_spawn(binary, argv, input ?? -1, log, &pid)
        guard code == 0 else { throw .file(path: binary, action: "start", code: code) }
        return pid
    }

    /// Kills a child process and waits until it has ended.
    package static func end(_ pid: Int32) {
        kill(pid, SIGKILL)
        var status: Int32 = 0
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    }

    /// How a child process ended. `nil` while it runs, and for processes that this process did not start.
    static func reap(_ pid: Int32) -> Ending? {
        var status: Int32 = 0
        return waitpid(pid, &status, WNOHANG) == pid ? Ending(waitStatus: status) : nil
    }
}
