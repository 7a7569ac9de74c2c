import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload
import Synchronization

/// The history of the nodes and leaders, from polls of their status.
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

    func see(_ sample: Sample, at now: Double) {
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

    /// - Parameter gaps: the times in which the load got no decisions.
    func addHistory(to record: inout RunRecord, gaps: [DecisionGap]) {
        let seen: State = state.withLock { $0 }
        (record.nodeSpans, record.leaderSpans) = (seen.nodes.all, seen.leaders.all)
        (record.leaderships, record.payeeWaits) = (seen.leaderships.timed(by: gaps), seen.payees.all)
    }

    /// A paused process models a machine without power.
    func powerOff(_ nodes: [NodeID]) { state.withLock { $0.poweredOff.formUnion(nodes) } }
    func powerOn(_ nodes: [NodeID]) { state.withLock { $0.poweredOff.subtract(nodes) } }
}
