import SuanpanAdmin
import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// The cities, their nodes, and the links between them, as a drawing. A click on a part of it opens the dialog with the
/// faults that fit.
struct MapDrawing {
    /// If there are more shards, a node has their number instead of squares.
    private static let mostSquares = 24
    private static let columns = 7
    /// The distance from one square to the next.
    private static let pitch = 9.0

    let snapshot: ClusterSnapshot
    let isReadOnly: Bool
    /// The links with an injected partition.
    let cut: Set<[NodeID]>
    let layout: MapLayout
    /// The Raft groups, keyed by the node that leads them; 0 = no leader.
    private let groups: [NodeID: [ClusterStatus.Group]]
    private let hasSquares: Bool

    init(_ snapshot: ClusterSnapshot, isReadOnly: Bool) {
        self.snapshot = snapshot
        self.isReadOnly = isReadOnly
        cut = snapshot.faults.partitionedLinks
        groups = Dictionary(grouping: snapshot.status.groups) { $0.leader ?? .zero }
        hasSquares = snapshot.status.shards.count <= Self.mostSquares
        // One node may lead all shards.
        let rows = hasSquares ? (snapshot.status.groups.count + Self.columns - 1) / Self.columns : 1
        layout = MapLayout(snapshot.status.nodes, roomBelow: 28 + Double(rows) * Self.pitch)
    }

    var markup: Markup {
        let cities = layout.cities.map(region)
        return """
            <svg class='map' viewBox='0 0 \(layout.size.x) \(layout.size.y)' role='group' aria-label='Cities and nodes'>
            \(cities)\(cityLinks)</svg>
            \(hint)
            """
    }

    /// What makes a part of the drawing a button.
    ///
    /// - Parameters:
    ///   - attribute: `data-target` or `data-link`.
    ///   - name: the fault's target, for the dialog.
    func button(_ attribute: Markup, _ target: String, name: String) -> Markup {
        isReadOnly ? "" : " \(attribute)='\(target)' data-name='\(name)' role='button' tabindex='0'"
    }

    private func region(of city: MapLayout.City) -> Markup {
        let labels = city.labels.map { label(of: $0.nodes, at: city.corner + $0.offset) }
        let circles = city.nodes.map { circle(of: $0, at: city.position(of: $0.id)) }
        return """
            <g class='city' data-key='city \(city.name)'\(button("data-target", "city:\(city.name)", name: city.name))>\
            \(title(of: city.name, city.nodes))\
            <rect x='\(city.corner.x)' y='\(city.corner.y)' width='\(city.size.x)' height='\(city.size.y)' rx='14'/>\
            <text x='\(city.middle.x)' y='\(city.corner.y + 23)'>\(city.name.shortened(to: Int(city.size.x / 8)))\
            </text></g>
            \(labels)\(partitions(in: city))\(circles)
            """
    }

    /// The name of the data centre with these nodes.
    private func label(of nodes: [ClusterStatus.Node], at position: MapLayout.Point) -> Markup {
        let name = nodes[0].dataCentre
        return """
            <g class='centre' data-key='centre \(name)'\(button("data-target", "data-centre:\(name)", name: name))>\
            \(title(of: name, nodes))<text x='\(position.x)' y='\(position.y)'>\(name.shortened(to: 13))</text></g>

            """
    }

    private func title(of site: String, _ nodes: [ClusterStatus.Node]) -> Markup {
        let running = nodes.count { $0.state == .running }
        return "<title>\(site): \(running) of \(nodes.count) nodes running</title>"
    }

    // MARK: - Nodes

