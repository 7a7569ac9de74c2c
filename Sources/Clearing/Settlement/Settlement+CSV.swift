import SuanpanText
import SuanpanWire

extension CentralBank.Difference: SettlementFile {
    /// Every line has the digest. Without a difference, there is only the header.
    package var csv: String {
        var file = CSVWriter(["window", "participant", "currency", "netMinorUnits", "dueMinorUnits", "digest"])
        for one in positions {
            file.append(["\(window)", "\(one.participant)", "\(one.currency)", "\(one.net)", "\(one.due)", digestText])
        }
        return file.text
    }
}

extension Settlement: SettlementFile {
    private static let columns = [
        "window", "participant", "currency", "debitsMinorUnits", "creditsMinorUnits", "netMinorUnits", "dueMinorUnits",
        "debitCount", "creditCount", "digest",
    ]
    private static let sumName = "sum"

    /// The settlement as CSV. At the end are the totals, one line for each currency.
    ///
    /// All replicas give the same bytes.
    package var csv: String {
        var file = CSVWriter(Self.columns)
        for row in rows { file.append(fields("\(row.participant)", row) + [""]) }
        for sum in closingSums { file.append(fields(Self.sumName, sum) + [digestText]) }
        return file.text
    }

    private func fields(_ name: String, _ row: SettlementRow) -> [String] {
        let money = ["\(row.debits)", "\(row.credits)", "\(row.net)", "\(row.due)"]
        return ["\(window)", name, "\(row.currency)"] + money + ["\(row.debitCount)", "\(row.creditCount)"]
    }

    /// The file of an empty window has a line too, because this line has the window and the digest.
    private var closingSums: [SettlementRow] {
        sums.isEmpty ? [SettlementRow(participant: .none, currency: 0)] : sums
    }
}
