import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

/// The testbed of a plan, and what it has lost at the moment.
///
/// A cluster that belongs to the plan is replaced by a new one when it has filled the disk or the memory, and after a
/// loss. That is quicker than to wait until the lost nodes have caught up.
final class PlanStage {
    /// The nodes together may use this part of the CPUs. The rest is for the load, the banks and the kernel.
    private static let nodesPart = 0.7
    /// A trial may take so many times as much memory and disk as usual.
    private static let reserve = 1.25

    let workspace: Workspace
    let mix: LoadMix
    let log: @Sendable (String) -> Void
    /// Each node's share of the CPUs. `nil` = all nodes use all CPUs.
    let cpus: Double?
    private(set) var testbed: Testbed
    var loss = Trial.Loss.nothing
    var footprint = Footprint()
    /// Whether the cluster has taken payments.
    var isUsed = false
    /// The simulated banks that ran in a cluster that does not belong to the plan.
    private var earlierBanks: Child?

    /// - Parameter isOwn: whether a new cluster is made in the workspace. Otherwise one runs there.
    init(in workspace: Workspace, isOwn: Bool, mix: LoadMix, log: @escaping @Sendable (String) -> Void) async throws {
        self.workspace = workspace
        self.mix = mix
        self.log = log
        if isOwn {
            let share = (Self.nodesPart * Double(Host.processors) / Double(PlanRun.shape.nodes)).rounded(places: 2)
            cpus = (try? CPULimits.check(cpus: share)) == nil ? nil : share
            log("making a cluster of \(PlanRun.shape.nodes) nodes in \(workspace.root)")
            testbed = try await Testbed.start(for: Self.scenario(mix), in: workspace, cpus: cpus)
        } else {
            let attached = try await Testbed.attach(to: workspace, log: log)
            cpus = try await attached.isElsewhere ? Self.cores(in: workspace) : workspace.status().cpuLimit?.cpus
            testbed = attached
            let children = try await testbed.supervisor.children()
            earlierBanks = children.first { $0.isRunning && $0.name == Child.banks().name }?.child
        }
    }

    /// The fewest cores that a node on another machine has. Nodes with the same address share them.
    private static func cores(in workspace: Workspace) async throws -> Double? {
        let nodes = try Nodes(of: workspace)
        let pages = await nodes.metrics()
        return nodes.topology.nodes.compactMap { node in
            let neighbours = nodes.topology.nodes.count { $0.address == node.address }
            return pages[node.id]?.sample("suanpan_cpu_cores").map { $0 / Double(neighbours) }
        }.min()
    }

    /// The scenario of a trial. It starts no banks, because the stage's banks serve all trials.
    static func scenario(_ mix: LoadMix) -> Scenario {
        var scenario = Scenario(name: "trial")
        scenario.load.mix = mix.rawValue
        return scenario
    }

    /// Starts banks that respond at once, in place of the usual ones. A bank's own time would hide the cluster's.
    func startBanks() async throws {
        guard mix == .clearing else { return }
        try await cancelWhenGracefulShutdown { [testbed] in
            try await testbed.supervisor.start(.banks(["--latency", "0", "--bookings"]))
            try await testbed.supervisor.awaitBanks()
        }
    }

    /// Removes a cluster that belongs to the plan. Another one gets its banks back.
    func end() async {
        await testbed.remove()
        guard !testbed.isOwn, mix == .clearing else { return }
        // This has a task of its own, because the caller's may be cancelled.
        let restoring = Task { [supervisor = testbed.supervisor, earlierBanks] in
            guard let earlierBanks else { return try await supervisor.stop(Child.banks().name) }
            try await supervisor.start(earlierBanks)
        }
        if case .failure(let error) = await restoring.result { log("the banks are not as they were: \(error)") }
    }

    /// Removes all payments, if the cluster belongs to the plan. With many payments it is slower.
    func empty() async throws {
        guard testbed.isOwn, isUsed else { return }
        await testbed.remove()
        testbed = try await Testbed.start(for: Self.scenario(mix), in: workspace, cpus: cpus)
        try await startBanks()
        isUsed = false
        footprint.nodesStart()
        // The new cluster loses the same as the old one.
        guard loss != .nothing else { return }
        _ = try await testbed.supervisor.inject(try await powerOff(loss))
        try await testbed.supervisor.awaitLeaders()
    }

