import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace
import Synchronization

/// A step that adds, decommissions or rebalances nodes, or performs a disaster recovery. It has its own task, so that
/// faults can begin and end meanwhile.
struct RunningChange {
    /// What the task has seen.
    struct State {
        /// The nodes that the step adds. `nil` = the cluster has not taken the change yet.
        var added: [TopologyNode]?
        var progress: GrowthProgress?
        /// When the moves last made progress.
        var advanced = Clocks.monotonic()
        /// When the step ended, with the number of replicas that have moved.
        var end: (moment: MonotonicTime, moved: Result<Int, any Error>)?
    }

    private final class Shared: Sendable {
        let state = Mutex(State())
    }

    var record: RunRecord.Fault
    /// Whether the step has ended, has failed, or was given up.
    var isOver = false
    private let shared = Shared()
    private let task: Task<Void, Never>

    /// `nil` if the step is a fault.
    ///
    /// - Parameter step: it must name its nodes (`Fault.fixed`).
    init?(_ step: Scenario.Step, _ status: ClusterStatus, in testbed: Testbed, _ clock: RunClock) {
        let workspace = testbed.workspace
        let nodes = step.fault.fixedNodes(of: status.nodes.map(\.id))
        let work: @Sendable (Shared) async throws -> Int
        let text: String
        switch step.fault {
        case .addNode(let cities, let rebalance):
            work = {
                try await Self.carryOut(.add(cities.map { NewNode(city: $0) }, rebalance: rebalance), workspace, $0)
            }
            text = "addition of \(cities.count.counted(rebalance ? "node" : "spare node"))"
        case .decommission:
            work = { try await Self.carryOut(.decommission(nodes), workspace, $0) }
            text = "decommissioning of \(nodes.named)"
        case .rebalance:
            work = { try await Self.carryOut(.rebalance(true), workspace, $0) }
            text = step.fault.kind.noun
        case .upgrade:
            work = { try await Self.carryOut(.upgrade, workspace, $0) }
            text = step.fault.kind.noun
        case .recover(let fromBackup):
            work = { try await Self.recover(workspace, from: fromBackup ? testbed.backup : nil, $0) }
            text = "recovery from the \(fromBackup ? "backup" : "remaining replicas")"
        default: return nil
        }
        record = RunRecord.Fault(
            number: step.number, kind: step.fault.kind, text: text, mechanism: "cluster map", nodes: nodes,
            begin: clock.now)
        task = Task { [shared] in
            let moved: Result<Int, any Error>
            do { moved = .success(try await work(shared)) } catch {
                moved = .failure(error)
            }
            shared.state.withLock { $0.end = (Clocks.monotonic(), moved) }
        }
    }

    private static func recover(_ workspace: Workspace, from backup: String?, _ shared: Shared) async throws -> Int {
        var recoverer = Recoverer(workspace.admin)
        recoverer.backup = backup
        recoverer.skipsBackup = backup == nil
        let plan = try await recoverer.run { _ in shared.state.withLock { $0.added = [] } }
        guard plan != nil else { throw Failure(.experiment, "every shard has a leader: there is nothing to recover") }
        var settler = Settler(workspace.admin)
        settler.confirms = { _ in true }
        _ = try await settler.run(follows: false) { _, _ in }
        return 0
    }

    private static func carryOut(_ change: MapChange, _ workspace: Workspace, _ shared: Shared) async throws -> Int {
        let editor = try MapEditor(workspace.admin)
        let plan = try await editor.begin(change)
        if change == .upgrade, plan.before.activeVersion == plan.preview.end.requiredVersion {
            throw Failure(.experiment, "no node knows a newer version: there is nothing to upgrade")
        }
        shared.state.withLock { $0.added = plan.added }
        var best = 0.0
        let after = try await editor.watch(plan) { progress in
            shared.state.withLock { state in
                if progress.movesLeft != state.progress?.movesLeft || progress.share > best {
                    best = progress.share
                    state.advanced = Clocks.monotonic()
                }
                state.progress = progress
            }
        }
        return after.map.topology.placements.reduce(0) { sum, placement in
            sum + placement.nodes.count { !plan.before.wanted(placement.shard).contains($0) }
        }
    }

    var state: State { shared.state.withLock { $0 } }

    /// Ends the wait. The cluster continues the moves.
    func cancel() async {
        task.cancel()
        await task.value
    }
}
