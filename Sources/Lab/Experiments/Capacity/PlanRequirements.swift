/// The requirements of a plan: the flags of `suanpan plan` that need no measurement.
///
/// Everything here is an assumption: nobody has measured how many payments people will make.
package struct PlanRequirements: Codable, Hashable, Sendable {
    /// What the cluster may lose without missing the SLO for long.
    package enum Survival: String, Codable, CaseIterable, Sendable {
        case nothing
        case node
        case city
        case both = "city+node"
    }

    /// A machine that somebody can buy.
    package struct Machine: Codable, Hashable, Sendable {
        package var cores = 8.0
        /// The speed of a core, relative to a core of the measured machine.
        package var speed = 1.0
        package var memoryBytes = 64e9
        package var diskBytes = 2e12
        /// The price of one machine for an hour. `nil` = not given.
        package var price: Double?
        package init() {}

        /// The default sizes: from 4 cores, 32 GB and 1 TB to 16 times as much, at prices like those of a cloud.
        static let usual = [0.5, 1, 2, 4, 8].map { (factor: Double) in
            var machine = Machine()
            machine.cores *= factor
            machine.memoryBytes *= factor
            machine.diskBytes *= factor
            machine.price = 0.5 * factor
            return machine
        }
    }

    /// Growth in a year: 0.4 = 40%.
    package struct Growth: Codable, Hashable, Sendable {
        package var low = 0.3
        package var middle = 0.4
        package var high = 0.6
        var all: [Double] { [low, middle, high] }
        package init() {}
    }

    /// How often a machine, or a whole city, fails in a year.
    package struct Faults: Codable, Hashable, Sendable {
        package var node = 1.0
        package var city = 0.1
        package init() {}
    }

    /// Parts of the SLO. `nil` = as measured, or as usual.
    package var quantile: Double?
    package var milliseconds: Double?
    package var errors: Double?

    /// Milliseconds since 1970. `peak` and `average` are the rates of this time.
    package var date: UInt64
    /// Payments per second in the busiest hour of a usual day.
    package var peak = 80_000.0
    /// Payments per second over a whole day. `nil` = a quarter of the peak.
    package var average: Double?
    /// The peak of the busiest day in a year, divided by the peak of a usual day.
    package var events = 1.6
    package var growth = Growth()
    package var years = 3
    /// `nil` = as much as the replicas allow, but at most a city.
    package var survive: Survival?
    /// The sizes to compare: at least one.
    package var machines = Machine.usual
    package var faults = Faults()
    /// Closed business days whose payments are kept.
    package var retainedDays = 2

    package init(date: UInt64) { self.date = date }

    /// The service level objective.
    ///
    /// - Parameter usual: what counts if no flag says anything. For an earlier run, this is the SLO that it measured.
    package func slo(usual: ServiceLevelObjective = ServiceLevelObjective()) -> ServiceLevelObjective {
        ServiceLevelObjective(
            quantile: quantile ?? usual.quantile, milliseconds: milliseconds ?? usual.milliseconds,
            errors: errors ?? usual.errors)
    }
}
