/// Everything that a run of `suanpan plan` has measured. Forecast and report are made from it alone, so
/// `suanpan plan --from` can evaluate new requirements without a cluster.
public struct PlanRecord: Codable, Hashable, Sendable {
    public static let currentVersion = 3

    /// The computer on which all nodes ran.
    public struct Machine: Codable, Hashable, Sendable {
        /// The name of the CPU.
        public var name: String
        public var cores: Int
        public var memoryBytes: UInt64
        /// The CPU time that each node had for itself, in cores. `nil` = the nodes shared all cores. Then the
        /// others had more when one was gone, so the rates without it are too high.
        public var coresPerNode: Double?

        public init(name: String, cores: Int, memoryBytes: UInt64, coresPerNode: Double?) {
            self.name = name
            self.cores = cores
            self.memoryBytes = memoryBytes
            self.coresPerNode = coresPerNode
        }
    }

    public struct Cluster: Codable, Hashable, Sendable {
        public var nodes: Int
        public var cities: Int
        public var shards: Int
        /// Replicas of each shard.
        public var replicas: Int

        public init(nodes: Int, cities: Int, shards: Int, replicas: Int) {
            self.nodes = nodes
            self.cities = cities
            self.shards = shards
            self.replicas = replicas
        }
    }

    /// The highest rate within the SLO, while the cluster had lost something.
    public struct Search: Codable, Hashable, Sendable {
        public var loss: Trial.Loss
        /// How many nodes were left.
        public var nodes: Int
        public var found: RateSearch.Found

        public init(loss: Trial.Loss, nodes: Int, found: RateSearch.Found) {
            self.loss = loss
            self.nodes = nodes
            self.found = found
        }
    }

    /// What happened when a node or a city failed under load.
    public struct Outage: Codable, Hashable, Sendable {
        public var loss: Trial.Loss
        /// Payments per second that were due all the time.
        public var rate: Double
        /// The longest time in which a shard accepted nothing. `nil` = until the load ended.
        public var seconds: Double?
        /// Payments that took longer than the SLO.
        public var latePayments: UInt64

        public init(loss: Trial.Loss, rate: Double, seconds: Double?, latePayments: UInt64) {
            self.loss = loss
            self.rate = rate
            self.seconds = seconds
            self.latePayments = latePayments
        }
    }

    /// What happened after ten seconds with more payments than the cluster can take.
    public struct Overload: Codable, Hashable, Sendable {
        /// Payments per second in these ten seconds.
        public var rate: Double
        /// Seconds until payments met the SLO again, at 0.9 of the rate that was found. `nil` = not within 5 s.
        public var recoveryTime: Double?
        /// The highest rate at which they met the SLO again: 0.9 of the rate that was found, or less. 0 = there was
        /// none.
        public var recoveryRate: Double

        public init(rate: Double, recoveryTime: Double?, recoveryRate: Double) {
            self.rate = rate
            self.recoveryTime = recoveryTime
            self.recoveryRate = recoveryRate
        }
    }

    /// The participant that pays most. All its payments go to one shard.
    public struct Debtor: Codable, Hashable, Sendable {
        /// Its part of all payments.
        public var share: Double
        /// Payments per second that its shard takes within the SLO.
        public var shardRate: Double

        public init(share: Double, shardRate: Double) {
            self.share = share
            self.shardRate = shardRate
        }
    }

    public var version = currentVersion
    /// The command that repeats the run.
    public var command: String
    /// The version of the program.
    public var commit: String
    /// Milliseconds since 1970.
    public var started: UInt64
    /// For people: how many payments a request has, and of which kinds they are.
    public var load: String
    public var machine: Machine
    public var cluster: Cluster
    /// The requirements when the run began. `suanpan plan --from` changes parts of it.
    public var requirements: PlanRequirements
    /// The SLO that was measured.
    public var slo: ServiceLevelObjective { requirements.slo() }

    /// In the order in which they ran.
    public var trials: [Trial] = []
    /// How many payments per second the cluster took in a closed loop: at first, in the middle, and at the end. If
    /// these rates differ much, something else used the machine.
    public var references: [Double] = []
    public var searches: [Search] = []
    public var outages: [Outage] = []
    public var overload: Overload?
    public var debtor: Debtor?
    /// What one payment takes on each node that has a copy of it. `nil` = not measured.
    public var memoryBytesPerPayment: Double?
    public var diskBytesPerPayment: Double?
    /// How much longer a node needs to start, for each payment that it keeps.
    public var restartMicrosPerPayment: Double?
    /// The payments of the fullest node, divided by the mean of all nodes.
    public var imbalance = 1.0

    public init(
        command: String, commit: String, started: UInt64, load: String, machine: Machine, cluster: Cluster,
        requirements: PlanRequirements
    ) {
        self.command = command
        self.commit = commit
        self.started = started
        self.load = load
        self.machine = machine
        self.cluster = cluster
        self.requirements = requirements
    }
}
