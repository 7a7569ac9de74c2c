import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkload

/// What the cluster has done in the last ten minutes, for the charts of the console. It is only in memory.
///
/// Nodes count from their start. So each poll is compared with the one before it:
///
///     polls ──▶ slots of two seconds, failovers, faults ──▶ charts
package struct ConsoleHistory: Sendable {
    /// What happened in two seconds.
    struct Slot: Sendable {
        fileprivate let number: UInt64
        /// The last poll at it. All times of the history are seconds of the monotonic clock.
        fileprivate(set) var time = 0.0
        fileprivate var seconds = 0.0
        fileprivate var accepted: UInt64 = 0
        fileprivate(set) var commits = LatencyHistogram(limits: [], counts: [])
        fileprivate(set) var syncs = LatencyHistogram(limits: [], counts: [])
        /// The most payments that waited for their decision.
        fileprivate(set) var queued = 0

        var acceptedPerSecond: Double? { seconds > 0 ? Double(accepted) / seconds : nil }
    }

    struct PastFault: Sendable {
        let number: Int
        let text: String
        let begin: Double
        /// When the fault ended; `nil` = it is still active.
        fileprivate(set) var end: Double?
    }

    /// How much time the history covers, in seconds.
    static let length = 600.0
    private static let nanosecondsInSlot: UInt64 = 2_000_000_000

    private(set) var slots: [Slot] = []
    /// The longest failover of each second, in milliseconds. An average would hide one of 40 ms.
    private(set) var failovers: [Double: Double] = [:]
    private(set) var faults: [PastFault] = []
    /// The seconds that loads have measured.
    private(set) var loads: [(time: Double, second: LoadInterval)] = []
    /// From 0 to 1, for the time since the point before.
    private(set) var uptimes: [(time: Double, share: Double)] = []
    /// The last status of each node.
    private var lastStatus: [NodeID: ClusterStatus.Node] = [:]
    /// For each shard, the term whose failover time is known.
    private var failoverTerms: [ShardID: UInt64] = [:]

    package init() {}

    /// Accepted payments per second; `nil` = not known yet. A mean over two slots, because the last one may be short.
    var acceptedPerSecond: Double? {
        let recent = slots.suffix(2)
        let seconds = recent.map(\.seconds).reduce(0, +)
        return seconds > 0 ? Double(recent.map(\.accepted).reduce(0, +)) / seconds : nil
    }

    package mutating func add(_ snapshot: ClusterSnapshot) {
        let now = Double(snapshot.time) / 1e9
        let last = slots.last
        let number = snapshot.time / Self.nanosecondsInSlot
        var slot = last?.number == number ? slots.removeLast() : Slot(number: number)
        slot.seconds += now - (last?.time ?? now)
        slot.time = now
        slot.queued = max(slot.queued, snapshot.status.nodes.reduce(0) { $0 + ($1.speed?.queued ?? 0) })
        for node in snapshot.status.nodes { count(node, in: &slot) }
        lastStatus = lastStatus.filter { id, _ in snapshot.status.nodes.contains { $0.id == id } }
        slots.append(slot)
        // Nobody knows the time of a failover that had ended before the first poll.
        noteFailovers(snapshot.status, at: now, isFirst: last == nil)
        noteFaults(snapshot.faults, at: now)
        forget(before: now - Self.length)
    }

    mutating func add(uptime: Double, at time: Double) { uptimes.append((time, uptime)) }
    mutating func add(_ second: LoadInterval, at time: Double) { loads.append((time, second)) }

    private mutating func count(_ node: ClusterStatus.Node, in slot: inout Slot) {
        guard let accepted = node.accepted else { return }
        if let earlier = lastStatus[node.id], let before = earlier.accepted {
            // A node that has started again counts from 0.
            slot.accepted += accepted < before ? accepted : accepted - before
            if let speed = node.speed, let old = earlier.speed {
                slot.commits.add(speed.commits, since: old.commits)
                slot.syncs.add(speed.syncs, since: old.syncs)
            }
        }
        lastStatus[node.id] = node
    }

    private mutating func noteFailovers(_ status: ClusterStatus, at now: Double, isFirst: Bool) {
        for group in status.groups {
            guard let milliseconds = group.failoverMs, failoverTerms[group.id] != group.term else { continue }
            failoverTerms[group.id] = group.term
            let second = now.rounded(.down)
            if !isFirst { failovers[second] = max(failovers[second] ?? 0, milliseconds) }
        }
    }

    private mutating func noteFaults(_ active: [ActiveFault], at now: Double) {
        for index in faults.indices where faults[index].end == nil {
            let number = faults[index].number
            if !active.contains(where: { $0.number == number }) { faults[index].end = now }
        }
        let known = faults.filter { $0.end == nil }.map(\.number)
        for fault in active where !known.contains(fault.number) {
            let age = Date().timeIntervalSince1970 - Double(fault.since.rawValue) / 1e6
            faults.append(PastFault(number: fault.number, text: fault.text, begin: now - max(age, 0), end: nil))
        }
    }

    private mutating func forget(before time: Double) {
        slots.removeAll { $0.time < time }
        loads.removeAll { $0.time < time }
        uptimes.removeAll { $0.time < time }
        failovers = failovers.filter { $0.key >= time }
        faults.removeAll { fault in fault.end.map { $0 < time } ?? false }
    }
}
