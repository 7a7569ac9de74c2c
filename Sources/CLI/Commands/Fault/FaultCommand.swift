import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanSupervisor
import SuanpanText

/// `suanpan fault …`: injects one fault at a time into a running cluster.
struct FaultCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fault", abstract: "Inject a fault into a running cluster, and heal it.",
        discussion: """
            A fault lasts as long as --for says, or until you heal it. 'suanpan chaos run' injects the same faults \
            under load, and verifies every payment.

            Example:
              suanpan fault kill 3 --for 1s
            """,
        subcommands: [FaultList.self, FaultHeal.self],
        groupedSubcommands: [
            CommandGroup(
                name: "Node",
                subcommands: [FaultKill.self, FaultPause.self, FaultPowerOff.self, FaultDisk.self, FaultClock.self]),
            CommandGroup(name: "Network", subcommands: [FaultPartition.self, FaultSlow.self]),
            CommandGroup(
                name: "Gateway",
                subcommands: [
                    FaultLoseResponse.self, FaultDelayResponse.self, FaultRepeatEvents.self, FaultRefuseRequest.self,
                ]),
        ])
}

struct FaultList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the injected faults.",
        discussion: """
            Example:
              suanpan fault list
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        _ = try location.workspace.state()
        let faults = try await SupervisorClient(location.workspace).faults().map(FaultRow.init)
        let table = Table(["number", "since (UTC)", "ends", "fault"], rows: faults.map(\.cells))
        output.render(faults, text: faults.isEmpty ? "no injected faults" : table.text)
    }
}

/// A fault as all commands print it.
struct FaultRow: Encodable {
    let number: Int
    let kind: Fault.Kind
    let nodes: [NodeID]
    let text: String
    let way: String
    let since: WallTime
    let until: WallTime?
    /// The process with which the fault ends.
    let process: Int32?

    init(_ fault: ActiveFault) {
        number = fault.number
        kind = fault.kind
        nodes = fault.nodes
        text = fault.text
        way = fault.way
        since = fault.since
        until = fault.until
        process = fault.keeper
    }

    var cells: [String] {
        let end = until.map { "at \($0.timeOfDay.dropLast(4))" }
        return [
            "\(number)", "\(since.date) \(since.timeOfDay.dropLast(4))",
            end ?? process.map { "with process \($0)" } ?? "by fault heal", text,
        ]
    }
}

struct FaultHeal: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "heal", abstract: "End injected faults.",
        discussion: """
            Stopped nodes start again, and paused ones continue. Without numbers, so do nodes that have crashed, or \
            that you have killed or paused by hand. 'cluster status --wait 60s' waits until they have caught up.

            Examples:
              suanpan fault power-off 3
              suanpan fault heal
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "Numbers of faults, not of nodes, as 'fault list' shows them (default: all).") var numbers: [Int] =
        []
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let supervisor = SupervisorClient.noting(location.workspace)
        let ended = try await supervisor.heal(numbers)
        let text = ended.map { "ended: \($0.text)" }.joined(separator: "\n")
        output.render(ended.map(FaultRow.init), text: ended.isEmpty ? "no injected faults" : text)
        // This comes last, so that the user learns which faults have ended even if a node cannot start.
        let nodes = numbers.isEmpty ? try await supervisor.recoverNodes() : []
        if !nodes.isEmpty { Terminal.note("running again: \(nodes.named)") }
    }
}
