/// Writes CSV (RFC 4180, with line feeds) in which a spreadsheet computes nothing. `CSVLines` reads the same fields.
package struct CSVWriter: Sendable {
    package private(set) var bytes: [UInt8]
    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// - Parameter forSpreadsheet: begins with a byte order mark. Without one, Excel does not expect UTF-8.
    package init(_ header: [String], forSpreadsheet: Bool = false) {
        bytes = forSpreadsheet ? TextEncoding.utf8Mark : []
        append(header)
    }

    package mutating func append(_ fields: [String]) {
        bytes.reserveCapacity(512)
        for (index, field) in fields.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            var field = field
            if field.isEmpty { continue }
            if field.withUTF8({ Self.isFormula($0) }) { field = "'" + field }
            field.withUTF8 { append(text: $0) }
        }
        bytes.append(UInt8(ascii: "\n"))
    }

    private static func needsQuotes(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "\"", ",", ";", "\t", "\r", "\n", "#": true
        default: false
        }
    }

    private mutating func append(text: UnsafeBufferPointer<UInt8>) {
        let quote = UInt8(ascii: "\"")
        let space = UInt8(ascii: " ")
        // Readers take spaces off the ends, and `#` may begin a comment.
        guard text.first == space || text.last == space || text.contains(where: Self.needsQuotes) else {
            return bytes.append(contentsOf: text)
        }
        bytes.append(quote)
        for byte in text {
            if byte == quote { bytes.append(quote) }
            bytes.append(byte)
        }
        bytes.append(quote)
    }

    /// Whether a field gets an apostrophe in front. A formula that has one gets another, so that the reader can always
    /// take one away. A negative number is no formula.
    static func isFormula(_ field: some Collection<UInt8>) -> Bool {
        let text = field.drop { $0 == UInt8(ascii: "'") || $0 == UInt8(ascii: " ") }
        guard let first = text.first, first <= UInt8(ascii: "@"), "=+-@\t\r".utf8.contains(first) else { return false }
        guard first == UInt8(ascii: "-"), text.count > 1 else { return true }
        return !text.dropFirst().allSatisfy("0123456789.".utf8.contains)
            && !(text.allSatisfy("0123456789.e+-".utf8.contains)
                && Double(String(decoding: text, as: UTF8.self)) != nil)
    }
}

/// Gives the formulas in another program's CSV the apostrophe of `CSVWriter`, as the bytes come. Nothing else changes.
package struct CSVFormulaFilter {
    private var field: [UInt8] = []
    private var isQuoted = false

    package init() {}

    /// Returns the fields that are complete. The text must end with a line end.
    package mutating func filtered(_ bytes: [UInt8]) -> [UInt8] {
        let quote = UInt8(ascii: "\"")
        var output: [UInt8] = []
        for byte in bytes {
            if byte == quote { isQuoted.toggle() }
            guard !isQuoted, ",\r\n".utf8.contains(byte) else {
                field.append(byte)
                continue
            }
            let start = field.first == quote ? 1 : 0
            if CSVWriter.isFormula(field.dropFirst(start).dropLast(start)) {
                field.insert(UInt8(ascii: "'"), at: start)
            }
            output += field
            output.append(byte)
            field.removeAll(keepingCapacity: true)
        }
        return output
    }
}
