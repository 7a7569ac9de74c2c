import SuanpanClearingModel
import SuanpanText

/// What payment institutions say that they owe their customers: the CSV files in the archive's `declarations`.
///
/// One institution's mistake must not hold up the report. So a wrong line is left out, and named.
package struct Declarations: Sendable {
    package struct LineError: Error, Hashable, Sendable, CustomStringConvertible {
        package let file: String
        package let error: FileError

        package var description: String { "declarations/\(file), \(error)" }
    }

    private struct Key: Hashable {
        let participant: ParticipantID
        let day: BusinessDay
    }

    private static let amounts = ["owedDecimal", "owedMinorUnits"]
    private static let required = ["participant", "day", "currency"]

    package private(set) var errors: [LineError] = []
    /// The declared amounts, in minor units. `nil` = two lines differ, so neither counts.
    private var owed: [Key: (amount: UInt64?, origin: String)] = [:]
    private let currencies: [ParticipantID: String]

    init(in archive: Archive) async throws {
        struct Institution: Decodable {
            let id: ParticipantID
            let currency: String
        }
        let institutions: [Institution] = try await archive.query(
            "SELECT id, currency FROM participants WHERE kind = 'paymentInstitution'")
        currencies = Dictionary(uniqueKeysWithValues: institutions.map { ($0.id, $0.currency) })
        let folder = ArchiveFolder(archive.folder)
        for name in try folder.userFiles(in: "declarations") {
            let found = read(folder["declarations/\(name)"], name: name)
            errors += found.sorted { $0.line < $1.line }.map { LineError(file: name, error: $0) }
        }
    }

    /// Makes the table `declarations`.
    var sql: String {
        let rows = owed.compactMap { key, value in
            value.amount.map { "(\(key.participant), DATE '1970-01-01' + \(key.day.rawValue), \($0))" }
        }
        return "CREATE TABLE declarations (participant BIGINT, day DATE, owed BIGINT);\n"
            + (rows.isEmpty ? "" : "INSERT INTO declarations VALUES \(rows.joined(separator: ",\n"));\n")
    }

    private mutating func read(_ path: String, name: String) -> [FileError] {
        guard name.lowercased().hasSuffix(".csv") else {
            return [FileError(line: 1, reason: "it is not used, because its name does not end with .csv")]
        }
        do throws(InputFile.Unreadable) {
            return read(try InputFile(path, limit: .table).bytes, name: name)
        } catch {
            return [FileError(line: 1, reason: error.reason)]
        }
    }

    private mutating func read(_ bytes: [UInt8], name: String) -> [FileError] {
        let utf8: [UInt8]
        do { utf8 = try TextEncoding.utf8(bytes) } catch { return [error] }
        var errors: [FileError] = []
        let table = CSVTable(utf8: utf8, known: Self.required + Self.amounts, errors: &errors)
        let amounts = Self.amounts.filter { table.columns[$0] != nil }
        let header = table.columns
        guard amounts.count == 1, Self.required.allSatisfy({ header[$0] != nil }), header.repeated.isEmpty else {
            let reason = "name the columns participant, day, currency, and owedDecimal or owedMinorUnits, each once"
            return errors.isEmpty ? [FileError(line: 1, reason: reason)] : errors
        }
        for row in table.rows {
            do {
                try add(row, header, amount: amounts[0], origin: "\(name), line \(row[0].line)")
            } catch {
                errors.append(error)
            }
        }
        return errors
    }

    private mutating func add(
        _ row: [CSVTable.Field], _ header: CSVHeader, amount column: String, origin: String
    ) throws(FileError) {
        func text(_ name: String) -> String { row[header[name] ?? 0].text }
        func wrong(_ name: String, _ reason: String) -> FileError { row[header[name] ?? 0].error(reason, name: name) }
        guard let participant = UInt32(text("participant")).map({ ParticipantID($0) }),
            let letters = currencies[participant]
        else {
            throw wrong("participant", "the archive has no payment institution with this id")
        }
        guard let day = BusinessDay(text: text("day")) else { throw wrong("day", "give \(BusinessDay.textForm)") }
        guard let currency = CurrencyCode(text: text("currency")), currency.letters == letters else {
            throw wrong("currency", "participant \(participant) has the currency \(letters)")
        }
        let amount: UInt64
        if column == "owedMinorUnits" {
            guard let units = Int64(text(column)), units >= 0 else {
                throw wrong(column, "give a whole number that is not negative, or name the column owedDecimal")
            }
            amount = UInt64(units)
        } else {
            do {
                amount = try header.minorUnits(
                    text(column), in: currency, range: 0...UInt64(Int64.max))
            } catch {
                throw wrong(column, error.description)
            }
        }
        let key = Key(participant: participant, day: day)
        if let earlier = owed[key], earlier.amount != amount {
            owed[key]?.amount = nil
            throw wrong(column, "\(earlier.origin) is for the same day, and neither counts: remove one of them")
        }
        owed[key] = (amount, origin)
    }
}
