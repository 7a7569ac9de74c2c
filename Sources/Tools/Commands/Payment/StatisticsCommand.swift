import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Settlement
import SuanpanClient
import Text
import Wire

struct StatisticsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "statistics",
        abstract: "Show how many failed purchases were recovered, by bank and reason.",
        discussion: """
            A purchase counts once, for the bank and the reason of its first failure. It is recovered if a later \
            payment for it is accepted. Failures that cannot be resumed are left out.

            Example:
              suanpan payment statistics
            """)
    private static let shown = 50

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON, with all rows.") var json = false

    func run() throws {
        let workspace = location.workspace
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let past = try PastPayments.read(
            of: .none, .instructed, from: client.clearingShards, in: workspace, into: Recoveries()
        ) { recoveries, lines in recoveries.receive(lines) }
        if past.isExpired { Terminal.note("only the business days that the cluster still keeps are counted") }
        let last = past.collected.lastPayments
        let accepted = zip(last, try client.query(last)).filter { $1.status == .decided && $1.outcome == .accepted }
        let rows = past.collected.rows(accepted: Set(accepted.map { $0.0 }))
        let sums = (
            failed: rows.reduce(0) { $0 + $1.failed }, resumed: rows.reduce(0) { $0 + $1.resumed },
            recovered: rows.reduce(0) { $0 + $1.recovered }
        )
        if json {
            let objects = rows.map(Self.object)
            let fields: JSONObject = [
                "failed": sums.failed, "resumed": sums.resumed, "recovered": sums.recovered, "rows": objects,
            ]
            return Terminal.out(fields.json)
        }
        Terminal.out(
            "\(sums.failed.counted("purchase")) failed: \(sums.resumed.grouped) resumed, "
                + "\(sums.recovered.grouped) recovered")
        guard !rows.isEmpty else { return }
        let header = ["bank", "reason", "guidance", "failed", "resumed", "recovered"]
        Terminal.out("\n" + Table(header, rows: rows.prefix(Self.shown).map(Self.cells), left: [0]).text)
        if rows.count > Self.shown { Terminal.out("… and \(rows.count - Self.shown) more rows; --json shows all") }
    }

    private static func object(_ row: Recoveries.Row) -> JSONObject {
        [
            "bank": row.bank.rawValue, "reason": row.reason.name, "guidance": row.reason.row.guidance.rawValue,
            "failed": row.failed, "resumed": row.resumed, "recovered": row.recovered,
        ]
    }

    private static func cells(_ row: Recoveries.Row) -> [String] {
        [
            "\(row.bank)", row.reason.name, row.reason.row.guidance.rawValue, "\(row.failed)", "\(row.resumed)",
            "\(row.recovered)",
        ]
    }
}