    private func circle(of node: ClusterStatus.Node, at position: MapLayout.Point) -> Markup {
        let problem = problem(of: node)
        let change = change(of: node)
        let led = groups[node.id] ?? []
        let task = led.isEmpty ? "leads no shard" : "leads \(led.named)"
        let name = "node \(node.id)"
        let look = problem != nil ? " degraded" : change != nil ? " changing" : ""
        let cssClass = node.state.rawValue + (node.state == .running ? look : "")
        // The shape shows the state too, for people who do not see the colour.
        let corner = node.state == .paused ? 5.0 : MapLayout.radius
        let button = button("data-target", "\(node.id)", name: name)
        let slash: Markup = node.state == .stopped ? "<line x1='-12' y1='12' x2='12' y2='-12'/>" : ""
        return """
            <g class='node \(cssClass)' data-key='\(name)'\(button) \
            transform='translate(\(position.x) \(position.y))'>\
            <title>\(name) in \(node.dataCentre): \(problem ?? change ?? "running"), \(task)</title>\
            <rect class='disc' x='-17' y='-17' width='34' height='34' rx='\(corner)'/>\(slash)\
            <text class='digits' y='5'>\(node.id.description)</text>\
            \(hasSquares ? squares(led) : number(led))\(caption(problem ?? change, below: led))</g>

            """
    }

    private func squares(_ led: [ClusterStatus.Group]) -> Markup {
        let width = Double(min(led.count, Self.columns)) * Self.pitch - 2
        let squares = led.enumerated().map { number, group -> Markup in
            let (row, column) = number.quotientAndRemainder(dividingBy: Self.columns)
            let x = Double(column) * Self.pitch - width / 2
            let y = MapLayout.radius + 8 + Double(row) * Self.pitch
            let cssClass = group.id == .directory ? "shard directory" : "shard"
            return """
                <rect class='\(cssClass)' x='\(x)' y='\(y)' width='7' height='7'>\
                <title>\([group].named)</title></rect>
                """
        }
        return "\(squares)"
    }

    private func number(_ led: [ClusterStatus.Group]) -> Markup {
        let count = led.count { $0.id != .directory }
        return count == 0 ? "" : "<text y='34'>\(count.counted("shard"))</text>"
    }

    private func caption(_ problem: String?, below led: [ClusterStatus.Group]) -> Markup {
        guard let problem else { return "" }
        let rows = Double((led.count + Self.columns - 1) / Self.columns)
        let room = hasSquares ? rows * Self.pitch : min(rows, 1) * 13
        return "<text class='problem' y='\(MapLayout.radius + 17 + room)'>\(problem)</text>"
    }

    /// What is planned for a node, in one word; `nil` = nothing.
    private func change(of node: ClusterStatus.Node) -> String? {
        guard let changes = snapshot.status.changes else { return nil }
        if changes.leaving.contains(node.id) { return "leaving" }
        return changes.moves.contains { $0.to == node.id } ? "receiving" : nil
    }

    /// What is wrong with a node, in a few words; `nil` = nothing.
    private func problem(of node: ClusterStatus.Node) -> String? {
        if snapshot.status.changes?.dead.contains(node.id) == true { return "dead" }
        guard node.state == .running else { return node.state.rawValue }
        if isIsolated(node.id) { return "isolated" }
        let faults = snapshot.faults.faults(of: node.id)
        if faults.disk.stalls { return "stalled disk" }
        if !faults.disk.isClear { return "disk fault" }
        if faults.shutsOutClients { return "no clients" }
        if faults.clockMilliseconds != 0 { return "clock skew" }
        if !node.notVoting.isEmpty { return "\(node.notVoting.count) not voting" }
        if let trouble = node.clientTrouble { return trouble == .cutOff ? "no clients" : "slow to clients" }
        if node.slowSyncMs != nil { return "slow disk" }
        if node.lacksRuns != nil { return "lacks runs" }
        return snapshot.status.isBehind(node) ? "catching up" : nil
    }

    // MARK: - Texts

    private var hint: Markup {
        let squares = hasSquares ? "Each square is a shard that the node leads. " : ""
        let clicks = isReadOnly ? "" : "Click on a node, a city or a link to inject a fault."
        let text: Markup = "<p class='soft'>\(squares)\(clicks)</p>"
        guard !isReadOnly, !snapshot.allowsFaults else { return text }
        let advice =
            snapshot.status.isElsewhere == true
            ? "Faults are disabled. To enable them, set 'allowFaults: true' in each node.yaml, and restart the nodes."
            : "Faults of links and disks are disabled. To enable them: suanpan cluster restart all --allow-faults"
        return "\(text)\n<p class='soft' id='gates'>\(snapshot.workspace.markup(advice))</p>"
    }
}
