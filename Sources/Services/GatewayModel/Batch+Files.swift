import SuanpanClearingModel
import SuanpanText

extension Batch {
    /// The file with an id and an outcome in each row. It can be uploaded again, and reconciled.
    ///
    /// - Parameters:
    ///   - views: one for each row.
    ///   - problems: why this upload could not send a row, by its index.
    package func file(of views: [PaymentView], problems: [Int: Problem.Code] = [:]) -> String {
        var csv = CSVWriter(Self.columns + Self.outcomeColumns, forSpreadsheet: true)
        for (index, (row, view)) in zip(rows, views).enumerated() {
            let name = view.outcome?.name ?? problems[index]?.rawValue
            let window = view.status == .accepted ? view.decision.map { "\($0.window)" } : nil
            let outcome = [view.status.rawValue, name, view.outcome?.isoReason, window].map { $0 ?? "" }
            csv.append(fields(row, attempt: row.attempt) + [row.submission.id.description] + outcome)
        }
        return csv.text
    }

    /// The rejected rows as their next attempts. A row without a final outcome may still be paid, so it is left out.
    package func rejectedFile(of views: [PaymentView]) -> String {
        var csv = CSVWriter(Self.columns + ["outcome"], forSpreadsheet: true)
        for (row, view) in zip(rows, views) where view.status == .rejected {
            csv.append(fields(row, attempt: row.attempt + 1) + [view.outcome?.name ?? ""])
        }
        return csv.text
    }

    /// The date is a plain number, since a spreadsheet saves other dates in its own form.
    private func fields(_ row: Row, attempt: Int) -> [String] {
        let record = row.submission.record
        let message = row.submission.message
        let text = Self.protected
        return [
            row.id.day.compactText, text(row.reference), "\(record.creditor)", text(message.creditor?.account),
            text(message.creditor?.name), record.money.decimal, text(message.text), text(message.debtor?.account),
            text(message.debtor?.name), "\(attempt)",
        ]
    }

    /// A field of a CSV file, with an apostrophe in front if a spreadsheet would change it.
    package static func protected(_ text: String?) -> String { text.map { isFragile($0) ? "'" + $0 : $0 } ?? "" }

    /// Takes away the apostrophe that keeps a spreadsheet from changing a text.
    static func unprotected(_ text: String) -> Substring {
        text.dropFirst(text.first == "'" && isFragile(text) ? 1 : 0)
    }

    /// Whether a spreadsheet may take the text for a number or a date, as it does with `0042`, `1-2` and `DEC-26`.
    private static func isFragile(_ text: String) -> Bool {
        // A spreadsheet leaves a plain number of up to 11 digits unchanged, so it needs no protecting apostrophe.
        if text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) {
            return text.utf8.count > 11 || text.utf8.count > 1 && text.utf8.first == 0x30
        }
        // Most names and texts end here. Characters that begin with 0xE4 to 0xE9 are Chinese.
        var text = text
        let isWord = text.withUTF8 { bytes in
            guard bytes.count > 4 else { return false }
            let start = String(unsafeUninitializedCapacity: 3) {
                $0.initialize(fromContentsOf: bytes[..<3].lazy.map { $0 & 0x7F | 0x20 })
            }
            return (0xE4...0xE9).contains(bytes[0])
                || bytes[..<2].allSatisfy { (0x61...0x7A).contains($0 | 0x20) } && start != "err"
                    && !months.contains(start)
        }
        if isWord { return false }
        if String(text.drop { $0 == "'" }).spoilage != nil { return true }
        let bare = text.drop { ["'", " ", ".", ",", "(", "$"].contains($0) }
        let start = bare.prefix(3).lowercased()
        return bare.first?.isNumber == true || months.contains(start) && bare.contains(where: \.isNumber)
    }

    private static let months = "jan feb mar apr may jun jul aug sep oct nov dec".split(separator: " ").map(String.init)
}
