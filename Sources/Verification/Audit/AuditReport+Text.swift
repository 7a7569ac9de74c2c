import SuanpanClearingModel
import SuanpanText

extension AuditReport {
    /// The report for people: a table of shards, the sums, everything that was found, and the verdict.
    package var text: String {
        let shardRows = shards.map {
            [
                "\($0.shard)", "\($0.replicas)", "\($0.committed)", "\($0.records)", "\($0.accepted)",
                $0.isComplete ? "" : "not replayed to its end",
            ]
        }
        var sums = [["payments", "\(payments)"]]
        if reserved > 0 { sums.append(["still reserved", "\(reserved)"]) }
        sums += [
            ["records", "\(records)"], ["idempotent retries", "\(repeated)"],
            ["imbalance, minor units", "\(imbalance)"],
            ["checkpoints compared", "\(checkpointsCompared)"], ["runs checked", "\(runsChecked)"],
            ["nodes read", "\(nodesRead)"],
        ]
        if replicasCompared > 0 { sums.append(["replicas compared", "\(replicasCompared)"]) }
        if epoch > .zero { sums.append(["epoch", "\(epoch)"]) }
        if acknowledged + refused + unknownAccepted + unknownRejected + unknownNeverDecided > 0 {
            sums += [
                ["acknowledged", "\(acknowledged)"], ["missing", "\(missing)"], ["duplicated", "\(duplicated)"],
                ["refused", "\(refused)"], ["unknown, accepted", "\(unknownAccepted)"],
                ["unknown, not accepted", "\(unknownRejected)"], ["unknown, never decided", "\(unknownNeverDecided)"],
            ]
        }
        if notifications + missingNotifications > 0 {
            sums += [
                ["notifications", "\(notifications)"], ["wrong notifications", "\(wrongNotifications)"],
                ["missing notifications", "\(missingNotifications)"],
            ]
        }
        var text =
            Table(["shard", "replicas", "committed", "records", "accepted", ""], rows: shardRows).text + "\n"
            + Table(
                ["window", "currency", "debits", "credits", "in flight", ""], rows: balanceRows, right: [0, 2, 3, 4]
            ).text
            + "\n"
            + Table(rows: sums, right: [1]).text
        if !cash.isEmpty {
            let header = ["currency", "before", "deposits", "withdrawals", "collected", "now"]
            text += "\nmoney at the central bank:\n" + Table(header, rows: cashRows, right: [1, 2, 3, 4, 5]).text
        }
        for (title, texts, count) in [
            ("problems", problems, problemCount), ("could not be checked", unchecked, uncheckedCount),
            ("participants refunded more than they were paid", overRefunds, overRefundCount),
            ("notes", notes, noteCount), ("left out, and not checked", leftOut, leftOut.count),
        ] where count > 0 {
            text += "\n\(title): \(count)\n" + texts.map { "  \($0)\n" }.joined()
            if count > texts.count { text += "  … and \(count - texts.count) more\n" }
        }
        return text + branches.map(\.text).joined() + "\nverdict: \(verdict.rawValue)\n"
    }

    /// One row for each window and currency. All settled windows are one row, because there may be thousands of them.
    private var balanceRows: [[String]] {
        var rows: [Balance] = []
        for balance in balances {
            let at = rows.firstIndex { $0.currency == balance.currency }
            if let at, balance.window <= settledWindow {
                rows[at].window = balance.window
                rows[at].debits += balance.debits
                rows[at].credits += balance.credits
                rows[at].inFlight += balance.inFlight
            } else {
                rows.append(balance)
            }
        }
        return rows.map { row in
            [row.windows, Money.letters(row.currency)]
                + [row.debits, row.credits, row.inFlight].map { Money($0, currency: row.currency).number }
                + [stage(of: row.window)]
        }
    }

    private func stage(of window: WindowID) -> String {
        if window <= settledWindow { return "settled" }
        if window <= closedWindow { return "closed" }
        return window < openWindow ? "closing" : "open"
    }

    private var cashRows: [[String]] {
        cash.map { row in
            let sums = [row.before, Int128(row.deposited), Int128(row.withdrawn), Int128(row.collected), row.held]
            return [Money.letters(row.currency)] + sums.map { Money($0, currency: row.currency).number }
        }
    }
}

extension AuditReport.Branch {
    fileprivate var text: String {
        let rows = payments.prefix(10).map { payment -> [String] in
            let amount = Money(payment.amount, currency: payment.currency)
            return ["\(payment.entry)", payment.id, "\(amount)", payment.isApproval ? "approval" : ""]
        }
        let holders = (nodes.count == 1 ? "node " : "nodes ") + nodes.map(\.description).joined(separator: ", ")
        let title = "\nshard \(shard), payments and approvals on \(holders) since entry \(since): \(count)\n"
        guard count > 0 else { return title }
        return title + Table(["entry", "id", "amount", ""], rows: rows, right: [0, 2]).text
            + (count > rows.count ? "… and \(count - rows.count) more: see --json\n" : "")
    }
}
