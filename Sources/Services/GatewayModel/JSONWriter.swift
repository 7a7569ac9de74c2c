import SuanpanClearingModel
import SuanpanText

/// A value that writes its JSON itself. `Encodable` is too slow for what is written for each payment.
package protocol JSONWritable {
    func write(to json: inout JSONWriter)
}

/// Writes JSON without whitespace. If its user writes the fields in the order of their names, the bytes are those of
/// `JSON.bytes`, and of RFC 8785. The digests of stored messages depend on that.
package struct JSONWriter: ~Copyable {
    fileprivate var buffer = TextBuffer(capacity: 1_000)

    /// The JSON of one value.
    package static func bytes(_ value: some JSONWritable) -> [UInt8] { write(value) { Array($0) } }

    package static func write<Result>(_ value: some JSONWritable, into body: (UnsafeBufferPointer<UInt8>) -> Result)
        -> Result
    {
        var json = JSONWriter()
        value.write(to: &json)
        return json.buffer.finish(body)
    }

    package mutating func object(_ fields: (inout JSONWriter) -> Void) {
        put("{")
        fields(&self)
        put("}")
    }

    /// Writes a field of the open object, unless the value is `nil`.
    ///
    /// - Parameter name: has no character that needs an escape.
    package mutating func field(_ name: StaticString, _ value: (some JSONWritable)?) {
        guard let value else { return }
        begin(name)
        value.write(to: &self)
    }

    /// The same for a payment. From another module, the generic method would look up its type for each event.
    package mutating func field(_ name: StaticString, payment: PaymentView) { field(name, payment) }

    /// The same for a rare value that has only `Encodable`.
    package mutating func field(_ name: StaticString, encoding value: (some Encodable)?) {
        guard let value else { return }
        begin(name)
        JSON.bytes(value).withUnsafeBufferPointer { buffer.put($0) }
    }

    private mutating func begin(_ name: StaticString) {
        if buffer.last != UInt8(ascii: "{") { put(",") }
        put("\"")
        put(name)
        put("\":")
    }

    @inline(__always)
    fileprivate mutating func put(_ text: StaticString) { buffer.put(text) }

    /// - Parameter width: with leading zeros up to so many digits.
    fileprivate mutating func put(_ prefix: StaticString, _ number: some BinaryInteger, width: Int = 1) {
        put(prefix)
        buffer.put(number: UInt64(number.magnitude), width: width)
    }
}

extension String: JSONWritable {
    package func write(to json: inout JSONWriter) {
        json.put("\"")
        json.buffer.put(text: self) {
            $0 < 0x20 || $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\")
        } escape: { byte, buffer in
            switch Unicode.Scalar(byte) {
            case "\"": buffer.put(#"\""#)
            case "\\": buffer.put(#"\\"#)
            case "\u{8}": buffer.put(#"\b"#)
            case "\u{C}": buffer.put(#"\f"#)
            case "\n": buffer.put(#"\n"#)
            case "\r": buffer.put(#"\r"#)
            case "\t": buffer.put(#"\t"#)
            default: buffer.put(text: #"\u"# + byte.zeroPadded(4, radix: 16))
            }
        }
        json.put("\"")
    }
}

extension Int: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(self < 0 ? "-" : "", self) }
}

extension Bool: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(self ? "true" : "false") }
}

extension ParticipantID: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put("", rawValue) }
}

/// A number as a string, because JavaScript's numbers have only 53 bits.
struct Digits: JSONWritable {
    let number: UInt64

    init(_ number: UInt64) { self.number = number }

    func write(to json: inout JSONWriter) {
        json.put("\"", number)
        json.put("\"")
    }
}

extension TransactionID: JSONWritable {
    /// As its `description`.
    package func write(to json: inout JSONWriter) {
        let date = day.civil
        json.put("\"", debtor.rawValue)
        json.put("-", instructing.rawValue)
        json.put("-", date.0 * 10_000 + date.1 * 100 + date.2)
        json.put("-", sequence)
        json.put("\"")
    }
}

/// An object whose names are not known in advance.
package struct JSONTexts: JSONWritable {
    private let fields: [String: String]

    package init(_ fields: [String: String]) { self.fields = fields }

    package func write(to json: inout JSONWriter) {
        json.put("{")
        for (index, (name, value)) in fields.sorted(by: { $0.key < $1.key }).enumerated() {
            if index > 0 { json.put(",") }
            name.write(to: &json)
            json.put(":")
            value.write(to: &json)
        }
        json.put("}")
    }
}

extension WallTime: JSONWritable {
    /// In the form of RFC 3339.
    package func write(to json: inout JSONWriter) {
        let (year, month, day) = BusinessDay(at: self, offsetMinutes: 0).civil
        json.put("\"", year)
        json.put("-", month, width: 2)
        json.put("-", day, width: 2)
        json.put("T", milliseconds / 3_600_000 % 24, width: 2)
        json.put(":", milliseconds / 60_000 % 60, width: 2)
        json.put(":", milliseconds / 1_000 % 60, width: 2)
        json.put(".", milliseconds % 1_000, width: 3)
        json.put("Z\"")
    }
}

extension Array: JSONWritable where Element: JSONWritable {
    package func write(to json: inout JSONWriter) {
        json.put("[")
        for at in indices {
            if at > 0 { json.put(",") }
            self[at].write(to: &json)
        }
        json.put("]")
    }
}
