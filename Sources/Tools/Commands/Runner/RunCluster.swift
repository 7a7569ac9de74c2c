import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import Workload

/// The cluster of a run that injects faults: a new one that belongs to the run, or one that is there already. It runs
/// and is healthy.
struct RunCluster {
    let workspace: Workspace
    let topology: ClusterTopology
    /// Ctrl-C ends the run cleanly, for which this launcher is needed. So only the second one ends its waits.
    let launcher: Launcher
    var isOwn: Bool { own != nil }
    private let own: ScratchCluster?
    private let watchdog: Watchdog

    /// - Parameters:
    ///   - shape: of a new cluster. With `nil`, the cluster in `directory` is taken.
    ///   - banksAuthorise: whether a new cluster has simulated banks.
    ///   - cpus: how many CPUs each node of a new cluster may use; `nil` = as many as it needs.
    init(
        _ shape: Scenario.Cluster?, in workspace: Workspace, maker: ScratchCluster.Maker,
        banksAuthorise: Bool = false, cpus: Double? = nil
    ) throws {
        self.workspace = workspace
        var launcher = Launcher(workspace: workspace, format: DataFormat.write) { Terminal.note("    \($0)") }
        launcher.shouldStop = { Interrupts.count > 1 }
        self.launcher = launcher
        if let shape {
            Terminal.note("making a cluster of \(shape.nodes) nodes in \(workspace.root)")
            let plan = try TopologyPlan(
                nodes: shape.nodes, shards: shape.shards, replicas: shape.replicas, sites: shape.sites)
            let new = try ScratchCluster(workspace, maker: maker, plan, banksAuthorise: banksAuthorise)
            own = new
            topology = new.topology
            watchdog = try Watchdog(launcher, purges: true)
            do {
                if let cpus { try launcher.limitCPU(cpus: cpus) }
                // The nodes have no parent, so that every fault can start them again.
                try new.start(foreground: false)
                try new.launcher.awaitBanks()
                try awaitHealth()
            } catch {
                try? stop()
                // Only a chaos run keeps the logs of a failed start.
                if Interrupts.count > 0 || maker != .chaos { try? remove() }
                endWatch()
                throw error
            }
        } else {
            try workspace.requireNodesHere()
            try workspace.requireRunning()
            if let other = try workspace.activeFaults().compactMap(\.keeper).first {
                throw LaunchError.failed(
                    "process \(other.pid) injects faults into this cluster now: wait until it has ended. "
                        + "'suanpan cluster faults\(workspace.flag)' shows what it does")
            }
            own = nil
            topology = try workspace.topology()
            watchdog = try Watchdog(launcher, purges: false)
            do {
                for fault in try launcher.heal() { Terminal.note("ended, because it was left behind: \(fault.text)") }
                try awaitHealth()
            } catch {
                endWatch()
                throw error
            }
        }
    }

    /// Throws an error if the nodes do not take the faults that they should inject in themselves.
    private static func requireGates(_ scenario: Scenario, _ workspace: Workspace) throws {
        let steps = scenario.steps.filter { $0.fault.kind.isInsideNode }.map { "\($0.number)" }
        if steps.isEmpty { return }
        if try workspace.state().allowFaults { return }
        throw LaunchError.configuration(
            "the nodes in \(workspace.root) allow no network, disk or clock faults: 'suanpan cluster restart all "
                + "--allow-faults\(workspace.flag)' changes this. Or leave out the faults that need it: add --without "
                + steps.joined(separator: ","))
    }

    /// Waits until every replica is in sync.
    func awaitHealth(seconds: Int = 30) throws {
        let deadline = Deadline(seconds: seconds)
        while true {
            let status = try workspace.status(topology)
            if status.isOperational { return }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            if deadline.hasPassed {
                throw LaunchError.failed(
                    "only a healthy cluster can show what a fault does\n" + status.health.text(in: workspace))
            }
            Deadline.pause(milliseconds: 100)
        }
    }

    /// Shuts the nodes down cleanly if the cluster belongs to the run.
    func stop() throws {
        guard isOwn else { return }
        // The directory belongs to the run, whoever has started its nodes.
        let killed = try launcher.drain(onlyOwn: false) { Interrupts.count > 1 }
        if !killed.isEmpty, Interrupts.count < 2 { Terminal.note("killed, because they did not stop: \(killed.named)") }
    }

    /// Removes the stopped cluster if it belongs to the run.
    func remove() throws { try own?.remove() }

    /// Call this when no fault is left.
    func endWatch() { watchdog.end() }
}
