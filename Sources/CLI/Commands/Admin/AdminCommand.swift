import ArgumentParser
import SuanpanAdmin
import SuanpanCommandSupport
import SuanpanSupervisor

/// `suanpan admin …`: what the operator of a cluster does now and then.
struct AdminCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "admin", abstract: "Add nodes, recover, renew certificates, and upgrade.",
        discussion: """
            Example:
              suanpan admin rebalance --dry-run
            """,
        groupedSubcommands: [
            CommandGroup(
                name: "Maintenance", subcommands: [AdminCertificates.self, AdminUpgrade.self, AdminScrub.self]),
            CommandGroup(
                name: "Growth",
                subcommands: [
                    AdminAddNode.self, AdminDecommission.self, AdminRebalance.self, AdminDeadAfter.self,
                    AdminReaddress.self,
                ]),
            CommandGroup(
                name: "Disaster",
                subcommands: [AdminRecover.self, AdminRestore.self, AdminReopen.self, AdminLostPayments.self]),
        ])
}

struct AdminUpgrade: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Activate the cluster version of a new program, permanently.",
        discussion: """
            First restart all nodes with the new program. Until this command, each can go back. It names the nodes \
            that are not ready, and is harmless to repeat. See docs/operating/upgrades.md.

            Example:
              suanpan admin upgrade --dry-run
            """)

    @OptionGroup var options: GrowthOptions

    func run() async throws {
        try await options.run(.upgrade)
        guard !options.dryRun, try options.workspace.supervision()?.isOutdated == true else { return }
        Terminal.note(
            "the supervisor still runs the old program, and will miss nodes that join or leave: 'suanpan cluster up "
                + "--detach --upgrade\(options.workspace.explicitPath == nil ? "" : options.workspace.dirOption)' "
                + "restarts the cluster with this one")
    }
}
