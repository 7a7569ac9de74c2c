import SuanpanClearingModel
import SuanpanText

/// A JSON object of a request.
package protocol RequestBody {
    /// Reads its fields. After a wrong field it goes on with any value, so that all mistakes are found.
    init(_ fields: inout Fields)
}

extension RequestBody {
    /// - Throws: `malformed` if the bytes are no JSON object; `invalid` with each field that is wrong or unknown.
    package init(json: some Collection<UInt8>) throws(Problem) {
        guard let parsed = try? JSON.decode(Parsed<Self>.self, from: json) else {
            // The decoder's own text quotes the body.
            throw Problem(.malformed, "the body is no JSON object in UTF-8")
        }
        if let first = parsed.errors.first {
            let more = parsed.errors.count > 1 ? "; and \(parsed.errors.count - 1) more" : ""
            let detail = "\(first.pointer ?? ""): \(first.detail)\(more)"
            throw Problem(.invalid, detail, errors: Array(parsed.errors.prefix(20)))
        }
        self = parsed.body
    }
}

private struct Parsed<Body: RequestBody>: Decodable {
    let body: Body
    let errors: [Problem.Field]

    init(from decoder: any Decoder) throws {
        var fields = Fields(container: try decoder.container(keyedBy: Fields.Key.self), path: "#")
        body = Body(&fields)
        errors = fields.finish()
    }
}

/// Reads the fields of one JSON object, and collects what is wrong with them. `Decodable` alone would stop at the first
/// mistake, and ignore unknown fields.
package struct Fields {
    fileprivate struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }
        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    private let container: KeyedDecodingContainer<Key>
    private let path: String
    private var known: [String] = []
    private var errors: [Problem.Field] = []

    fileprivate init(container: KeyedDecodingContainer<Key>, path: String) {
        self.container = container
        self.path = path
    }

    package func has(_ name: String) -> Bool { container.contains(Key(stringValue: name)) }

    package mutating func refuse(_ name: String, _ detail: String) {
        let escaped = name.prefix(64).map { $0 == "~" ? "~0" : $0 == "/" ? "~1" : String($0) }.joined()
        errors.append(Problem.Field(pointer: "\(path)/\(escaped)", detail: detail))
    }

    package mutating func require(_ names: String...) {
        for name in names where !has(name) { refuse(name, "this field is required") }
    }

    /// `nil` if the field is missing or wrong.
    ///
    /// - Parameter form: what the field must be.
    package mutating func value<Raw: Decodable, Value>(
        _ name: String, _ form: @autoclosure () -> String, _ read: (Raw) -> Value?
    ) -> Value? {
        known.append(name)
        guard has(name) else { return nil }
        let value = (try? container.decode(Raw.self, forKey: Key(stringValue: name))).flatMap(read)
        if value == nil { refuse(name, "give \(form())") }
        return value
    }

    package mutating func object<Body: RequestBody>(_ name: String) -> Body? {
        known.append(name)
        guard has(name) else { return nil }
        guard let nested = try? container.nestedContainer(keyedBy: Key.self, forKey: Key(stringValue: name)) else {
            refuse(name, "give an object")
            return nil
        }
        var fields = Fields(container: nested, path: "\(path)/\(name)")
        let body = Body(&fields)
        errors += fields.finish()
        return body
    }

    fileprivate mutating func finish() -> [Problem.Field] {
        for name in container.allKeys.map(\.stringValue).filter({ !known.contains($0) }).sorted() {
            let meant = Spelling(String(name.prefix(64))).closest(of: known) { $0 }
            refuse(name, "there is no such field" + (meant.map { ": did you mean '\($0)'?" } ?? ""))
        }
        return errors
    }
}

extension Fields {
    package mutating func text(_ name: String, _ form: TextForm) -> String? {
        value(name, form.description) { (text: String) in form.allows(text) ? text : nil }
    }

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
