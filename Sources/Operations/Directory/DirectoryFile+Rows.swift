import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanText
import SuanpanWire

/// Turns one row of a CSV file into a participant, a permission, a merchant or a block. Checks every field, so that the
/// user sees all errors of the row at once.
struct RowReader {
    let header: CSVHeader
    let fields: [CSVTable.Field]
    private(set) var errors: [FileError] = []
    /// For each column, whether the row has a value there.
    var isFilled: [Bool] { names.indices.map { !fields[$0].text.isEmpty } }
    /// Names the participant, permission or merchant of the row, also if other fields are wrong.
    private(set) var key: String?
    /// The currency that the row names.
    private(set) var currency: CurrencyCode?

    private var names: [String] { header.names }

    private func field(_ name: String) -> CSVTable.Field? {
        header[name].map { fields[$0] }.flatMap { $0.text.isEmpty ? nil : $0 }
    }

    private mutating func report(_ name: String, _ reason: String) {
        errors.append(fields[header[name] ?? 0].error(reason, name: name))
    }

    /// Reports a field that has no value because of its error.
    private mutating func wrong<Value>(_ name: String, _ reason: String) -> Value? {
        report(name, reason)
        return nil
    }

    private mutating func required(_ name: String) -> String? {
        guard let field = field(name) else { return wrong(name, "the field is empty") }
        return field.text
    }

    private mutating func number(_ name: String, in range: ClosedRange<UInt64>) -> UInt64? {
        guard let text = required(name) else { return nil }
        guard let value = UInt64(text) else { return wrong(name, "'\(text.excerpt)' is not a whole number") }
        if range.contains(value) { return value }
        return wrong(name, "\(value) is not within \(range.lowerBound) to \(range.upperBound)")
    }

    /// An amount in minor units, from whichever of its two columns the file has. `nil` if it is empty or wrong.
    private mutating func amount(
        _ name: String, in currency: CurrencyCode?, range: ClosedRange<UInt64>, isRequired: Bool = false
    ) -> UInt64? {
        let (minorUnits, decimal) = DirectoryFile.columns(ofAmount: name)
        let column = names.contains(decimal) ? decimal : minorUnits
        guard let text = isRequired ? required(column) : field(column)?.text else { return nil }
        if column == minorUnits {
            guard text.contains(".") else { return number(column, in: range) }
            return wrong(
                column, "'\(text.excerpt)' is not a whole number: give minor units, or name the column \(decimal)")
        }
        // The currency's own field has an error then.
        guard let currency else { return nil }
        do {
            return try header.minorUnits(text, in: currency, range: range)
        } catch {
            return wrong(column, "'\(text.excerpt)': \(error)")
        }
    }

    private mutating func readCurrency() {
        guard let text = required("currency") else { return }
        currency = CurrencyCode(text: text)
        if currency == nil {
            report("currency", "'\(text.excerpt)' is not a currency: write its ISO 4217 code, as in CNY")
        }
    }

    private mutating func participantID(_ name: String) -> ParticipantID? {
        number(name, in: 1...UInt64(UInt32.max)).map { ParticipantID(UInt32($0)) }
    }

    private mutating func name<E: CaseIterable>(_ column: String) -> E? {
        guard let text = required(column) else { return nil }
        if let value = E.allCases.first(where: { text.spells("\($0)") }) { return value }
        let known = E.allCases.map { "\($0)" }.joined(separator: ", ")
        return wrong(column, "'\(text.excerpt)' is not one of \(known)")
    }

    /// `nil` if there are errors.
    mutating func participant() -> Participant? {
        let id = participantID("id")
        key = id.map { "participant \($0)" }
        let kind: ParticipantKind? = name("kind")
        let status: ParticipantStatus? = field("status") == nil ? .active : name("status")
        readCurrency()
        let cap = amount("netDebitCap", in: currency, range: 0...Limits.maximumNetDebitCap, isRequired: true)
        let responseTimeout = responseTimeout()
        if let id, let kind, (id.sponsor != nil) != (kind == .indirect) {
            report("id", DirectoryError.invalidID.message)
        }
        guard errors.isEmpty, let id, let kind, let status, let currency, let cap else { return nil }
        return Participant(
            id: id, kind: kind, status: status, currency: currency.number, netDebitCap: cap,
            responseTimeout: responseTimeout)
    }

