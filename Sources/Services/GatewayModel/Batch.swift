import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

/// A CSV file of payouts by one participant. Each row is a payment with its own id, and needs no authorisation.
///
/// A row gives the same record in every upload, also after a spreadsheet has saved the file of outcomes.
package struct Batch: Sendable {
    package struct Row: Sendable {
        package let submission: Submission
        /// The reference as the clerk has written it. From the second attempt on, the id has a suffix too.
        let reference: String
        /// A rejection uses up an id. So a corrected row counts up, and keeps its reference.
        let attempt: Int
        let dateField: CSVTable.Field
        let referenceField: CSVTable.Field
        /// Identifiers that a spreadsheet has spoilt. They are mistakes unless the row has been sent already.
        let spoilt: [FileError]

        package var id: TransactionID { submission.record.id }
        /// Whether a spreadsheet takes the reference for a number.
        package var isNumbered: Bool { reference.isDigits }
        /// The length of such a reference, if it has leading zeros.
        package var paddedLength: Int? { reference.withoutLeadingZeros == reference ? nil : reference.utf8.count }
    }

    package static let maximumRows = 10_000
    package static let attempts = 1...9
    static let columns = required + ["text", "debtorAccount", "debtorName", "attempt"]
    /// A file of outcomes has these columns too.
    static let outcomeColumns = ["id", "status", "outcome", "isoReason", "window"]
    private static let required = ["date", "reference", "creditor", "account", "name", "amountDecimal"]

    /// The rows without a mistake.
    package private(set) var rows: [Row] = []
    /// The mistakes in the file. Their texts never quote the content of a field.
    package private(set) var mistakes: [FileError] = []
    /// The last column, if the file lacks its last line end. The last row may have been cut within this field.
    private var cutColumn: String?
    /// The lengths to which earlier uploads have padded their references with zeros.
    package var paddedLengths: Set<Int> = []
    package let debtor: ParticipantID
    package let currency: CurrencyCode
    let key: AccountKey

    /// - Parameter creditor: finds the participant with an id, a BIC or a member id.
    package init(
        _ bytes: [UInt8], debtor: ParticipantID, currency: CurrencyCode, key: AccountKey,
        creditor: (String) -> ParticipantID?
    ) throws {
        self.debtor = debtor
        self.currency = currency
        self.key = key
        do {
            try CSVLines.read(bytes) { try read(&$0, creditor) }
        } catch let mistake as FileError {
            mistakes.append(mistake)
        }
        if rows.isEmpty, mistakes.isEmpty { mistakes = [FileError(line: 1, reason: "the file has no payments")] }
    }

    private mutating func read(_ lines: inout CSVLines, _ creditor: (String) -> ParticipantID?) throws {
        let header = try lines.readHeader(known: Self.columns + Self.outcomeColumns + ["decimalAmount"])
        let names = header.names.map { $0 == "decimalAmount" ? "amountDecimal" : $0 }
        // An ignored column could be a misspelt one, or a currency. Names are not quoted: the header may be missing.
        for (index, place) in zip(names.indices, lines.positions)
        where !(Self.columns + Self.outcomeColumns).contains(names[index]) || names[..<index].contains(names[index]) {
            let reason = "unknown or repeated column; a batch has \(Self.columns.joined(separator: ", "))"
            mistakes.append(FileError(line: place.line, column: place.column, reason: reason))
            guard mistakes.count < 20 else { break }
        }
        mistakes += Self.required.filter { !names.contains($0) }
            .map { FileError(line: 1, field: $0, reason: "the first line must name this column") }
        guard mistakes.isEmpty else { return }
        if lines.mayBeCut { cutColumn = names.last }
        var firstLines: [String: Int] = [:]
        for count in 1... {
            guard lines.advance() else { return }
            guard count <= Self.maximumRows else {
                throw Problem(.tooLarge, "a batch has at most \(Self.maximumRows.grouped) rows: split the file")
            }
            if let mistake = lines.error {
                mistakes.append(mistake)
                continue
            }
            var cells = Cells(fields: Dictionary(uniqueKeysWithValues: zip(names, lines.tableFields)))
            if let row = try row(&cells, header, &firstLines, creditor) { rows.append(row) }
            mistakes += cells.mistakes
        }
    }

    /// Whether the file is paid only with a stated total.
    package var needsTotal: Bool { cutColumn != nil }

    /// Throws unless the file is known to be complete, and not truncated.
    ///
    /// - Parameter total: the sum of all rows, as the sender's own books have it: `10075.50`.
    package func requireWhole(total: String?) throws {
        let doubt = "nothing was sent: the file has no last line end, so it may be cut"
        // No total shows that an account or a reference has lost its end.
        if let cutColumn, !(["amountDecimal", "name", "text", "debtorName"] + Self.outcomeColumns).contains(cutColumn) {
            throw Problem(.invalid, "\(doubt) within the column \(cutColumn). Check the last row, and end its line")
        }
        guard let total else {
            if needsTotal { throw Problem(.invalid, parameter: "total", "\(doubt). State the sum of its amounts") }
            return
        }
        let sum = rows.reduce(0) { $0 + UInt128($1.submission.record.amount) }
        guard DecimalAmount.units(total, places: currency.places) == sum else {
            let found = DecimalAmount.text(sum, places: currency.places)
            throw Problem(
                .invalid, parameter: "total", "nothing was sent: the rows add up to \(found). Is the file cut?")
        }
    }

    /// - Parameter firstLines: the line of each reference so far.
    private func row(
        _ cells: inout Cells, _ header: CSVHeader, _ firstLines: inout [String: Int],
        _ findCreditor: (String) -> ParticipantID?
    ) throws -> Row? {
        for name in Self.required where cells.text(name) == nil { cells.refuse(name, "this field is required") }
        let spoilt = ["reference", "account", "debtorAccount"].compactMap { cells.spoilage(of: $0) }
        let day = cells.value("date", BusinessDay.textForm) { BusinessDay(text: $0) }
        let attempt = cells.value("attempt", "a number from 1 to 9, or nothing with a new reference") {
            Int($0).flatMap { Self.attempts.contains($0) ? $0 : nil }
        }
        let reference = cells.value("reference", PaymentID.referenceForm) {
            PaymentID(debtor: debtor, instructing: debtor, day: .none, reference: $0)?.reference
        }
        let id = reference.map { self.id($0, attempt: attempt ?? 1, day: day ?? .none) }
        if let reference, let id, let line = cells.fields["reference"]?.line {
            if let first = firstLines[reference] ?? firstLines[id.reference] {
                cells.refuse("reference", "line \(first) has this reference too: give each payment its own")
            } else {
                firstLines[reference] = line
                firstLines[id.reference] = line
            }
        }
        let form = "the id, BIC or member id (CNAPS:102100099996) of one other participant"
        let creditor = Party(
            participant: cells.value("creditor", form) {
                findCreditor($0).flatMap { $0 == debtor || $0 == .none ? nil : $0 }
            },
            account: cells.text("account", .account), name: cells.text("name", .name))
        let payer = Party(account: cells.text("debtorAccount", .account), name: cells.text("debtorName", .name))
        let text = cells.text("text", .remittance)
        var amount: UInt64?
        do {
            amount = try cells.text("amountDecimal").map { text throws(MoneyError) in
                try header.minorUnits(text, in: currency, range: 1...Limits.maximumAmount)
            }
        } catch {
            cells.refuse("amountDecimal", "\(error)")
        }
        guard cells.mistakes.isEmpty, let id, let reference, let amount, let dateField = cells.fields["date"],
            let referenceField = cells.fields["reference"]
        else {
            cells.refuse(spoilt)
            return nil
        }
        guard cells.text("id") ?? id.description == id.description else {
            let advice =
                "if a spreadsheet has changed its reference or date, restore them; for a new payment, empty the id"
            cells.refuse("id", "the row now has the id \(id): \(advice)")
            return nil
        }
        let order = PaymentOrder(amount: amount, currency: currency, debtor: payer, creditor: creditor, text: text)
        return Row(
            submission: try order.submission(id, key: key), reference: reference, attempt: attempt ?? 1,
            dateField: dateField, referenceField: referenceField, spoilt: spoilt)
    }

    /// The second attempt of `INV42` is `INV42~2`. If the suffix does not fit, the sequence stands for the reference.
    func id(_ reference: String, attempt: Int, day: BusinessDay) -> PaymentID {
        func id(_ text: String) -> PaymentID? {
            PaymentID(debtor: debtor, instructing: debtor, day: day, reference: text)
        }
        let first = id(reference)!
        return attempt == 1 ? first : id("\(reference)~\(attempt)") ?? id("\(first.transaction.sequence)~\(attempt)")!
    }
}

