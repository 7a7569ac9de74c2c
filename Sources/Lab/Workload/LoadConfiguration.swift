import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanFaults

package struct LoadConfiguration: Sendable {
    package var topology: ClusterTopology
    /// The certificates with which the load sends payments, and the participants that each certificate names.
    package var identities: [ClientIdentity]
    package var population: Population
    package var plan: LoadPlan
    /// The times of day for which the plan stands.
    package var clock: DayClock?
    /// The table of the population's banks, with the timeouts that the cluster has. These hold instead of the load's.
    package var banks: BankTable?
    /// The city of the payers, as the topology spells it. `nil` = they are beside every node.
    package var city: String?
    package var mix = LoadMix.transfers
    package var credits = LoadCredits.mix
    package var authorisations = LoadAuthorisations.mix
    /// What payers do after a failure, if the load requests authorisations. Their next payments are a part of the
    /// plan's rate. With `nil`, all payers give up.
    package var payers: PayerBehaviour?
    /// Payments from abroad. They are a part of the plan's rate. They need `clearing`, with mixed credits and
    /// authorisation.
    package var abroad = LoadAbroad()
    /// Whether a `Planter` adds payments, on top of the plan's rate.
    package var plants = false
    package var seed: UInt64 = 1
    /// The most payments in one request. With 1, each payment has its own request.
    package var batch = 1
    /// The number of connections of each identity, spread over the nodes. With `nil`, one connection to each node.
    package var connections: Int?
    /// The most requests in flight on one connection, and of one shard. With `nil`, a connection has as many as a node
    /// reads, and a shard has no limit. Further payments wait here, and this time counts as latency.
    package var requestsPerConnection: Int?
    package var requestsPerShard: Int?
    /// How long the load waits for the outcome of a payment. After that the outcome is unknown.
    package var timeoutSeconds = 10.0
    /// The most payments without an outcome in a step without a rate. Payments that wait for their bank count too, but
    /// not those in requests that are not full yet.
    /// With `nil`, the number follows from `requestsPerShard`; without that limit it is 32,768.
    package var window: Int?
    /// Length of the warm-up at the beginning of the plan. Payments of the warm-up do not count.
    package var warmUpSeconds = 0.0
    /// The largest amount that an institution may debit at a bank without its authorisation, in minor units.
    package var largestDebit = UInt64.max
    /// The most payments without an outcome. Payments that wait for their bank count too. Further payments are not
    /// sent, and count as `notSent`.
    package var maximumPending = 1 << 20
    /// New ids have this business day or a later one, because today may have been closed early.
    package var firstDay = BusinessDay.none
    /// The payments of this debtor have outcomes and latencies of their own, in `LoadResult.apart`. The other outcomes,
    /// and the latencies of the intervals, are then without them. All else counts every payment.
    package var apart: ParticipantID?
    /// The processes of the cluster, to measure the CPU time of a payment.
    package var processes: [Int32] = []
    package var journalPath: String?
    /// The file that gets a line of CSV at the end of every interval.
    package var seriesPath: String?
    /// If set, the journal stays in memory during the load (80 bytes for each payment), and does not disturb the
    /// measurement. Memory for this number of payments is reserved before the load begins.
    package var journalKept: Int?
    /// Called once a second with a line of progress, and when the load has to wait.
    package var live: @Sendable (String) -> Void = { _ in }
    /// Called at the end of every interval with its figures. `intervalSeconds` is the length of an interval.
    /// `interval`, `live` and `phase` are called on the load's event loop.
    package var interval: @Sendable (LoadInterval) -> Void = { _ in }
    package var intervalSeconds = 1.0
    /// Called with the figures of each second. It may block, because it does not run on the load's event loop.
    package var second: @Sendable (LoadInterval) -> Void = { _ in }
    /// Called when the measurement begins, and when it is over.
    package var phase: @Sendable (LoadPhase) -> Void = { _ in }
    /// Called at the end of every interval after the warm-up, with the payments that each shard has accepted so far, by
    /// its number, and with the results of `OutageMeter.take` and `DecisionMeter.take`.
    package var shardFigures: @Sendable (_ accepted: [UInt64], [Outage], [DecisionGap]) -> Void = { _, _, _ in }
    package var excuses = Excuses()
    /// Called at the end of every interval: the payments that took longer than this are its `LoadInterval.slow`.
    package var slowMs: @Sendable () -> Double = { .infinity }
    /// Called at the end of every interval: the name under which its latencies count in `LoadResult.sectionP99Ms`.
    package var section: @Sendable () -> String? = { nil }
    /// Called a few times a second: how often a stop was requested. The first time ends the plan early.
    /// Once the plan is over, the next time ends the wait for the last replies. The result is valid in both cases.
    package var stops: @Sendable () -> Int = { 0 }

    package init(topology: ClusterTopology, identities: [ClientIdentity], population: Population, plan: LoadPlan) {
        self.topology = topology
        self.identities = identities
        self.population = population
        self.plan = plan
    }

    /// The business day for ids that are made at this time.
    func day(at time: WallTime) -> BusinessDay { max(firstDay, topology.calendar.day(at: time)) }

    /// A payment is late if it is sent this much after its intended time.
    static let lateNanoseconds: UInt64 = 10_000_000
    /// The longest time that a payment waits until its request is full, if `batch` is above 1.
    static let lingerNanoseconds: UInt64 = 5_000_000
    /// If the generator's thread was busier, it was the bottleneck, not the cluster. Late payments alone do not show
    /// that: on a busy machine the thread waits for a core.
    static let busyLimit = 0.95

    var paymentsInFlight: Int { window ?? requestsPerShard.map { $0 * batch * topology.shardCount } ?? 32_768 }

    var clientConfiguration: ClientConfiguration {
        var client = ClientConfiguration()
        client.name = "suanpan load"
        client.maximumPending = maximumPending
        client.connections = connections
        if let requestsPerConnection { client.maximumInflightRequests = requestsPerConnection }
        if let requestsPerShard { client.maximumInflightOfShard = requestsPerShard }
        client.sheds = plan.steps.allSatisfy { $0.rate != nil }
        client.seed = seed
        client.cities = identities.map { _ in city }
        return client
    }
}

package enum LoadPhase: Sendable {
    /// The warm-up is over. From now on everything counts.
    case measuring
    /// The load sends no new payments, and waits for the payments in flight.
    case draining
}
