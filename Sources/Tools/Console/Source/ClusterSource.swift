import ClearingModel
import Console
import Faults
import LocalCluster
import Synchronization

/// The cluster of a workspace, behind its console. A call that fails changes nothing for the next one.
///
/// ```
/// snapshot            admin ports of the nodes, and the list of faults
/// clearing, payment  a regulator's client, which stays connected; the log of one node
/// begin, heal        what 'suanpan cluster partition' and its like do
/// ```
final class ClusterSource: ConsoleSource {
    let workspace: Workspace
    let regulator: CachedClient
    private var supervisor: SupervisorClient { SupervisorClient(workspace) }
    private let windows = WindowFigures()
    /// The last topology, and the text of its file.
    private let known = Mutex<(text: String, topology: ClusterTopology)?>(nil)

    init(_ workspace: Workspace) {
        self.workspace = workspace
        regulator = CachedClient(workspace)
    }

    /// Reads the topology again only if its file has changed.
    func topology() throws -> ClusterTopology {
        let text = FileStore.read(workspace.topologyFile) ?? ""
        if let last = known.withLock({ $0 }), last.text == text { return last.topology }
        let topology = try workspace.topology()
        known.withLock { $0 = (text, topology) }
        return topology
    }

    func snapshot() async throws -> ClusterSnapshot {
        try await ClusterSnapshot(
            time: Deadline.now(), workspace: workspace, status: workspace.status(topology()),
            faults: supervisor.faults(), allowsFaults: workspace.state().allowFaults)
    }

    func clearing() throws -> ClearingSnapshot { try regulator.run { try windows.snapshot($0) } }

    // MARK: - Faults

    func preview(_ fault: Fault) async throws -> [String] {
        let (planned, status) = try await (supervisor.preview(fault), workspace.status(topology()))
        return [status.handOver(during: planned), status.warning(of: planned)].compactMap { $0 }
    }

    /// The fault outlives the console: whoever types 'suanpan cluster heal' ends it too.
    func inject(_ fault: Fault) async throws -> ActiveFault { try await supervisor.inject(fault) }

    func heal(_ numbers: [Int]) async throws -> [ActiveFault] { try await supervisor.heal(numbers) }
}
