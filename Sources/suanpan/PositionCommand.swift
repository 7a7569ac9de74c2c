import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Settlement
import Text
import Wire

struct PositionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "position", abstract: "Where one participant stands, in minor units.")
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant's number.") var participant: UInt32
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let client = try Access.asRegulator(location.directory, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let reply = try client.position(of: ParticipantID(participant))
        guard let status = reply.status else {
            throw LaunchError.failed(
                "there is no participant \(participant): "
                    + "'suanpan participants list\(location.directory.flag)' shows all of them")
        }
        if json {
            let windows = reply.rows.map { row -> JSONObject in
                ["window": row.window.rawValue, "debits": row.postedDebits, "credits": row.postedCredits]
            }
            let fields: JSONObject = [
                "participant": participant, "shard": reply.shard.rawValue, "status": "\(status)",
                "inDefault": reply.isInDefault,
                "currency": reply.currency, "applied": reply.applied.rawValue, "limit": reply.netDebitCap,
                "prefunded": reply.prefunded, "settled": reply.settled, "reserved": reply.reserved,
                "available": reply.available, "withdrawable": reply.withdrawable, "windows": windows,
            ]
            Terminal.out(fields.json)
            return
        }
        var rows = [
            ["participant", "\(participant)"], ["shard", "\(reply.shard)"],
            ["status", "\(status)" + (reply.isInDefault ? ", in default" : "")],
            ["currency", "\(reply.currency)"], ["limit", "\(reply.netDebitCap)"], ["prefunded", "\(reply.prefunded)"],
            ["settled", "\(reply.settled)"], ["reserved", "\(reply.reserved)"], ["available", "\(reply.available)"],
        ]
        if let withdrawable = reply.withdrawable { rows.append(["withdrawable", "\(withdrawable)"]) }
        Terminal.out(Table(rows: rows, right: [1]).text)
        guard !reply.rows.isEmpty else { return }
        let windows = reply.rows.map { ["\($0.window)", "\($0.postedDebits)", "\($0.postedCredits)"] }
        Terminal.out("\n" + Table(["window", "debits", "credits"], rows: windows).text)
    }
}
