/// Writes CSV (RFC 4180, with line feeds) in which a spreadsheet computes nothing. `CSVLines` reads the same fields.
package struct CSVWriter: Sendable {
    package private(set) var bytes: [UInt8]
    package var text: String { String(decoding: bytes, as: UTF8.self) }

    /// - Parameter forSpreadsheet: begins with a byte order mark. Without one, Excel does not expect UTF-8.
    package init(_ header: [String], forSpreadsheet: Bool = false) {
        bytes = forSpreadsheet ? CSVEncoding.utf8Mark : []
        append(header)
    }

    package mutating func append(_ fields: [String]) {
        for (index, field) in fields.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            append(field: Self.isFormula(field.utf8) ? "'" + field : field)
        }
        bytes.append(UInt8(ascii: "\n"))
    }

    private mutating func append(field: String) {
        let text = field.utf8
        let quote = UInt8(ascii: "\"")
        let space = UInt8(ascii: " ")
        // Readers take spaces off the ends, and `#` may begin a comment.
        guard text.first == space || text.last == space || text.contains(where: "\",;\t\r\n#".utf8.contains) else {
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
        guard let first = text.first, "=+-@\t\r".utf8.contains(first) else { return false }
        let number = text.dropFirst()
        return first != UInt8(ascii: "-") || number.isEmpty || !number.allSatisfy("0123456789.".utf8.contains)
    }
}
