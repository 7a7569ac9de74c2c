import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanRunner
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts

/// Everything that a run of `suanpan plan` has measured. Advice and report are made from it alone, so
/// `suanpan plan --from` can answer new questions without a cluster.
package struct PlanRecord: Codable, Hashable, Sendable {
    /// The command that repeats the run.
    package var command: String
    /// The conditions of the measurement, for people: `commit`, `machine`.
    package var conditions: [String: String] = [:]
    /// The cluster of the curves.
    package var cluster: ClusterShape
    /// Its topology file and the city of its leaders, and the banks of the trials. `nil` = the user has named none.
    package var layout: Scenario.Cluster?
    package var banks: BankTable?
    /// What commands need to find that cluster (`Workspace.dirOption`). `nil` = the plan has made clusters of its own.
    package var dirOption: String?
    /// Whether the nodes ran on other machines than the load. Otherwise they all shared one disk.
    package var isElsewhere = false
    /// The longest one-way latency between two cities in milliseconds, simulated or real. `nil` = there was none.
    package var latency: Double?
    /// The cores that each node could use. `nil` = no limit is known.
    package var cpus: Double?
    package var mix = LoadMix.clearing
    /// The share of all payments that the largest debtor has paid in the curves. `nil` = as usual.
    package var largestDebtor: Double?
    /// The requirements when the run began.
    package var requirements: PlanRequirements

    /// In the order in which they ran.
    package var trials: [Trial] = []
    /// `nil` = the trials have stored too few payments to measure it.
    package var index: StorageCost.Index?
    /// Measured on the machine of the load. `nil` = no gateway was measured.
    package var gateway: GatewayCost?
    /// Whether the run has ended by itself.
    package var isComplete = false

    package init(command: String, cluster: ClusterShape, requirements: PlanRequirements) {
        self.command = command
        self.cluster = cluster
        self.requirements = requirements
    }

    /// Whether a cluster with these numbers can have run. A file may have any.
    package var isPossible: Bool {
        let counts = [cluster.machines, cluster.nodes, cluster.cities, cluster.replicas]
        return counts.allSatisfy((1...Limits.maximumNodes).contains) && cpus ?? 1 > 0
            && (1...Limits.maximumShards).contains(cluster.shards)
    }

    /// The loss that was measured. It is `nothing` if no node could be taken away.
    var loss: Trial.Loss { trials.first { $0.loss != .nothing }?.loss ?? .nothing }

    /// - Parameter slo: `nil` = the SLO of the run.
    package func curve(_ loss: Trial.Loss, _ slo: ServiceLevelObjective? = nil) -> Curve { curve(loss, of: nil, slo) }

    /// The curve after the measured loss, without a limit for the latency. It shows what ends the throughput.
    var throughputCurve: Curve { curve(loss).within(milliseconds: .infinity) }

    /// The share of the payments that each shard has decided. An overloaded trial would distort them.
    var shares: [Double] { (throughputCurve.best ?? throughputCurve.top)?.shares ?? [] }

    /// How many nodes of a trial have written to one disk.
    func nodesOnDisk(in trial: Trial) -> Int { isElsewhere ? cluster.nodesPerMachine : trial.nodes.count }

    /// The curve without the trials that check it. Its capacity is the prediction.
    package func fittedCurve(_ loss: Trial.Loss) -> Curve { curve(loss, of: .curve) }

    /// The curve of the trials with one purpose. `nil` = all usual ones.
    func curve(_ loss: Trial.Loss, of purpose: Trial.Purpose?, _ slo: ServiceLevelObjective? = nil) -> Curve {
        let own: [Trial] = trials.filter { purpose == nil ? $0.purpose.isUsual : $0.purpose == purpose }
            .filter { $0.loss == loss }
        return Curve(loss: loss, slo: slo ?? requirements.slo, trials: own.sorted { $0.rate < $1.rate }, cpus: cpus)
    }

    /// What two plans are compared by.
    package var figures: [RunFigure] {
        let model = CostModel(self)
        let rates = Trial.Loss.allCases.map { loss in
            RunFigure("capacity, \(loss.name)", curve(loss).capacity, .high) { $0.rate }
        }
        let costs = [
            RunFigure("CPU a round", model?.cores.perRound) { $0.microseconds },
            RunFigure("CPU a payment and replica", model?.cores.perReplica) { "\(Fixed($0 * 1e6, 1)) µs" },
            RunFigure("more for the leader", model?.cores.perLeader) { "\(Fixed($0 * 1e6, 1)) µs" },
            RunFigure("log a payment and replica", model?.logBytes.perReplica) { "\($0.short) bytes" },
            RunFigure("network a payment and follower", model?.peerBytes.perLeader) { "\($0.short) bytes" },
            RunFigure("sorted runs a payment", index?.diskBytes) { "\($0.short) bytes" },
            RunFigure("memory a payment", index?.memoryBytes) { "\($0.short) bytes" },
            RunFigure("gateway's CPU a single payment", gateway?.single) { $0.microseconds },
            RunFigure("gateway's CPU a payment in bulk", gateway?.bulk) { $0.microseconds },
            RunFigure("message store a payment", gateway?.messageBytes) { "\($0.short) bytes" },
            RunFigure("gateway's events a payment", gateway?.eventBytes) { "\($0.short) bytes" },
        ]
        return (rates + costs).compactMap { $0 }
    }

    package var allConditions: [String: String] {
        let own = [
            "nodes": "\(cluster.nodes)", "shards": cluster.shardsText, "mix": mix.rawValue,
            "largest debtor": largestDebtor?.percent ?? "usual",
            "latency between cities": latency.map(Readable.milliseconds) ?? "none",
            "CPU limit of a node": cpus?.counted("core") ?? "none",
            "SLO": "\(requirements.slo.name), \(requirements.slo.errors.percent) errors",
        ]
        return conditions.merging(own) { $1 }
    }
}