    /// The profile fields of a participant's row; `nil` if all are empty.
    mutating func profile(of participant: ParticipantID) -> ParticipantProfile? {
        var texts = DirectoryFile.profileColumns.map { field($0)?.text ?? "" }
        if let reason = texts[3].spoilage { return wrong("memberId", reason) }
        texts[3].trimPrefix("'")
        guard texts.contains(where: { !$0.isEmpty }) else { return nil }
        let whole = ParticipantProfile(
            participant: participant, name: texts[0], bic: texts[1], clearingSystem: texts[2], memberID: texts[3],
            codePrefix: texts[4], repairURL: texts[5])
        // Each part is checked alone, so that an error names its column. A row without a name keeps the present one.
        let valid = ParticipantProfile(participant: participant, name: "-")
        var name = valid
        var bic = valid
        var member = valid
        if !whole.name.isEmpty { name.name = whole.name }
        bic.bic = whole.bic
        member.clearingSystem = whole.clearingSystem
        member.memberID = whole.memberID
        let memberColumn = member.error == .clearingSystem ? "clearingSystem" : "memberId"
        let parts = [
            ("name", name), ("bic", bic), (memberColumn, member),
            ("codePrefix", ParticipantProfile(participant: participant, name: "-", codePrefix: whole.codePrefix)),
            ("repairUrl", ParticipantProfile(participant: participant, name: "-", repairURL: whole.repairURL)),
        ]
        for (column, part) in parts where part != valid {
            if let reason = part.inputError { report(column, reason) }
        }
        return whole
    }

    /// In units of 100 ms.
    private mutating func responseTimeout() -> UInt16 {
        guard field("responseTimeoutMs") != nil,
            let milliseconds = number("responseTimeoutMs", in: 0...UInt64(Limits.longestTimeout) * 100)
        else { return Participant.defaultResponseTimeout }
        if milliseconds % 100 != 0 { report("responseTimeoutMs", "\(milliseconds) is not a multiple of 100") }
        return UInt16(milliseconds / 100)
    }

    /// `nil` if there are errors.
    mutating func permission() -> Permission? {
        let instructing = participantID("instructing")
        let debtors = debtors()
        if let instructing, let debtors { key = Self.key(instructing, debtors) }
        let kinds = kinds()
        if names.contains(where: { $0.hasSuffix("Decimal") }) || field("currency") != nil { readCurrency() }
        let maximumAmount = amount("maximumAmount", in: currency, range: 1...Limits.maximumAmount, isRequired: true)
        let floorLimit = amount("floorLimit", in: currency, range: 0...Limits.maximumAmount) ?? 0
        let dailyCap = amount("dailyCap", in: currency, range: 0...Limits.maximumNetDebitCap) ?? 0
        let reservedCap = amount("reservedCap", in: currency, range: 0...Limits.maximumNetDebitCap)
        let status: PermissionStatus? = field("status") == nil ? .active : name("status")
        guard errors.isEmpty, let instructing, let debtors, let maximumAmount, let status else { return nil }
        return Permission(
            instructing: instructing, debtors: debtors, kinds: kinds, maximumAmount: maximumAmount,
            floorLimit: floorLimit, dailyCap: dailyCap, reservedCap: reservedCap, status: status)
    }

    private mutating func debtors() -> Permission.Debtors? {
        guard let text = required("debtors") else { return nil }
        if let id = UInt32(text), id > 0 { return .one(ParticipantID(id)) }
        if let kind = ParticipantKind.allCases.first(where: { text.spells("every \($0)") }) { return .every(kind) }
        return wrong("debtors", "'\(text.excerpt)' is neither a participant nor 'every KIND' (as in 'every bank')")
    }

    /// What a permission can allow. Only the participant that was paid sends refunds.
    private static let permittedKinds = InstructionKind.allCases.filter { $0.isPayment && $0 != .refund }

    private mutating func kinds() -> InstructionKinds {
        guard let text = required("kinds") else { return [] }
        var kinds: InstructionKinds = []
        for word in text.split(separator: "+") {
            if word.spells("payments") {
                kinds.formUnion(.payments)
            } else if let kind = Self.permittedKinds.first(where: { word.spells("\($0)") }) {
                kinds.insert(InstructionKinds(kind))
            } else {
                let known = Self.permittedKinds.map { "\($0)" }.joined(separator: ", ")
                report("kinds", "'\(word.excerpt)' is not one of payments, \(known)")
            }
        }
        return kinds
    }

    /// `nil` if there are errors.
    mutating func merchant(key accountKey: AccountKey?) -> Merchant? {
        let id = number("merchant", in: 1...UInt64.max)
        key = id.map { "merchant \($0)" }
        let acquirer = participantID("acquirer")
        let account = token(at: acquirer ?? .none, key: accountKey)
        let category = number("category", in: 0...9_999)
        let shop = text("name", atMost: Limits.merchantName)
        let city = text("city", atMost: Limits.merchantCity)
        let status: MerchantStatus? = field("status") == nil ? .active : name("status")
        let country = field("country")?.text.uppercased() ?? ""
        if !country.isEmpty, !Merchant.countries.contains(country) {
            report("country", "'\(country.excerpt)' is no country of ISO 3166: give its two letters, as in CN")
        }
        let latinName = latin("latinName", atMost: Limits.merchantLatinName)
        let latinCity = latin("latinCity", atMost: Limits.merchantLatinCity)
        guard errors.isEmpty, let id, let acquirer, let account, let category, let shop, let city, let status else {
            return nil
        }
        return Merchant(
            id: MerchantID(id), acquirer: acquirer, account: account, category: UInt16(category), status: status,
            name: shop, city: city, country: country, latinName: latinName, latinCity: latinCity)
    }

