import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport

struct AdminUpgrade: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Activate the cluster version of a new program, for good.",
        discussion: """
            First restart all nodes with the new program. Until this command, each can go back. It names the nodes \
            that are not ready, and is harmless to repeat. See docs/operating/upgrades.md.

            Example:
              suanpan admin upgrade --dry-run
            """)

    @OptionGroup var options: GrowthOptions

    func run() async throws { try await options.run(.upgrade) }
}

/// Supervisors of other releases read what it prints, so its name and its output never change.
struct ClusterKnownVersion: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "known-version", abstract: "Print the highest cluster version that this program knows.",
        discussion: """
            Example:
              suanpan cluster known-version
            """)

    @OptionGroup var output: OutputOptions

    func run() async throws { output.render(["highest": ClusterVersion.highest], text: "\(ClusterVersion.highest)") }
}
