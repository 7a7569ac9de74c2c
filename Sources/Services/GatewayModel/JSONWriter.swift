import SuanpanClearingModel
import SuanpanText

/// A value that writes its JSON itself. `Encodable` is too slow for what is written for each payment.
package protocol JSONWritable {
    func write(to json: inout JSONWriter)
}

/// Writes JSON without whitespace. If its user writes the fields in the order of their names, the bytes are those of
/// `JSON.bytes`, and of RFC 8785. The digests of stored messages depend on that.
package struct JSONWriter: ~Copyable {
    /// An array would check its bounds and its owners for each short piece.
    private var buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1_000)
    private var count = 0

    deinit { buffer.deallocate() }

    /// The JSON of one value.
    package static func bytes(_ value: some JSONWritable) -> [UInt8] { write(value) { Array($0) } }

    package static func text(_ value: some JSONWritable) -> String {
        write(value) { String(decoding: $0, as: UTF8.self) }
    }

    package static func write<Result>(_ value: some JSONWritable, into body: (UnsafeBufferPointer<UInt8>) -> Result)
        -> Result
    {
        var json = JSONWriter()
        value.write(to: &json)
        let result = body(UnsafeBufferPointer(start: json.buffer.baseAddress, count: json.count))
        _ = consume json
        return result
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

    /// The same for a rare value that has only `Encodable`.
    package mutating func field(_ name: StaticString, encoding value: (some Encodable)?) {
        guard let value else { return }
        begin(name)
        JSON.bytes(value).withUnsafeBufferPointer { put($0) }
    }

    private mutating func begin(_ name: StaticString) {
        if buffer[count - 1] != UInt8(ascii: "{") { put(",") }
        put("\"")
        put(name)
        put("\":")
    }

    @inline(__always)
    fileprivate mutating func put(_ text: StaticString) {
        put(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inline(__always)
    private mutating func put(_ bytes: UnsafeBufferPointer<UInt8>) {
        guard let start = bytes.baseAddress else { return }
        if count + bytes.count > buffer.count { grow(by: bytes.count) }
        (buffer.baseAddress! + count).initialize(from: start, count: bytes.count)
        count += bytes.count
    }

    @inline(never)
    private mutating func grow(by more: Int) {
        let larger = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 2 * buffer.count + more)
        _ = larger.initialize(fromContentsOf: UnsafeBufferPointer(rebasing: buffer[..<count]))
        buffer.deallocate()
        buffer = larger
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
            put(UnsafeBufferPointer(rebasing: digits[start...]))
        }
    }

    fileprivate mutating func put(escaping text: UnsafeBufferPointer<UInt8>) {
        var rest = text[...]
        while let at = rest.firstIndex(where: { $0 < 0x20 || $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\") }) {
            put(UnsafeBufferPointer(rebasing: rest[..<at]))
            switch Unicode.Scalar(text[at]) {
            case "\"": put(#"\""#)
            case "\\": put(#"\\"#)
            case "\u{8}": put(#"\b"#)
            case "\u{C}": put(#"\f"#)
            case "\n": put(#"\n"#)
            case "\r": put(#"\r"#)
            case "\t": put(#"\t"#)
            default: Array((#"\u"# + text[at].zeroPadded(4, radix: 16)).utf8).withUnsafeBufferPointer { put($0) }
            }
            rest = text[(at + 1)...]
        }
        put(UnsafeBufferPointer(rebasing: rest))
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
