import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults

/// An experiment on a cluster: its load, which faults are injected, when, and what is expected. A chaos test and a case
/// of the benchmark are both scenarios. docs/reference/scenarios.md has the file format.
///
///     warm-up ──▶ baseline (`Load.steady`) ──▶ faults, each with its beginning and end ──▶ everything heals ──▶ audit
///
/// All times are in seconds from the end of the warm-up.
package struct Scenario: Codable, Hashable, Sendable {
    /// The cluster that is made for the run.
    package struct Cluster: Codable, Hashable, Sendable {
        package var nodes = 6
        /// `nil` = 1.
        package var nodesPerMachine: Int?
        /// Cities x data centres, as in `3x2`; `nil` = by the number of nodes.
        package var cities: String?
        package var shards = 12
        package var replicas = 3
        /// Simulated one-way latency between every two cities, in milliseconds.
        package var latency: UInt32?
        /// With more `nodes` than it has, its places are used again.
        package var topology: Topology?
        /// The city of all leaders; `nil` = as the topology says, or everywhere.
        package var leaders: String?
        /// The cores that each node may use; `nil` = as many as it needs.
        package var cpus: Double?
        /// The path of the build with which the nodes begin; `nil` = this one.
        package var program: String?
        package init() {}
    }

    /// The payments of the run. `LoadConfiguration` explains the limits on requests.
    package struct Load: Codable, Hashable, Sendable {
        /// `nil` = as many payments as the cluster takes; 0 = only `gateways` or a user's program pay.
        package var rate: RateCurve? = 20_000
        /// Whether the whole load is meant to be more than the cluster carries. Then only `expect` judges the service.
        package var isOverload = false
        /// The TPS that the cluster serves without a fault. It is measured if a rate is a percentage. A step with a
        /// higher rate is meant to be too high.
        package var capacity: Int?
        /// The share of all payments that the largest bank pays, from 0 to 1. `nil` = as usual.
        package var largestDebtor: Double?
        /// The times of day for which the rates stand; `nil` = they stand for none.
        package var clock: DayClock?
        /// The city of the payers, and of the banks that have none of their own. `nil` = they are beside every node.
        package var city: String?
        package var mix = LoadMix.transfers
        package var credits = LoadCredits.mix
        package var authorise = LoadAuthorisations.mix
        /// How many payments are made before the warm-up. After the last fault, a sample of them is sent again.
        package var stored: Int?
        /// The time before the measurement.
        package var warmUp = 0.0
        /// How long the load runs before the first fault may begin. What is normal is measured in this time.
        package var steady = 5.0
        /// The load runs at least this long, and until so many payments are accepted. It always outlasts the faults.
        package var seconds: Double?
        package var payments: UInt64?
        package var batch = 1
        package var connections: Int?
        package var inFlight: Int?
        package var perConnection: Int?
        package var perShard: Int?
        package var seed: UInt64 = 1
        package init() {}

        package var isIdle: Bool { rate == 0 }
        /// How long the load runs at least: for `seconds`, and to the end of its curve. `nil` = neither says it.
        package var length: Double? { rate?.length(atLeast: seconds) ?? seconds }

        /// Whether a step with this rate is meant to be more than the cluster carries.
        package func isMeantTooHigh(_ rate: Double) -> Bool { isOverload || rate > Double(capacity ?? .max) }
    }

    /// How the simulated banks respond.
    package enum Banks: String, CaseIterable, Codable, Sendable {
        /// The banks respond as real banks do: after 20 to 200 ms, and with some declines.
        case usual
        /// The banks approve at once, and subscribe to their bookings.
        case instant
    }

    /// Who is notified of the payments while they are made.
    package enum Subscribers: Codable, Hashable, Sendable {
        /// This number of service bureaus. Together they are notified of the payments of all participants.
        case bureaus(Int)
        /// This number of subscribers to all payments. They never read what the nodes send.
        case unread(Int)

        package var count: Int {
            switch self {
            case .bureaus(let count), .unread(let count): count
            }
        }
        package var areReading: Bool { self == .bureaus(count) }
    }

    /// HTTP gateways with a load of their own: three more banks pay each other through them.
    package struct Gateways: Codable, Hashable, Sendable {
        static let numbers = 1...8

        package var count = 2
        /// Payments per second, at all gateways together.
        package var rate = 100
        package init() {}
    }

    /// A user's program meets each `Trap` of its role, before the faults begin.
    package struct Traps: Codable, Hashable, Sendable {
        /// How long the faults wait at most for that.
        package var seconds: Double
        /// Whether the traps include those that kill the program.
        package var crashes: Bool
    }

    package struct Step: Codable, Hashable, Sendable {
        package enum Beginning: Codable, Hashable, Sendable {
            case at(Double)
            /// After the end of this step, when its nodes have caught up, or its moves have ended. The first step
            /// has the number 1.
            case after(Int)
        }

        /// Steps have the numbers 1, 2, 3 … in the order of the file. A run that leaves some out keeps the numbers.
        package var number: Int
        package var begins: Beginning
        /// A pause before a step that begins `after` another one. It starts when the nodes have caught up.
        package var wait = 0.0
        package var fault: Fault
        /// How long the fault lasts. 0 if it ends by itself (`Fault.Kind.endsByItself`).
        package var seconds: Double

        package init(_ number: Int, _ begins: Beginning, _ fault: Fault, seconds: Double) {
            self.number = number
            self.begins = begins
            self.fault = fault
            self.seconds = seconds
        }
    }

    /// The most that faults of one kind may cost. `nil` = no limit.
    package struct Limit: Codable, Hashable, Sendable {
        /// The longest outage of a shard, or of HTTPS.
        package var outage: Double?
        /// The longest recovery time: until payments are as fast as in the baseline.
        package var recovery: Double?
        package init(outage: Double? = nil, recovery: Double? = nil) {
            self.outage = outage
            self.recovery = recovery
        }
    }

    package var name: String
    /// The comment at the beginning of the file, as one paragraph: which public incident or question the scenario
    /// stands for.
    package var about: String
    /// `nil` = the cluster in `--dir`.
    package var cluster: Cluster?
    package var load = Load()
    /// `nil` = no payment needs authorisation.
    package var banks: Banks?
    /// `nil` = the banks have the generated shares, and all respond alike.
    package var bankTable: BankTable?
    package var subscribers: Subscribers?
    /// Every so many seconds, a settlement window is cut off and settled. `nil` = never.
    package var windows: Int?
    package var traps: Traps?
    package var gateways: Gateways?
    package var steps: [Step] = []
    package var limits: [Fault.Kind: Limit] = [:]
    /// The least availability of the whole run, in percent, and its longest p99. `nil` = the usual limit.
    package var leastAvailability: Double?
    package var longestP99: Double?
    /// The longest delay of credits between shards, and of a window's closing, in seconds. `nil` = the usual limit.
    package var longestCreditDelay: Double?
    /// True if the run may shed load, but must not collapse (docs/reference/measurements.md).
    package var forbidsCollapse = false
    /// True if faults may take away a shard's quorum permanently. The shard may then stop, but must never be wrong.
    package var mayStop = false
    /// The seed from which the faults were drawn. Such a fault may leave no evidence.
    package var seed: UInt64?

    package init(name: String, about: String = "") {
        self.name = name
        self.about = about
    }

    /// What a chaos run has, unless its scenario says otherwise. Two cores carry the rate with room for failovers.
    package static var mainPath: Scenario {
        var scenario = Scenario(name: "")
        scenario.load.rate = 5_000
        scenario.load.mix = .clearing
        scenario.banks = .usual
        scenario.subscribers = .bureaus(2)
        scenario.windows = 2
        return scenario
    }
}

