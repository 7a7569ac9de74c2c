import SuanpanText

/// A TLV field of a merchant's QR code: an id of two digits, a length of two digits, and a value. A value may contain
/// fields.
///
///     59 13 Corner Bakery
///
/// The length counts characters, not bytes.
struct CodeField: Hashable {
    var id: Int
    var value: String

    init(_ id: Int, _ value: String) {
        self.id = id
        self.value = value
    }

    init(_ id: Int, _ fields: [CodeField]) { self.init(id, fields.map(\.text).joined()) }

    /// - Precondition: the value has 1 to 99 characters.
    var text: String { "\(id.zeroPadded(2))\(value.unicodeScalars.count.zeroPadded(2))\(value)" }

    /// Reads a whole code, or the fields in one of its values. No id occurs twice.
    static func read(_ text: String) throws(CodeError) -> [CodeField] {
        var rest = text.unicodeScalars[...]
        func take(_ count: Int) throws(CodeError) -> String {
            let part = rest.prefix(count)
            guard part.count == count else { throw .endsEarly }
            rest = rest[part.endIndex...]
            return String(String.UnicodeScalarView(part))
        }
        func number() throws(CodeError) -> Int {
            let digits = try take(2)
            guard let number = digits.number else { throw .noNumber(digits) }
            return Int(number)
        }
        var fields: [CodeField] = []
        while !rest.isEmpty {
            let id = try number()
            let length = try number()
            guard length > 0 else { throw .emptyField(id) }
            guard fields.value(id) == nil else { throw .repeatedField(id) }
            fields.append(CodeField(id, try take(length)))
        }
        return fields
    }
}

extension [CodeField] {
    /// The value of a field; `nil` = the field is missing.
    func value(_ id: Int) -> String? { first { $0.id == id }?.value }
}

extension String {
    /// Whether the text has nothing but the digits 0 to 9. Unicode has many more digits, and no code has them.
    var isDigits: Bool { utf8.allSatisfy { (48...57).contains($0) } }
    /// `nil` if the text is no number, or too large. A sign is no part of a number here.
    var number: UInt64? { isDigits ? UInt64(self) : nil }
}