    /// Makes sure that disk and memory have room for so many payments. Throws an error if a new cluster has no room
    /// either.
    func makeRoom(for payments: Double) async throws {
        if testbed.isElsewhere { return try await requireDisks(for: payments) }
        guard let shortage = self.shortage(payments) else { return }
        guard testbed.isOwn, isUsed else { throw shortage }
        log("    the earlier payments take too much room: the next trial gets a new cluster")
        try await empty()
        if let shortage = self.shortage(payments) { throw shortage }
    }

    /// Nodes on other machines report their free space.
    private func requireDisks(for payments: Double) async throws {
        let status = try await testbed.status()
        for node in status.nodes {
            let part = Double(status.shards.count { $0.replicas.contains(node.id) }) / Double(status.shards.count)
            let disk =
                payments * part * Self.reserve * (StorageCost.usualLog + StorageCost.id)
                + Double(Limits.diskReserveBytes + Limits.segmentBytes)
            guard let free = node.freeBytes.map({ Double($0) }), free < disk else { continue }
            throw Failure.configuration(
                "the disk of node \(node.id) is too small for the next trial: \(free.bytes) are free, and "
                    + "\(disk.bytes) are needed. Free space, or lower the --budget")
        }
    }

    private func shortage(_ payments: Double) -> Failure? {
        let topology = testbed.topology
        let copies = payments * Double(topology.placements[0].nodes.count) * Self.reserve
        let reserve = Limits.diskReserveBytes + Limits.segmentBytes * topology.nodes.count
        let disk = copies * (StorageCost.usualLog + StorageCost.id) + Double(reserve)
        if let free = FileStore.freeBytes(workspace.root).map({ Double($0) }), free < disk {
            let advice =
                testbed.isOwn ? "name a file on a larger disk with --out" : "start the cluster on an empty disk"
            return .configuration(
                "the disk of \(workspace.root) is too small for the next trial: \(free.bytes) are free, and "
                    + "\(disk.bytes) are needed. Free space, or \(advice)")
        }
        // In a used cluster, the replicas have their memory already.
        let replicas = isUsed ? 0 : topology.shardCount * topology.placements[0].nodes.count
        let memory = StorageCost.memory(openIDs: copies, refundRows: 0, replicas: replicas)
        let free = Double(Host.freeMemoryBytes)
        guard free < memory else { return nil }
        return Failure(
            .experiment,
            "this machine has too little memory for the next trial: \(free.bytes) are free, and \(memory.bytes) are "
                + "needed. End other programs")
    }

    // MARK: - Losses

    /// The nodes that a loss means now: the busiest one, or all in its city. `nil` = shards would stop without them.
    func nodes(of loss: Trial.Loss) async throws -> [NodeID]? {
        let status = try await testbed.status()
        guard let busiest = status.busiest else {
            throw Failure(.experiment, "no node leads a shard now: 'suanpan cluster status' shows what is wrong")
        }
        let nodes = status.nodes.filter { loss == .city ? $0.city == busiest.city : $0.id == busiest.id }
            .map(\.id)
        return status.warning(without: nodes) == nil ? nodes : nil
    }

    func powerOff(_ loss: Trial.Loss) async throws -> Fault {
        if let nodes = try await nodes(of: loss) { return .powerOff(.list(nodes)) }
        throw Failure(
            .experiment, "shards would stop without this \(loss.rawValue): 'suanpan cluster status' shows why")
    }

    /// Undoes the loss, so that the cluster has all its nodes again.
    func restore() async throws {
        loss = .nothing
        if testbed.isOwn { return try await empty() }
        log("    waiting until the lost nodes have caught up")
        try await testbed.supervisor.heal()
        try await cancelWhenGracefulShutdown { [testbed] in
            try await testbed.supervisor.awaitHealth(timeout: .seconds(600))
        }
        footprint.nodesStart()
    }
}
