import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import Text
import Workload

/// The cluster of a plan, and what it has lost at the moment.
///
/// A cluster that belongs to the plan is replaced by a new one when it has filled the disk or the memory, and after a
/// loss. That is quicker than to wait until the lost nodes have caught up.
final class PlanStage {
    /// A cluster that belongs to the plan: six nodes in three cities.
    static let shape = Scenario.Cluster()
    /// The nodes together may use this part of the CPUs. The rest is for the load, and for the kernel's own work.
    private static let nodesPart = 0.7
    /// What a payment takes on each node that keeps it, with a reserve (docs/concepts/performance.md).
    private static let bytesPerPayment = (disk: 220.0, memory: 35.0)
    private static let memoryReserve = 512.0 * 1_048_576

    let workspace: Workspace
    private let isOwn: Bool
    private(set) var cluster: RunCluster
    private(set) var loss = Trial.Loss.nothing
    private var fault: ActiveFault?
    private(set) var footprint = Footprint()
    /// Whether the cluster has taken payments.
    private var isUsed = false
    private var isGone = false

    /// - Parameters:
    ///   - existing: a cluster that runs. With `nil`, a new one is made.
    ///   - own: the directory of a new one.
    init(_ existing: Workspace?, own: Workspace) throws {
        let cluster = try Self.open(existing ?? own, isOwn: existing == nil)
        self.cluster = cluster
        workspace = cluster.workspace
        isOwn = existing == nil
    }

    /// Each node's share of the CPUs. `nil` = all nodes use all CPUs.
    var shares: ClusterStatus.CPULimit? { try? workspace.status(cluster.topology).cpuLimit }

    private static func open(_ workspace: Workspace, isOwn: Bool) throws -> RunCluster {
        guard isOwn else { return try RunCluster(nil, in: workspace, maker: .plan) }
        let cpus = (nodesPart * Double(Host.processors) / Double(shape.nodes)).rounded(places: 2)
        let isPossible = (try? CPULimits.check(cpus: cpus)) != nil
        return try RunCluster(shape, in: workspace, maker: .plan, cpus: isPossible ? cpus : nil)
    }

    /// Leaves no process, no fault and no data behind.
    func end() {
        guard !isGone else { return }
        do {
            if isOwn {
                try discard()
            } else {
                if let fault { try cluster.launcher.end(fault) }
                cluster.endWatch()
                isGone = true
            }
        } catch {
            // The watchdog does it as soon as this command has ended.
            Terminal.note("not everything is cleared away yet: \(error)")
        }
    }

    private func discard() throws {
        _ = try cluster.launcher.drain(onlyOwn: false) { true }
        try cluster.remove()
        cluster.endWatch()
        isGone = true
    }

    /// Removes all payments, if the cluster belongs to the plan. With many payments it is slower.
    func empty() throws {
        if isOwn, isUsed { try renew() }
    }

    /// Replaces a cluster that belongs to the plan. The new one loses the same as the old one.
    private func renew() throws {
        try discard()
        cluster = try Self.open(workspace, isOwn: isOwn)
        (isUsed, isGone) = (false, false)
        footprint.nodesStart()
        guard loss != .nothing else { return }
        _ = try lose(loss, RunClock())
        try cluster.launcher.awaitLeaders()
    }

    // MARK: - Load

    /// For people: what `load` sends.
    static let loadName = "one payment per request, no authorisation"

    /// Single payments, as most clients send them. Simulated banks would take longer than the cluster.
    func load(_ plan: LoadPlan) throws -> LoadConfiguration {
        var load = try LoadSetup.configuration(workspace, plan: plan, asBureau: true)
        load.mix = .transfers
        load.connections = 4 * cluster.topology.nodes.count
        // Without the banks.
        load.processes = try workspace.state().running.compactMap { $0.process?.pid }
        return load
    }

    /// Call this when a load has ended.
    func count(_ load: RunLoad) throws {
        isUsed = true
        try workspace.requireNodes(during: "a trial")
        if loss == .nothing { try footprint.add(load.recorded(), cluster.topology, in: workspace) }
    }

    /// Makes sure that disk and memory have room for so many payments. Throws an error if a new cluster has no room
    /// either.
    func makeRoom(for payments: Double) throws {
        guard let shortage = self.shortage(payments) else { return }
        guard isOwn, isUsed else { throw shortage }
        Terminal.note("    the earlier payments take too much room: the next trial gets a new cluster")
        try renew()
        if let shortage = self.shortage(payments) { throw shortage }
    }

