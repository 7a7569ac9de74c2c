/// A value that can write itself as JSON, without Foundation.
package protocol JSONValue {
    var json: String { get }
}

/// An object that keeps the order of its fields.
package struct JSONObject: JSONValue, ExpressibleByDictionaryLiteral {
    private let fields: [(name: String, value: any JSONValue)]

    package init(_ fields: [(String, any JSONValue)]) { self.fields = fields }
    package init(dictionaryLiteral fields: (String, any JSONValue)...) { self.init(fields) }

    package static func += (a: inout JSONObject, b: JSONObject) { a = a + b }
    package static func + (a: JSONObject, b: JSONObject) -> JSONObject { JSONObject(a.fields + b.fields) }

    package var json: String { "{\(fields.map { "\($0.name.json): \($0.value.json)" }.joined(separator: ", "))}" }
}

extension Array: JSONValue where Element: JSONValue {
    package var json: String { "[\(map(\.json).joined(separator: ", "))]" }
}

extension Optional: JSONValue where Wrapped: JSONValue {
    package var json: String { self?.json ?? "null" }
}

extension String: JSONValue {
    /// In quotes. Characters that JSON does not allow in a string are escaped.
    package var json: String {
        var quoted = "\""
        for scalar in unicodeScalars {
            switch scalar {
            case "\"": quoted += "\\\""
            case "\\": quoted += "\\\\"
            case "\n": quoted += "\\n"
            case "\t": quoted += "\\t"
            case _ where scalar.value < 0x20: quoted += "\\u" + scalar.value.zeroPadded(4, radix: 16)
            default: quoted.unicodeScalars.append(scalar)
            }
        }
        return quoted + "\""
    }
}

extension Double: JSONValue {
    /// At most six decimals. JSON has no infinity and no NaN, so they become `null`.
    package var json: String {
        guard isFinite else { return "null" }
        let value = rounded(places: 6)
        return value == value.rounded() && abs(value) < 1e15 ? "\(Int(value))" : "\(value)"
    }
}

extension JSONValue where Self: CustomStringConvertible {
    package var json: String { description }
}

extension Bool: JSONValue {}
extension Int: JSONValue {}
extension UInt16: JSONValue {}
extension UInt32: JSONValue {}
extension UInt64: JSONValue {}
extension UInt128: JSONValue {}
extension Int128: JSONValue {}
