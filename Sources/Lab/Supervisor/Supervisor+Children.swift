import CSuanpanPlatform
import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanWorkspace
import Subprocess
import Synchronization
import SystemPackage

/// Starts, signals and reaps the children. No other code sends a signal to a process of the cluster.
extension Supervisor {
    /// Starts the children that do not run. Returns when the kernel has tied each to this process, or it has ended.
    /// Only then may a child be paused: otherwise it could outlive its supervisor.
    func launch(_ children: [Child]) async throws {
        try requireRunning()
        if let node = children.compactMap(\.node).first { try requireNodesHere(node) }
        // After `admin recover`, the data of such a node contradicts that of its shards.
        for node in try workspace.state().nodes where children.contains(.node(node.id)) {
            if workspace.isGivenUp(node), let error = workspace.refusal(of: node) { throw error }
        }
        var starts: [AsyncThrowingStream<Never, any Error>] = []
        for child in children where now[child.name]?.isRunning != true {
            let (start, sink) = AsyncThrowingStream.makeStream(of: Never.self)
            watchers[child.name] = Task { await watch(child, start: sink) }
            starts.append(start)
        }
        var failure: (any Error)?
        for start in starts {
            do { for try await _ in start {} } catch { failure = error }
        }
        if let failure { throw failure }
    }

    /// Runs one process of a child to its end.
    ///
    /// swift-subprocess starts all processes from one thread, which lives as long as this process. That matters,
    /// because the kernel kills a child when the *thread* ends that has started it.
    private nonisolated func watch(_ child: Child, start: AsyncThrowingStream<Never, any Error>.Continuation) async {
        do {
            // The console's log has its access token.
            try FileStore.makeDirectory(workspace.logDirectory, mode: 0o700, in: workspace.root)
            let executable = try programPath(of: child)
            var arguments = child.arguments(in: workspace)
            if child.gateway != nil, let host = await now.gatewayHost { arguments += ["--host", host.address] }
            let path = child.log(in: workspace)
            let log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
            guard log >= 0 else { throw Failure.file(path: path, action: "open", code: errno) }
            let logOffset = lseek(log, 0, SEEK_END)
            var options = PlatformOptions()
            // Ctrl-C must reach only the supervisor.
            if program.hasOwnSession { options.createSession = true } else { options.processGroupID = 0 }
            let result = try await Subprocess.run(
                .path(FilePath(executable)), arguments: Arguments(arguments),
                environment: .inherit.updating([
                    .init(stringLiteral: Self.variable): "\(getpid())",
                    .init(stringLiteral: Self.comparisonVariable): "\(await comparedAfter.rawValue)",
                ]),
                platformOptions: options, input: .none, output: .sequence,
                error: .fileDescriptor(FileDescriptor(rawValue: log), closeAfterSpawningProcess: true)
            ) { process in
                let pid = process.processIdentifier.value
                try await begin(
                    ChildStatus(child: child, pid: pid, started: Clocks.monotonic(), logOffset: logOffset))
                for try await line in process.standardOutput.strings() {
                    await note(try? JSON.decode(ChildReport.self, from: line.utf8), of: child)
                    start.finish()
                }
                await forget(pid)
            }
            switch result.terminationStatus {
            case .exited(let code): await end(child, .exited(code))
            case .signaled(let signal): await end(child, .signalled(signal))
            }
            start.finish()
        } catch {
            await end(child, .signalled(SIGKILL))
            start.finish(
                throwing: error as? Failure ?? Failure(.processFailed, "\(child.title) cannot be started: \(error)"))
        }
    }

    /// If an installed program was deleted, the supervisor's own is a safe substitute: it refuses data that are newer.
    private nonisolated func programPath(of child: Child) throws(Failure) -> String {
        guard let installed = try workspace.program(of: child) else { return program.path }
        if FileStore.exists(installed) { return installed }
        progress("\(child.title): \(installed) is gone, so it runs \(program.path)")
        return program.path
    }

    private func begin(_ status: ChildStatus) throws {
        now.children = now.children.filter { $0.name != status.name } + [status]
        unreaped.insert(status.pid)
        guard let node = status.node else { return }
        try cpuLimits?.add(status.pid, as: node)
        if program.yieldsToLoad { Task { await CPUPriority.lower(status.pid) } }
    }

    private func note(_ report: ChildReport?, of child: Child) { update(child.name) { $0.report = report } }

    private func forget(_ pid: Int32) { unreaped.remove(pid) }

    private func end(_ child: Child, _ ending: Ending) {
        guard let status = now[child.name], status.isRunning else { return }
        forget(status.pid)
        update(child.name) { $0.ending = ending }
        // The end of a helper that was told to stop is no news.
        if now.phase == .running, child.node != nil || !status.wasStopped { progress("\(child.title) \(ending)") }
        // A wrong file or a port in use needs an operator.
        if child.isRevived, ending != .exited(ExitStatus.configuration) {
            Task { try? await revive(status) }
        }
    }