    /// The token of a merchant's account. No error repeats the account.
    private mutating func token(at acquirer: ParticipantID, key: AccountKey?) -> UInt64? {
        guard let account = field("account")?.text else {
            guard let text = field("accountToken")?.text else { return wrong("account", "give the merchant's account") }
            if let token = UInt64(tokenText: text) { return token }
            return wrong("accountToken", "a token has 0x and 16 hexadecimal digits; an account goes into 'account'")
        }
        if field("accountToken") != nil { return wrong("account", "give account or accountToken, not both") }
        return token(of: account, in: "account", at: acquirer, key: key)
    }

    /// `nil` if there are errors.
    ///
    /// - Parameter accountKey: `nil` = the file has tokens.
    mutating func block(key accountKey: AccountKey?) -> AccountBlock? {
        let participant = participantID("participant")
        let scope: AccountBlock.Scope? = field("scope") == nil ? .both : name("scope")
        guard let text = required(accountKey == nil ? "accountToken" : "accountNumber") else { return nil }
        let account: UInt64? =
            if accountKey == nil {
                BlockFile.token(text) ?? wrong("accountToken", "give a number other than 0, or 0x and 16 digits")
            } else {
                token(of: text, in: "accountNumber", at: participant ?? .none, key: accountKey)
            }
        guard let participant, let scope, let account else { return nil }
        return AccountBlock(participant: participant, account: account, scope: scope)
    }

    private mutating func token(
        of account: String, in column: String, at participant: ParticipantID, key: AccountKey?
    ) -> UInt64? {
        if let reason = account.spoilage { return wrong(column, reason) }
        guard account.isAccountNumber, let key else {
            return wrong(column, "an account has up to 64 printable ASCII characters, with a letter or a digit")
        }
        return key.token(of: account, at: participant)
    }

    private mutating func latin(_ name: String, atMost count: Int) -> String {
        let text = field(name)?.text ?? ""
        if text.utf8.count > count || !text.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) {
            report(name, "give up to \(count) printable ASCII characters")
        }
        return text
    }

    /// - Parameter bytes: the most that the text may have in UTF-8.
    private mutating func text(_ name: String, atMost bytes: Int) -> String? {
        guard let text = required(name) else { return nil }
        if let reason = ParticipantProfile.inputError(inName: text) { return wrong(name, reason) }
        if Merchant.isReadable(text, atMost: bytes) { return text }
        return wrong(name, "'\(text.excerpt)' has control characters, or more than \(bytes) bytes in UTF-8")
    }

    package static func key(_ instructing: ParticipantID, _ debtors: Permission.Debtors) -> String {
        "permission of \(instructing) over \(debtors.text)"
    }
}

extension String {
    /// Whether a gateway would take this as an account.
    package var isAccountNumber: Bool {
        utf8.count <= 64 && utf8.allSatisfy { (0x20...0x7E).contains($0) } && contains { $0.isLetter || $0.isNumber }
    }
}

extension ParticipantProfile {
    /// The values of `DirectoryFile.profileColumns`.
    var texts: [String] { [name, bic, clearingSystem, memberID, codePrefix, repairURL] }
}

extension Permission {
    var kindNames: [String] { InstructionKind.allCases.filter { kinds.contains(InstructionKinds($0)) }.map { "\($0)" } }
}

extension Permission.Debtors {
    /// As in a file: `17`, or `every bank`.
    package var text: String {
        switch self {
        case .one(let id): id.description
        case .every(let kind): "every \(kind)"
        }
    }
}

/// The currencies of the participants that a permission can name as its debtors.
struct DebtorCurrencies {
    private var ofParticipant: [ParticipantID: UInt16] = [:]
    private var ofKind: [ParticipantKind: Set<UInt16>] = [:]

    init(_ participants: [Participant]) { for participant in participants { add(participant) } }

    mutating func add(_ participant: Participant) {
        ofParticipant[participant.id] = participant.currency
        ofKind[participant.kind, default: []].insert(participant.currency)
    }

    subscript(debtors: Permission.Debtors) -> Set<UInt16> {
        switch debtors {
        case .one(let id): ofParticipant[id].map { [$0] } ?? []
        case .every(let kind): ofKind[kind] ?? []
        }
    }
}
