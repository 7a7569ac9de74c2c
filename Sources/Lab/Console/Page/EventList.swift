import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanReports
import SuanpanText

/// The latest events. The console finds most of them by comparing a poll with the one before it.
struct EventList: Sendable {
    private static let mostEvents = 8

    /// The oldest first.
    private var events: [(time: WallTime, mark: Mark, text: String)] = []
    /// For each group, the last term whose leader is known.
    private var terms: [ShardID: UInt64] = [:]

    private var states: [NodeID: ClusterStatus.NodeState] = [:]

    mutating func add(_ mark: Mark, _ text: String) {
        events = (events + [(Clocks.wall(), mark, text)]).suffix(Self.mostEvents)
    }

    mutating func compare(_ now: ClusterSnapshot, with before: ClusterSnapshot?) {
        // A new leader knows its failover time only when it is ready, so it gets one more poll.
        let led = zip(now.status.groups, (before ?? now).status.groups).filter { group, old in
            group.leader != nil && (group.failoverMs != nil || group.leader == old.leader)
        }.map(\.0)
        defer { for group in led { terms[group.id] = group.term } }
        guard let before else { return states = Dictionary(now.status.nodes.map { ($0.id, $0.state) }) { $1 } }
        let active = now.faults.map(\.number)
        let known = before.faults.map(\.number)
        for fault in now.faults where !known.contains(fault.number) { add(.bad, "injected: \(fault.text)") }
        for fault in before.faults where !active.contains(fault.number) { add(.good, "healed: \(fault.text)") }
        for old in before.status.nodes where !now.status.nodes.contains(where: { $0.id == old.id }) {
            states[old.id] = nil
            add(.soft, "node \(old.id) has left the cluster")
        }
        for node in now.status.nodes where node.state != states[node.id] {
            guard let old = before.status.nodes.first(where: { $0.id == node.id }) else {
                states[node.id] = node.state
                add(.soft, "node \(node.id) is added in \(node.dataCentre)")
                continue
            }
            // On a busy machine, a node may miss a single poll.
            guard node.state != .unresponsive || old.state == .unresponsive else { continue }
            states[node.id] = node.state
            add(node.state == .running ? .good : .bad, "node \(node.id) is \(node.state.rawValue)")
        }
        for (old, gateway) in zip(before.status.gateways ?? [], now.status.gateways ?? [])
        where old.state != gateway.state {
            add(gateway.isRunning ? .good : .bad, "gateway \(gateway.number) is \(gateway.state)")
        }
        // Only a leader knows the members of its shard.
        let moved = zip(before.status.groups, now.status.groups).filter { $0.leader != nil && $1.leader != nil }
        for id in now.status.nodes.map(\.id) {
            let got = moved.filter { !$0.replicas.contains(id) && $1.replicas.contains(id) }.map(\.1)
            if !got.isEmpty { add(.soft, "node \(id) has a new replica of \(got.named)") }
        }
        // A node that has missed a poll may still lead.
        let silent = now.status.nodes.filter { $0.state == .unresponsive }.map(\.id)
        let lost = zip(before.status.groups, now.status.groups).filter { old, group in
            group.leader == nil && old.leader.map { !silent.contains($0) } ?? false
        }
        if !lost.isEmpty { add(.bad, "no leader in \(lost.map(\.1).named)") }
        for node in now.status.nodes {
            let won = led.filter { $0.leader == node.id && $0.term != terms[$0.id] }
            let time = won.compactMap(\.failoverMs).max().map { ", after \(Readable.milliseconds($0))" }
            if !won.isEmpty { add(.good, "node \(node.id) is elected to lead \(won.named)\(time ?? "")") }
        }
    }

    mutating func compare(_ now: ClearingSnapshot, with before: ClearingSnapshot?) {
        guard let newest = before?.windows.first?.id else { return }
        for (id, state) in now.windows.reversed() {
            let old = id > newest ? "open" : before?.windows.first { $0.id == id }?.state ?? state
            if old == "open", state != old { add(.soft, "cut-off of window \(id)") }
            guard state == "settled", old != state else { continue }
            let count = now.totals[id].map { ": " + $0.map(\.debitCount).reduce(0, +).counted("payment") }
            add(.good, "window \(id) is settled\(count ?? "")")
        }
    }

    var markup: Markup {
        guard !events.isEmpty else { return "<p class='soft'>Nothing has happened since the page was opened.</p>\n" }
        let rows = events.reversed().map { time, mark, text -> Markup in
            "<li class='\(mark.rawValue)'><time>\(String(time.timeOfDay.prefix(8)))</time> <p>\(text)</p></li>\n"
        }
        return "<ol>\n\(rows)</ol>\n"
    }
}
