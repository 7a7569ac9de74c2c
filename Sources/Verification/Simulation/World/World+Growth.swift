import SuanpanClearingModel
import SuanpanWire

/// Nodes that come and go, and the fault budget while they do.
extension World {
    /// The newest map that any node has used.
    var map: ClusterMap { checker.map }

    /// The machines that the map has, and that are not dead for ever.
    var living: [Machine] { machines.filter { !$0.isDeadForEver && map.topology.node($0.node) != nil } }

    /// The machines that the map has never had, or has dropped.
    private var spares: [Machine] {
        machines.filter { !$0.isDeadForEver && map.topology.node($0.node) == nil && !mapEditor.adds($0.node) }
    }

    // MARK: Operators

    func addNode(_ fault: PlannedFault, _ random: inout SeededRandom) {
        guard let machine = spares.first(where: { !$0.isInstalled }) else { return }
        // The process may start long after the map has its node.
        add([machine], after: random.oneIn(4) ? fault.lasts : 1_000, rebalance: !random.oneIn(4))
    }

    func add(_ added: [Machine], after pause: UInt64, rebalance: Bool, as kind: FaultKind = .addNode) {
        for machine in added where !machine.isInstalled {
            machine.isInstalled = true
            queue.push(.start(node: machine.position, life: machine.life), at: now + pause)
        }
        mapEditor.append(.add(added.map(\.site), rebalance: rebalance), as: kind)
    }

    func decommission(_ fault: PlannedFault, _ random: inout SeededRandom) {
        let staying = map.topology.nodes.filter { !map.leaving.contains($0.id) }
        guard var node = staying.randomElement(using: &random) else { return }
        // Most operators first buy a machine, in the city that needs it.
        if let spare = spares.first(where: { !$0.isInstalled }), !random.oneIn(4) {
            node = staying.filter { $0.city == spare.site.city }.randomElement(using: &random) ?? node
            add([spare], after: 1_000, rebalance: false)
        }
        mapEditor.append(.decommission([node.id]), as: .decommission)
        if random.oneIn(4) { heal(fault) { self.mapEditor.append(.keep([node.id]), as: .cancel) } }
    }

    func rebalance(_ fault: PlannedFault, _ random: inout SeededRandom) {
        mapEditor.append(.rebalance(true), as: .rebalance)
        if random.oneIn(4) { heal(fault) { self.mapEditor.append(.rebalance(false), as: .cancel) } }
    }

    /// The id of a dropped node is used again, mostly with an empty disk. Waits until a node is dropped, and until
    /// each client knows a node of the map: a whole cluster may move between two of its requests for the map.
    func bringBack(_ fault: PlannedFault) {
        guard !isHealing else { return }
        var random = SeededRandom(seed: fault.seed)
        let isKnown = clients.allSatisfy { $0.knowsNode(of: self) }
        guard isKnown, !disaster.wantsRecovery,
            let machine = spares.filter({ $0.replica != nil }).randomElement(using: &random)
        else {
            return heal(fault, after: 500_000) { self.bringBack(fault) }
        }
        if !random.oneIn(3) { wipe(machine, downFor: fault.lasts / 4) }
        add([machine], after: 0, rebalance: true, as: .comeBack)
    }

    // MARK: Losses

    func killPermanently(_ random: inout SeededRandom) {
        guard parameters.mayLoseNodes, let machine = victim(&random) else { return }
        strikes(.death)
        trace.add(.fault, at: now, node: machine.position, 0, "permanently dead")
        endForEver(machine)
        mapEditor.append(.deadAfter(seconds: UInt32(random.within(1...3))))
        if let spare = spares.first(where: { !$0.isInstalled && $0.site.city == machine.site.city }) {
            add([spare], after: 1_000, rebalance: false)
        }
        if random.oneIn(2) { mapEditor.append(.decommission([machine.node]), as: .decommission) }
    }

