import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanWorkspace

/// Sends requests to the supervisor of a workspace, whether it is in this process or in another one.
///
/// A method throws `Failure.notRunning` if there is no supervisor. Cancellation ends waits, but never a change.
package struct SupervisorClient: Sendable {
    package let workspace: Workspace
    /// Gets what the supervisor says about a request, for people.
    package let progress: @Sendable (String) -> Void

    package init(_ workspace: Workspace, progress: @escaping @Sendable (String) -> Void = { _ in }) {
        self.workspace = workspace
        self.progress = progress
    }

    // MARK: - Processes

    /// Starts the nodes, banks and gateways that do not run, and does not wait for them.
    /// - Parameter forRestore: whether all disks of a bootstrapped cluster may be empty.
    package func startAll(forRestore: Bool = false) async throws {
        if !forRestore, workspace.hasCluster { try workspace.requireData() }
        try await send(.startAll)
    }

    /// Ends all faults, and stops all children but the console. Returns the nodes that had to be killed.
    @discardableResult
    package func stopAll() async throws -> [NodeID] { try await call(.stopAll).value }

    /// Like `stopAll`, and the supervisor ends.
    @discardableResult
    package func down(onlyIfIdle: Bool = false) async throws -> [NodeID] {
        let (killed, connection): ([NodeID], _) = try await call(.down(onlyIfIdle: onlyIfIdle), valueAtEnd: [])
        // The connection ends with the supervisor's process. An experiment may live longer.
        try await onThread { connection.awaitEnd(timeout: .seconds(2)) }
        return killed
    }

    /// Starts a child in place of the one with the same name, and waits until it is ready.
    @discardableResult
    package func start(_ child: Child) async throws -> ChildStatus { try await call(.start(child)).value }

    /// Kills a child whose work is done. To simulate a crash, inject a fault instead.
    package func stop(_ name: String) async throws { try await send(.stop(name: name)) }

    /// Starts the nodes that do not run, and restarts the others one at a time. Faults do not hold them any more.
    /// Returns the nodes that it has started: it leaves those alone that a new fault stops meanwhile.
    ///
    /// - Parameter program: a path from `Workspace.checked(program:)`; `nil` = each node keeps its program.
    package func restart(_ nodes: [NodeID], program: String? = nil) async throws -> [NodeID] {
        try await call(.restart(nodes, program: program)).value
    }

    /// Lets paused nodes continue, whatever fault has paused them. Returns the nodes that have a process.
    package func unpause(_ nodes: [NodeID]) async throws -> [NodeID] { try await call(.unpause(nodes)).value }

    /// Restarts a node on an empty disk, if its shards have a quorum without it. They refill it by themselves.
    package func wipe(_ node: NodeID) async throws { try await send(.wipe(node)) }

    package func retire(_ node: NodeID) async throws { try await send(.retire(node)) }

    package func reloadCertificates(on node: NodeID) async throws { try await send(.reloadCertificates(node)) }

    /// The newest process of each child, also of those that have ended.
    package func children() async throws -> [ChildStatus] { try workspace.supervision()?.children ?? [] }

    /// Throws an error with the end of its log if a child has ended that nobody has stopped.
    ///
    /// - Parameter work: what the child should have survived, for the error.
    package func requireChildren(during work: String) async throws {
        guard let now = try workspace.supervision() else { throw Failure.notRunning(workspace: workspace.root) }
        let expected = now.faults.flatMap(\.holds)
        if let failed = now.children.first(where: { $0.hasFailed && !expected.contains($0.name) }) {
            throw failed.failure("during \(work)", in: workspace)
        }
    }

    package func status() async throws -> ClusterStatus { try await workspace.status() }

    // MARK: - Faults

    /// What a fault would mean now. Injects nothing.
    package func preview(_ fault: Fault) async throws -> ActiveFault {
        try await ActiveFault(fault, in: workspace.survey(), children: children().map(\.name))
    }

    /// Returns as soon as the fault has its effect. Without a duration, it lasts until somebody heals it.
    ///
    /// - Parameter endsWithCaller: whether the supervisor also heals it when this process ends, in whatever way.
    /// - Parameter acceptsLoss: whether a wipe may take most disks of a shard.
    package func inject(
        _ fault: Fault, for duration: Duration? = nil, endsWithCaller: Bool = false, acceptsLoss: Bool = false
    ) async throws -> ActiveFault {
        let (active, connection): (ActiveFault, _) =
            try await call(.inject(fault, duration: duration, endsWithCaller: endsWithCaller, acceptsLoss: acceptsLoss))
        if endsWithCaller { Thread.detachNewThread { connection.awaitEnd() } }
        return active
    }

    /// Ends all faults, or those with these numbers, and returns them. Nodes that start, above all on an empty
    /// disk, need longer: `ClusterStatus.areBack` reports when they are there.
    @discardableResult
    package func heal(_ numbers: [Int] = []) async throws -> [ActiveFault] { try await call(.heal(numbers)).value }

    /// Lets the nodes run again that no fault holds, and that have ended or are paused all the same, as after a signal
    /// from a shell. Returns them. Experiments do not call this, because there such a node is a finding.
    package func recoverNodes() async throws -> [NodeID] {
        guard let now = try workspace.supervision() else { throw Failure.notRunning(workspace: workspace.root) }
        let free = try workspace.state().nodes.filter { !workspace.isGivenUp($0) }.compactMap { now[$0.id] }
            .filter { now.fault(stopping: $0.name) == nil }
        let paused = try await unpause(free.filter { $0.isRunning && $0.isPaused }.compactMap(\.node))
        return (paused + (try await restart(free.filter(\.hasFailed).compactMap(\.node)))).sorted()
    }

    /// Heals one fault, unless it is over already. A restart continues until it is done.
    package func end(_ fault: ActiveFault) async throws {
        if fault.action != .restart { let _: [ActiveFault] = try await call(.end(number: fault.number)).value }
    }

    /// The active faults, the oldest first.
    package func faults() async throws -> [ActiveFault] { try workspace.supervision()?.faults ?? [] }

    /// Returns when faults stop other simulated banks than these, and after an hour at the latest.
    package func awaitStoppedBanks(otherThan known: Set<ParticipantID>) async throws {
        try await send(.awaitStoppedBanks(otherThan: known))
    }

    // MARK: - Calls

    private func send(_ request: SupervisorRequest) async throws { let _: Bool = try await call(request).value }

    /// - Parameter valueAtEnd: the result if the supervisor ends before it has replied.
    private func call<Value: Codable & Sendable>(
        _ request: SupervisorRequest, valueAtEnd: Value? = nil
    ) async throws -> (value: Value, connection: SupervisorSocket) {
        let gone = Failure.notRunning(workspace: workspace.root)
        guard let connection = try workspace.connect()?.connection else {
            throw workspace.hasCluster ? gone : Failure.noCluster(workspace: workspace.root)
        }
        connection.send(request)
        let value = try await withTaskCancellationHandler {
            try await onThread { () -> Value? in
                while let reply = try connection.receive(SupervisorReply<Value>.self) {
                    switch reply {
                    case .progress(let text): progress(text)
                    case .done(let value): return value
                    case .failed(let error) where error.code == .interrupted: throw CancellationError()
                    case .failed(let error): throw error
                    }
                }
                return valueAtEnd
            }
        } onCancel: {
            connection.stopSending()
        }
        guard let value else { throw gone }
        return (value, connection)
    }
}

extension Workspace {
    /// What the supervisor knows now; `nil` = there is none. It blocks for a moment, but needs no task of the
    /// supervisor.
    package func supervision() throws(Failure) -> Supervision? { try connect()?.greeting }

    func connect(
        timeout: Duration = .seconds(10)
    ) throws(Failure) -> (connection: SupervisorSocket, greeting: Supervision)? {
        guard let connection = SupervisorSocket.connect(to: self) else { return nil }
        // The supervisor would close the connection without a word, as if it had just ended.
        guard [connection.peer.user, 0].contains(geteuid()) else {
            throw Failure(
                .notAllowed, "user \(connection.peer.user) runs the cluster in \(root): type the command as that user")
        }
        guard let greeting = try connection.receive(Supervision.self, timeout: timeout) else { return nil }
        return (connection, greeting)
    }

    /// Whether a node runs on this machine. The nodes of a suspended supervisor keep running, so silence means yes.
    package var isRunning: Bool {
        do {
            guard let now = try connect(timeout: .milliseconds(200))?.greeting else { return false }
            return !now.runningNodes.isEmpty || now.restarting != nil
        } catch {
            return true
        }
    }
}
