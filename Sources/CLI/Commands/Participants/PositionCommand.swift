import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct PositionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "position", abstract: "Show a participant's position.",
        discussion: """
            Available is what the participant may spend: prefunded + settled + the net positions of unsettled windows \
            + net debit cap − reserved.

            Example:
              suanpan participants position 17
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: an id, name, BIC or member id.") var participant: ParticipantOption
    @Option(in: DurationOption.timeouts, help: "How long to wait for the cluster's reply.") var timeout =
        DurationOption(seconds: 10)
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        struct Window: Encodable {
            let window: WindowID
            let debits, credits: Int128
        }

        let participant: ParticipantID
        let shard: ShardID
        let status: String
        let inDefault: Bool
        let currency: UInt16
        let applied: LogIndex
        let netDebitCap: UInt64
        let prefunded, settled, reserved, available: Int128
        let withdrawable: Int128?
        let windows: [Window]
    }

    func run() async throws {
        let participant = try await participant.id(in: location.workspace)
        let client = try location.workspace.admin.asRegulator(timeout: timeout.duration)
        defer { client.close() }
        let reply = try await client.position(of: participant)
        guard let status = reply.status else {
            throw Failure.unknownParticipant(participant)
        }
        let result = Result(
            participant: participant, shard: reply.shard, status: "\(status)", inDefault: reply.isInDefault,
            currency: reply.currency, applied: reply.applied, netDebitCap: reply.netDebitCap,
            prefunded: reply.prefunded,
            settled: reply.settled, reserved: reply.reserved, available: reply.available,
            withdrawable: reply.withdrawable,
            windows: reply.rows.map { .init(window: $0.window, debits: $0.postedDebits, credits: $0.postedCredits) })
        func money(_ minorUnits: some BinaryInteger) -> String { "\(Money(minorUnits, currency: reply.currency))" }
        let names = await ParticipantNames(of: output.json ? [] : [participant], in: location.workspace)
        var rows = [
            ["participant", names.label(participant)], ["shard", "\(reply.shard)"],
            [
                "status",
                "\(status)" + (reply.isInDefault ? ", in default" : "") + (reply.hasStandIn ? ", with stand-in" : ""),
            ],
            ["net debit cap", money(reply.netDebitCap)], ["prefunded", money(reply.prefunded)],
            ["settled", money(reply.settled)], ["reserved", money(reply.reserved)],
            ["available", money(reply.available)],
        ]
        if let withdrawable = reply.withdrawable { rows.append(["withdrawable", money(withdrawable)]) }
        var text = Table(rows: rows, right: [1]).shortening(column: 1).text
        let windows = reply.rows.map { ["\($0.window)", money($0.postedDebits), money($0.postedCredits)] }
        if !windows.isEmpty {
            text += "\n" + Table(["window", "debits", "credits"], rows: windows, right: [1, 2]).text
        }
        output.render(result, text: text)
    }
}
