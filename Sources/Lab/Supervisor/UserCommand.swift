import CSuanpanReaper
import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanText
import Subprocess
import Synchronization
import SystemPackage

/// One run of a scenario's shell command, and of the command that undoes it.
///
/// ```
/// this process ──socket──▶ keeper ──▶ sh -c RUN, and later sh -c UNDO
/// ```
/// The keeper is a second `suanpan` process, in a session of its own, where no signal of the terminal reaches it. It
/// undoes the command when the socket is shut down. The kernel does that too when this process ends, in whatever way.
/// So the command is undone exactly once.
package final class UserCommand: Sendable {
    /// What the keeper has reported so far.
    package struct State: Codable, Sendable {
        /// When the command was started.
        package var began: WallTime?
        /// Whether the command has exited with 0.
        package var hasSucceeded = false
        /// When the undoing ended, with or without success.
        package var ended: WallTime?
        /// What has gone wrong with each of the two, and the end of its output.
        package var runFailure: String?
        package var undoFailure: String?
    }

    private let reported = Mutex(State())
    private let keeper = Mutex<Task<Void, Never>?>(nil)
    private let socket: Int32

    package var state: State { reported.withLock { $0 } }

    /// Returns as soon as the command has been started.
    ///
    /// - Parameter variables: are added to the environment, or with `nil` removed from it.
    package init(_ command: Fault.Command, variables: [String: String?]) async throws(Failure) {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw .file(path: "a socket", action: "open", code: errno)
        }
        socket = ends[0]
        let input = FileDescriptor(rawValue: ends[1])
        let (start, sink) = AsyncStream.makeStream(of: Never.self)
        // These tasks are their own, because the caller's may be cancelled.
        keeper.withLock { $0 = Task { await watchKeeper(of: command, variables, input: input, start: sink) } }
        await Task { for await _ in start {} }.value
        if state.began == nil { throw Failure(.processFailed, "the command cannot start: \(state.undoFailure ?? "")") }
    }

    deinit { close(socket) }

    /// Lets the undoing begin as soon as the command has ended. Returns at once.
    package func undo() { shutdown(socket, Int32(SHUT_WR)) }

    /// Kills the command if it still runs, and lets the undoing begin. Returns at once.
    package func abort() { shutdown(socket, Int32(SHUT_RDWR)) }

    /// Returns when the undoing has ended, also in a cancelled task.
    package func awaitEnd() async { await keeper.withLock { $0 }?.value }

    private func watchKeeper(
        of command: Fault.Command, _ variables: [String: String?], input: FileDescriptor,
        start: AsyncStream<Never>.Continuation
    ) async {
        var environment: [Environment.Key: String?] = [.init(stringLiteral: Self.variable): "\(command.timeout)"]
        environment["PATH"] = UserProgram.searchPath
        for (name, value) in variables { environment.updateValue(value, forKey: .init(stringLiteral: name)) }
        var options = PlatformOptions()
        options.createSession = true
        let ending: String
        do {
            let result = try await Subprocess.run(
                .path(FilePath(Supervisor.Program.own.path)), arguments: [command.run, command.undo],
                environment: .inherit.updating(environment), platformOptions: options,
                input: .fileDescriptor(input, closeAfterSpawningProcess: true), output: .sequence,
                error: .currentStandardError
            ) { process in
                for try await line in process.standardOutput.strings() {
                    if let new = try? JSON.decode(State.self, from: line.utf8) { reported.withLock { $0 = new } }
                    start.finish()
                }
            }
            ending = "\(result.terminationStatus)"
        } catch {
            ending = "\(error)"
        }
        reported.withLock { state in
            guard state.ended == nil else { return }
            state.undoFailure = "its keeper process has ended early, with \(ending)"
            state.ended = Clocks.wall()
        }
        start.finish()
    }
}

/// The keeper's process.
extension UserCommand {
    /// The environment variable that makes a process the keeper. It has the timeout in seconds.
    private static let variable = "SUANPAN_KEEPER"

