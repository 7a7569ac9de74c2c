import SuanpanClearingModel

/// The requirements of a plan: the flags of `suanpan plan` that need no measurement.
///
/// Everything here is an assumption: nobody has measured how many payments people will make.
package struct PlanRequirements: Codable, Hashable, Sendable {
    /// What the cluster may lose without missing the SLO for long.
    package enum Survival: String, Codable, CaseIterable, Sendable {
        case nothing
        case machine
        case city
        case both = "city+machine"
    }

    /// A machine that somebody can buy. Its cores and its disk are as fast as the measured ones.
    ///
    /// A size of `nil` = as much as is needed.
    package struct Machine: Codable, Hashable, Sendable {
        package var cores: Int?
        package var memoryBytes: Double?
        package var diskBytes: Double?
        /// Per second, in each direction.
        package var networkBits: Double?
        /// The price of one machine for an hour. `nil` = not given.
        package var price: Double?
        package init() {}

        var sizes: [Resource: Double] {
            let all: [Resource: Double?] = [
                .cores: cores.map { Double($0) }, .memory: memoryBytes, .disk: diskBytes,
                .network: networkBits.map { $0 / 8 },
            ]
            return all.compactMapValues { $0 }
        }
    }

    package var slo = ServiceLevelObjective()
    /// Milliseconds since 1970. `peak` and `average` are the rates of this time.
    package var date: UInt64
    /// Payments per second in the busiest hour of a usual day.
    package var peak = 80_000.0
    /// Payments per second over a whole day. `nil` = a quarter of the peak.
    package var average: Double?
    /// The peak of the busiest day in a year, divided by the peak of a usual day.
    package var events = 1.0
    /// The growth in a year: 0.4 = 40%.
    package var growth = 0.4
    package var years = 3
    /// The share of all payments that the largest debtor pays. `nil` = as in the measured load.
    package var largestDebtor: Double?
    /// `nil` = as much as the replicas allow, but at most a city.
    package var survive: Survival?
    package var machine = Machine()
    /// The share of all payments that come over HTTPS. `nil` = a tenth.
    package var https: Double?
    /// The share of those that come in bulk requests. `nil` = none.
    package var bulk: Double?
    /// Closed business days whose payments are kept.
    package var retainedDays = Limits.usualRetainedDays

    package init(date: UInt64) { self.date = date }

    /// Today's TPS in the busiest hour of the year, and over a whole day.
    var highestRate: Double { peak * events }
    var meanRate: Double { average ?? peak / 4 }
    var httpsShare: Double { https ?? 0.1 }
    var bulkShare: Double { bulk ?? 0 }
}

extension PlanRequirements.Survival {
    /// For a sentence: `a city lost`.
    var name: String { self == .nothing ? "nothing lost" : "a \(rawValue.replacing("+", with: " and a ")) lost" }

    /// Whether every shard keeps a quorum of its replicas, if these are spread evenly over the cities.
    func isPossible(in cluster: ClusterShape) -> Bool {
        let city = (cluster.replicas + cluster.cities - 1) / cluster.cities
        let lost =
            switch self {
            case .nothing: 0
            case .machine: 1
            case .city: city
            case .both: city + 1
            }
        return cluster.replicas - lost > cluster.replicas / 2
    }
}

extension PlanRequirements {
    /// What the cluster must survive: as asked, or else the most that its replicas allow.
    func survival(in cluster: ClusterShape) -> Survival {
        survive ?? [.city, .machine].first { $0.isPossible(in: cluster) } ?? .nothing
    }
}
