import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

/// The cluster of a workspace, behind its console. A call that fails changes nothing for the next one.
///
/// ```
/// snapshot, meters             an operator's requests to the nodes, and the supervisor's list of faults
/// clearing, payment, outcomes  a regulator's client, which stays connected
/// follow                       a regulator's subscription
/// pay, load                    the certificates of the simulated institutions
/// cutOff, settle               the certificates of the operator and the settlement agent
/// inject, heal                 the supervisor
/// begin                        a `MapEditor`, with the operator's certificate
/// ```
package actor LiveConsoleSource: ConsoleSource {
    let workspace: Workspace
    let configureLoad: @Sendable (LoadPlan) async throws -> LoadConfiguration
    private let supervisor: SupervisorClient
    /// The last topology, and the text of its file.
    private var known: (text: String, topology: ClusterTopology)?
    private var client: SuanpanClient?
    private var follower: SuanpanClient?
    private var windows = ClearingSnapshot()

    package init(
        _ workspace: Workspace, configureLoad: @escaping @Sendable (LoadPlan) async throws -> LoadConfiguration
    ) {
        self.workspace = workspace
        self.configureLoad = configureLoad
        supervisor = SupervisorClient(workspace)
    }

    /// Reads the topology again only if its file has changed. The workspace may have another cluster then.
    func topology() throws -> ClusterTopology {
        let text = FileStore.read(workspace.topologyFile) ?? ""
        if let known, known.text == text { return known.topology }
        let topology = try workspace.topology()
        defer { known = (text, topology) }
        // Clients follow the map, as long as they reach one of its nodes.
        if let old = known?.topology, old.cluster == topology.cluster,
            old.nodes.contains(where: topology.nodes.contains)
        {
            return topology
        }
        // The cluster or all its nodes were replaced. The old subscription would wait for the old nodes for ever.
        follower?.close()
        client = nil
        follower = nil
        return topology
    }

    /// The client for subscriptions. It has no connections but theirs.
    func subscriber() throws -> SuanpanClient {
        _ = try topology()
        let regulator = try follower ?? workspace.admin.asRegulator()
        follower = regulator
        return regulator
    }

    /// Runs a query as a regulator. After an error, the next query gets a new client: the certificates may be new.
    func query<Value>(_ query: (SuanpanClient) async throws -> Value) async throws -> Value {
        _ = try topology()
        let regulator = try client ?? workspace.admin.asRegulator(timeout: .seconds(3))
        client = regulator
        do {
            return try await query(regulator)
        } catch {
            client = nil
            throw error
        }
    }

    package func snapshot() async throws -> ClusterSnapshot {
        let time = Clocks.monotonic().rawValue
        let status = try await workspace.status(topology())
        var snapshot = try await ClusterSnapshot(
            time: time, workspace: workspace, status: status, faults: supervisor.faults(),
            allowsFaults: status.isElsewhere == true ? status.allowsFaults : workspace.state().allowFaults)
        snapshot.load = lastSecondsOfLoad()
        return snapshot
    }

    /// Only a sender knows how long its payments take. The file's existence asks loads to write their figures into it.
    private func lastSecondsOfLoad() -> [LoadInterval] {
        if let text = FileStore.read(workspace.loadFile) {
            return (try? JSON.decode([LoadInterval].self, from: text.utf8)) ?? []
        }
        try? FileStore.makeDirectory(workspace.logDirectory, mode: 0o700, in: workspace.root)
        try? FileStore.write([], to: workspace.loadFile, mode: 0o644)
        return []
    }

    // MARK: - Settlement

    package func clearing() async throws -> ClearingSnapshot {
        windows = try await query { try await windows.updated(with: $0) }
        return windows
    }

    package nonisolated func cutOff() async throws -> WindowID {
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        return try await client.cutOff().window
    }

    package nonisolated func settle() async throws -> [WindowID] {
        var settler = Settler(workspace.admin)
        settler.timeout = .seconds(5)
        settler.note = { Terminal.note($0) }
        var settled: [WindowID] = []
        let open = try await settler.run(follows: false) { settlement, _ in settled.append(settlement.window) }
        if settled.isEmpty { throw Failure(.notSettled, "nothing waits for settlement: cut off window \(open) first") }
        return settled
    }

    // MARK: - Faults

    package func preview(_ fault: Fault) async throws -> [String] {
        let planned = try await supervisor.preview(fault)
        let status = try await workspace.status(topology())
        return [status.handOver(during: planned), status.warning(of: planned)].compactMap { $0 }
    }

    /// The fault outlives the console, unless the nodes run elsewhere. Whoever types 'suanpan fault heal' ends it too.
    package func inject(_ fault: Fault) async throws -> ActiveFault { try await supervisor.inject(fault) }

    package func heal(_ numbers: [Int]) async throws -> [ActiveFault] { try await supervisor.heal(numbers) }
}
