import ClearingModel
import LocalCluster
import Settlement
import SuanpanClient
import Wire

/// Reads a participant's statement from the subscriptions of all shards, until it has what the closed report says.
enum StatementReader {
    /// Returns the statement, and its sums.
    static func read(
        _ participant: ParticipantID, _ window: WindowID, in workspace: Workspace
    ) throws -> (statement: Statement, sums: SettlementRow) {
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let currency = try client.currency(of: participant, in: workspace)
        try client.requireCutOff(window, in: workspace)
        let report = try client.report(of: client.topology.slots.home(of: participant), window: window)
        switch report.result {
        case .found: break
        case .notClosed:
            let wait = SettlementError.Wait(shard: report.shard, waitsFor: report.waitsFor)
            throw SettlementError.notClosed(window, [wait])
        case .forgotten: throw SettlementError.forgotten(window)
        }
        let row = report.rows.first { $0.participant == participant }
        // A closed window has no payments behind the present ends of the logs.
        var past = try PastPayments.read(
            of: participant, [.debits, .credits], from: client.clearingShards, in: workspace,
            into: StatementCollector(participant: participant, window: window), until: { $0.isComplete(row) }
        ) { collector, lines in collector.receive(lines) }
        guard past.collected.isComplete(row) else {
            throw difference(row, past.collected.sums, isExpired: past.isExpired, workspace)
        }
        var sums = past.collected.sums
        sums.currency = currency
        return (past.collected.take(), sums)
    }

    private static func difference(
        _ row: SettlementRow?, _ received: SettlementRow, isExpired: Bool, _ workspace: Workspace
    ) -> LaunchError {
        let (booked, notified) = (
            (row?.debitCount ?? 0) + (row?.creditCount ?? 0), received.debitCount + received.creditCount
        )
        return .failed(
            "the closed window has \(booked) payments of participant \(received.participant), and the shards have sent "
                + "\(notified). "
                + (isExpired
                    ? "The cluster no longer keeps the payments of all days of this window"
                    : "Run 'suanpan audit\(workspace.flag)', keep the data, and report this as a bug"))
    }
}
