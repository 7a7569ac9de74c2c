import CSuanpanReaper
import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanWorkspace
import Subprocess
import SystemPackage

/// One run of a user's program, with the terminal and the current directory of this process.
///
/// ```
/// this process ──▶ reaper ──▶ the program ──▶ whatever it starts
/// ```
/// The reaper is a second `suanpan` process. It kills all its descendants when the program ends, or when this process
/// does, in whatever way. So not even a server that the program has put in the background is left behind.
package struct UserProgram: Sendable {
    package struct Exit: Sendable {
        /// As in a shell: 128 and the signal's number if a signal has ended the program.
        package let code: Int32
        /// Whether it was killed, because it still ran at the end of its grace time.
        package let wasLate: Bool

        /// Whether `crash` may be the cause. A reaper that has only just started dies of the request itself.
        package var isKill: Bool { [SIGKILL, UserProgram.killRequest].contains(code - 128) }
    }

    private struct Stop {
        let delay: Duration
        /// `nil` = the program is killed without a warning.
        let grace: Duration?
    }

    /// The program's name or path, and its arguments.
    package let command: [String]
    private let stops = AsyncStream.makeStream(of: Stop.self)

    /// The program can call `suanpan`, also if the user has typed its path. That folder comes last, so that its other
    /// programs hide none of the user's.
    static var searchPath: String {
        let inherited = getenv("PATH").map { String(cString: $0) } ?? "/bin:/usr/bin"
        return "\(inherited):\(FilePath(Supervisor.Program.own.path).removingLastComponent())"
    }

    /// - Throws: `Failure.usage` if there is no such program. So nobody starts a cluster for a typing error.
    package init(_ command: [String]) throws(Failure) {
        guard let name = command.first else { throw .usage("name your program after '--', as in '-- pytest'") }
        let folders = Self.searchPath.split(separator: ":")
        let paths = name.contains("/") ? [name] : folders.map { "\($0)/\(name)" }
        guard paths.contains(where: { access($0, X_OK) == 0 && FileStore.names($0) == nil }) else {
            throw .usage(
                "cannot run '\(name)': give a program that is in PATH, or the path of an executable file, as in "
                    + "'./payer'. Its arguments follow as separate words")
        }
        self.command = command
    }

    /// Makes `run` send SIGTERM to the program after `delay`, and kill it if it still runs `grace` later. Returns at
    /// once.
    package func stop(after delay: Duration = .zero, grace: Duration) {
        stops.continuation.yield(Stop(delay: delay, grace: grace))
    }

    /// Makes `run` kill the program and all that it has started, as a power cut would. Returns at once.
    package func crash() { stops.continuation.yield(Stop(delay: .zero, grace: nil)) }

    /// Returns when the program and all its descendants have ended. Call it once. If the task is cancelled, the program
    /// gets a few seconds to clean up.
    ///
    /// - Parameter output: the descriptor that becomes the program's standard output.
    package func run(in environment: ProgramEnvironment, output: Int32 = STDOUT_FILENO) async throws -> Exit {
        try Task.checkCancellation()
        // In a cancelled task, swift-subprocess would kill the reaper before it has done its work.
        let task = Task { try await runReaper(in: environment, output: FileDescriptor(rawValue: output)) }
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            // Ctrl-C reaches the program too. A second signal would interrupt its clean-up.
            let hasTerminal = [STDIN_FILENO, STDERR_FILENO].contains { tcgetpgrp($0) == getpgrp() }
            stop(after: hasTerminal ? .seconds(3) : .zero, grace: .seconds(5))
        }
    }

    private func runReaper(in environment: ProgramEnvironment, output: FileDescriptor) async throws -> Exit {
        var variables: [Environment.Key: String?] = [.init(stringLiteral: Self.variable): "\(getpid())"]
        variables["PATH"] = Self.searchPath
        for (name, value) in environment.variables { variables[.init(stringLiteral: name)] = value }
        let result = try await Subprocess.run(
            .path(FilePath(Supervisor.Program.own.path)), arguments: Arguments(command),
            environment: .inherit.updating(variables), input: .currentStandardInput,
            output: .fileDescriptor(output, closeAfterSpawningProcess: false), error: .currentStandardError
        ) { reaper in
            let pid = reaper.processIdentifier.value
            let stopper = Task { await obeyStops(reaper: pid) }
            try await onThread {
                // Does not reap the process, so that its id stays its own while signals may still be sent.
                var info = siginfo_t()
                while waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
            }
            stopper.cancel()
            return await stopper.value
        }
        switch result.terminationStatus {
        case .exited(let code): return Exit(code: code, wasLate: result.closureResult)
        case .signaled(let signal): return Exit(code: 128 + signal, wasLate: result.closureResult)
        }
    }

    /// Runs until its task is cancelled. Returns whether a grace time has run out.
    private func obeyStops(reaper: pid_t) async -> Bool {
        await withTaskGroup(of: Bool.self) { group in
            for await stop in stops.stream {
                group.addTask {
                    guard (try? await Task.sleep(for: stop.delay)) != nil else { return false }
                    kill(reaper, stop.grace == nil ? Self.killRequest : SIGTERM)
                    guard let grace = stop.grace, (try? await Task.sleep(for: grace)) != nil else { return false }
                    kill(reaper, Self.killRequest)
                    return true
                }
            }
            return await group.contains(true)
        }
    }
}

