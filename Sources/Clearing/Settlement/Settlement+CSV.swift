import Wire

extension Settlement {
    private static let columns = [
        "window", "participant", "currency", "debitsMinorUnits", "creditsMinorUnits", "netMinorUnits", "dueMinorUnits",
        "debitCount", "creditCount", "digest",
    ]
    private static let sumName = "sum"

    /// The settlement as CSV. At the end are the totals, one line for each currency.
    ///
    /// All replicas give the same bytes.
    package var csv: String {
        var text = Self.columns.joined(separator: ",") + "\n"
        for row in rows { text += line("\(row.participant)", row) + ",\n" }
        for sum in closingSums { text += line(Self.sumName, sum) + ",\(digestText)\n" }
        return text
    }

    private func line(_ name: String, _ row: SettlementRow) -> String {
        let money = "\(row.debits),\(row.credits),\(row.net),\(row.due)"
        return "\(window),\(name),\(row.currency),\(money),\(row.debitCount),\(row.creditCount)"
    }

    /// The file of an empty window has a line too, because this line has the window and the digest.
    private var closingSums: [SettlementRow] {
        sums.isEmpty ? [SettlementRow(participant: .none, currency: 0)] : sums
    }
}
