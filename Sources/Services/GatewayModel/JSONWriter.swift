import SuanpanClearingModel
import SuanpanText

/// A value that writes its JSON itself. `Encodable` is too slow for what is written for each payment.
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
        json.bytes.reserveCapacity(640)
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

    fileprivate mutating func put(_ text: StaticString) {
        if text.utf8CodeUnitCount == 1 { return bytes.append(text.utf8Start.pointee) }
        bytes += UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
    }

    /// - Parameter width: with leading zeros up to so many digits.
    fileprivate mutating func put(_ prefix: StaticString, _ number: some BinaryInteger, width: Int = 1) {
        put(prefix)
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
            var rest = UInt64(number.magnitude)
            var start = digits.count
            while rest > 0 || digits.count - start < width {
                start -= 1
                digits[start] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            }
            bytes += UnsafeBufferPointer(rebasing: digits[start...])
        }
    }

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
    package func write(to json: inout JSONWriter) { json.put(self < 0 ? "-" : "", self) }
}

extension Bool: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put(self ? "true" : "false") }
}

extension ParticipantID: JSONWritable {
    package func write(to json: inout JSONWriter) { json.put("", rawValue) }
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
