/// A value that can write itself as JSON, without Foundation.
public protocol JSONValue {
    var json: String { get }
}

/// An object that keeps the order of its fields.
public struct JSONObject: JSONValue, ExpressibleByDictionaryLiteral {
    private let fields: [(name: String, value: any JSONValue)]

    public init(_ fields: [(String, any JSONValue)]) { self.fields = fields }
    public init(dictionaryLiteral fields: (String, any JSONValue)...) { self.init(fields) }

    public static func += (a: inout JSONObject, b: JSONObject) { a = a + b }
    public static func + (a: JSONObject, b: JSONObject) -> JSONObject { JSONObject(a.fields + b.fields) }

    public var json: String { "{\(fields.map { "\($0.name.json): \($0.value.json)" }.joined(separator: ", "))}" }
}

extension Array: JSONValue where Element: JSONValue {
    public var json: String { "[\(map(\.json).joined(separator: ", "))]" }
}

extension Optional: JSONValue where Wrapped: JSONValue {
    public var json: String { self?.json ?? "null" }
}

extension String: JSONValue {
    /// In quotes. Characters that JSON does not allow in a string are escaped.
    public var json: String {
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
    public var json: String {
        guard isFinite else { return "null" }
        let value = rounded(places: 6)
        return value == value.rounded() && abs(value) < 1e15 ? "\(Int(value))" : "\(value)"
    }
}

extension JSONValue where Self: CustomStringConvertible {
    public var json: String { description }
}

extension Bool: JSONValue {}
extension Int: JSONValue {}
extension UInt16: JSONValue {}
extension UInt32: JSONValue {}
extension UInt64: JSONValue {}
extension UInt128: JSONValue {}
extension Int128: JSONValue {}
