import SuanpanClearingModel
import SuanpanText

/// An element of a message that a bank has sent. Its methods check what they read, and throw `MessageError`.
final class Field {
    let element: XMLElement
    private let parent: Field?
    /// The path of a field without a parent. Otherwise its number in brackets, if it has siblings of its name.
    private let label: String

    init(element: XMLElement, path: String, in parent: Field? = nil) {
        self.element = element
        self.parent = parent
        label = path
    }

    /// For errors: `CdtTrfTxInf[2]/PmtId`.
    var path: String { parent.map { "\($0.path)/\(element.name)\(label)" } ?? label }

    func error(_ code: MessageError.Code, _ detail: String) -> MessageError { MessageError(code, detail, at: path) }

    /// All children with this name. One of another namespace is an error, because the next reader may take it.
    func all(_ name: String) throws -> [Field] {
        let found = element.children.filter { $0.name == name }
        return try found.indices.map { try child(found[$0], label: found.count > 1 ? "[\($0 + 1)]" : "") }
    }

    private func child(_ element: XMLElement, label: String) throws -> Field {
        let field = Field(element: element, path: label, in: self)
        guard element.namespace == nil else { throw field.error(.invalidFormat, "the namespace is wrong") }
        return field
    }

    /// The child with this name. It may occur once, because the next reader may take the other one.
    func optional(_ name: String) throws -> Field? {
        var found: XMLElement?
        for element in element.children where element.name == name {
            guard found == nil else { throw try all(name)[1].error(.invalidFormat, "this element may occur only once") }
            found = element
        }
        return try found.map { try child($0, label: "") }
    }

    /// The descendant with this path.
    func optional(_ name: String, _ rest: String...) throws -> Field? {
        try rest.reduce(optional(name)) { try $0?.optional($1) }
    }

    func required(_ name: String) throws -> Field {
        guard let field = try optional(name) else { throw error(.missingElement, "\(name) is missing") }
        return field
    }

    func text(limit: Int = 35) throws -> String {
        guard (1...limit).contains(element.text.utf8.count) || (1...limit).contains(element.text.unicodeScalars.count)
        else {
            throw error(.invalidContent, "give a text of 1 to \(limit) characters")
        }
        return element.text
    }

    /// The text of a descendant, by the names on its path; `nil` if it is missing or too long. Characters that could
    /// disguise a text become spaces.
    func optionalText(_ path: String..., limit: Int = 35) -> String? {
        let found = path.reduce(element as XMLElement?) { $0?[$1] }
        guard let scalars = found?.text.unicodeScalars, (1...limit).contains(scalars.count) else { return nil }
        return String(String.UnicodeScalarView(scalars.map { $0.isPlainText ? $0 : " " }))
    }

    func uetr() throws -> String {
        guard Identification.isUETR(element.text) else {
            throw error(.invalidContent, "a UETR is a UUID of version 4, in small letters")
        }
        return element.text
    }

    /// Numbers and dates may have whitespace around them.
    private var token: Substring {
        if element.text.utf8.allSatisfy({ (0x21..<0x80).contains($0) }) { return element.text[...] }
        let words = element.text.split(whereSeparator: \.isWhitespace)
        return words.count == 1 ? words[0] : ""
    }

    /// The date as it is written. A time zone after it changes nothing.
    func date() throws -> BusinessDay {
        let date = token.prefix(10)
        let zone = token.dropFirst(10)
        guard let day = BusinessDay(compactText: date.filter { $0 != "-" }), day.start(offsetMinutes: 0).date == date,
            zone.isEmpty || zone == "Z" || zone.wholeMatch(of: /[+-][0-9]{2}:[0-9]{2}/) != nil
        else { throw error(.invalidDate, "give a date as YYYY-MM-DD") }
        return day
    }

    /// The date of a date and time as it is written, and the minute that it means; `nil` = it has no time zone.
    func dateAndTime() throws -> (date: BusinessDay, time: WallTime?) {
        let form = /(.{10})T([0-9]{2}):([0-9]{2}):[0-9.]+(Z|[+-]([0-9]{2}):([0-9]{2}))?/
        guard token.count < 64, let parts = token.wholeMatch(of: form) else {
            throw error(.invalidDate, "give a time as in 2026-11-23T09:30:00+08:00")
        }
        let day = try Field(element: XMLElement(element.name, String(parts.1)), path: path).date()
        guard let zone = parts.4 else { return (day, nil) }
        func number(_ digits: Substring?) -> Int { digits.flatMap { Int($0) } ?? 0 }
        let local = Int(day.rawValue) * 1_440 + number(parts.2) * 60 + number(parts.3)
        let offset = number(parts.5) * 60 + number(parts.6)
        let minutes = zone.first == "-" ? local + offset : local - offset
        return (day, WallTime(UInt64(clamping: minutes) * 60_000_000))
    }

    /// The digits of a decimal number before and after its point. XML Schema allows `+5`, `.5` and `5.`.
    private func digits() throws -> (whole: Substring, fraction: Substring) {
        let number = token.utf8.dropFirst(token.utf8.first == UInt8(ascii: "+") ? 1 : 0)
        let parts = number.split(separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false).map(
            Substring.init)
        let whole = parts[0]
        let fraction = parts.count == 2 ? parts[1] : ""
        guard !(whole + fraction).isEmpty, (whole + fraction).utf8.allSatisfy({ (48...57).contains($0) }) else {
            throw error(.invalidAmount, "give a decimal number without a sign, as in 52.00")
        }
        return (whole.drop { $0 == "0" }, fraction)
    }

    func amount() throws -> Amount {
        let letters = element.attributes.first { $0.name == "Ccy" && $0.namespace == nil }?.value
        guard let currency = letters.flatMap(CurrencyCode.init(letters:)) else {
            throw error(.invalidCurrency, "Ccy must be a currency of ISO 4217")
        }
        let (whole, fraction) = try digits()
        // Even a zero is refused: whoever writes 52.000 may mean 52,000.
        guard fraction.count <= currency.places else {
            throw error(.tooManyDecimals, "\(currency.letters) has \(currency.places) decimals")
        }
        guard whole.count + currency.places <= 18,
            let units = DecimalAmount.units("0\(whole).\(fraction)", places: currency.places)
        else { throw error(.invalidAmount, "an amount has at most 18 digits") }
        return Amount(UInt64(units), currency)
    }

    /// Whether this control sum is the sum of the amounts, whatever their currencies.
    func isSum(of amounts: [Amount]) throws -> Bool {
        let places = amounts.map(\.currency.places).max() ?? 0
        let sum = amounts.reduce(0) { $0 + UInt128($1.units) * DecimalAmount.scale(places - $1.currency.places) }
        let (whole, fraction) = try digits()
        return fraction.dropFirst(places).allSatisfy { $0 == "0" }
            && DecimalAmount.units("0\(whole).\(fraction.prefix(places))", places: places) == sum
    }
}

package struct Amount: Hashable, Sendable {
    /// Minor units.
    package let units: UInt64
    package let currency: CurrencyCode

    package init(_ units: UInt64, _ currency: CurrencyCode) {
        self.units = units
        self.currency = currency
    }
}

extension Unicode.Scalar {
    /// Whether a name or a remittance text may have it.
    package var isPlainText: Bool {
        switch value {
        // Controls; line separators and bidirectional overrides, which disguise a text; what XML cannot hold.
        case 0..<0x20, 0x7F...0x9F, 0x2028...0x202E, 0x2066...0x2069, 0xFFFE...0xFFFF: false
        default: true
        }
    }
}
