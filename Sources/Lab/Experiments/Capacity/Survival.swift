import SuanpanClearingModel

extension PlanRequirements.Survival {
    /// What was lost in the trials that show most about this loss.
    var measured: Trial.Loss {
        switch self {
        case .nothing: .nothing
        case .node: .node
        case .city, .both: .city
        }
    }

    /// For a sentence: `the loss of a city`.
    var name: String {
        switch self {
        case .nothing: "nothing"
        case .node: "the loss of a machine"
        case .city: "the loss of a city"
        case .both: "the loss of a city and a machine"
        }
    }

    /// How many machines are left if they stand in so many cities.
    func machinesLeft(of machines: Int, cities: Int) -> Int {
        let city = (machines + cities - 1) / max(cities, 1)
        return switch self {
        case .nothing: machines
        case .node: machines - 1
        case .city: machines - city
        case .both: machines - city - 1
        }
    }

    /// Whether every shard keeps a quorum of its replicas, if these are spread evenly over the cities.
    func isPossible(replicas: Int, cities: Int) -> Bool {
        machinesLeft(of: replicas, cities: cities) > replicas / 2
    }

    /// The layouts that survive this loss, the fewest replicas first.
    var remedies: [(replicas: Int, cities: Int)] {
        var ways: [(replicas: Int, cities: Int)] = []
        for replicas in stride(from: 3, through: Limits.maximumReplicas, by: 2) {
            let cities = (1...replicas).first { isPossible(replicas: replicas, cities: $0) }
            // More replicas are no remedy if they need as many cities.
            if let cities, cities < ways.last?.cities ?? Int.max { ways.append((replicas, cities)) }
        }
        return ways
    }

    /// `5 replicas in 5 cities, or 7 in 4`
    var remedy: String {
        remedies.enumerated().map { position, way in
            position > 0
                ? "\(way.replicas) in \(way.cities)"
                : "\(way.replicas) replicas in \(way.cities) \(way.cities == 1 ? "city" : "cities")"
        }.joined(separator: ", or ")
    }
}