    /// Never returns if `init` has started this process. Call this first, while there is only one thread.
    package static func keepIfAsked() {
        guard let timeout = getenv(variable).flatMap({ Double(String(cString: $0)) }) else { return }
        unsetenv(variable)
        var signals = sigset_t()
        sigfillset(&signals)
        sigprocmask(SIG_BLOCK, &signals, nil)
        guard suanpan_become_reaper(0) != 0, var shell = Shell(timeout: timeout) else { _exit(ExitStatus.failed) }
        Standstills.watch()
        var state = State(began: Clocks.wall())
        /// Returns whether anybody still listens.
        @discardableResult func report() -> Bool {
            let line = JSON.bytes(state) + [UInt8(ascii: "\n")]
            return write(STDOUT_FILENO, line, line.count) >= 0
        }
        report()
        state.runFailure = shell.run(CommandLine.arguments[1], mayAbort: true)
        state.hasSucceeded = state.runFailure == nil && !shell.isAborted
        report()
        // Nothing of a command that has failed may work against the undoing.
        if !state.hasSucceeded { UserProgram.killDescendants() }
        while state.hasSucceeded, !shell.wait(for: POLLIN, milliseconds: -1) {}
        state.undoFailure = shell.run(CommandLine.arguments[2], mayAbort: false)
        state.ended = Clocks.wall()
        UserProgram.killDescendants()
        if !report(), let why = state.undoFailure { Terminal.note("suanpan: a fault was not undone: \(why)") }
        _exit(ExitStatus.ok)
    }

    /// Runs one command after the other, and keeps the end of what they print.
    private struct Shell {
        private static let keptBytes = 400

        private let timeout: Double
        private var outputPipe: [Int32] = [0, 0]
        private var output: [UInt8] = []
        private(set) var isAborted = false

        init?(timeout: Double) {
            self.timeout = timeout
            guard pipe(&outputPipe) == 0 else { return nil }
            for end in outputPipe { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        }

        /// Returns what has gone wrong. The caller kills what still runs.
        mutating func run(_ command: String, mayAbort: Bool) -> String? {
            // The pipe may still have output of the command before.
            _ = wait(for: nil, milliseconds: 0)
            output = []
            guard let shell = spawn(command) else { return "/bin/sh cannot be started" }
            let start = ContinuousClock.now
            var status: Int32 = 0
            // The orphans of a command are this process's children too.
            while waitpid(-1, &status, WNOHANG) != shell {
                isAborted = wait(for: mayAbort ? POLLHUP : nil, milliseconds: 5)
                if isAborted { return nil }
                if Standstills.hasPassed(.seconds(timeout), since: start) {
                    return withOutput("did not end within \(timeout.timeText)")
                }
            }
            guard status != 0 else { return nil }
            return withOutput("\(status & 0x7F == 0 ? Ending.exited(status >> 8) : .signalled(status & 0x7F))")
        }

        /// Waits for output, or for this event of the socket. Returns whether the event has come.
        mutating func wait(for event: Int32?, milliseconds: Int32) -> Bool {
            var files = [
                pollfd(fd: outputPipe[0], events: Int16(POLLIN), revents: 0),
                pollfd(fd: event == nil ? -1 : STDIN_FILENO, events: Int16(event ?? 0), revents: 0),
            ]
            Glibc.poll(&files, 2, milliseconds)
            if files[0].revents != 0 {
                var bytes = [UInt8](repeating: 0, count: 65_536)
                let count = read(outputPipe[0], &bytes, bytes.count)
                output = Array((output + bytes.prefix(max(count, 0))).suffix(Self.keptBytes))
            }
            return files[1].revents != 0
        }

        private mutating func withOutput(_ ending: String) -> String {
            _ = wait(for: nil, milliseconds: 0)
            let words = String(decoding: output, as: UTF8.self).split { $0.isWhitespace || $0.isInvisible }
            let cut = output.count == Self.keptBytes ? "…" : ""
            return "it \(ending)" + (words.isEmpty ? "" : ", and printed: \(cut)\(words.joined(separator: " "))")
        }

        /// The shell has a process group of its own, no input, and no signal blocked.
        private func spawn(_ command: String) -> pid_t? {
            var attributes = posix_spawnattr_t()
            posix_spawnattr_init(&attributes)
            var none = sigset_t()
            posix_spawnattr_setsigmask(&attributes, &none)
            posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))
            var files = posix_spawn_file_actions_t()
            posix_spawn_file_actions_init(&files)
            posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
            for file in [STDOUT_FILENO, STDERR_FILENO] { posix_spawn_file_actions_adddup2(&files, outputPipe[1], file) }
            let arguments = ["sh", "-c", command].map { $0.withCString(strdup) } + [nil]
            var shell: pid_t = 0
            return posix_spawn(&shell, "/bin/sh", &files, &attributes, arguments, environ) == 0 ? shell : nil
        }
    }
}
