/// The requirements of a plan: the flags of `suanpan plan` that need no measurement.
///
/// Everything here is an assumption: nobody has measured how many payments people will make.
public struct PlanRequirements: Codable, Hashable, Sendable {
    /// What the cluster may lose without missing the SLO for long.
    public enum Survival: String, Codable, CaseIterable, Sendable {
        case nothing
        case node
        case city
        case both = "city+node"
    }

    /// A machine that somebody can buy. `nil` = not said.
    public struct Machine: Codable, Hashable, Sendable {
        public var cores: Double?
        public var memoryBytes: Double?
        public var diskBytes: Double?
        /// Of one machine for an hour.
        public var price: Double?
        public init() {}
    }

    /// Growth in a year: 0.4 = 40%.
    public struct Growth: Codable, Hashable, Sendable {
        public var low = 0.3
        public var middle = 0.4
        public var high = 0.6
        public init() {}
    }

    /// How often a machine, or a whole city, fails in a year.
    public struct Faults: Codable, Hashable, Sendable {
        public var node = 1.0
        public var city = 0.1
        public init() {}
    }

    /// Parts of the SLO. `nil` = as measured, or as usual.
    public var quantile: Double?
    public var milliseconds: Double?
    public var errors: Double?

    /// Milliseconds since 1970. `peak` and `average` are the rates of this time.
    public var date: UInt64
    /// Payments per second in the busiest hour of a usual day. `nil` = no forecast is wanted.
    public var peak: Double?
    /// Payments per second over a whole day. `nil` = a quarter of the peak.
    public var average: Double?
    /// The peak of the busiest day in a year, divided by the peak of a usual day.
    public var events = 1.6
    public var growth = Growth()
    public var years = 3
    /// `nil` = as much as the replicas allow, but at most a city.
    public var survive: Survival?
    public var machine = Machine()
    public var faults = Faults()
    /// Closed business days whose payments are kept.
    public var retainedDays = 2

    public init(date: UInt64) { self.date = date }

    /// The service level objective.
    ///
    /// - Parameter usual: what counts if no flag says anything. For an earlier run, this is the SLO that it measured.
    public func slo(usual: ServiceLevelObjective = ServiceLevelObjective()) -> ServiceLevelObjective {
        ServiceLevelObjective(
            quantile: quantile ?? usual.quantile, milliseconds: milliseconds ?? usual.milliseconds,
            errors: errors ?? usual.errors)
    }
}
