import SuanpanClearingModel
import SuanpanWire

/// Measures how long payees wait, from samples of the shards' progress. A wait counts from the first sample that shows
/// it to the last one, so it may be too short by two intervals.
package struct PayeeWaits: Sendable {
    /// What is waited for. The raw value is that of a `RunRecord.Span`.
    package enum Kind: String, CaseIterable, Sendable {
        /// From the entry that closes a credit batch until its shard has the confirmation.
        case credits
        /// From the cut-off of a window until a shard has closed it.
        case window
    }

    /// Numbered things that begin in order, and end in order.
    private struct Queue {
        /// For each sample with things that still wait: the newest one that had begun.
        var begun: [(through: UInt64, at: Double)] = []
        var waits: [(begin: Double, end: Double)] = []

        mutating func see(newest: UInt64, oldestWaiting: UInt64, at time: Double) {
            // A disaster recovery may take the numbers back.
            begun.removeAll { $0.through > newest }
            if begun.last?.through != newest { begun.append((newest, time)) }
            begun.removeAll { $0.through < oldestWaiting }
            guard let begin = begun.first?.at, begin < time else { return }
            if waits.last?.begin == begin { waits.removeLast() }
            // Short waits are many, and matter only if there is no longer one.
            if let last = waits.last, min(last.end - last.begin, time - begin) < 1 {
                guard time - begin > last.end - last.begin else { return }
                waits.removeLast()
            }
            waits.append((begin, time))
        }
    }

    private var queues: [ShardID: [Kind: Queue]] = [:]

    package init() {}

    /// - Parameters:
    ///   - applied: the last entry that the shard's leader has applied.
    ///   - time: seconds from the beginning of the load. It never goes back.
    package mutating func see(_ shard: ShardID, applied: UInt64, _ windows: NodeStatus.Windows, at time: Double) {
        queues[shard, default: [:]][.credits, default: Queue()].see(
            newest: applied, oldestWaiting: windows.unconfirmedFrom ?? .max, at: time)
        queues[shard, default: [:]][.window, default: Queue()].see(
            newest: UInt64(max(windows.open, 1) - 1), oldestWaiting: UInt64(windows.closed) + 1, at: time)
    }

    /// The longest wait of each shard and kind, and all waits of a second or more.
    package var all: [RunRecord.Span<ShardID>] {
        queues.keys.sorted().flatMap { shard in
            Kind.allCases.flatMap { kind in
                (queues[shard]?[kind]?.waits ?? []).map {
                    RunRecord.Span(of: shard, value: kind.rawValue, begin: $0.begin, end: $0.end)
                }
            }
        }
    }
}

extension RunRecord {
    /// The longest wait of this kind, in seconds; `nil` = the run has seen none.
    ///
    /// - Parameter excused: times that do not count. They may overlap.
    func longestWait(
        for kind: PayeeWaits.Kind, without excused: [Span<ShardID>] = []
    ) -> (shard: ShardID, seconds: Double)? {
        (payeeWaits ?? []).filter { $0.value == kind.rawValue }.map { wait in
            (shard: wait.of, seconds: excused.secondsOutside(from: wait.begin, to: wait.end))
        }.max { $0.seconds < $1.seconds }
    }
}
