import SuanpanClearingModel
import SuanpanText

/// A value that writes its JSON itself. For what is written for each payment, `Encodable` would cost ten times as much.
package protocol JSONWritable {
    func write(to json: inout JSONWriter)
}

/// Writes JSON without whitespace. If its user writes the fields in the order of their names, the bytes are those of
/// `JSON.bytes`, and of RFC 8785. The digests of stored messages depend on that.
package struct JSONWriter {
    package private(set) var bytes: [UInt8] = []

    /// The JSON of one value.
    package static func bytes(_ value: some JSONWritable) -> [UInt8] {
        var json = JSONWriter()
        json.bytes.reserveCapacity(512)
        value.write(to: &json)
        return json.bytes
    }

    package static func text(_ value: some JSONWritable) -> String { String(decoding: bytes(value), as: UTF8.self) }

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

    /// The same for a rare value that has only `Encodable`.
    package mutating func field(_ name: StaticString, encoding value: (some Encodable)?) {
        guard let value else { return }
        begin(name)
        bytes += JSON.bytes(value)
    }

    private mutating func begin(_ name: StaticString) {
        put(bytes.last == UInt8(ascii: "{") ? "\"" : ",\"")
        put(name)
        put("\":")
    }

    fileprivate mutating func put(_ text: StaticString) { text.withUTF8Buffer { bytes += $0 } }

    fileprivate mutating func put(number: some BinaryInteger) { bytes += String(number).utf8 }

    fileprivate mutating func put(escaping text: UnsafeBufferPointer<UInt8>) {
        var rest = text[...]
        while let at = rest.firstIndex(where: { $0 < 0x20 || $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\") }) {
            bytes += UnsafeBufferPointer(rebasing: rest[..<at])
            switch Unicode.Scalar(text[at]) {
            case "\"": put(#"\""#)
            case "\\": put(#"\\"#)
            case "\u{8}": put(#"\b"#)
            case "\u{C}": put(#"\f"#)
            case "\n": put(#"\n"#)
            case "\r": put(#"\r"#)
            case "\t": put(#"\t"#)
            default: bytes += (#"\u"# + text[at].zeroPadded(4, radix: 16)).utf8
            }
            rest = text[(at + 1)...]
        }
        bytes += UnsafeBufferPointer(rebasing: rest)
    }
}

extension String: JSONWritable {
    package func write(to json: inout JSONWriter) {
        var text = self
        json.put("\"")
        text.withUTF8 { json.put(escaping: $0) }
        json.put("\"")
    }
}

extension Int: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(number: self) }
}

extension Bool: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(self ? "true" : "false") }
}

extension ParticipantID: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(number: rawValue) }
}

extension WallTime: JSONWritable {
    /// In the form of RFC 3339.
    package func write(to json: inout JSONWriter) { "\(date)T\(timeOfDay)Z".write(to: &json) }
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
