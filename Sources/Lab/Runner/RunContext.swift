import SuanpanAdmin
import SuanpanClearingModel
import SuanpanVerdicts

/// The state that a `Run` shares with its faults' drivers. One task uses it.
final class RunContext {
    let experiment: Experiment
    let load: any MainLoad
    let workloads: Workloads
    let clock: any RunClock
    let sampler: ClusterSampler
    var record: RunRecord
    /// The number of steps that move replicas now. Their time has a p99 of its own.
    var moves: Int = 0 { didSet { load.withState { $0.section = moves > 0 ? .moves : nil } } }

    var testbed: any Testbed { experiment.testbed }

    /// Starts the load, and returns when its warm-up is over.
    init(_ experiment: Experiment, _ load: any MainLoad, _ workloads: Workloads) async throws {
        (self.experiment, self.load, self.workloads) = (experiment, load, workloads)
        let status: ClusterStatus = try await experiment.testbed.survey()
        record = RunRecord(
            experiment.scenario, nodes: status.nodes.map { .init(id: $0.id, city: $0.city) },
            shards: experiment.testbed.topology.shardCount)
        record.layout = ClusterLayout(experiment.testbed.topology)
        sampler = ClusterSampler(status)
        do { clock = try await load.warmUp() } catch {
            await load.cancel()
            throw error
        }
        record.started = clock.wall.milliseconds
    }

    /// See `Workload.save`.
    func save(_ nodes: [NodeID], _ status: ClusterStatus) async {
        for workload in workloads.all { await workload.save(nodes, status) }
    }
}
