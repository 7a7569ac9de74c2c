/// The cities of a new local cluster, and the data centres in each city. `3x2` = three cities with two
/// data centres each.
package struct SiteGrid: Hashable, Sendable, CustomStringConvertible {
    /// The syntax of a grid, as error messages explain it.
    package static let form = "give 1 to \(cityNames.count) cities, or cities x data centres in each, as in 3x2"

    /// The names that the cities of a grid get, in this order.
    package static let cityNames = [
        "Beijing", "Shanghai", "Shenzhen", "Guangzhou", "Chengdu", "Wuhan", "Hangzhou", "Nanjing",
    ]

    let cities: Int
    private let dataCentres: Int

    /// Reads a text such as `3` or `3x2`. A city has at most 26 data centres, because letters distinguish them.
    package init?(_ text: String) {
        var numbers = text.lowercased().split(separator: "x", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
        if numbers.count == 1 { numbers.append(1) }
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

    /// Where each node stands. Nodes with consecutive numbers stand in the same data centre, and on the same machine.
    /// The machines are spread evenly over the cities.
    ///
    /// - Parameter perMachine: the nodes of each machine. It divides `nodes`.
    package func places(nodes: Int, perMachine: Int = 1) -> [(city: String, dataCentre: String)] {
        let machines = nodes / perMachine
        var places: [(city: String, dataCentre: String)] = []
        for site in 0..<count {
            let (number, centre) = site.quotientAndRemainder(dividingBy: dataCentres)
            let city = Self.cityNames[number]
            let letter = Character(UnicodeScalar(UInt8(ascii: "A") + UInt8(centre)))
            let here = machines / count + (centre * cities + number < machines % count ? 1 : 0)
            places += repeatElement((city: city, dataCentre: "\(city)-\(letter)"), count: here * perMachine)
        }
        return places
    }

    /// The machine of each node: `m1`, `m2` and so on. A node that is alone on its machine names none.
    package static func machines(nodes: Int, perMachine: Int) -> [String?] {
        (0..<nodes).map { perMachine == 1 ? nil : "m\($0 / perMachine + 1)" }
    }
}