    /// Starts a child again that has died, unless somebody has stopped or started it meanwhile.
    private func revive(_ dead: ChildStatus) async throws {
        // Waits longer if the child never became ready, because the cause may last for a while.
        try await Task.sleep(for: dead.report == nil ? .seconds(2) : .milliseconds(100))
        try await change { supervisor in
            guard let last = supervisor.now[dead.name], last.pid == dead.pid, !last.wasStopped,
                supervisor.now.fault(stopping: dead.name) == nil
            else { return }
            try await supervisor.launch([dead.child])
        }
    }

    private func update(_ name: String, _ change: (inout ChildStatus) -> Void) {
        if let index = now.children.firstIndex(where: { $0.name == name }) { change(&now.children[index]) }
    }

    // MARK: - Signals

    /// Does nothing to children that have ended.
    func signal(_ names: [String], _ number: Int32) {
        for name in names {
            guard let pid = now[name]?.pid, unreaped.contains(pid) else { continue }
            Glibc.kill(pid, number)
            if number == SIGKILL || number == SIGTERM { update(name) { $0.wasStopped = true } }
        }
    }

    /// Ends processes at once, like a crash, and waits until they are gone.
    func kill(_ names: [String]) async {
        let ends = names.compactMap { watchers[$0] }
        signal(names, SIGKILL)
        for end in ends { await end.value }
    }

    /// Lets nodes hand over their leadership and end. Returns those that took too long, and were killed.
    func terminate(_ nodes: [NodeID]) async -> [NodeID] {
        await terminate(nodes.compactMap { now[$0] }).compactMap(\.node)
    }

    /// Lets processes end cleanly. Returns those that took too long, and were killed.
    @discardableResult
    func terminate(_ processes: [ChildStatus]) async -> [ChildStatus] {
        // A paused process receives SIGTERM only after it continues.
        signal(processes.map(\.name), SIGCONT)
        signal(processes.map(\.name), SIGTERM)
        let ends = processes.compactMap { watchers[$0.name] }
        _ = try? await waitUntil(every: .milliseconds(10), for: program.stopTimeout) {
            // The closure runs on the actor only because it uses the actor directly, and not through a local getter.
            unreaped.isDisjoint(with: processes.map(\.pid))
        }
        let late = processes.filter { unreaped.contains($0.pid) }
        signal(late.map(\.name), SIGKILL)
        for end in ends { await end.value }
        return late
    }

    /// Waits until the processes have stopped, but at most a second. Their connections stay open.
    func pause(_ names: [String]) async throws {
        signal(names, SIGSTOP)
        try await waitUntil(every: .milliseconds(1), for: .seconds(1)) {
            names.compactMap { now[$0] }.allSatisfy { !$0.isRunning || Self.isPaused($0.pid) }
        }
    }

    /// Asks the kernel, which also knows of a SIGSTOP that somebody has typed.
    static func isPaused(_ pid: Int32) -> Bool {
        var info = siginfo_t()
        return waitid(P_PID, id_t(pid), &info, WSTOPPED | WNOHANG | WNOWAIT) == 0 && info.si_signo == SIGCHLD
    }

    // MARK: - Single children

    /// Starts a child in place of the one with the same name, whatever fault stops that one.
    func start(_ child: Child) async throws -> ChildStatus {
        let started = try await change { supervisor in
            try supervisor.requireRunning()
            supervisor.takeFromFaults([child.name]) { _ in }
            if child.gateway != nil, let old = supervisor.now[child.name] { await supervisor.terminate([old]) }
            await supervisor.kill([child.name])
            try await supervisor.launch([child])
            return supervisor.now[child.name]!
        }
        guard child.reportsReady else { return started }
        let ready = try await poll(every: .milliseconds(10), for: .startTimeout) { () -> ChildStatus? in
            let status = now[child.name]!
            guard status.isRunning else { throw status.failure("while starting", in: workspace) }
            return status.report == nil ? nil : status
        }
        guard let ready else {
            throw Failure.timeout(
                waitingFor: child.title, .startTimeout, state: "see \(child.log(in: workspace))")
        }
        return ready
    }
}

/// The functions that a child process calls.
extension Supervisor {
    /// The environment variable with the supervisor's process id.
    fileprivate static let variable = "SUANPAN_SUPERVISOR"
    /// The pipe to the supervisor, which reads one line of JSON for each report.
    private static let pipe = Atomic<Int32>(-1)

    package static var isChild: Bool { pipe.load(ordering: .relaxed) >= 0 }

    /// If a supervisor has started this process, makes sure that it ends with that supervisor. Call this first, on the
    /// main thread.
    package static func attachIfChild() {
        guard let parent = getenv(variable).flatMap({ Int32(String(cString: $0)) }) else { return }
        unsetenv(variable)
        guard suanpan_die_with_parent(parent) != 0 else { _exit(1) }
        pipe.store(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), ordering: .relaxed)
        dup2(STDERR_FILENO, STDOUT_FILENO)
        send(nil)
    }

    /// Tells the supervisor that this child is ready. Does nothing in other processes.
    package static func report(_ report: ChildReport) { if isChild { send(report) } }

    private static func send(_ report: ChildReport?) {
        let line = JSON.bytes(report) + [UInt8(ascii: "\n")]
        _ = write(pipe.load(ordering: .relaxed), line, line.count)
    }
}
