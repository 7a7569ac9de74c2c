import SuanpanClearingModel
import SuanpanText

/// The banks of a load, from a CSV file (docs/reference/scenarios.md#banks). It may also be their import file.
package struct BankTable: Codable, Hashable, Sendable {
    package struct Bank: Codable, Hashable, Sendable {
        package var id: ParticipantID
        package var name: String?
        /// Its part of what banks pay, in any unit.
        package var share: Double
        package var p50Ms, p99Ms: Double
        package var city: String?
        /// See `Participant.responseTimeout`.
        package var responseTimeout: UInt16?
    }

    private static let columns: [String] = ["id", "share", "p50Ms", "p99Ms", "city", "responseTimeoutMs", "name"]
    /// The columns of an import file that mean nothing to a load.
    private static let ignored: [String] = [
        "kind", "status", "currency", "netDebitCapDecimal", "netDebitCapMinorUnits", "bic", "clearingSystem",
        "memberId", "codePrefix", "repairUrl",
    ]
    /// A load keeps a histogram of up to 27 kB for each.
    private static let mostBanks: Int = 10_000

    /// The last part of the file's path.
    package var name: String
    /// In ascending order of their ids.
    package var banks: [Bank]

    package init(_ file: InputFile) throws(InputFile.Unreadable) {
        name = file.path.split(separator: "/").last.map(String.init) ?? file.path
        banks = try CSVTable.read(file, known: Self.columns + Self.ignored, Self.banks)
    }

    private static func banks(in table: CSVTable) throws(FileError) -> [Bank] {
        let list: String = columns.joined(separator: ", ")
        if let missing = columns.prefix(4).first(where: { table.columns[$0] == nil }) {
            throw FileError(line: table.header[0].line, reason: "column \(missing) is missing: the columns are \(list)")
        }
        if let unknown = table.header.first(where: { !(columns + ignored).contains($0.text) }) {
            throw unknown.error("unknown column '\(unknown.text.excerpt)': the columns are \(list)")
        }
        guard table.rows.count <= mostBanks else {
            throw table.rows[mostBanks][0].error("a table has at most \(mostBanks.grouped) banks")
        }
        var lines: [ParticipantID: Int] = [:]
        var banks: [Bank] = []
        for row in table.rows {
            let bank: Bank = try bank(row, table.columns)
            if let earlier = lines.updateValue(row[0].line, forKey: bank.id) {
                throw row[0].error("bank \(bank.id) is already in line \(earlier)")
            }
            banks.append(bank)
        }
        let percentages: Int = table.rows.count { $0[table.columns["share"]!].text.hasSuffix("%") }
        guard banks.contains(where: { $0.share > 0 }), [0, banks.count].contains(percentages) else {
            throw table.rows[0][0].error("some share must be above 0, and either all or none of them end in %")
        }
        return banks.sorted { $0.id < $1.id }
    }

    private static func bank(_ row: [CSVTable.Field], _ header: CSVHeader) throws(FileError) -> Bank {
        func text(_ column: String) -> String? { header[column].map { row[$0].text }.flatMap { $0.isEmpty ? nil : $0 } }
        func number(_ column: String, _ form: String, _ isRight: (Double) -> Bool) throws(FileError) -> Double {
            let field: CSVTable.Field = row[header[column]!]
            let digits = field.text.hasSuffix("%") && column == "share" ? field.text.dropLast() : field.text[...]
            if let value = header.number(digits.filter { !$0.isWhitespace }), isRight(value) { return value }
            throw field.error("give \(form), without a separator of thousands", name: column)
        }
        let id: Double = try number("id", "a participant's number") { UInt32(exactly: $0) ?? 0 > 0 }
        let p50: Double = try number("p50Ms", "0 to 600000 milliseconds") { $0 <= 600_000 }
        let p99: Double = try number("p99Ms", "p50Ms to 600000 milliseconds, or 0 if p50Ms is 0") {
            p50 == 0 ? $0 == 0 : (p50...600_000).contains($0)
        }
        var bank: Bank = Bank(
            id: ParticipantID(UInt32(id)), name: text("name"),
            share: try number("share", "a number, as in 24 or 0.5") { $0 < 1e15 },
            p50Ms: p50, p99Ms: p99, city: text("city"))
        if text("responseTimeoutMs") != nil {
            let timeout: Double = try number("responseTimeoutMs", "100 to 600000 milliseconds, in steps of 100") {
                (1...6_000).contains(UInt16(exactly: $0 / 100) ?? 0)
            }
            bank.responseTimeout = UInt16(timeout / 100)
        }
        return bank
    }

    /// The banks that pay, the largest first. The shares add up to 1.
    package var shares: [Population.Share] {
        let sum: Double = banks.reduce(0) { $0 + $1.share }
        return banks.filter { $0.share > 0 }.sorted { ($1.share, $0.id) < ($0.share, $1.id) }.map {
            Population.Share(participant: $0.id, share: $0.share / sum)
        }
    }

    /// A file that reads as the same table.
    package var csv: String {
        var writer: CSVWriter = CSVWriter(Self.columns)
        for bank in banks {
            let timeout: String? = bank.responseTimeout.map { "\(Int($0) * 100)" }
            let numbers: [String] = ["\(bank.id)", "\(bank.share)", "\(bank.p50Ms)", "\(bank.p99Ms)"]
            writer.append(numbers + [bank.city, timeout, bank.name].map { $0 ?? "" })
        }
        return writer.text
    }

    /// The mean of a time over all payments.
    package func mean(_ time: KeyPath<Bank, Double>) -> Double {
        banks.reduce(0) { $0 + $1.share * $1[keyPath: time] } / banks.reduce(0) { $0 + $1.share }
    }

    /// Tells two tables apart in a comparison.
    package var summary: String {
        "\(banks.count.grouped), the largest with \(Fixed(100 * shares[0].share, 1))%, mean p50 "
            + "\(Fixed(mean(\.p50Ms), 1)) ms, mean p99 \(Fixed(mean(\.p99Ms), 1)) ms"
    }
}
