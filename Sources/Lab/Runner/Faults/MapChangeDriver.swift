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
final class MapChangeDriver: FaultDriver {
    /// How many seconds the moves may make no progress.
    private static let stallLimit: Double = 2 * Run.timeout

    /// What the task has seen.
    private struct State {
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

    private(set) var record: RunRecord.Fault
    private var isOver: Bool = false { didSet { run.moves -= 1 } }
    var claimedNodes: [NodeID] { record.nodes }
    private let run: RunContext
    private let shared = Shared()
    private let task: Task<Void, Never>
    /// When the workloads have last read the nodes that are leaving.
    private var saved: Double = -.infinity

    init(_ step: Scenario.Step, _ status: ClusterStatus, _ run: RunContext) {
        self.run = run
        run.moves += 1
        let workspace = run.testbed.workspace
        let nodes = step.fault.fixedNodes(of: status.nodes.map(\.id))
        let (change, text): (MapChange?, String) =
            switch step.fault {
            case .addNode(let cities, let rebalance):
                (
                    .add(cities.map { NewNode(city: $0) }, rebalance: rebalance),
                    "addition of \(cities.count.counted(rebalance ? "node" : "spare node"))"
                )
            case .decommission: (.decommission(nodes), "decommissioning of \(nodes.named)")
            case .recover(let fromBackup): (nil, "recovery from the \(fromBackup ? "backup" : "remaining replicas")")
            default: (step.fault == .upgrade ? .upgrade : .rebalance(true), step.fault.kind.noun)
            }
        let backup: String? = step.fault == .recover(fromBackup: true) ? workspace.runBackup : nil
        record = RunRecord.Fault(
            number: step.number, kind: step.fault.kind, text: text, mechanism: "cluster map", nodes: nodes,
            begin: run.clock.now)
        let work: @Sendable (Shared) async throws -> Int = { shared in
            guard let change else { return try await Self.recover(workspace, from: backup, shared) }
            return try await Self.carryOut(change, workspace, shared)
        }
        task = Task { [shared] in
            let moved: Result<Int, any Error> = await Result { try await work(shared) }
            shared.state.withLock { $0.end = (Clocks.monotonic(), moved) }
        }
    }

    /// The step ends by itself.
    func end() -> FaultEvent? { nil }
    /// This ends only the wait. The cluster continues the moves.
    func cancel() { task.cancel() }
    func awaitCancellation() async { await task.value }

    func watch(_ sample: ClusterSampler.Sample, claimed: [NodeID]) async -> FaultEvent? {
        guard !isOver else { return nil }
        let (clock, state): (any RunClock, State) = (run.clock, shared.state.withLock { $0 })
        // Nobody knows when a leaving node is dropped.
        if record.kind == .decommission, clock.now > saved + 1 {
            saved = clock.now
            await run.save(record.nodes, sample.status)
        }
        for node in state.added ?? [] where !run.record.nodes.contains(where: { $0.id == node.id }) {
            var new = RunRecord.Node(id: node.id, city: node.city)
            new.joined = record.begin
            run.record.nodes.append(new)
            record.nodes.append(new.id)
            await run.save([new.id], sample.status)
        }
        switch state.end {
        case (let moment, .success(let moved))?: return succeed(at: clock.seconds(at: moment), moved: moved)
        case (_, .failure(let error))? where state.added == nil:
            (isOver, record.failure) = (true, "\(error)")
            return .refused
        case (_, .failure(let error))?: return fail("did not finish: \(error)")
        case nil
        where clock.now - max(clock.seconds(at: max(state.advanced, clock.start)), clock.resumed) > Self.stallLimit:
            cancel()
            await awaitCancellation()
            let why: String = state.progress?.text ?? "the directory does not reply"
            return fail("made no progress for \(Int(Self.stallLimit)) s: \(why)")
        case nil: return nil
        }
    }

    private func succeed(at time: Double, moved: Int) -> FaultEvent {
        (isOver, record.end, record.caughtUp) = (true, time, time)
        if !record.nodes.isEmpty {
            record.evidence.append("\(record.nodes.named) \(record.kind == .addNode ? "joined" : "left")")
        }
        if record.kind == .recover { record.evidence.append("a new epoch began, and its difference was settled") }
        if record.kind == .upgrade { record.evidence.append("the new version is active") }
        if moved > 0 { record.evidence.append("\(moved.counted("replica")) moved") }
        for (index, node) in run.record.nodes.enumerated() where record.kind == .decommission {
            if record.nodes.contains(node.id) { run.record.nodes[index].left = time }
        }
        return .recovered(notBefore: 0)
    }

    private func fail(_ what: String) -> FaultEvent {
        isOver = true
        record.evidence.append("map changed")
        if !run.record.scenario.mayStop { run.record.failures.append("fault \(record.number) \(what)") }
        return .failed("fault \(record.number) did not finish")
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
}
