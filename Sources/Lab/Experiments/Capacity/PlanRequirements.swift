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
    package struct Machine: Codable, Hashable, Sendable {
        package var cores = 8
        package var memoryBytes = 64e9
        package var diskBytes = 16e12
        /// The price of one machine for an hour. `nil` = not given.
        package var price: Double?
        package init() {}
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
    /// Closed business days whose payments are kept.
    package var retainedDays = Limits.usualRetainedDays

    package init(date: UInt64) { self.date = date }

    /// Today's TPS in the busiest hour of the year, and over a whole day.
    var highestRate: Double { peak * events }
    var meanRate: Double { average ?? peak / 4 }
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
