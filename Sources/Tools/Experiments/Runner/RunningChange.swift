import ClearingModel
import Faults
import LocalCluster
import SuanpanClient
import Synchronization
import Text

/// A step that adds, decommissions or rebalances nodes. It has a task of its own, so faults go on meanwhile.
struct RunningChange {
    /// What the task has seen.
    struct State {
        /// The nodes that it adds. `nil` = the cluster has not taken the change yet.
        var added: [TopologyNode]?
        var progress: GrowthProgress?
        /// When the moves last came further.
        var advanced = Clocks.monotonic()
        /// When it ended, with the number of replicas that have moved.
        var end: (moment: MonotonicTime, moved: Result<Int, any Error>)?
    }

    private final class Shared: Sendable {
        let state = Mutex(State())
    }

    var record: RunRecord.Fault
    /// When its moves ended, or when it was given up.
    var end: MonotonicTime?
    /// It has ended, has failed, or was given up.
    var isOver = false
    private let shared = Shared()
    private let task: Task<Void, Never>

    /// `nil` if the step is a fault.
    ///
    /// - Parameter step: it must name its nodes (`Fault.fixed`).
    init?(_ step: Scenario.Step, _ status: ClusterStatus, in workspace: Workspace, _ clock: RunClock) {
        let nodes = step.fault.fixedNodes(of: status.nodes.map(\.id))
        let change: MapChange
        let text: String
        switch step.fault {
        case .addNode(let cities, let rebalance):
            change = .add(cities.map { NewNode(city: $0) }, rebalance: rebalance)
            text = "addition of \(cities.count.counted(rebalance ? "node" : "spare node"))"
        case .decommission:
            change = .decommission(nodes.map { NodeID($0) })
            text = "decommission of \(nodes.map { NodeID($0) }.named)"
        case .rebalance: (change, text) = (.rebalance(true), "rebalance")
        default: return nil
        }
        record = RunRecord.Fault(
            number: step.number, kind: step.fault.kind, text: text, mechanism: "cluster map", nodes: nodes,
            begin: clock.now)
        task = Task { [shared] in
            let moved: Result<Int, any Error>
            do { moved = .success(try await Self.carryOut(change, in: workspace, shared)) } catch {
                moved = .failure(error)
            }
            shared.state.withLock { $0.end = (Clocks.monotonic(), moved) }
        }
    }

    private static func carryOut(_ change: MapChange, in workspace: Workspace, _ shared: Shared) async throws -> Int {
        let editor = try MapEditor(workspace)
        let plan = try await editor.begin(change)
        shared.state.withLock { $0.added = plan.added }
        var best = 0.0
        let after = try await editor.watch(plan) { progress in
            shared.state.withLock { state in
                if progress.movesLeft != state.progress?.movesLeft || progress.share > best {
                    (best, state.advanced) = (progress.share, Clocks.monotonic())
                }
                state.progress = progress
            }
        }
        return after.map.topology.placements.reduce(0) { sum, placement in
            sum + placement.nodes.count { !plan.before.wanted(placement.shard).contains($0) }
        }
    }

    var state: State { shared.state.withLock { $0 } }

    /// Ends the wait. The cluster goes on with the moves.
    func cancel() async {
        task.cancel()
        await task.value
    }
}