    private func shortage(_ payments: Double) -> LaunchError? {
        let topology = cluster.topology
        let copies = payments * Double(topology.placements[0].nodes.count)
        func text(_ bytes: Double) -> String { "\((bytes / 1e9).rounded(places: 1).json) GB" }
        let reserve = Limits.diskReserveBytes + Limits.segmentBytes * topology.nodes.count
        let (disk, free) = (copies * Self.bytesPerPayment.disk + Double(reserve), FileStore.freeBytes(workspace.root))
        if let free, Double(free) < disk {
            let advice = isOwn ? "name a file on a larger disk with --out" : "start the cluster anew on an empty disk"
            return .configuration(
                "the disk of \(workspace.root) is too small for the next trial: \(text(Double(free))) are free, and "
                    + "\(text(disk)) are needed. Free space, or \(advice)")
        }
        let memory = copies * Self.bytesPerPayment.memory + Self.memoryReserve
        guard Double(Host.freeMemoryBytes) < memory else { return nil }
        return .failed(
            "this machine has too little memory for the next trial: \(text(Double(Host.freeMemoryBytes))) are free, "
                + "and \(text(memory)) are needed. End other programs")
    }

    // MARK: - Losses

    /// The nodes that a loss means now: the busiest one, or all in its city. `nil` = shards would stop without them.
    func nodes(of loss: Trial.Loss) throws -> [NodeID]? {
        let status = try workspace.status(cluster.topology)
        guard let busiest = status.busiest else {
            throw LaunchError.failed(
                "no node leads a shard now: 'suanpan cluster status\(workspace.flag)' shows what is wrong")
        }
        let nodes = status.nodes.filter { loss == .city ? $0.city == busiest.city : $0.id == busiest.id }
            .map { NodeID($0.id) }
        return status.warning(without: nodes) == nil ? nodes : nil
    }

    /// Switches off the machines of these nodes.
    func lose(_ loss: Trial.Loss, _ clock: RunClock) throws -> InjectedFault {
        guard let nodes = try nodes(of: loss) else {
            throw LaunchError.failed(
                "shards would stop without this \(loss.rawValue): 'suanpan cluster status\(workspace.flag)' shows why")
        }
        let state = try workspace.state()
        let step = Scenario.Step(1, .at(0), .powerOff(.list(nodes)), seconds: 0)
        let status = ClusterStatus.take(state: state, topology: cluster.topology)
        let injected = try InjectedFault(step, cluster.launcher, state, status, clock)
        (self.loss, fault) = (loss, injected.active)
        return injected
    }

    /// Makes the cluster whole again.
    func restore() throws {
        guard let fault else { return }
        loss = .nothing
        if isOwn {
            try renew()
        } else {
            Terminal.note("    waiting until the lost nodes have caught up")
            try cluster.launcher.end(fault)
            try cluster.awaitHealth(seconds: cluster.launcher.catchUpSeconds)
            footprint.nodesStart()
        }
        self.fault = nil
    }

    /// Stops all nodes and starts them again. Returns the seconds from their start until every shard has a leader.
    /// `nil` = the cluster does not belong to the plan.
    func restart() throws -> Double? {
        guard isOwn else { return nil }
        Terminal.note("restarting all nodes, to see how long it takes")
        let cpus = shares?.cpus
        var launcher = cluster.launcher
        launcher.startSeconds = 600
        launcher.shouldStop = { Interrupts.count > 0 }
        _ = try launcher.drain { Interrupts.count > 0 }
        // The shares have ended with the nodes.
        if let cpus { try launcher.limitCPU(cpus: cpus) }
        footprint.nodesStart()
        let began = Deadline.now()
        try launcher.start(foreground: false)
        try launcher.awaitLeaders()
        let seconds = Double(Deadline.now() - began) / 1e9
        try cluster.awaitHealth(seconds: launcher.catchUpSeconds)
        try awaitUsualLeaders()
        return seconds
    }

    /// Waits until each shard has its usual leader again, at most 30 s. After a restart, few nodes lead most shards for
    /// a while, and the cluster is faster or slower than usual.
    private func awaitUsualLeaders() throws {
        let topology = cluster.topology
        _ = try Deadline(seconds: 30).await { () -> Bool? in
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            let isUsual = try workspace.status(topology).shards.allSatisfy { shard in
                shard.leader == topology.placements[Int(shard.id)].nodes[0].rawValue
            }
            return isUsual ? true : nil
        }
    }
}