/// The fields of one row by their columns. Each has one mistake at most.
private struct Cells {
    let fields: [String: CSVTable.Field]
    private(set) var mistakes: [FileError] = []

    init(fields: [String: CSVTable.Field]) { self.fields = fields }

    /// `nil` = empty. Spaces at the ends go, since they count only in quotes, which a spreadsheet drops.
    func text(_ name: String) -> String? {
        var text = Batch.unprotected(fields[name]?.text ?? "").drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return text.isEmpty ? nil : String(text)
    }

    mutating func refuse(_ name: String, _ reason: String) {
        guard let field = fields[name], !mistakes.contains(where: { $0.field == name }) else { return }
        mistakes.append(field.error(reason, name: name))
    }

    mutating func value<Value>(_ name: String, _ form: @autoclosure () -> String, _ read: (String) -> Value?) -> Value?
    {
        guard let text = text(name) else { return nil }
        let value = read(text)
        if value == nil { refuse(name, "give \(form())") }
        return value
    }

    mutating func text(_ name: String, _ form: TextForm) -> String? {
        value(name, form.description) { form.allows($0) ? $0 : nil }
    }

    /// Puts these mistakes in the place of others of their fields, because they name the cause.
    mutating func refuse(_ causes: [FileError]) {
        mistakes = causes + mistakes.filter { mistake in !causes.contains { $0.field == mistake.field } }
    }

    func spoilage(of name: String) -> FileError? {
        guard let field = fields[name] else { return nil }
        // A file of outcomes goes through a spreadsheet again, which would round such a number.
        let isLong = field.text.isDigits && field.text.utf8.count > 15
        let lost = "a spreadsheet may have lost digits of this number: check it, and write it with spaces or after '"
        return (isLong ? lost : field.text.spoilage).map { field.error($0, name: name) }
    }
}
