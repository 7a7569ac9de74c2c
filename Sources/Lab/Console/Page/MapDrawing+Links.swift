import SuanpanClearingModel
import SuanpanReports
import SuanpanWire
import SuanpanWorkload

extension MapDrawing {
    /// The lines of more cities would hide the texts.
    private static let mostCitiesWithTexts = 6

    /// A line for each two cities, with their round-trip time.
    var cityLinks: [Markup] {
        layout.cities.indices.flatMap { second -> [Markup] in (0..<second).map { link($0, second) } }
    }

    private func link(_ first: Int, _ second: Int) -> Markup {
        let one = layout.cities[first]
        let other = layout.cities[second]
        let begin = one.edge(towards: other.middle)
        let end = other.edge(towards: one.middle)
        let count = layout.cities.count
        // Lines between cities that are no neighbours cross in the middle of the ring. Their texts stand elsewhere.
        let part = second - first == 1 || second - first == count - 1 ? 0.5 : 0.3
        let place = begin + (end - begin) * part
        let sides = [one, other].map { $0.nodes.map(\.id) }
        let (cssClass, text) = state(sides[0], sides[1])
        let name = "\(one.name) and \(other.name)"
        let nodes = sides.map { $0.map(String.init).joined(separator: ",") }.joined(separator: " ")
        let line: Markup = "x1='\(begin.x)' y1='\(begin.y)' x2='\(end.x)' y2='\(end.y)'"
        let label: Markup = "<text x='\(place.x)' y='\(place.y + 4)'>\(text)</text>"
        return """
            <g class='\(cssClass)' data-key='link \(name)'\(button("data-link", nodes, name: name))>\
            <title>\(name): \(text)</title><line class='hit' \(line)/><line \(line)/>\
            \(count > Self.mostCitiesWithTexts ? "" : label)</g>

            """
    }

    private func state(_ ones: [NodeID], _ others: [NodeID]) -> (cssClass: String, text: String) {
        let links = ones.flatMap { one in others.map { [one, $0] } }
        let down = links.count(where: cut.contains)
        guard down > 0 else { return ("link", roundTrip(ones, others).map(Readable.milliseconds) ?? "–") }
        return ("link partitioned", down == links.count ? "partitioned" : "\(down) of \(links.count) links down")
    }

    /// The median over all pairs of nodes, in milliseconds. `nil` = no node knows it.
    private func roundTrip(_ ones: [NodeID], _ others: [NodeID]) -> Double? {
        snapshot.status.nodes.flatMap { node -> [Double] in
            let peers = ones.contains(node.id) ? others : others.contains(node.id) ? ones : []
            return (node.speed?.links ?? []).filter { peers.contains(NodeID($0.peer)) }.map(\.roundTripMs)
        }.median
    }

    /// Whether an injected partition leaves a node no other node to reach.
    func isIsolated(_ node: NodeID) -> Bool {
        !cut.isEmpty && snapshot.status.nodes.allSatisfy { $0.id == node || cut.contains([node, $0.id]) }
    }

    /// The partitioned links inside a city, as lines above the nodes. A node that reaches no other node has no lines,
    /// but the text "isolated" (`problem`).
    func partitions(in city: MapLayout.City) -> [Markup] {
        let nodes = city.nodes.map(\.id).filter { !isIsolated($0) }
        return nodes.flatMap { one in
            nodes.filter { one < $0 && cut.contains([one, $0]) }.map { other -> Markup in
                let begin = city.position(of: one)
                let end = city.position(of: other)
                let top = min(begin.y, end.y) - MapLayout.radius - 5
                return "<path class='bridge' d='M\(begin.x) \(begin.y)V\(top)H\(end.x)V\(end.y)'/>\n"
            }
        }
    }
}
