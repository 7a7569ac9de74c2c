import ClearingModel
import Wire

/// Turns one row of a CSV file into a participant, a permission or a merchant. Checks every field, so that the user
/// sees all errors of the row at once.
struct RowReader {
    let names: [String]
    let fields: [CSVTable.Field]
    private(set) var errors: [CSVTable.FieldError] = []
    /// The columns in which the row has a value.
    var named: Set<String> { Set(names.filter { field($0) != nil }) }
    /// Names the participant, permission or merchant of the row, also if other fields are wrong.
    private(set) var key: String?

    init(names: [String], fields: [CSVTable.Field]) {
        self.names = names
        self.fields = fields
    }

    private func field(_ name: String) -> CSVTable.Field? {
        names.firstIndex(of: name).map { fields[$0] }.flatMap { $0.text.isEmpty ? nil : $0 }
    }

    private mutating func report(_ name: String, _ reason: String) {
        errors.append(fields[names.firstIndex(of: name) ?? 0].report(reason, name: name))
    }

    private mutating func required(_ name: String) -> String? {
        guard let field = field(name) else {
            report(name, "the field is empty")
            return nil
        }
        return field.text
    }

    private mutating func number(_ name: String, atLeast: UInt64, atMost: UInt64) -> UInt64? {
        guard let text = required(name) else { return nil }
        guard let value = UInt64(text) else {
            report(name, "'\(text)' is no whole number" + (text.contains(".") ? "; money is in minor units" : ""))
            return nil
        }
        guard (atLeast...atMost).contains(value) else {
            report(name, "\(value) is not within \(atLeast) to \(atMost)")
            return nil
        }
        return value
    }

    private mutating func optional(_ name: String, atMost: UInt64) -> UInt64? {
        field(name) == nil ? 0 : number(name, atLeast: 0, atMost: atMost)
    }

    private mutating func participantID(_ name: String) -> ParticipantID? {
        number(name, atLeast: 1, atMost: UInt64(UInt32.max)).map { ParticipantID(UInt32($0)) }
    }

    private mutating func name<E: CaseIterable>(_ column: String) -> E? {
        guard let text = required(column) else { return nil }
        if let value = E.allCases.first(where: { "\($0)" == text }) { return value }
        let known = E.allCases.map { "\($0)" }.joined(separator: ", ")
        report(column, "'\(text)' is none of \(known)")
        return nil
    }

    /// `nil` if there are errors.
    mutating func participant() -> Participant? {
        let id = participantID("id")
        key = id.map { "participant \($0)" }
        let kind: ParticipantKind? = name("kind")
        let status: ParticipantStatus? = field("status") == nil ? .active : name("status")
        let currency = number("currency", atLeast: 1, atMost: 999)
        if let currency, CurrencyCode(number: UInt16(currency)) == nil {
            report("currency", DirectoryError.invalidCurrency.message)
        }
        let limit = number("limit", atLeast: 0, atMost: Limits.maximumNetDebitCap)
        let responseTimeout = responseTimeout()
        if let id, let kind, (id.sponsor != nil) != (kind == .indirect) {
            report("id", DirectoryError.invalidID.message)
        }
        guard errors.isEmpty, let id, let kind, let status, let currency, let limit else { return nil }
        return Participant(
            id: id, kind: kind, status: status, currency: UInt16(currency), netDebitCap: limit, responseTimeout: responseTimeout)
    }

    /// In units of 100 ms.
    private mutating func responseTimeout() -> UInt16 {
        guard field("answerMs") != nil,
            let milliseconds = number("answerMs", atLeast: 0, atMost: UInt64(Limits.longestTimeout) * 100)
        else { return Participant.defaultResponseTimeout }
        if milliseconds % 100 != 0 { report("answerMs", "\(milliseconds) is no multiple of 100") }
        return UInt16(milliseconds / 100)
    }

    /// `nil` if there are errors.
    mutating func permission() -> Permission? {
        let instructing = participantID("instructing")
        let debtors = debtors()
        if let instructing, let debtors { key = Self.key(instructing, debtors) }
        let kinds = kinds()
        let maximumAmount = number("maximumAmount", atLeast: 1, atMost: Limits.maximumAmount)
        let floorLimit = optional("floorLimit", atMost: Limits.maximumAmount)
        let dailyCap = optional("dailyCap", atMost: Limits.maximumNetDebitCap)
        let reservedCap =
            field("reservedCap") == nil
            ? nil : number("reservedCap", atLeast: 0, atMost: Limits.maximumNetDebitCap)
        let status: PermissionStatus? = field("status") == nil ? .active : name("status")
        guard errors.isEmpty, let instructing, let debtors, let maximumAmount, let floorLimit, let dailyCap, let status
        else { return nil }
        return Permission(
            instructing: instructing, debtors: debtors, kinds: kinds, maximumAmount: maximumAmount,
            floorLimit: floorLimit, dailyCap: dailyCap, reservedCap: reservedCap, status: status)
    }