extension Scenario {
    /// When each step begins and ends, by its number, if all nodes catch up at once.
    var plan: [Int: ClosedRange<Double>] {
        var plan: [Int: ClosedRange<Double>] = [:]
        for step in steps { plan[step.number] = step.span(in: plan, steady: load.steady) }
        return plan
    }

    /// Whether a step adds, decommissions or rebalances nodes.
    package var changesNodes: Bool { steps.contains { [.addNode, .decommission, .rebalance].contains($0.fault.kind) } }

    /// Whether the scenario has a disaster recovery, and so may lose acknowledged payments.
    package var acceptsLoss: Bool { steps.contains { $0.fault.kind == .recover } }

    /// Whether the run makes payments of its own: directly, or over HTTPS.
    package var hasLoad: Bool { !load.isIdle || gateways != nil }

    package var hasBackup: Bool { steps.contains { $0.fault == .recover(fromBackup: true) } }

    /// The banks that the scenario fails one by one.
    package var failingBanks: [ParticipantID] {
        Set(steps.compactMap { if case .bank(let bank) = $0.fault { bank } else { nil } }).sorted()
    }

    /// The cities of the nodes that the steps add, ordered by node number. Added nodes are numbered after the nodes of
    /// `cluster`.
    package var addedCities: [String] {
        steps.flatMap { step -> [String] in
            guard case .addNode(let cities, _) = step.fault else { return [] }
            return cities
        }
    }

