import SuanpanClearingModel
import SuanpanWorkload

/// Everything that a run of `suanpan plan` has measured. Forecast and report are made from it alone, so
/// `suanpan plan --from` can evaluate new requirements without a cluster.
package struct PlanRecord: Codable, Hashable, Sendable {
    package struct Cluster: Codable, Hashable, Sendable {
        package var nodes: Int
        package var cities: Int
        package var shards: Int
        /// Replicas of each shard.
        package var replicas: Int

        package init(nodes: Int, cities: Int, shards: Int, replicas: Int) {
            self.nodes = nodes
            self.cities = cities
            self.shards = shards
            self.replicas = replicas
        }
    }

    /// A measured cluster that keeps running.
    package struct Running: Codable, Hashable, Sendable {
        /// What commands need to find it (`Workspace.dirOption`).
        package var flag: String
        /// The city of each node.
        package var cities: [String]

        package init(flag: String, cities: [String]) {
            self.flag = flag
            self.cities = cities
        }
    }

    /// The highest rate within the SLO, while the cluster had lost something.
    package struct Search: Codable, Hashable, Sendable {
        package var loss: Trial.Loss
        /// How many nodes were left.
        package var nodes: Int
        package var found: RateSearch.Found

        package init(loss: Trial.Loss, nodes: Int, found: RateSearch.Found) {
            self.loss = loss
            self.nodes = nodes
            self.found = found
        }
    }

    /// What happened when a node or a city failed under load.
    package struct Outage: Codable, Hashable, Sendable {
        package var loss: Trial.Loss
        /// Payments per second that were due all the time.
        package var rate: Double
        /// The longest time in which a shard accepted nothing. `nil` = until the load ended.
        package var seconds: Double?
        /// Payments that took longer than the SLO.
        package var latePayments: UInt64

        package init(loss: Trial.Loss, rate: Double, seconds: Double?, latePayments: UInt64) {
            self.loss = loss
            self.rate = rate
            self.seconds = seconds
            self.latePayments = latePayments
        }
    }

    /// What happened after ten seconds with more payments than the cluster can take.
    package struct Overload: Codable, Hashable, Sendable {
        /// Payments per second in these ten seconds.
        package var rate: Double
        /// Seconds until payments met the SLO again, at 0.9 of the rate that was found. `nil` = not within 5 s.
        package var recoveryTime: Double?
        /// The highest rate at which they met the SLO again: 0.9 of the rate that was found, or less. 0 = there was
        /// none.
        package var recoveryRate: Double

        package init(rate: Double, recoveryTime: Double?, recoveryRate: Double) {
            self.rate = rate
            self.recoveryTime = recoveryTime
            self.recoveryRate = recoveryRate
        }
    }

    /// The command that repeats the run.
    package var command: String
    /// Milliseconds since 1970.
    package var started: UInt64
    /// The conditions of the measurement, for people: `commit`, `machine`.
    package var conditions: [String: String] = [:]
    /// The number of cores of the computer on which all nodes ran.
    package var cores = Host.processors
    /// The cores that each node had for itself. `nil` = the nodes shared all cores. Then the others had more when one
    /// was gone, so the rates without it are too high.
    package var share: Double?
    package var cluster: Cluster
    /// `nil` = the plan has made clusters of its own.
    package var running: Running?
    package var mix = LoadMix.clearing
    /// The requirements when the run began. `suanpan plan --from` changes parts of it.
    package var requirements: PlanRequirements
    /// The SLO that was measured.
    package var slo: ServiceLevelObjective { requirements.slo() }

    /// In the order in which they ran.
    package var trials: [Trial] = []
    /// How many payments per second the cluster took in a closed loop: at first, in the middle, and at the end. If
    /// these rates differ much, something else used the machine.
    package var references: [Double] = []
    package var searches: [Search] = []
    package var outages: [Outage] = []
    package var overload: Overload?
    /// The shares of the largest debtors in all payments, the largest first.
    package var debtors = Population.generate().largest.map(\.share)
    /// Payments per second that the largest debtor's shard takes within the SLO, if the others are idle.
    package var shardRate: Double?
    /// What one payment takes in the log of each node that has a copy of it. `nil` = not measured.
    package var logBytesPerPayment: Double?
    /// The payments of the fullest node, divided by the mean of all nodes.
    package var imbalance = 1.0

    package init(command: String, cluster: Cluster, requirements: PlanRequirements) {
        self.command = command
        self.cluster = cluster
        self.requirements = requirements
        started = requirements.date
    }
}
