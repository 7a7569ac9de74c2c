import Glibc
import SuanpanAdmin
import SuanpanClearingModel

/// Where cities and nodes stand on the map. Cities stand on a ring, the data centres of a city side by side, and their
/// nodes in rows.
///
/// The places depend on what the cluster is made of, and not on its state. So nothing moves when a node fails.
struct MapLayout {
    /// Lengths are pixels on a screen where the map is as wide as its drawing.
    typealias Point = SIMD2<Double>

    struct City {
        let name: String
        let nodes: [ClusterStatus.Node]
        /// Where the names of its data centres stand, from its corner. A single data centre is not named.
        private(set) var labels: [(nodes: [ClusterStatus.Node], offset: Point)] = []
        /// The middle of each node's circle, from its corner.
        private var offsets: [NodeID: Point] = [:]
        private(set) var size = Point.zero
        fileprivate(set) var middle = Point.zero

        /// At the top left.
        var corner: Point { middle - size / 2 }

        fileprivate init(_ nodes: [ClusterStatus.Node], nodeHeight: Double) {
            name = nodes[0].city
            self.nodes = nodes
            let dataCentres = nodes.grouped(by: \.dataCentre)
            let top = titleHeight + (dataCentres.count > 1 ? labelHeight : 0)
            var left = border
            for nodes in dataCentres {
                let columns = nodes.count <= 4 ? nodes.count : Int(Double(nodes.count).squareRoot().rounded(.up))
                for (number, node) in nodes.enumerated() {
                    let column = Double(number % columns)
                    let row = Double(number / columns)
                    offsets[node.id] = Point(left + (column + 0.5) * nodeWidth, top + row * nodeHeight + radius)
                    size.y = max(size.y, top + (row + 1) * nodeHeight)
                }
                let width = Double(columns) * nodeWidth
                if dataCentres.count > 1 { labels.append((nodes, Point(left + width / 2, top - 10))) }
                size.x = left + width + border
                left += width + gap
            }
        }

        func position(of node: NodeID) -> Point { corner + offsets[node, default: .zero] }

        /// Where a line from the middle of the city to a point leaves the city.
        func edge(towards point: Point) -> Point {
            let way = point - middle
            return middle + way * min(size.x / 2 / max(abs(way.x), 1), size.y / 2 / max(abs(way.y), 1))
        }

        /// Whether there is room for a link and its text between two cities.
        fileprivate func isClear(of other: City) -> Bool {
            let way = middle - other.middle
            let touching = (size + other.size) / 2
            return abs(way.x) >= touching.x + 80 || abs(way.y) >= touching.y + 48
        }
    }

    /// The radius of the circle that stands for a node.
    static let radius = 17.0
    private static let nodeWidth = 84.0
    private static let titleHeight = 36.0
    private static let labelHeight = 16.0
    /// The space between two data centres.
    private static let gap = 14.0
    private static let border = 10.0
    /// A narrower drawing would become too large on the screen.
    private static let leastWidth = 500.0

    private(set) var cities: [City]
    private(set) var size = Point.zero

    /// - Parameter roomBelow: for what stands below the circle of each node.
    init(_ nodes: [ClusterStatus.Node], roomBelow: Double) {
        cities = nodes.grouped(by: \.city).map { City($0, nodeHeight: 2 * Self.radius + roomBelow) }
        spread()
        // All cities move into the middle of the drawing.
        let low = cities.map(\.corner).reduce(Point.zero, pointwiseMin)
        let high = cities.map { $0.corner + $0.size }.reduce(Point.zero, pointwiseMax)
        size = pointwiseMax(high - low, Point(Self.leastWidth, 0))
        for index in cities.indices { cities[index].middle += (size - low - high) / 2 }
    }

    /// Puts the cities on the smallest ring on which they have room.
    private mutating func spread() {
        let first: Double = cities.count == 2 ? .pi : cities.count == 4 ? -0.75 * .pi : -0.5 * .pi
        var radius = 0.0
        repeat {
            for index in cities.indices {
                let angle = first + 2 * .pi * Double(index) / Double(cities.count)
                cities[index].middle = Point(1.5 * radius * cos(angle), radius * sin(angle))
            }
            radius += Double(5 + cities.count)
        } while !cities.indices.allSatisfy({ one in cities[..<one].allSatisfy { $0.isClear(of: cities[one]) } })
    }
}

extension [ClusterStatus.Node] {
    /// The nodes of each city or data centre. The groups are in the order of their first nodes.
    fileprivate func grouped(by name: (Element) -> String) -> [[Element]] {
        Dictionary(grouping: self, by: name).values.sorted { $0[0].id < $1[0].id }
    }
}