    /// When the last fault ends, if all nodes catch up at once. The load must run longer than this.
    package var plannedEnd: Double { plan.values.map(\.upperBound).max() ?? load.steady }
}

extension Scenario.Step {
    /// Whether the step may disturb the main load, and so cannot be part of the baseline.
    package var endsBaseline: Bool { !fault.kind.isInsideGateway }

    /// When the step is planned to begin and to end, given the same for the earlier steps.
    func span(in plan: [Int: ClosedRange<Double>], steady: Double) -> ClosedRange<Double> {
        let begin: Double =
            switch begins {
            case .at(let seconds): seconds
            case .after(let earlier): (plan[earlier]?.upperBound ?? steady) + wait
            }
        return begin...(begin + seconds)
    }
}

extension Scenario.Cluster {
    var grid: SiteGrid { cities.flatMap { SiteGrid($0) } ?? SiteGrid(nodes: machineCount) }
    var machineCount: Int { nodes / (nodesPerMachine ?? 1) }

    /// The machine that each node names, in the order of their numbers.
    package var machines: [String?] {
        guard let all = topology?.places else {
            return SiteGrid.machines(nodes: nodes, perMachine: nodesPerMachine ?? 1)
        }
        return (0..<nodes).map { $0 < all.count ? all[$0].machine : nil }
    }

    /// The nodes of `machine:NAME`. Empty = there is no such machine.
    package func nodes(onMachine name: String) -> [NodeID] {
        machines.enumerated().filter { $0.element == name }.map { NodeID(UInt32($0.offset + 1)) }
    }

    /// Where each node stands, in the order of their numbers.
    package var places: [(city: String, dataCentre: String)] {
        guard let all = topology?.places else { return grid.places(nodes: nodes, perMachine: nodesPerMachine ?? 1) }
        return (0..<nodes).map { (all[$0 % all.count].city, all[$0 % all.count].dataCentre) }
    }

    /// The names of the data centres, in the order of their numbers.
    var dataCentres: [String] { places.map(\.dataCentre).reduce(into: []) { if !$0.contains($1) { $0.append($1) } } }

    /// The nodes of `city:NAME`. Empty = there is no such city.
    ///
    /// - Parameter added: the cities of the nodes that were added since.
    package func nodes(inCity name: String, adding added: [String]) -> [NodeID] {
        zip(1..., places.map(\.city) + added).filter { $1.lowercased() == name.lowercased() }.map { NodeID($0.0) }
    }

    /// The nodes of `data-centre:NAME`, where NAME may be a number. Empty = there is no such data centre.
    func nodes(inDataCentre name: String) -> [NodeID] {
        let wanted = zip(1..., dataCentres).first { $0 == Int(name) || $1.lowercased() == name.lowercased() }?.1
        return zip(1..., places).filter { $1.dataCentre == wanted }.map { NodeID($0.0) }
    }
}
