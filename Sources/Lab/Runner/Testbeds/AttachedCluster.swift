import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanWorkspace

/// A cluster that runs on this machine already, and stays.
package struct AttachedCluster: Testbed {
    package let supervisor: SupervisorClient
    package let topology: ClusterTopology
    package let seenIntervention: Int

    /// Takes a cluster that runs. Ends its faults, and returns when it is healthy. If its nodes are remote, call
    /// this inside `Supervisor.visit`.
    package static func attach(to workspace: Workspace, log: @escaping Log = { _ in }) async throws -> any Testbed {
        try workspace.admin.requireRunning()
        let supervisor = SupervisorClient(workspace, progress: log)
        if let other = try await supervisor.faults().compactMap(\.keeper).first {
            throw Failure(
                .experiment,
                "process \(other) injects faults into this cluster now: wait until it has ended. "
                    + "'suanpan fault list' shows what it does")
        }
        let seenIntervention = try workspace.supervision()?.interventions?.last?.number ?? 0
        for fault in try await supervisor.heal() { log("ended, because it was left behind: \(fault.text)") }
        try await cancelWhenGracefulShutdown { try await supervisor.awaitHealth() }
        let topology: ClusterTopology = try Nodes(of: workspace).topology
        return workspace.admin.processes == nil
            ? RemoteCluster(supervisor: supervisor, topology: topology, seenIntervention: seenIntervention)
            : AttachedCluster(supervisor: supervisor, topology: topology, seenIntervention: seenIntervention)
    }

    package func require(_ scenario: Scenario) throws {
        guard scenario.banks != .instant, scenario.windows == nil, scenario.gateways == nil else {
            throw Failure.configuration(
                "'banks: instant', 'windows' and 'gateways' would permanently change the cluster in \(workspace.root): "
                    + "give the scenario a 'cluster' of its own")
        }
        if let step = scenario.steps.first(where: { $0.fault.kind.part == .map }) {
            throw Failure.configuration(
                "'\(step.fault.kind.name)' would permanently change the cluster in \(workspace.root): give the "
                    + "scenario a 'cluster' of its own")
        }
        guard try scenario.traps == nil || workspace.state().allowFaults else {
            throw Failure.configuration(
                "the cluster in \(workspace.root) allows no faults, and so no traps: 'suanpan cluster restart all "
                    + "--allow-faults' changes this")
        }
        let steps = scenario.steps.filter { $0.fault.kind.isInsideNode || $0.fault.kind.isInsideGateway }
            .map { "\($0.number)" }
        guard !steps.isEmpty, try !workspace.state().allowFaults else { return }
        throw Failure.configuration(
            "the nodes in \(workspace.root) allow no network, disk or clock faults: 'suanpan cluster restart all "
                + "--allow-faults' changes this. Or leave out the faults that need it: add --without "
                + steps.joined(separator: ","))
    }
}
