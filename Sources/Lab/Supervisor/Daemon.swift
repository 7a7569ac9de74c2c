import Foundation
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanWorkspace
import Subprocess
import Synchronization
import SystemPackage

/// Lets a command continue in the background after its start has succeeded.
///
/// ```
/// command ──starts the same command line──▶ daemon: prints on the same terminal, until it is ready
///         ◀────────── exit code ─────────── daemon: continues alone, and prints to its log
/// ```
/// The daemon's standard input is a socket to the command. If that ends first, the daemon takes it for Ctrl-C. So a
/// command that is interrupted or killed leaves no cluster behind that is half started.
package enum Daemon {
    private static let variable = "SUANPAN_DAEMON"
    private static let isDetached = Atomic(false)

    package static var isThisProcess: Bool { getenv(variable) != nil }

    /// Starts the daemon, and ends this process with the daemon's exit code. Passes a graceful shutdown on to it.
    package static func start() async throws -> Never {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Failure.file(path: "the daemon", action: "make a socket for", code: errno)
        }
        let ours = ends[0]
        let theirs = ends[1]
        var options = PlatformOptions()
        options.createSession = true
        let result = try await Subprocess.run(
            .path(FilePath(Supervisor.Program.own.path)), arguments: arguments,
            environment: .inherit.updating([.init(stringLiteral: variable): "1"]), platformOptions: options,
            input: .fileDescriptor(FileDescriptor(rawValue: theirs), closeAfterSpawningProcess: true),
            output: .currentStandardOutput, error: .currentStandardError
        ) { _ in
            try await withGracefulShutdownHandler {
                try await onThread { if let code = readByte(ours) { _exit(Int32(code)) } }
            } onGracefulShutdown: {
                shutdown(ours, Int32(SHUT_WR))
            }
        }
        switch result.terminationStatus {
        case .exited(let code): _exit(code)
        case .signaled(let signal): throw Failure(.processFailed, "the supervisor \(Ending.signalled(signal))")
        }
    }

    /// With the name that the user has typed, because the daemon suggests commands.
    private static var arguments: Arguments {
        Arguments(executablePathOverride: CommandLine.arguments[0], remainingValues: Array(CommandLine.arguments[1...]))
    }

    /// In the daemon: from now on, the end of the command interrupts this process.
    package static func followCommand() {
        Thread.detachNewThread {
            _ = readByte(STDIN_FILENO)
            if !isDetached.load(ordering: .sequentiallyConsistent) { kill(getpid(), SIGINT) }
        }
    }

    /// In the daemon: lets the command end with this code, and leaves its terminal.
    package static func detach(exitCode: Int32, log: String) {
        isDetached.store(true, ordering: .sequentiallyConsistent)
        var file = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        // Whoever reads the command's output waits until nobody has it open any more.
        if file < 0 { file = open("/dev/null", O_WRONLY | O_CLOEXEC) }
        for stream in [STDOUT_FILENO, STDERR_FILENO] { dup2(file, stream) }
        close(file)
        _ = send(STDIN_FILENO, [UInt8(exitCode)], 1, Int32(MSG_NOSIGNAL))
    }

    /// `nil` = the other side has ended.
    private static func readByte(_ descriptor: Int32) -> UInt8? {
        var byte: UInt8 = 0
        let count = try? withUnsafeMutableBytes(of: &byte) { try FileDescriptor(rawValue: descriptor).read(into: $0) }
        return count == 1 ? byte : nil
    }
}
