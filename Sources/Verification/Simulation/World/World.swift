import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// Simulates a whole cluster with its clients, network, disks and clocks. It runs in one thread, on simulated time, and
/// draws all random values from one seed.
///
/// ```
///   plan of faults ──┐
///                    ▼
///   events by time ──▶ World ──▶ Engine of each node ──▶ effects ──▶ simulated disks, wires ──▶ events
///                        │            │
///                        │            └──▶ Checker: every invariant after every iteration
///                        └──▶ ClientCore of each client ──▶ its replies ───────▶ Checker: the client's view
/// ```
/// Nothing here reads the real time, iterates over a set or a dictionary, or uses randomness that does not come from
/// the seed. So the same seed always gives the same run, byte for byte.
package final class World {
    package let parameters: WorldParameters
    /// The topology with which the cluster is bootstrapped. `map` has the nodes and placements of the moment.
    package let topology: ClusterTopology
    package let plan: [PlannedFault]
    /// Numbers of planned faults that this run leaves out (`--shrink`).
    let omitted: [Int]
    let checker: Checker

    var queue = EventQueue()
    /// Simulated microseconds since the world began.
    package internal(set) var now: UInt64 = 0
    package internal(set) var steps: UInt64 = 0
    var trace = Trace()
    var machines: [Machine]
    var network: SimulatedNetwork
    var wires: [SimulatedWire?] = []
    var links: [PeerLink] = []
    var clients: [SimulatedClient] = []
    var simulatedOperator: SimulatedOperator
    var editors: SimulatedEditors
    var mapEditor: SimulatedMapEditor
    var cutOffs: SimulatedCutOffs
    var disaster: Disaster
    /// What the operators remember of the logs.
    var witness: Witness
    let backup: SimulatedBackup?
    /// Each kind of randomness has its own source, so that leaving out a fault changes little else.
    var networkRandom: SeededRandom
    var diskRandom: SeededRandom
    var faultRandom: SeededRandom
    /// The correct wall-clock time at the start of the run.
    var wallStart: WallTime
    /// When all machines last slept.
    var sleptAt: UInt64?
    /// A node that runs on an old image of its disk, and may not know it yet.
    var unnoticedImage: Machine?
    /// A fault that takes its next step when a shard commits an entry after `index`.
    var awaitedCommit: (shard: ShardID, index: LogIndex, fault: Int)?
    /// Why the world may stay down: what no disk has any more.
    var undecided: String?
    /// By how many microseconds all wall clocks are wrong, because of `clocksBack` and of `clocksWrongAtStart`.
    var clocksError: Int64 = 0
    var startError: Int64 = 0
    /// Nodes whose disks may be damaged or wiped. They are replaced only when all of them are completely repaired.
    var victims: [Int] = []
    /// All incarnations that disks have had.
    var incarnations: [ReplicaID] = []
    /// Simulated microseconds from sending an instruction to its decision, in the order of the decisions.
    var latencies: [UInt64] = []
    var safetyStart: UInt64 = 0
    /// For each kind, the number of faults that had an effect. A fault without an effect proves nothing.
    var injected: [FaultKind: UInt64] = [:]
    /// How many faults of the plan have begun, also those that are omitted or had no effect.
    var begunFaults = 0
    /// The functions that end the present faults, by number.
    var healing: [Int: () -> Void] = [:]
    /// Whether the liveness phase has started.
    var isHealing = false
    /// When the cluster last started to get new work in the liveness phase.
    var healingStart = UInt64.max
    var newWork: NewWork
    /// While faults stay: the microseconds within which each shard must decide a payment now, if it must.
    var paymentTimes: [ShardID: UInt64] = [:]
    /// The map before the lasting faults.
    var mapAtRest: ClusterMap?
    /// When a node last fell silent for so long that a leader may change: because of a long iteration, or of a lost
    /// packet on a link without a fault.
    var stalledAt: UInt64 = 0
    var found: Violation?
    /// Called with every reply to a client.
    package var received: ((ObservedReply) -> Void)?

    /// - Parameter omitted: numbers of the faults to leave out.
    package init(parameters: WorldParameters, omitting omitted: [Int] = []) {
        self.parameters = parameters
        self.omitted = omitted
        plan = parameters.plan()
        newWork = NewWork(shards: parameters.shards)
        let draws = parameters.draws
        networkRandom = draws.stream("network")
        diskRandom = draws.stream("disks")
        faultRandom = draws.stream("faults")
        let sites = parameters.sites
        let all = (1...parameters.machines).map { n in
            let site = sites.isEmpty ? (city: "city-\(n % 3)", dataCentre: "dc-\(n % 6)") : sites[n - 1]
            return TopologyNode(
                id: NodeID(UInt32(n)), city: site.city, dataCentre: site.dataCentre, address: "127.77.0.\(n)",
                port: 7_400, adminPort: 7_401,
                machine: parameters.machineNames.isEmpty ? nil : parameters.machineNames[n - 1])
        }
        let nodes = Array(all.prefix(parameters.nodes))
        do throws(PlacementError) {
            topology = ClusterTopology(
                cluster: ClusterID(high: 0x5155_414E_5041_4E00, low: parameters.seed), nodes: nodes,
                placements: try ShardPlacement.spread(
                    shardCount: parameters.shards, replicas: parameters.replicas, nodes: nodes),
                slots: SlotMap(shardCount: parameters.shards))
        } catch {
            preconditionFailure("\(error)")
        }
        checker = Checker(
            topology: topology, fingerprintMask: parameters.fingerprintMask, closedDays: parameters.retainedClosedDays,
            limits: parameters.products)
        let start = topology.calendar.start(of: BusinessDay(20_780))
        wallStart = WallTime(start.rawValue + parameters.startSecond * 1_000_000)
        machines = all.indices.map {
            Machine(
                position: $0, site: all[$0], isInstalled: $0 < nodes.count,
                monotonicBase: 1_000_000_000 + draws.hash("clock \($0)") % (1 << 40))
        }
        var roles = [SimulatedClient.Role](repeating: .payer, count: parameters.clients) + [.office]
        if parameters.hasSubscriber { roles.append(.subscriber) }
        roles += [SimulatedClient.Role](repeating: .bank, count: parameters.banks)
        if parameters.hasHostile { roles.append(.hostile) }
        if parameters.hasSettlement { roles.append(.agent) }
        network = SimulatedNetwork(ends: all.count + roles.count)
        simulatedOperator = SimulatedOperator(parameters: parameters, seed: draws.hash("operator"))
        editors = SimulatedEditors(random: draws.stream("editors"))
        cutOffs = SimulatedCutOffs(parameters: parameters, seed: draws.hash("cut-offs"))
        disaster = Disaster(random: draws.stream("disaster"))
        witness = Witness(cluster: topology.cluster)
        backup = parameters.hasBackup ? SimulatedBackup(seed: draws.hash("backup")) : nil
        mapEditor = SimulatedMapEditor(topology, parameters)
        for second in all.indices {
            for first in all.indices where first != second {
                links.append(PeerLink(first: first, second: second))
            }
        }
        var random = draws.stream("victims")
        // The victims are a minority of every shard's replicas, unless the world may exceed the fault budget.
        victims =
            parameters.isBeyondBudget
            ? Self.draw(all.count, of: Array(all.indices), &random)
            : Self.draw(parameters.budget, of: Array(nodes.indices), &random)
        let recent = RecentPayments()
        for (number, role) in roles.enumerated() {
            let seed = draws.hash("client \(number)")
            clients.append(SimulatedClient(number: number, role: role, world: self, recent: recent, seed: seed))
        }
        checker.hasGoneBack = { [unowned self] in historyHasGoneBack() }
        checker.centralBank = { [unowned self] in clients.last?.agent?.bank }
    }

    /// The first violation of an invariant, or of another rule of the world.
    package var violation: Violation? { found ?? checker.violation }

    func fail(_ invariant: String, _ rule: String, _ details: String) {
        if found == nil { found = Violation(invariant: invariant, rule: rule, details: details) }
    }

    /// The counters of a node's process, by the node's position; `nil` if it does not run.
    package func distributions(of node: Int) -> EngineDistributions? { machines[node].engine?.distributions }

    func machine(_ node: NodeID) -> Machine { machines[Int(node.rawValue) - 1] }

    func strikes(_ kind: FaultKind) { injected[kind, default: 0] += 1 }

    // MARK: Clocks

    func monotonic(_ machine: Machine) -> MonotonicTime { machine.monotonic(now) }

    func wall(_ machine: Machine) -> WallTime {
        let error = machine.wallOffset + machine.leap + clocksError + startError
        return WallTime(rawValue: UInt64(Int64(wallStart.rawValue + now) + error))
    }

    /// The correct wall-clock time.
    var wallNow: WallTime { WallTime(rawValue: wallStart.rawValue + now) }
    var day: BusinessDay { topology.calendar.day(at: wallNow) }
    /// Milliseconds since midnight in the calendar's time zone.
    var clock: UInt32 { UInt32((wallNow.rawValue - topology.calendar.start(of: day).rawValue) / 1_000) }

    // MARK: Steps

    /// Handles events until `condition` is true or `limit` is reached. Checks it every `pause` microseconds.
    /// - Returns: whether `condition` was true.
    func run(until limit: UInt64, pause: UInt64 = 5_000, _ condition: () -> Bool = { false }) -> Bool {
        var asked = now
        while found == nil, checker.violation == nil {
            guard let (time, event) = queue.pop(until: limit) else {
                now = max(now, limit)
                return condition()
            }
            now = time
            steps += 1
            checker.now = MonotonicTime(rawValue: now * 1_000)
            handle(event)
            if now >= asked + pause {
                asked = now
                if condition() { return true }
            }
        }
        return false
    }

    private func handle(_ event: Event) {
        switch event {
        case .iteration(let node, let life): iteration(machines[node], life)
        case .tick(let node, let life): tick(machines[node], life)
        case .disk(let node, let life, let lane): diskDone(machines[node], life, lane)
        case .arrival(let wire, let side): arrived(wire, to: side)
        case .dial(let link): dial(link)
        case .established(let link, let attempt): established(link, attempt)
        case .clientDial(let client, let connection, let attempt):
            clients[client].dialled(connection, attempt, in: self)
        case .clientTick(let client): clients[client].tick(in: self)
        case .clientIteration(let client): clients[client].iteration(in: self)
        case .operatorTick: operatorTick()
        case .fault(let place): begin(plan[place])
        case .heal(let number): heal(number)
        case .start(let node, let life):
            // This start may have been planned before the node was declared dead for ever.
            let machine = machines[node]
            if machine.life == life, !machine.isUp, machine.isInstalled, !machine.isDeadForEver { start(machine) }
        case .drained(let node, let life): drained(machines[node], life)
        case .interval:
            checker.interval()
            for machine in machines where machine.isDamaged && machine.unmounted == nil {
                machine.isDamaged = checker.isHarmed(machine.node)
                if !machine.isDamaged { machine.isEmptied = false }
            }
            checkService()
            checkDays()
            checkMoney()
            emptyReplacedDisks()
            queue.push(.interval, at: now + 1_000_000)
        }
    }
}
