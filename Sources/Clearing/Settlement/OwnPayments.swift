import SuanpanClearingModel
import SuanpanText

/// A participant's own list of the payments of a window: a CSV file with the column `id`, and either `amountMinorUnits`
/// (5200) or `amountDecimal` (52.00). docs/reference/files.md names the other columns that are compared.
package struct OwnPayments: Sendable {
    /// The errors of a file.
    package struct Errors: Error, Hashable, Sendable {
        /// The first 20 errors.
        package private(set) var list: [FileError] = []
        package private(set) var count = 0

        init(_ errors: FileError...) { for error in errors { add(error) } }

        mutating func add(_ error: FileError) {
            count += 1
            if list.count < 20 { list.append(error) }
        }
    }

    /// A line of the list. It has 40 bytes, because there may be millions of them.
    package struct Line: Sendable {
        enum Status { case booked, rejected, undecided, inOtherWindow }

        let key: PaymentKey
        /// In minor units.
        package let amount: UInt64
        /// The line number, counted from 1.
        let number: UInt32
        /// `none` = the line does not say it.
        var creditor = ParticipantID.none
        var status = Status.booked
        /// How the line contradicts its own id.
        var contradiction: Reconciliation.Finding.Kind?

        package var id: TransactionID { key.id }
    }

    /// In the order of a statement.
    package private(set) var payments: [Line] = []
    /// The columns that a verdict says nothing about.
    package private(set) var otherColumns: [String] = []
    /// The ids that have a text reference, by line.
    private(set) var textIDs: [UInt32: String] = [:]

    /// The lines that are not expected in the statement: rejected payments, and those of other windows.
    package var leftOut: Int { payments.count { $0.status == .rejected || $0.status == .inOtherWindow } }

    /// Throws `Errors`.
    ///
    /// - Parameters:
    ///   - participant: whose list it is.
    ///   - currency: the participant's currency.
    ///   - window: the statement's window.
    ///   - textID: the cluster's id for an id with a text reference, such as `104-104-20261123-order-1234`.
    package init(
        csv bytes: [UInt8], of participant: ParticipantID, currency: CurrencyCode, window: WindowID,
        textID: @escaping (String) -> TransactionID?
    ) throws {
        do {
            try CSVLines.read(bytes) { lines in
                var reader = try OwnLineReader(
                    lines.readHeader(known: OwnLineReader.known), line: lines.number, participant, currency, window)
                otherColumns = reader.header.names.filter { !OwnLineReader.known.contains($0) }
                // Most lines are longer, so the memory is reserved only once.
                payments.reserveCapacity(bytes.count / 32)
                var ids = IDReader()
                while lines.advance() {
                    if let error = lines.error {
                        reader.errors.add(error)
                        continue
                    }
                    guard reader.isPayment(lines) else { continue }
                    var id = ids.id(lines.field(reader.idColumn))
                    if id == nil {
                        let text = lines.text(reader.idColumn)
                        id = textID(text)
                        if id != nil { textIDs[UInt32(truncatingIfNeeded: lines.number)] = text }
                    }
                    if let line = reader.line(lines, id: id) { payments.append(line) }
                }
                guard reader.errors.count == 0 else { throw reader.errors }
            }
        } catch let error as FileError {
            throw Errors(error)
        }
        payments.sort { $0.key < $1.key }
    }
}

/// Reads the fields of a list. A value that it cannot compare with the statement is an error.
private struct OwnLineReader {
    static let known = names.flatMap { $0 }
    /// Each column, with its other names.
    private static let names = [
        ["id"], ["amountMinorUnits"], ["amountDecimal", "decimalAmount"], ["amount"], ["type", "direction"],
        ["currency", "currencyCode", "ccy"], ["status"], ["outcome"], ["window"], ["participant"], ["debtor"],
        ["creditor"], ["counterparty"],
    ]
    private static let outcomes = Set(Outcome.allCases.map { Outcome.name(of: $0.rawValue).lowercased() })

    let header: CSVHeader
    let idColumn: Int
    var errors = OwnPayments.Errors()

    private let participant: ParticipantID
    private let currency: CurrencyCode
    private let window: WindowID
    private let isDecimal: Bool
    private let amountColumn: Int
    private let typeColumn, currencyColumn, statusColumn, outcomeColumn, windowColumn: Int?
    private let participantColumn, debtorColumn, creditorColumn, counterpartyColumn: Int?

    init(_ header: CSVHeader, line: Int, _ participant: ParticipantID, _ currency: CurrencyCode, _ window: WindowID)
        throws
    {
        guard !header.names.isEmpty else { throw FileError(line: 1, reason: "the file is empty") }
        var columns: [String: Int] = [:]
        for spellings in Self.names {
            let found = header.names.indices.filter { spellings.contains(header.names[$0]) }
            if found.count > 1 {
                throw FileError(line: line, field: spellings[0], reason: "several columns have this name")
            }
            columns[spellings[0]] = found.first
        }
        let decimal = Money(5_200, currency: currency.number).decimal
        let choices = "'amountMinorUnits' (as in 5200) or 'amountDecimal' (as in \(decimal))"
        guard columns["amount"] == nil else {
            throw FileError(line: line, field: "amount", reason: "the name does not say the unit: call it \(choices)")
        }
        let amounts = [columns["amountMinorUnits"], columns["amountDecimal"]].compactMap { $0 }
        guard let id = columns["id"], amounts.count == 1 else {
            throw FileError(line: line, reason: "the header needs the column 'id', and either \(choices)")
        }
        self.header = header
        self.participant = participant
        self.currency = currency
        self.window = window
        idColumn = id
        amountColumn = amounts[0]
        isDecimal = columns["amountDecimal"] != nil
        typeColumn = columns["type"]
        currencyColumn = columns["currency"]
        windowColumn = columns["window"]
        statusColumn = columns["status"]
        outcomeColumn = columns["outcome"]
        participantColumn = columns["participant"]
        debtorColumn = columns["debtor"]
        creditorColumn = columns["creditor"]
        counterpartyColumn = columns["counterparty"]
    }

