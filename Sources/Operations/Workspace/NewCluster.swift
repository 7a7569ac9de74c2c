import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanText

/// The settings for a new cluster.
package struct NewCluster: Sendable {
    package let plan: TopologyPlan
    let allowFaults: Bool
    let logLevel: String
    let logFormat: LogFormat
    /// The participants that will be generated; `nil` for an empty directory. The same number always gives the same
    /// participants. So the certificates, the import and the load agree without a file.
    let population: Population?
    /// Whether the cluster has simulated banks, and larger payments of generated participants need their
    /// authorisation.
    let banksAuthorise: Bool
    /// How many gateways the supervisor runs.
    let gateways: Int
    /// The value of `--ports`, for the gateways; `nil` = a free block.
    package var base: UInt16?
    /// See `NodeFile.smallDisk`.
    package var hasSmallDisks = false
    /// These three become a part of the `ClusterState`, which explains them.
    package var hasCardLink = false
    package var isTemporary = false
    package var flags: [String: String] = [:]

    package init(
        plan: TopologyPlan, allowFaults: Bool = false, logLevel: String = "info", logFormat: LogFormat = .text,
        participants: Int, banksAuthorise: Bool = false, gateways: Int = 0
    ) throws(Failure) {
        let possible = Population.minimumCount...Limits.maximumParticipants
        guard participants == 0 || possible.contains(participants) else {
            throw Failure.usage(
                "--participants \(participants): give 0, or \(possible.lowerBound) to \(possible.upperBound)")
        }
        self.plan = plan
        self.allowFaults = allowFaults
        self.logLevel = logLevel
        self.logFormat = logFormat
        self.banksAuthorise = banksAuthorise
        self.gateways = gateways
        population = participants == 0 ? nil : Population.generate(count: participants)
    }

    /// The first participants of the gateways. There are none if the directory is empty, or has no room for them and
    /// the foreign participants.
    package func gatewayBanks(in topology: ClusterTopology) -> [ParticipantID] {
        guard let count = population?.participants.count else { return [] }
        let banks = Population.gatewayBanks(beside: count).participants.map(\.id)
        let all = count + banks.count + ForeignParticipants(after: banks[1]).ids.count
        return all <= Limits.maximumParticipants && (try? topology.check(participants: all)) != nil ? banks : []
    }

    /// The complete topology of the new cluster, with a new cluster id if the plan has none.
    ///
    /// - Parameter base: the first port of a free block, for nodes without ports. `nil` if nobody will start the
    ///   cluster.
    package func topology(base: UInt16? = nil) throws(Failure) -> ClusterTopology {
        var random = SystemRandomNumberGenerator()
        // The participants with the most payments are spread over different shards.
        let topology = try Failure.configuring {
            try plan.complete(
                cluster: ClusterID(high: random.next(), low: random.next()), base: base ?? PortBlock.firstBase,
                largest: population?.largest ?? [])
        }
        try Failure.configuring { try topology.check(participants: population?.participants.count ?? 0) }
        if let conflict = topology.portConflict {
            throw .configuration("\(conflict): give one of them another port")
        }
        return topology
    }
}
