import LocalCluster
import Reports
import Wire

/// The links that are cut on purpose.
struct PartitionedLinks {
    private let cut: Set<[UInt32]>
    /// The nodes that reach no other node.
    private(set) var isolated: Set<UInt32> = []

    init(_ faults: [ActiveFault], between nodes: [UInt32]) {
        cut = faults.cutLinks
        guard !cut.isEmpty else { return }
        let lost = nodes.filter { node in nodes.allSatisfy { $0 == node || isPartitioned(node, $0) } }
        isolated = Set(lost)
    }

    func isPartitioned(_ one: UInt32, _ other: UInt32) -> Bool { cut.contains([one, other]) }
}

extension ClusterMap {
    /// The lines of more cities would hide the texts.
    private static let mostCitiesWithTexts = 6

    /// A line for each two cities, with the time that a message takes there and back.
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
        let (look, text) = state(one, other)
        let name = "\(one.name) and \(other.name)"
        let nodes = [one, other].map { $0.nodes.map(String.init).joined(separator: ",") }.joined(separator: " ")
        let line: Markup = "x1='\(begin.x)' y1='\(begin.y)' x2='\(end.x)' y2='\(end.y)'"
        let label: Markup = count > Self.mostCitiesWithTexts ? "" : "<text x='\(x)' y='\(y + 4)'>\(text)</text>"
        return """
            <g class='\(look)' data-key='link \(name)'\(button("data-link", nodes, name: name))>\
            <title>\(name): \(text)</title><line class='hit' \(line)/><line \(line)/>\(label)</g>

            """
    }

    private func state(_ one: MapLayout.City, _ other: MapLayout.City) -> (look: String, text: String) {
        let cut = one.nodes.reduce(0) { sum, node in sum + other.nodes.count { links.isPartitioned(node, $0) } }
        let all = one.nodes.count * other.nodes.count
        if cut == all { return (look: "link cut", text: "cut") }
        if cut > 0 { return (look: "link cut", text: "\(cut) of \(all) cut") }
        return (look: "link", text: roundTrip(one.nodes, other.nodes).map(Readable.milliseconds) ?? "–")
    }

    /// The median over all pairs of nodes, in milliseconds. `nil` = no node knows it.
    private func roundTrip(_ ones: [UInt32], _ others: [UInt32]) -> Double? {
        let times = look.status.nodes.flatMap { node -> [Double] in
            let peers = ones.contains(node.id) ? others : others.contains(node.id) ? ones : []
            return (node.speed?.links ?? []).filter { peers.contains($0.peer) }.map(\.roundTripMs)
        }.sorted()
        return times.isEmpty ? nil : times[times.count / 2]
    }

    /// The cut links inside a city, as lines above the nodes. A node that reaches no other node has no lines, but the
    /// text "cut off" (`problem`).
    func partitions(in city: MapLayout.City) -> [Markup] {
        let nodes = city.nodes.filter { !links.isolated.contains($0) }
        let places = nodes.compactMap { node -> (node: UInt32, place: MapLayout.Point)? in
            layout.places[node].map { (node: node, place: $0) }
        }
        return places.indices.flatMap { second -> [Markup] in
            let end = places[second]
            return places[..<second].filter { links.isPartitioned($0.node, end.node) }.map { begin -> Markup in
                let top = min(begin.place.y, end.place.y) - MapLayout.radius - 5
                return """
                    <path class='bridge' d='M\(begin.place.x) \(begin.place.y)V\(top)H\(end.place.x)V\(end.place.y)'/>

                    """
            }
        }
    }
}
