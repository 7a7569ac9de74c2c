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

    func snapshot() throws -> ClusterSnapshot {
        try ClusterSnapshot(
            time: Deadline.now(), workspace: workspace, status: workspace.status(topology()),
            faults: workspace.activeFaults(), allowsFaults: workspace.state().allowFaults)
    }

    func clearing() throws -> ClearingSnapshot { try regulator.run { try windows.snapshot($0) } }

    // MARK: - Faults

    func preview(_ fault: Fault) throws -> [String] {
        let topology = try topology()
        let planned = try ActiveFault(fault, state: workspace.state(), topology: topology)
        let status = try workspace.status(topology)
        return [status.handOver(during: planned), status.warning(of: planned)].compactMap { $0 }
    }

    /// The fault outlives the console: whoever types 'suanpan cluster heal' ends it too.
    func inject(_ fault: Fault) throws -> ActiveFault { try Launcher.local(workspace).begin(fault, isOurs: false) }

    func heal(_ numbers: [Int]) throws -> [ActiveFault] { try Launcher.local(workspace).heal(numbers) }
}
