import LocalCluster
import Reports
import Wire

/// The links with an injected partition.
struct PartitionedLinks {
    private let cut: Set<[UInt32]>
    /// The nodes that reach no other node.
    private(set) var isolated: Set<UInt32> = []

    init(_ faults: [ActiveFault], between nodes: [UInt32]) {
        cut = faults.partitionedLinks
        guard !cut.isEmpty else { return }
        let lost = nodes.filter { node in nodes.allSatisfy { $0 == node || isPartitioned(node, $0) } }
        isolated = Set(lost)
    }

    func isPartitioned(_ one: UInt32, _ other: UInt32) -> Bool { cut.contains([one, other]) }
}

extension ClusterMap {
    /// The lines of more cities would hide the texts.
    private static let mostCitiesWithTexts = 6

    /// A line for each two cities, with their round-trip time.
    var cityLinks: [Markup] {
        layout.cities.indices.flatMap { second -> [Markup] in (0..<second).map { link($0, second) } }
    }

    private func link(_ first: Int, _ second: Int) -> Markup {
        let (one, other) = (layout.cities[first], layout.cities[second])
        let (begin, end) = (one.edge(towards: other.middle), other.edge(towards: one.middle))
        let count = layout.cities.count
        // Lines between cities that are no neighbours cross in the middle of the ring. Their texts stand elsewhere.
        let part = second - first == 1 || second - first == count - 1 ? 0.5 : 0.3
        let (x, y) = (begin.x + (end.x - begin.x) * part, begin.y + (end.y - begin.y) * part)
        let (cssClass, text) = state(one, other)
        let name = "\(one.name) and \(other.name)"
        let nodes = [one, other].map { $0.nodes.map(String.init).joined(separator: ",") }.joined(separator: " ")
        let line: Markup = "x1='\(begin.x)' y1='\(begin.y)' x2='\(end.x)' y2='\(end.y)'"
        let label: Markup = count > Self.mostCitiesWithTexts ? "" : "<text x='\(x)' y='\(y + 4)'>\(text)</text>"
        return """
            <g class='\(cssClass)' data-key='link \(name)'\(button("data-link", nodes, name: name))>\
            <title>\(name): \(text)</title><line class='hit' \(line)/><line \(line)/>\(label)</g>

            """
    }

    private func state(_ one: MapLayout.City, _ other: MapLayout.City) -> (cssClass: String, text: String) {
        let cut = one.nodes.reduce(0) { sum, node in sum + other.nodes.count { links.isPartitioned(node, $0) } }
        let all = one.nodes.count * other.nodes.count
        if cut == all { return (cssClass: "link partitioned", text: "partitioned") }
        if cut > 0 { return (cssClass: "link partitioned", text: "\(cut) of \(all) links down") }
        return (cssClass: "link", text: roundTrip(one.nodes, other.nodes).map(Readable.milliseconds) ?? "–")
    }

    /// The median over all pairs of nodes, in milliseconds. `nil` = no node knows it.
    private func roundTrip(_ ones: [UInt32], _ others: [UInt32]) -> Double? {
        let times = snapshot.status.nodes.flatMap { node -> [Double] in
            let peers = ones.contains(node.id) ? others : others.contains(node.id) ? ones : []
            return (node.speed?.links ?? []).filter { peers.contains($0.peer) }.map(\.roundTripMs)
        }.sorted()
        return times.isEmpty ? nil : times[times.count / 2]
    }

    /// The partitioned links inside a city, as lines above the nodes. A node that reaches no other node has no lines,
    /// but the text "isolated" (`problem`).
    func partitions(in city: MapLayout.City) -> [Markup] {
        let nodes = city.nodes.filter { !links.isolated.contains($0) }
        let positions = nodes.compactMap { node -> (node: UInt32, position: MapLayout.Point)? in
            layout.positions[node].map { (node: node, position: $0) }
        }
        return positions.indices.flatMap { second -> [Markup] in
            let end = positions[second]
            return positions[..<second].filter { links.isPartitioned($0.node, end.node) }.map { begin -> Markup in
                let top = min(begin.position.y, end.position.y) - MapLayout.radius - 5
                return """
                    <path class='bridge' \
                    d='M\(begin.position.x) \(begin.position.y)V\(top)H\(end.position.x)V\(end.position.y)'/>

                    """
            }
        }
    }
}
