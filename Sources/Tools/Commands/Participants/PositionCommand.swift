import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Settlement
import Text
import Wire

struct PositionCommand: ParsableCommand {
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
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let participant = try participant.id(in: location.workspace)
        let client = try Access.asRegulator(location.workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let reply = try client.position(of: participant)
        guard let status = reply.status else {
            throw LaunchError.unknownParticipant(participant, in: location.workspace)
        }
        if json {
            let windows = reply.rows.map { row -> JSONObject in
                ["window": row.window.rawValue, "debits": row.postedDebits, "credits": row.postedCredits]
            }
            let fields: JSONObject = [
                "participant": participant.rawValue, "shard": reply.shard.rawValue, "status": "\(status)",
                "inDefault": reply.isInDefault,
                "currency": reply.currency, "applied": reply.applied.rawValue, "netDebitCap": reply.netDebitCap,
                "prefunded": reply.prefunded, "settled": reply.settled, "reserved": reply.reserved,
                "available": reply.available, "withdrawable": reply.withdrawable, "windows": windows,
            ]
            Terminal.out(fields.json)
            return
        }
        func money(_ minorUnits: some BinaryInteger) -> String { "\(Money(minorUnits, currency: reply.currency))" }
        let names = ParticipantNames(of: [participant], in: location.workspace)
        var rows = [
            ["participant", names.label(participant)], ["shard", "\(reply.shard)"],
            ["status", "\(status)" + (reply.isInDefault ? ", in default" : "")],
            ["net debit cap", money(reply.netDebitCap)], ["prefunded", money(reply.prefunded)],
            ["settled", money(reply.settled)], ["reserved", money(reply.reserved)],
            ["available", money(reply.available)],
        ]
        if let withdrawable = reply.withdrawable { rows.append(["withdrawable", money(withdrawable)]) }
        Terminal.out(Table(rows: rows, right: [1]).shortening(column: 1).text)
        guard !reply.rows.isEmpty else { return }
        let windows = reply.rows.map { ["\($0.window)", money($0.postedDebits), money($0.postedCredits)] }
        Terminal.out("\n" + Table(["window", "debits", "credits"], rows: windows, right: [1, 2]).text)
    }
}