    /// A gateway's statement also has lines that are no payments of the participant.
    func isPayment(_ lines: CSVLines) -> Bool {
        guard let type = typeColumn.map(lines.field) else { return true }
        return !(type.isWord("deposit") || type.isWord("withdrawal") || type.starts(with: "sponsored".utf8))
    }

    /// - Parameter id: `nil` = the field is no id.
    mutating func line(_ lines: CSVLines, id: TransactionID?) -> OwnPayments.Line? {
        if id == nil { report(lines, idColumn, "is no payment id as in 104-7-20261123-42") }
        guard let amount = amount(lines), let id else { return nil }
        var line = OwnPayments.Line(
            key: PaymentKey(id), amount: amount, number: UInt32(truncatingIfNeeded: lines.number))
        line.status = status(lines)
        // A wrong currency or creditor may be the reason of the rejection.
        if line.status == .rejected { return line }
        if let column = currencyColumn, !lines.field(column).elementsEqual(currency.letters.utf8),
            CurrencyCode(text: lines.text(column)) != currency
        {
            report(
                lines, column, "is not \(currency.letters), the currency of all payments of participant \(participant)")
        }
        if let column = participantColumn, let other = party(lines, column), other != participant {
            report(lines, column, "is not \(participant), whose statement this is")
        }
        if let other = number(lines, windowColumn, of: "window"), other != window.rawValue, line.status == .booked {
            line.status = .inOtherWindow
        }
        let isDebit = id.debtor == participant
        let counterparty = party(lines, counterpartyColumn)
        line.creditor = party(lines, creditorColumn) ?? (isDebit ? counterparty : nil) ?? .none
        if party(lines, debtorColumn) ?? id.debtor != id.debtor { line.contradiction = .wrongParty }
        if let counterparty, counterparty != (isDebit ? line.creditor : id.debtor) { line.contradiction = .wrongParty }
        if let column = typeColumn, !lines.field(column).isWord(isDebit ? "debit" : "credit") {
            line.contradiction = .wrongDirection
            if !lines.field(column).isWord(isDebit ? "credit" : "debit") {
                report(lines, column, "is neither 'debit' nor 'credit'")
            }
        }
        return line
    }

    private mutating func amount(_ lines: CSVLines) -> UInt64? {
        let places = isDecimal ? currency.places : 0
        // Three decimals may be thousands, which only the header can tell.
        if places < 3, let amount = lines.field(amountColumn).minorUnits(places: places) { return amount }
        guard isDecimal else {
            report(lines, amountColumn, "is not a whole number of minor units")
            return nil
        }
        do {
            return try header.minorUnits(lines.text(amountColumn), in: currency)
        } catch {
            report(lines, amountColumn, "cannot be read: \(error)")
            return nil
        }
    }

    private mutating func status(_ lines: CSVLines) -> OwnPayments.Line.Status {
        guard let column = statusColumn ?? outcomeColumn else { return .booked }
        let isAccepted = lines.field(column).isWord("accepted")
        if let outcome = outcomeColumn.map(lines.field), !outcome.isEmpty, outcome.isWord("accepted") != isAccepted {
            return .undecided
        }
        if isAccepted { return .booked }
        let word = lines.text(column).lowercased()
        if ["pending", "unknown", "reserved", "daynotopen"].contains(word) { return .undecided }
        if word != "rejected", word != "refused", !Self.outcomes.contains(word) {
            report(lines, column, "is not accepted, rejected, refused, pending, unknown or the name of an outcome")
        }
        return .rejected
    }

    private mutating func party(_ lines: CSVLines, _ column: Int?) -> ParticipantID? {
        number(lines, column, of: "participant").map { ParticipantID($0) }
    }

    /// `nil` if the file has no such column, or the field is empty or wrong.
    private mutating func number(_ lines: CSVLines, _ column: Int?, of noun: String) -> UInt32? {
        guard let column, !lines.field(column).isEmpty else { return nil }
        // pandas writes 7.0 in a column that has empty fields.
        let field = lines.field(column)
        let whole = field.wholeNumber ?? field.minorUnits(places: 1).flatMap { $0 % 10 == 0 ? $0 / 10 : nil }
        if let number = whole.flatMap({ UInt32(exactly: $0) }), number > 0 { return number }
        // The field may be a customer's name, so the error does not quote it.
        let reason = "this is not the number of a \(noun): rename the column if it means something else"
        errors.add(FileError(line: lines.number, field: header.names[column], reason: reason))
        return nil
    }

    private mutating func report(_ lines: CSVLines, _ column: Int, _ reason: String) {
        errors.add(
            FileError(
                line: lines.number, field: header.names[column], reason: "'\(lines.text(column).excerpt)' \(reason)"))
    }
}