    private mutating func debtors() -> Permission.Debtors? {
        guard let text = required("debtors") else { return nil }
        if let id = UInt32(text), id > 0 { return .one(ParticipantID(id)) }
        if text.hasPrefix("every "),
            let kind = ParticipantKind.allCases.first(where: { "\($0)" == String(text.dropFirst(6)) })
        {
            return .every(kind)
        }
        report("debtors", "'\(text)' is neither a participant nor 'every KIND' (as in 'every bank')")
        return nil
    }

    /// What a permission can allow. Only the participant that was paid sends refunds.
    private static let permittedKinds = InstructionKind.allCases.filter { $0.isPayment && $0 != .refund }

    private mutating func kinds() -> InstructionKinds {
        guard let text = required("kinds") else { return [] }
        if text == "payments" { return .payments }
        var kinds: InstructionKinds = []
        for word in text.split(separator: "+") {
            if let kind = Self.permittedKinds.first(where: { "\($0)" == word }) {
                kinds.insert(InstructionKinds(kind))
            } else {
                let known = Self.permittedKinds.map { "\($0)" }.joined(separator: ", ")
                report("kinds", "'\(word)' is none of payments, \(known)")
            }
        }
        return kinds
    }

    /// `nil` if there are errors.
    mutating func merchant() -> Merchant? {
        let id = number("merchant", atLeast: 1, atMost: .max)
        key = id.map { "merchant \($0)" }
        let acquirer = participantID("acquirer")
        let account = number("account", atLeast: 0, atMost: .max)
        let category = number("category", atLeast: 0, atMost: 9_999)
        let shop = text("name", atMost: Limits.merchantName)
        let city = text("city", atMost: Limits.merchantCity)
        let status: MerchantStatus? = field("status") == nil ? .active : name("status")
        guard errors.isEmpty, let id, let acquirer, let account, let category, let shop, let city, let status else {
            return nil
        }
        return Merchant(
            id: MerchantID(id), acquirer: acquirer, account: account, category: UInt16(category), status: status,
            name: shop, city: city)
    }

    /// - Parameter bytes: the most that the text may have in UTF-8.
    private mutating func text(_ name: String, atMost bytes: Int) -> String? {
        guard let text = required(name) else { return nil }
        if Merchant.isReadable(text, atMost: bytes) { return text }
        report(name, "'\(text)' has control characters, or more than \(bytes) bytes in UTF-8")
        return nil
    }

    static func key(_ instructing: ParticipantID, _ debtors: Permission.Debtors) -> String {
        "permission of \(instructing) over \(text(debtors))"
    }

    static func text(_ debtors: Permission.Debtors) -> String {
        switch debtors {
        case .one(let id): id.description
        case .every(let kind): "every \(kind)"
        }
    }
}

extension DirectoryFile {
    /// Writes participants as CSV, which can be imported again.
    public static func csv(_ participants: [Participant]) -> String {
        participants.reduce(into: participantColumns.joined(separator: ",") + "\n") { text, one in
            text += "\(one.id),\(one.kind),\(one.status),\(one.currency),\(one.netDebitCap)"
            text += ",\(Int(one.responseTimeout) * 100)\n"
        }
    }

    public static func csv(_ permissions: [Permission]) -> String {
        permissions.reduce(into: permissionColumns.joined(separator: ",") + "\n") { text, one in
            let names = InstructionKind.allCases.filter { one.kinds.contains(InstructionKinds($0)) }.map { "\($0)" }
            let kinds = one.kinds == .payments ? "payments" : names.joined(separator: "+")
            text += "\(one.instructing),\(RowReader.text(one.debtors)),\(kinds),\(one.maximumAmount)"
            text += ",\(one.floorLimit),\(one.dailyCap),\(one.reservedCap),\(one.status)\n"
        }
    }

    public static func csv(_ merchants: [Merchant]) -> String {
        merchants.reduce(into: merchantColumns.joined(separator: ",") + "\n") { text, one in
            text += "\(one.id),\(one.acquirer),\(one.account),\(one.category)"
            text += ",\(quoted(one.name)),\(quoted(one.city)),\(one.status)\n"
        }
    }

    private static func quoted(_ text: String) -> String {
        let duplicated = text.split(separator: "\"", omittingEmptySubsequences: false).joined(separator: "\"\"")
        return "\"\(duplicated)\""
    }
}
