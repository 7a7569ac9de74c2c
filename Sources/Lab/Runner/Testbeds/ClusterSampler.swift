import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFiles
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkspace
import Synchronization

/// Polls the status of the nodes. It needs a task of its own, because an unresponsive node takes 300 ms.
final class ClusterSampler: Sendable {
    struct Sample: Sendable {
        /// When the first node was polled.
        var time: Double
        var status: ClusterStatus
    }

    private struct State {
        var last: Sample
        var nodes = RunSpans<NodeID>()
        var leaders = RunSpans<ShardID>()
        var leaderships = Leaderships()
        var payees = PayeeWaits()
        /// The nodes whose machines a fault has powered off.
        var poweredOff: Set<NodeID> = []
    }

    private let state: Mutex<State>

    /// - Parameter first: the status before the measurement.
    init(_ first: ClusterStatus) {
        let sample = Sample(time: 0, status: first)
        state = Mutex(State(last: sample))
        see(sample, at: 0)
    }

    /// Runs until it is cancelled.
    func run(every interval: Duration, _ testbed: Testbed, _ clock: RunClock) async {
        var topology = testbed.topology
        var text = String?.none
        _ = try? await waitUntil(every: interval, for: .seconds(Int32.max)) {
            // The file follows the map. It is too slow to parse it each time.
            let now = FileStore.read(testbed.workspace.topologyFile)
            if now != text {
                topology = (try? testbed.workspace.topology()) ?? topology
                text = now
            }
            let time = clock.now
            if let status = try? await testbed.workspace.survey(topology) {
                see(Sample(time: time, status: status), at: clock.now)
            }
            return false
        }
    }

    private func see(_ sample: Sample, at now: Double) {
        state.withLock { state in
            for node in sample.status.nodes {
                state.nodes.see(node.id, Self.word(node, sample.status, state.poweredOff), at: sample.time)
            }
            for shard in sample.status.shards {
                state.leaders.see(shard.id, shard.leader.map { "\($0)" } ?? "none", at: sample.time)
                state.leaderships.see(shard, during: sample.time...now)
                guard shard.leader != nil, let windows = shard.windows else { continue }
                state.payees.see(shard.id, applied: shard.applied, windows, at: sample.time)
            }
            state.last = sample
        }
    }

    /// The state of a node, as `RunRecord.Span` has it.
    private static func word(_ node: ClusterStatus.Node, _ status: ClusterStatus, _ poweredOff: Set<NodeID>) -> String {
        switch node.state {
        case .running: status.areBack([node.id]) ? "up" : "catching up"
        case .slow: "up"
        case .starting: "catching up"
        case .paused: poweredOff.contains(node.id) ? "down" : "paused"
        case .unresponsive: "paused"
        case .stopped: "down"
        }
    }

    /// The newest sample.
    var last: Sample { state.withLock { $0.last } }

    var spans: (nodes: [RunRecord.Span<NodeID>], leaders: [RunRecord.Span<ShardID>]) {
        state.withLock { ($0.nodes.all, $0.leaders.all) }
    }

    var leaderships: Leaderships { state.withLock { $0.leaderships } }
    var payeeWaits: [RunRecord.Span<ShardID>] { state.withLock { $0.payees.all } }

    /// A paused process models a machine without power.
    func powerOff(_ nodes: [NodeID]) { state.withLock { $0.poweredOff.formUnion(nodes) } }
    func powerOn(_ nodes: [NodeID]) { state.withLock { $0.poweredOff.subtract(nodes) } }
}
