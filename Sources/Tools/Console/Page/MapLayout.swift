import Glibc
import LocalCluster

/// Where cities and nodes stand on the map. Cities stand on a ring, the data centres of a city side by side, and their
/// nodes in rows.
///
/// The places depend on what the cluster is made of, and not on its state. So nothing moves when a node fails.
struct MapLayout {
    /// Lengths are pixels on a screen where the map is as wide as its drawing.
    struct Point {
        var x = 0.0
        var y = 0.0
    }

    struct DataCentre {
        let name: String
        let nodes: [ClusterStatus.Node]
        /// Where its name stands.
        fileprivate(set) var label = Point()

        fileprivate var columns: Int {
            nodes.count <= 4 ? nodes.count : Int(Double(nodes.count).squareRoot().rounded(.up))
        }
        fileprivate var rows: Int { (nodes.count + columns - 1) / columns }
    }

    struct City {
        let name: String
        fileprivate(set) var dataCentres: [DataCentre]
        fileprivate(set) var middle = Point()
        fileprivate(set) var width = 0.0
        fileprivate(set) var height = 0.0

        var nodes: [UInt32] { dataCentres.flatMap(\.nodes).map(\.id) }
        var left: Double { middle.x - width / 2 }
        var top: Double { middle.y - height / 2 }

        /// Where a line from the middle of the city to a point leaves the city.
        func edge(towards point: Point) -> Point {
            let (x, y) = (point.x - middle.x, point.y - middle.y)
            let part = min(width / 2 / max(abs(x), 1), height / 2 / max(abs(y), 1))
            return Point(x: middle.x + x * part, y: middle.y + y * part)
        }

        fileprivate mutating func measure(nodeHeight: Double) {
            let columns = dataCentres.reduce(0) { $0 + $1.columns }
            let rows = dataCentres.map(\.rows).max() ?? 0
            let gaps = Double(dataCentres.count - 1) * MapLayout.gap
            width = Double(columns) * MapLayout.nodeWidth + gaps + 2 * MapLayout.border
            height = MapLayout.titleHeight + labelRoom + Double(rows) * nodeHeight
        }

        /// A city with a single data centre does not name it.
        fileprivate var labelRoom: Double { dataCentres.count > 1 ? 16 : 0 }

        /// Whether there is room for a link and its text between two cities.
        fileprivate func isClear(of other: City) -> Bool {
            abs(middle.x - other.middle.x) >= (width + other.width) / 2 + 80
                || abs(middle.y - other.middle.y) >= (height + other.height) / 2 + 48
        }
    }

    /// Of the circle that stands for a node.
    static let radius = 17.0
    private static let nodeWidth = 84.0
    private static let titleHeight = 36.0
    /// Between two data centres.
    private static let gap = 14.0
    private static let border = 10.0
    /// A smaller drawing would become too large on the screen.
    private static let least = 640.0

    private(set) var cities: [City]
    private(set) var width = 0.0
    private(set) var height = 0.0
    /// The middle of each node's circle.
    private(set) var positions: [UInt32: Point] = [:]

    /// - Parameter roomBelow: for what stands below the circle of each node.
    init(_ nodes: [ClusterStatus.Node], roomBelow: Double) {
        cities = Self.groups(nodes, by: \.city).map { city -> City in
            let dataCentres = Self.groups(city.nodes, by: \.dataCentre)
            return City(name: city.name, dataCentres: dataCentres.map { DataCentre(name: $0.name, nodes: $0.nodes) })
        }
        let nodeHeight = 2 * Self.radius + roomBelow
        for index in cities.indices { cities[index].measure(nodeHeight: nodeHeight) }
        spread()
        centre()
        for city in cities.indices { placeNodes(of: city, nodeHeight: nodeHeight) }
    }

    /// Groups the nodes by the name of their city or data centre. The groups are in the order of their first nodes.
    private static func groups(
        _ nodes: [ClusterStatus.Node], by name: (ClusterStatus.Node) -> String
    ) -> [(name: String, nodes: [ClusterStatus.Node])] {
        var groups: [(name: String, nodes: [ClusterStatus.Node])] = []
        for node in nodes {
            if let index = groups.firstIndex(where: { $0.name == name(node) }) {
                groups[index].nodes.append(node)
            } else {
                groups.append((name: name(node), nodes: [node]))
            }
        }
        return groups
    }

    /// Puts the cities on the smallest ring on which they have room.
    private mutating func spread() {
        let first: Double =
            switch cities.count {
            case 2: .pi
            case 4: -0.75 * .pi
            default: -0.5 * .pi
            }
        var radius = 0.0
        repeat {
            for index in cities.indices {
                let angle = first + 2 * .pi * Double(index) / Double(cities.count)
                cities[index].middle = Point(x: 1.5 * radius * cos(angle), y: radius * sin(angle))
            }
            radius += Double(5 + cities.count)
        } while !haveRoom
    }

    private var haveRoom: Bool {
        cities.indices.allSatisfy { one in
            cities[..<one].allSatisfy { $0.isClear(of: cities[one]) }
        }
    }

    /// Moves all cities into the middle of the drawing.
    private mutating func centre() {
        let left = cities.map(\.left).min() ?? 0
        let top = cities.map(\.top).min() ?? 0
        let right = cities.map { $0.left + $0.width }.max() ?? 0
        let bottom = cities.map { $0.top + $0.height }.max() ?? 0
        width = max(right - left, Self.least)
        height = bottom - top
        for index in cities.indices {
            cities[index].middle.x += (width - left - right) / 2
            cities[index].middle.y -= top
        }
    }

    private mutating func placeNodes(of city: Int, nodeHeight: Double) {
        var left = cities[city].left + Self.border
        let top = cities[city].top + Self.titleHeight + cities[city].labelRoom
        for index in cities[city].dataCentres.indices {
            let dataCentre = cities[city].dataCentres[index]
            let width = Double(dataCentre.columns) * Self.nodeWidth
            cities[city].dataCentres[index].label = Point(x: left + width / 2, y: top - 10)
            for (number, node) in dataCentre.nodes.enumerated() {
                let (row, column) = number.quotientAndRemainder(dividingBy: dataCentre.columns)
                positions[node.id] = Point(
                    x: left + (Double(column) + 0.5) * Self.nodeWidth,
                    y: top + Double(row) * nodeHeight + Self.radius)
            }
            left += width + Self.gap
        }
    }
}