    /// Nodes start with an empty directory in place of their disks, which come back later. It may happen to all nodes
    /// at once: then nobody can admit them, and nothing is lost.
    func unmount(_ fault: PlannedFault, _ random: inout SeededRandom) {
        let hit = random.oneIn(3) ? machines.filter(\.isInstalled) : [victim(&random)].compactMap { $0 }
        guard !hit.isEmpty, !disaster.isOpen, machines.allSatisfy({ $0.unmounted == nil }) else { return }
        strikes(.unmount)
        for machine in hit {
            let own = (machine.disk, machine.replica)
            insert(SimulatedDisk(), of: nil, into: machine, downFor: 50_000)
            machine.unmounted = own
            trace.add(.fault, at: now, node: machine.position, 0, "disk unmounted")
        }
        heal(fault) { [unowned self] in
            for machine in hit {
                guard let (disk, replica) = machine.unmounted else { continue }
                machine.unmounted = nil
                insert(disk, of: replica, into: machine, downFor: 50_000)
                trace.add(.fault, at: now, node: machine.position, 0, "disk mounted again")
            }
        }
    }

    /// Whether a node runs on a disk that has come back after the node was given a later incarnation.
    func isReplaced(_ machine: Machine) -> Bool { machine.replica.map(map.isReplaced) ?? false }

    /// Runs once in a simulated second. Sooner or later the operators empty a replaced disk, as the status tells them.
    func emptyReplacedDisks() {
        guard !disaster.wantsRecovery else { return }
        for machine in living
        where (isReplaced(machine) || needsEmptyDisk(machine)) && machine.unmounted == nil && faultRandom.oneIn(3) {
            if !isNeededForQuorum(machine) { wipe(machine, downFor: 100_000) }
        }
    }

    /// A replaced disk still votes, and another disk may be lost before the replacement is committed.
    private func isNeededForQuorum(_ machine: Machine) -> Bool {
        guard !disaster.isOpen, !parameters.isBeyondBudget, !victims.contains(machine.position) else { return false }
        return checker.members.contains { members in
            let left = members.voters.map { (voter: $0, machine: self.machine($0.node)) }
                .filter { $0.machine.replica == $0.voter && !$0.machine.isDeadForEver }
            return left.count == members.voters.count / 2 + 1 && members.voters.count > 2
                && left.contains { $0.machine === machine }
        }
    }

    // MARK: The fault budget (docs/internals/simulation.md#the-fault-budget)

    /// A node whose disk may be damaged or lost now.
    func victim(_ random: inout SeededRandom) -> Machine? {
        guard !disaster.isOpen || parameters.isBeyondBudget,
            let machine = victims.randomElement(using: &random).map({ machines[$0] })
        else { return nil }
        return machine.replica != nil && machine.unmounted == nil && !machine.isDeadForEver ? machine : nil
    }

    /// Chooses other nodes whose disks may be damaged or lost, but only after the present ones are completely repaired
    /// or replaced. So only a minority of every shard's voters is ever affected, also while it has one voter more.
    func moveVictims(_ fault: PlannedFault) {
        var random = SeededRandom(seed: fault.seed ^ 0x71C7_1A50)
        guard !parameters.isBeyondBudget, random.oneIn(2), hasAllVoters,
            victims.allSatisfy({
                machines[$0].isDeadForEver || isHealthyVoter(machines[$0]) && !awaitsWitness(machines[$0])
            })
        else { return }
        victims = Self.draw(parameters.budget, of: living.map(\.position), &random)
        trace.add(.notice, at: now, node: fault.node, 0, "victims \(victims.map { $0 + 1 })")
    }

    /// Whether a peer may still tell a repaired node that its disk has lost writes. That fences its replicas again.
    private func awaitsWitness(_ machine: Machine) -> Bool {
        guard checker.track(machine.node)?.wasDamaged == true, let engine = machine.engine else { return false }
        return living.contains { $0 !== machine && $0.engine != nil && !engine.isConnected(to: $0.node) }
    }

    /// Whether every shard has as many voters as it should, and no member whose disk is lost.
    var hasAllVoters: Bool {
        checker.members.allSatisfy { members in
            members.voters.count >= parameters.replicas
                && (members.voters + members.learners).allSatisfy {
                    machine($0.node).replica == $0 && !machine($0.node).isDeadForEver
                }
        }
    }

    static func draw(_ count: Int, of positions: [Int], _ random: inout SeededRandom) -> [Int] {
        var left = positions
        return (0..<min(count, left.count)).map { _ in left.remove(at: Int(random.below(UInt64(left.count)))) }
    }
}
