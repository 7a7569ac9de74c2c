import FoundationEssentials
import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanWire
import SuanpanWorkspace
import Synchronization

/// Owns the processes and the faults of one local cluster (docs/internals/tools.md#the-supervisor).
///
/// ```
/// commands, console, experiments ──SupervisorClient──▶ Unix socket ──▶ Supervisor ──▶ nodes, banks, console …
/// ```
/// It holds the lock of the workspace until it ends. It keeps processes and faults only in memory, and the kernel kills
/// its children when it ends. So a supervisor that is killed leaves nothing to repair.
package actor Supervisor {

    let workspace: Workspace
    let progress: @Sendable (String) -> Void
    let program: Program
    /// The copy of `now` from which connections are greeted. So a caller learns the state even if no task can run.
    let published: Mutex<Supervision>
    var now = Supervision(pid: getpid()) {
        didSet { published.withLock { $0 = now } }
    }
    /// For each child, the task that ends together with its newest process.
    var watchers: [String: Task<Void, Never>] = [:]
    /// The processes that have not been reaped, so that their ids are still theirs.
    var unreaped: Set<Int32> = []
    /// By the number of a fault: the task that ends it in time, or that does its rolling restart.
    var faultTasks: [Int: Task<Void, Never>] = [:]
    var newestFault = 0
    /// What each node has to inject into itself, and the nodes that have not confirmed it.
    var nodeFaults: [NodeID: NodeFaults] = [:]
    var unconfirmed: Set<NodeID> = []
    /// Names this supervisor in the leases of its faults.
    let leaseOwner = UInt64.random(in: 1 ... .max)
    var renewal: Task<Void, Never>?
    /// See `noteStartByUser`.
    var comparedAfter = WallTime.zero
    var trustedClockOffset: Int64 = 0
    private(set) var cpuLimits: CPULimits?
    private var lastChange: Task<Void, Never>?
    private var stop: Task<[NodeID], Never>?
    /// Whether a command has told the supervisor to end.
    private(set) var isDown = false
    private var cancelBody = {}

    /// The program that the children run.
    package struct Program: Sendable {
        package var path: String
        /// How long a node may take to hand over its leadership and end. Then it is killed.
        package var stopTimeout = Duration.seconds(15)
        /// Whether each child gets a session of its own, or only a process group. Linux may divide the CPU by sessions.
        /// On a busy machine, the children of many clusters would then starve the one session that has started them.
        package var hasOwnSession = true
        /// Whether the nodes yield the cores to a load generator on this machine. See `CPUPriority`.
        package var yieldsToLoad: Bool = false

        package init(path: String) { self.path = path }

        /// The path of this program. If it is built again, the children that start afterwards run the new one.
        package static let own: Program = {
            let path = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
            return Program(path: path?.replacing(#/ \(deleted\)$/#, with: "") ?? CommandLine.arguments[0])
        }()
    }

    private init(_ workspace: Workspace, _ program: Program, _ progress: @escaping @Sendable (String) -> Void) {
        self.workspace = workspace
        self.program = program
        self.progress = progress
        published = Mutex(Supervision(pid: getpid()))
    }

    /// Supervises a cluster while `body` runs, and then stops all children. Nothing runs before `SupervisorClient.up`.
    ///
    /// - Parameters:
    ///   - new: the cluster to create first; `nil` = it exists.
    ///   - cpus: the CPU limit of each node in cores.
    ///   - isElsewhere: whether the nodes run on other machines. See `visit`.
    /// - Throws: `Failure.takenOver` if another command has stopped the cluster, which cancels `body`.
    package static func run<Value: Sendable>(
        _ workspace: Workspace, creating new: NewCluster? = nil, cpus: Double? = nil, program: Program = .own,
        isElsewhere: Bool = false, gatewayHost: GatewayHost? = nil,
        progress: @escaping @Sendable (String) -> Void = { _ in },
        body: @escaping @Sendable (SupervisorClient) async throws -> Value
    ) async throws -> Value {
        let lock = try await WorkspaceLock(workspace, makesFolder: new != nil)
        defer { lock.release() }
        // A full disk must not keep the cluster from starting, and the file can be read in its old version too.
        if new == nil { try? workspace.migrateState() }
        // The supervisor before this one may still be closing its socket.
        guard let listener = try await poll(for: .seconds(2), { SupervisorSocket.listen(in: workspace) }) else {
            throw Failure(.alreadyRunning, "another process has the socket of \(workspace.root): 'ss -xlp' shows it")
        }
        defer { listener.shutDown() }
        let supervisor = Supervisor(workspace, program, progress)
        if isElsewhere { await supervisor.beginElsewhere() }
        supervisor.accept(from: listener)
        // Until the nodes listen, this keeps the clusters of other users away from their ports too.
        let ports = PortReservation()
        defer { withExtendedLifetime(ports) {} }
        let idle = new.map(IdleUse.init) ?? (try? workspace.topology()).map(IdleUse.init)
        if !isElsewhere, let warning = idle?.warning() { progress(warning) }
        if let new { try await onThread { try workspace.create(new, ports: ports, progress: progress) } }
        if let gatewayHost { try await supervisor.openGateways(at: gatewayHost) }
        if let cpus { try await supervisor.limitCPU(cpus) }
        return try await supervisor.supervise { try await body(SupervisorClient(workspace, progress: progress)) }
    }

    private func beginElsewhere() {
        now.isElsewhere = true
        now.phase = .running
    }

    /// A node that starts here would be a second one with its id.
    func requireNodesHere(_ node: NodeID? = nil) throws(Failure) {
        let isConnected = try workspace.state().seeds != nil
        if now.isElsewhere || isConnected { try workspace.requireNodesHere(node: node) }
    }

    private func openGateways(at host: GatewayHost) throws {
        try requireNodesHere()
        try workspace.certify(host)
        now.gatewayHost = host
    }

    private func limitCPU(_ cpus: Double) async throws {
        cpuLimits = try await CPULimits(cpus: cpus, progress: progress, nodes: workspace.state().nodes.map(\.id))
        now.cpus = cpus
    }

    private func supervise<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value
    {
        let followers = [Task { await followMap() }, Task { await watchLogs() }]
        defer { for follower in followers { follower.cancel() } }
        let task = Task(operation: body)
        cancelBody = { task.cancel() }
        if isDown { task.cancel() }
        let result = await withTaskCancellationHandler(operation: { await task.result }, onCancel: { task.cancel() })
        let wasDown = isDown
        isDown = true
        await stopAll()
        await kill([Child.consoleName])
        await cpuLimits?.remove()
        if wasDown { throw Failure(.takenOver, "another command has stopped the cluster in \(workspace.root)") }
        return try result.get()
    }

    /// Runs a change after all earlier ones. Nothing cancels it, so a caller that dies leaves no change half done.
    func change<Value: Sendable>(
        _ work: @escaping @Sendable (isolated Supervisor) async throws -> Value
    ) async throws -> Value {
        now.changes += 1
        defer { now.changes -= 1 }
        let previous = lastChange
        let task = Task {
            await previous?.value
            return try await work(self)
        }
        lastChange = Task { _ = await task.result }
        return try await task.value
    }

    func requireRunning() throws(Failure) {
        guard now.phase == .running else { throw .notRunning(workspace: workspace.root) }
    }

    // MARK: - The whole cluster

    /// Starts all nodes that do not run, the banks and the gateways.
    func startAll(progress: @Sendable (String) -> Void) async throws {
        guard !isDown, now.phase != .stopping else { throw Failure.notRunning(workspace: workspace.root) }
        try requireNodesHere()
        // A supervisor that was killed has left the faults of its nodes in their files.
        if now.phase != .running { try workspace.removeNodeFaults() }
        try workspace.readTopology(isStopped: now.runningNodes.isEmpty)
        let state = try workspace.state()
        let stopped = state.nodes.filter { !now.runningNodes.contains($0.id) }
        // The nodes of a supervisor that was killed a moment ago may still be ending.
        try await waitUntil(for: .seconds(1)) { stopped.flatMap(\.listeners).allSatisfy { !$0.isTaken } }
        try workspace.checkPorts(of: stopped)
        try workspace.checkSpace(for: stopped)
        guard !isDown, now.phase != .stopping else { throw Failure.notRunning(workspace: workspace.root) }
        now.phase = .running
        noteStartByUser()
        // Nodes start without these files, and a gateway says what is wrong with its own.
        do { try workspace.certificates.refreshGatewayFiles(hosts: workspace.gatewayFile().hosts) } catch {
            progress(error.description)
        }
        var children = state.hasBanks ? [Child.banks()] : []
        children += try workspace.supervisedGateways().map(Child.gateway)
        if try workspace.supervisedCards() != nil { children += [.issuer, .cardLink] }
        for node in stopped {
            if workspace.isGivenUp(node), let error = workspace.refusal(of: node) {
                progress(error.description)
            } else {
                children.append(.node(node.id))
            }
        }
        try await launch(children.filter { now.fault(stopping: $0.name) == nil })
    }

    /// Ends all faults, stops the nodes gracefully, and then kills the other children. Returns the nodes that did not
    /// stop in time, and were killed too.
    @discardableResult
    func stopAll() async -> [NodeID] {
        if let stop { return await stop.value }
        now.phase = .stopping
        let task = Task {
            _ = try? await change { await $0.forgetFaults() }
            // The gateways need the nodes to finish their open requests.
            await terminate(now.children.filter { $0.child.gateway != nil })
            if !now.runningNodes.isEmpty { await Self.watchLogs(of: workspace, date: nil) }
            let killed = await terminate(now.runningNodes)
            // The console shows a stopped cluster too, and a new one would have another address.
            await kill(now.children.map(\.name).filter { $0 != Child.consoleName })
            try? workspace.removeNodeFaults()
            now.phase = .stopped
            stop = nil
            return killed
        }
        stop = task
        return await task.value
    }

    /// Stops the cluster, and lets `run` return.
    func down(onlyIfIdle: Bool) async throws -> [NodeID] {
        if onlyIfIdle, !now.isIdle { return [] }
        isDown = true
        now.phase = .stopping
        cancelBody()
        let stop = Task { await stopAll() }
        // The cluster continues to stop even if the caller stops waiting.
        try await waitUntil(every: .milliseconds(10), for: program.stopTimeout * 2) { now.phase == .stopped }
        return await stop.value
    }
}
