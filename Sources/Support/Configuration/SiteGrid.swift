import SuanpanClearingModel

/// The cities of a new local cluster, and the data centres in each city. `3x2` = three cities with two
/// data centres each.
package struct SiteGrid: Hashable, Sendable, CustomStringConvertible {
    /// For error messages.
    package static let form = "give cities x data centres, as in 3x2; there are \(cityNames.count) cities"

    /// In this order.
    package static let cityNames = [
        "Beijing", "Shanghai", "Shenzhen", "Guangzhou", "Chengdu", "Wuhan", "Hangzhou", "Nanjing",
    ]

    let cities: Int
    private let dataCentres: Int

    /// Reads a text such as `3x2`. A city has at most 26 data centres, because letters distinguish them.
    package init?(_ text: String) {
        let numbers = text.lowercased().split(separator: "x", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
        guard numbers.count == 2, (1...Self.cityNames.count).contains(numbers[0]), (1...26).contains(numbers[1]) else {
            return nil
        }
        cities = numbers[0]
        dataCentres = numbers[1]
    }

    /// The usual grid: one city for each node, but at most three. From six nodes on, each city has two data centres.
    package init(nodes: Int) {
        cities = min(max(nodes, 1), 3)
        dataCentres = nodes >= 6 ? 2 : 1
    }

    /// The number of all data centres.
    package var count: Int { cities * dataCentres }
    package var description: String { "\(cities)x\(dataCentres)" }

    /// Where each node stands. Nodes with consecutive numbers stand in the same data centre.
    package func places(nodes: Int) -> [(city: String, dataCentre: String)] {
        var places: [(city: String, dataCentre: String)] = []
        for site in 0..<count {
            let city = Self.cityNames[site / dataCentres]
            let letter = Character(UnicodeScalar(UInt8(ascii: "A") + UInt8(site % dataCentres)))
            for _ in 0..<(nodes / count + (site < nodes % count ? 1 : 0)) {
                places.append((city: city, dataCentre: "\(city)-\(letter)"))
            }
        }
        return places
    }
}

extension Scenario.Cluster {
    var grid: SiteGrid { sites.flatMap { SiteGrid($0) } ?? SiteGrid(nodes: nodes) }

    /// Where each node stands, in the order of their numbers.
    package var places: [(city: String, dataCentre: String)] { grid.places(nodes: nodes) }

    /// The names of the data centres, in the order of their numbers.
    var dataCentres: [String] { grid.places(nodes: grid.count).map(\.dataCentre) }

    /// The nodes of `site:NAME`, where NAME is a city, a data centre or the number of a data centre. Empty = there is
    /// no such site.
    ///
    /// - Parameter added: the cities of the nodes that were added since. Only their city names them.
    package func nodes(at name: String, adding added: [String] = []) -> [NodeID] {
        let dataCentres = self.dataCentres
        let number = Int(name) ?? 0
        let numbered = (1...dataCentres.count).contains(number) ? dataCentres[number - 1] : nil
        return (places + added.map { (city: $0, dataCentre: $0) }).enumerated().filter { _, place in
            [place.city.lowercased(), place.dataCentre.lowercased()].contains(name.lowercased())
                || place.dataCentre == numbered
        }.map { NodeID(UInt32($0.offset + 1)) }
    }
}
