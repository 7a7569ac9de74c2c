import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanLocalCluster
import SuanpanOversight
import SuanpanSettlement
import SuanpanText

struct StatisticsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "statistics",
        abstract: "Show how many failed purchases were recovered, by bank and reason.",
        discussion: """
            A purchase counts once, for the bank and the reason of its first failure. It is recovered if a later \
            payment for it is accepted. Failures that cannot be resumed are left out. Days that the cluster no longer \
            keeps are read from the archive.

            Example:
              suanpan payment statistics
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var archive: ArchiveOption
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        var past = try await client.pastPayments(
            of: .none, .instructed, from: client.clearingShards, in: workspace, into: Recoveries()
        ) { $0.receive($1) }
        // Each shard forgets whole days, and at its own time.
        let kept = past.collected.shardDays
        var accepted: Set<TransactionID> = []
        if past.isExpired, let archive = try archive.fallback(for: client, in: workspace) {
            Terminal.note("days that the cluster no longer keeps are read from the archive \(archive.folder)")
            let failures = "outcome <> 'accepted' AND shard * 65536 + (day - DATE '1970-01-01') NOT IN \([0] + kept)"
            try await archive.outcomes(where: failures) { past.collected.receive($0) }
            let successors = "outcome = 'accepted' AND id IN (SELECT related_id FROM outcomes WHERE kind = 'note')"
            try await archive.outcomes(where: successors) { accepted.formUnion($0.map(\.payment.id)) }
        } else if past.isExpired {
            Terminal.note("only the business days that the cluster still keeps are counted")
        }
        let last = past.collected.lastPayments
        for (id, decision) in zip(last, try await client.query(last))
        where decision.status == .decided && decision.outcome == .accepted {
            accepted.insert(id)
        }
        output.render(Statistics(past.collected.rows(accepted: accepted)))
    }
}

private struct Statistics: Output {
    struct Row: Encodable {
        let bank: ParticipantID
        let reason, guidance: String
        let failed, resumed, recovered: Int
    }

    private static let shown = 50

    let rows: [Row]
    let failed, resumed, recovered: Int

    init(_ all: [Recoveries.Row]) {
        rows = all.map {
            Row(
                bank: $0.bank, reason: $0.reason.name, guidance: $0.reason.row.guidance.rawValue, failed: $0.failed,
                resumed: $0.resumed, recovered: $0.recovered)
        }
        failed = all.reduce(0) { $0 + $1.failed }
        resumed = all.reduce(0) { $0 + $1.resumed }
        recovered = all.reduce(0) { $0 + $1.recovered }
    }

    var text: String {
        let sum = "\(failed.counted("purchase")) failed: \(resumed.grouped) resumed, \(recovered.grouped) recovered"
        guard !rows.isEmpty else { return sum }
        let cells = rows.prefix(Self.shown).map {
            ["\($0.bank)", $0.reason, $0.guidance, "\($0.failed)", "\($0.resumed)", "\($0.recovered)"]
        }
        let table = Table(["bank", "reason", "guidance", "failed", "resumed", "recovered"], rows: cells, left: [0])
        let rest = rows.count - cells.count
        return "\(sum)\n\n\(table.text)" + (rest > 0 ? "\n… and \(rest) more rows; --json shows all" : "")
    }
}