/// The reaper's process.
extension UserProgram {
    /// The environment variable that makes a process the reaper. It has the id of the parent.
    private static let variable = "SUANPAN_REAPER"
    /// The signal that tells the reaper to kill its descendants.
    private static let killRequest = SIGUSR1

    /// Never returns if `run` has started this process. Call this first, while there is only one thread.
    package static func reapIfAsked() {
        guard let parent = getenv(variable).flatMap({ Int32(String(cString: $0)) }) else { return }
        unsetenv(variable)
        var signals = sigset_t()
        sigfillset(&signals)
        sigprocmask(SIG_BLOCK, &signals, nil)
        guard suanpan_become_reaper(killRequest) != 0, getppid() == parent else { _exit(ExitStatus.failed) }
        let program = spawn()
        // The program stays in the group that has the terminal. The reaper must survive a SIGKILL to that group.
        setpgid(0, 0)

        var code: Int32?
        while code == nil {
            let signal = sigwaitinfo(&signals, nil)
            if signal == SIGTERM { kill(program, SIGTERM) }
            if signal == killRequest { kill(program, SIGKILL) }
            var status: Int32 = 0
            while case let ended = waitpid(-1, &status, WNOHANG), ended > 0 {
                if ended == program { code = status & 0x7F == 0 ? status >> 8 : 128 + status & 0x7F }
            }
        }
        killDescendants()
        _exit(code ?? ExitStatus.failed)
    }

    /// In a reaper, the children of a killed process become its own. It gives up on one that is stuck in the kernel.
    static func killDescendants() {
        let deadline = ContinuousClock.now + .seconds(10)
        while children().count(where: { kill($0, SIGKILL) == 0 }) > 0, ContinuousClock.now < deadline {
            usleep(1_000)
            while waitpid(-1, nil, WNOHANG) > 0 {}
        }
    }

    /// Starts the program that this process's arguments name, with no signal blocked.
    private static func spawn() -> pid_t {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        var none = sigset_t()
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
        var program: pid_t = 0
        let name = CommandLine.arguments[1]
        let error = posix_spawnp(&program, name, nil, &attributes, CommandLine.unsafeArgv + 1, environ)
        guard error == 0 else {
            Terminal.note("\(Failure.file(path: name, action: "run", code: error)). Check its '#!' line")
            // The code of a shell for a file that cannot be executed.
            _exit(126)
        }
        return program
    }

    private static func children() -> [pid_t] {
        (FileStore.names("/proc") ?? []).compactMap { pid_t($0) }.filter { pid in
            var info = siginfo_t()
            return waitid(P_PID, id_t(pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0
        }
    }
}
