import ClearingModel
import Experiments
import Foundation
import LocalCluster
import SuanpanClient
import Synchronization

/// Polls the status of the nodes ten times a second. It has its own thread, because an unresponsive node takes 300 ms.
final class ClusterSampler: Sendable {
    struct Sample: Sendable {
        /// When the first node was polled, in seconds from the beginning of the load.
        var time: Double
        var status: ClusterStatus
    }

    private struct State {
        var last: Sample
        var nodes = RunSpans()
        var leaders = RunSpans()
        /// Their machines have no power.
        var poweredOff: Set<UInt32> = []
    }

    private let state: Mutex<State>
    private let isDone = Atomic<Bool>(false)
    private let hasEnded = Atomic<Bool>(false)

    init(_ workspace: Workspace, _ topology: ClusterTopology, _ clock: RunClock) throws {
        let first = try Self.sample(workspace, topology, clock)
        state = Mutex(State(last: first))
        see(first)
        Thread.detachNewThread { [self] in
            while !isDone.load(ordering: .relaxed) {
                let begin = Clocks.monotonic()
                if let sample = try? Self.sample(workspace, topology, clock) { see(sample) }
                let spent = Int((Clocks.monotonic() - begin).milliseconds)
                Deadline.pause(milliseconds: max(5, 100 - spent))
            }
            hasEnded.store(true, ordering: .releasing)
        }
    }

    private static func sample(
        _ workspace: Workspace, _ topology: ClusterTopology, _ clock: RunClock
    ) throws -> Sample {
        let time = clock.now
        return Sample(time: time, status: .take(state: try workspace.state(), topology: topology))
    }

    private func see(_ sample: Sample) {
        state.withLock { state in
            for node in sample.status.nodes {
                state.nodes.see(node.id, Self.word(node, sample.status, state.poweredOff), at: sample.time)
            }
            for shard in sample.status.shards {
                state.leaders.see(UInt32(shard.id), shard.leader.map { "\($0)" } ?? "none", at: sample.time)
            }
            state.last = sample
        }
    }

    /// The state of a node, as `RunRecord.Span` has it.
    private static func word(_ node: ClusterStatus.Node, _ status: ClusterStatus, _ poweredOff: Set<UInt32>) -> String {
        switch node.state {
        case .running: status.areBack([node.id]) ? "up" : "catching up"
        case .starting: "catching up"
        case .paused: poweredOff.contains(node.id) ? "down" : "paused"
        case .unresponsive: "paused"
        case .stopped: "down"
        }
    }

    /// The newest sample.
    var last: Sample { state.withLock { $0.last } }

    var spans: (nodes: [RunRecord.Span], leaders: [RunRecord.Span]) {
        state.withLock { ($0.nodes.all, $0.leaders.all) }
    }

    /// A paused process models a machine without power.
    func powerOff(_ nodes: [UInt32]) { state.withLock { $0.poweredOff.formUnion(nodes) } }
    func powerOn(_ nodes: [UInt32]) { state.withLock { $0.poweredOff.subtract(nodes) } }

    func stop() {
        isDone.store(true, ordering: .relaxed)
        while !hasEnded.load(ordering: .acquiring) { Deadline.pause(milliseconds: 5) }
    }
}
