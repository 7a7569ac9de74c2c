import SuanpanClearingModel
import SuanpanReports
import SuanpanWorkload

/// What the console has seen, and the parts of the page that show it.
package struct ConsoleState: Sendable {
    /// In nanoseconds. After a longer time without a poll, nobody knows when the changes happened.
    private static let longestGap: UInt64 = 15_000_000_000

    package var sample = PaymentSample()
    /// The load that the console sends; `nil` = none.
    var load: LoadPlan.Step?
    var events = EventList()
    private var snapshot: ClusterSnapshot?
    /// Why the last poll failed; `nil` = it did not.
    private var error: String?
    private var lastSeconds: [LoadInterval] = []
    private var history = ConsoleHistory()
    private var traffic = Traffic()
    private var clearing: ClearingSnapshot?
    /// Why the last poll of the settlement windows failed; `nil` = it did not.
    private var clearingError: String?

    package init() {}

    package mutating func update(_ snapshot: ClusterSnapshot) {
        if let last = self.snapshot, snapshot.time > last.time + Self.longestGap {
            self.snapshot = nil
            history = ConsoleHistory()
            clearing = nil
        }
        events.compare(snapshot, with: self.snapshot)
        // What the first poll finds may be of a load that has ended long ago.
        for second in snapshot.load where self.snapshot != nil && !lastSeconds.contains(second) {
            traffic.add(second, at: Double(snapshot.time) / 1e9)
            history.add(second, at: Double(snapshot.time) / 1e9)
        }
        if !snapshot.load.isEmpty { lastSeconds = snapshot.load }
        self.snapshot = snapshot
        error = nil
        history.add(snapshot)
    }

    /// - Parameter time: in nanoseconds of the monotonic clock.
    package mutating func update(_ meters: [NodeID: NodeMeters], time: UInt64) {
        traffic.add(meters, gateways: snapshot?.status.gateways ?? [], at: Double(time) / 1e9)
        if let snapshot, let uptime = traffic.lastUptime(snapshot.status) {
            history.add(uptime: uptime, at: Double(time) / 1e9)
        }
    }

    /// If the console could not poll the windows, the page says why, and shows in grey what it knew before.
    package mutating func update(_ clearing: Result<ClearingSnapshot, any Error>) {
        switch clearing {
        case .success(let snapshot):
            events.compare(snapshot, with: self.clearing)
            self.clearing = snapshot
            clearingError = nil
        case .failure(let error): clearingError = error.shown
        }
    }

    /// The console could not poll the cluster. What it saw before stays on the page, in grey.
    package mutating func fail(_ error: String) { self.error = error }

    /// The content of each part of the page. The names are the ids of its elements.
    package func sections(isReadOnly: Bool) -> [(name: String, markup: Markup)] {
        let names = clearing?.names ?? [:]
        // The end of the path tells the consoles of two clusters apart.
        let place = snapshot?.workspace.root.split(separator: "/").suffix(2).joined(separator: "/")
        return [
            (name: "workspace", markup: "<span>\(place ?? "")</span>"),
            (name: "health", markup: top),
            (name: "controls", markup: isReadOnly ? "" : LoadButtons(running: load).markup),
            (name: "settling", markup: isReadOnly ? "" : clearing?.buttons ?? ""),
            (name: "faults", markup: FaultBar(faults: snapshot?.faults ?? [], isReadOnly: isReadOnly).markup),
            (name: "payments", markup: draw(isStale: isStopped) { _ in sample.payments(names) }),
            (name: "rejections", markup: draw(isStale: isStopped) { _ in traffic.rejections }),
            (name: "banks", markup: draw(isStale: isStopped) { _ in sample.banks(names, isReadOnly: isReadOnly) }),
            (name: "events", markup: events.markup),
            (name: "map", markup: draw { MapDrawing($0, isReadOnly: isReadOnly).markup }),
            (name: "nodes", markup: draw { traffic.nodes($0.status) }),
            (name: "moves", markup: draw { MovePanel(status: $0.status, isReadOnly: isReadOnly).markup }),
            (name: "shards", markup: draw { ShardTable(status: $0.status).markup }),
            (name: "charts", markup: draw { _ in history.markup }),
            (name: "internals", markup: draw { _ in history.internals }),
            (name: "clearing", markup: windows),
        ]
    }

    /// Whether no shard decides payments. Then all that the page knows of payments, banks and positions is old.
    private var isStopped: Bool {
        guard let status = snapshot?.status else { return false }
        return status.shards.allSatisfy { $0.leader == nil || status.blockedShards.contains($0.id) }
    }

    private func draw(isStale: Bool = false, _ part: (ClusterSnapshot) -> Markup) -> Markup {
        guard let snapshot else { return "" }
        return error == nil && !isStale ? part(snapshot) : "<div class='old'>\(part(snapshot))</div>"
    }

    private var windows: Markup {
        let known = clearing?.markup ?? ""
        guard let clearingError else {
            return isStopped || error != nil ? "<div class='old'>\n\(known)</div>\n" : known
        }
        return "<p>\(clearingError)</p>\n<div class='old'>\n\(known)</div>\n"
    }

    private var top: Markup {
        if let error { return Gauge(name: "Cluster", value: "unknown", mark: .bad, facts: ["\(error)"]).markup }
        guard let snapshot else { return "<p class='soft'>Querying the nodes…</p>" }
        return HealthPanel(
            snapshot: snapshot, rate: history.acceptedPerSecond, uptime: traffic.uptime(snapshot.status)
        ).markup
    }
}
