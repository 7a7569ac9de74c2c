import ClearingModel
import Wire

extension Settlement {
    fileprivate static let columns = [
        "window", "participant", "currency", "debitsMinorUnits", "creditsMinorUnits", "netMinorUnits", "dueMinorUnits",
        "debitCount", "creditCount", "digest",
    ]
    fileprivate static let sumName = "sum"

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
    fileprivate var closingSums: [SettlementRow] {
        sums.isEmpty ? [SettlementRow(participant: .none, currency: 0)] : sums
    }

    /// Reads a text that `csv` has written.
    package init(csv text: String) throws(FileError) {
        var reader = SettlementReader()
        var number = 0
        for line in text.split(omittingEmptySubsequences: false, whereSeparator: { $0.isNewline }) {
            number += 1
            if !line.isEmpty { try reader.take(line, number: number) }
        }
        self = try reader.settlement()
    }
}

private struct SettlementReader {
    // Sums of such numbers still fit into 128 and 64 bits.
    private static let largestAmount: UInt128 = 1 << 100
    private static let largestCount: UInt64 = 1 << 40

    private var line = 1
    private var fields: [Substring] = []
    private var window: WindowID?
    private var digest: UInt64?
    private var rows: [SettlementRow] = []
    private var sums: [SettlementRow] = []

    mutating func take(_ text: Substring, number: Int) throws(FileError) {
        line = number
        fields = text.split(separator: ",", omittingEmptySubsequences: false)
        let columns = Settlement.columns
        if line == 1 {
            guard fields.elementsEqual(columns, by: { $0 == $1 }) else {
                throw error("this is no settlement file: its first line is \(columns.joined(separator: ","))")
            }
            return
        }
        guard fields.count == columns.count else {
            throw error("\(fields.count) fields where the first line has \(columns.count)")
        }
        let id = WindowID(try self.number(0, atMost: .max))
        guard window ?? id == id else { throw error("another window than above", 0) }
        window = id
        if fields[1] == Settlement.sumName { try takeSum() } else { try takeRow() }
    }

    private mutating func takeRow() throws(FileError) {
        let row = try row(of: ParticipantID(try number(1, atMost: .max)))
        guard sums.isEmpty else { throw error("a participant below the sums", 1) }
        guard row.participant > rows.last?.participant ?? .none else {
            throw error("the participants are not in ascending order", 1)
        }
        rows.append(row)
    }

    private mutating func takeSum() throws(FileError) {
        sums.append(try row(of: .none))
        guard let value = UInt64(fields[9], radix: 16), digest ?? value == value else {
            throw error("'\(fields[9])' is not the digest", 9)
        }
        digest = value
    }

    private func row(of participant: ParticipantID) throws(FileError) -> SettlementRow {
        let row = SettlementRow(
            participant: participant, currency: try number(2, atMost: 999),
            debits: try number(3, atMost: Self.largestAmount), credits: try number(4, atMost: Self.largestAmount),
            debitCount: try number(7, atMost: Self.largestCount), creditCount: try number(8, atMost: Self.largestCount),
            due: try number(6, atMost: Self.largestAmount))
        guard Int128(fields[5]) == row.net else { throw error("the net amount is not credits − debits", 5) }
        return row
    }

    /// Call this after the last line.
    func settlement() throws(FileError) -> Settlement {
        guard let window, let digest else { throw error("the file ends before its sums: a part of it is missing") }
        let settlement = Settlement(window: window, digest: digest, rows: rows)
        guard settlement.closingSums == sums else { throw error("the sums are not those of the lines above") }
        guard sums.allSatisfy({ $0.net == 0 }) else { throw error("the net positions do not add up to 0", 5) }
        return settlement
    }

    private func number<Number: FixedWidthInteger>(_ column: Int, atMost limit: Number) throws(FileError) -> Number {
        guard let number = Number(fields[column]), (0...limit).contains(number) else {
            throw error("'\(fields[column])' is no whole number from 0 to \(limit)", column)
        }
        return number
    }

    private func error(_ reason: String, _ column: Int? = nil) -> FileError {
        FileError(line: line, field: column.map { Settlement.columns[$0] }, reason: reason)
    }
}
