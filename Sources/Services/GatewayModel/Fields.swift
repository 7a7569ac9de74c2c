import SuanpanClearingModel
import SuanpanText

/// A JSON object of a request.
package protocol RequestBody {
    /// Reads the body's fields. A wrong field gets a placeholder and reading continues, so all mistakes are found.
    init(_ fields: inout Fields)
}

extension RequestBody {
    /// - Throws: `malformed` if the bytes are no JSON object; `invalid` with each field that is wrong or unknown.
    package init(json: some Collection<UInt8>) throws(Problem) {
        var fields = try Fields(json: Array(json)[...])
        try self.init(checking: &fields)
    }

    /// Reads the remaining fields.
    init(checking fields: inout Fields) throws(Problem) {
        self.init(&fields)
        let errors = fields.finish()
        guard let first = errors.first else { return }
        let more = errors.count > 1 ? "; and \(errors.count - 1) more" : ""
        throw Problem(
            .invalid, "\(first.pointer ?? ""): \(first.detail)\(more)", errors: Array(errors.prefix(Fields.shownErrors))
        )
    }
}

/// What a field of a request can be.
package protocol FieldValue {
    init?(json: JSONValue)
}

extension String: FieldValue {
    package init?(json: JSONValue) { if case .text(let text) = json { self = text } else { return nil } }
}

extension Bool: FieldValue {
    package init?(json: JSONValue) { if case .flag(let flag) = json { self = flag } else { return nil } }
}

extension UInt32: FieldValue {
    package init?(json: JSONValue) {
        if case .number(let number) = json { self.init(exactly: number) } else { return nil }
    }
}

/// Reads the fields of one JSON object, and collects what is wrong with them. `Decodable` alone would stop at the first
/// mistake, and ignore unknown fields.
package struct Fields {
    fileprivate static let shownErrors = 20

    private let values: JSONObject
    /// The pointer to the object that has this one as a field, and the name of that field. Only an error joins them.
    private let place: (parent: String, name: String?)
    private var path: String { place.name.map { "\(place.parent)/\($0)" } ?? place.parent }
    private var known: [String] = []
    /// How many of the known fields the object has.
    private var knownCount = 0
    private var required: [String] = []
    private var errors: [Problem.Field] = []

    init(json: ArraySlice<UInt8>) throws(Problem) {
        let object: JSONObject?
        do { object = try JSONObject(json) } catch { throw Problem(.malformed, "the body is no JSON: \(error)") }
        guard let object else { throw Problem(.malformed, "the body is no JSON object") }
        self.init(object, at: ("#", nil))
    }

    private init(_ values: JSONObject, at place: (parent: String, name: String?)) {
        self.values = values
        self.place = place
        known.reserveCapacity(16)
    }

    /// A field that is `null` counts as absent, because generated clients write their empty fields so.
    package func has(_ name: String) -> Bool { values[name]?.isNull == false }

    /// Notes that the object may have this field, and returns it unless it is absent.
    private mutating func take(_ name: String) -> JSONObject.Field? {
        let field = values[name]
        if field != nil, !known.contains(name) { knownCount += 1 }
        known.append(name)
        return field?.isNull == false ? field : nil
    }

    package mutating func refuse(_ name: String, _ detail: String) {
        // Further mistakes are only counted.
        guard errors.count < Self.shownErrors else { return errors.append(Problem.Field(detail: "")) }
        let escaped = name.prefix(64).map { $0 == "~" ? "~0" : $0 == "/" ? "~1" : String($0) }.joined()
        errors.append(Problem.Field(pointer: "\(path)/\(escaped)", detail: detail))
    }

    package mutating func require(_ names: String...) {
        required = required.isEmpty ? names : required + names
        for name in names where !has(name) { refuse(name, "this field is required") }
    }

    /// `nil` if the field is missing or wrong.
    ///
    /// - Parameter form: what the field must be.
    package mutating func value<Raw: FieldValue, Value>(
        _ name: String, _ form: @autoclosure () -> String, _ read: (Raw) -> Value?
    ) -> Value? {
        guard let field = take(name) else { return nil }
        let value = field.value.flatMap(Raw.init(json:)).flatMap(read)
        if value == nil { refuse(name, "give \(form())") }
        return value
    }

    package mutating func object<Body: RequestBody>(_ name: String) -> Body? {
        guard let field = take(name) else { return nil }
        guard let object = field.object else {
            refuse(name, "give an object")
            return nil
        }
        var fields = Fields(object, at: (path, name))
        let body = Body(&fields)
        errors += fields.finish()
        return body
    }

    fileprivate mutating func finish() -> [Problem.Field] {
        if knownCount == values.count { return errors }
        for (number, name) in values.names.filter({ !known.contains($0) }).sorted().enumerated() {
            // A request may have a thousand objects with a thousand wrong names, and each search takes long.
            let meant = number > 2 || name.utf8.count > 24 ? nil : Spelling(name).closest(of: known) { $0 }
            refuse(name, "there is no such field" + (meant.map { ": did you mean '\($0)'?" } ?? ""))
        }
        return errors
    }
}

extension Fields {
    package mutating func text(_ name: String, _ form: TextForm) -> String? {
        // An empty account is a mistake, such as a variable that is not set. It must not pay to no account.
        if form == .account {
            return value(name, form.description) { (text: String) in form.allows(text) ? text : nil }
        }
        return text(name, form.description, where: form.allows)
    }

    /// An empty text counts as absent, unless the field is required.
    package mutating func text(_ name: String, _ form: @autoclosure () -> String, where isAllowed: (String) -> Bool)
        -> String?
    {
        guard let field = take(name) else { return nil }
        if case .text(let text) = field.value {
            if text.isEmpty, !required.contains(name) { return nil }
            if isAllowed(text) { return text.isEmpty ? nil : text }
        }
        refuse(name, "give \(form())")
        return nil
    }

    package mutating func flag(_ name: String) -> Bool? { value(name, "true or false") { (flag: Bool) in flag } }

    /// An amount is a string, because JSON does not tell the number 52.00 from 52.
    package mutating func amount(_ name: String, from least: UInt64 = 1) -> UInt64? {
        let range = least...Limits.maximumAmount
        return digits(
            name, in: range, "whole minor units as a string, \(least) to \(range.upperBound): \"5200\" is CNY 52.00")
    }

    /// A number of 64 bits. It is a string, because JavaScript's numbers have only 53.
    package mutating func number(_ name: String) -> UInt64? {
        digits(name, in: 1...UInt64.max, "a positive number as a string, as in \"42\"")
    }

    package mutating func participant(_ name: String) -> ParticipantID? {
        value(name, "a participant's number, as in 104") { (number: UInt32) in
            number == 0 ? nil : ParticipantID(number)
        }
    }

    package mutating func currency(_ name: String) -> CurrencyCode? {
        value(name, "the letters of ISO 4217, as in \"CNY\"", CurrencyCode.init(letters:))
    }

    package mutating func id(_ name: String) -> PaymentID? {
        value(name, "a payment's id: \(PaymentID.form)") { (text: String) in PaymentID(text) }
    }

    private mutating func digits(
        _ name: String, in range: ClosedRange<UInt64>, _ form: @autoclosure () -> String
    ) -> UInt64? {
        value(name, form()) { (text: String) in
            UInt64(text).flatMap { range.contains($0) && String($0) == text ? $0 : nil }
        }
    }
}
