/// Goes through the records of a CSV file (RFC 4180) in place, and makes no text of a field. So ten million lines take
/// a second. A field in quotes may have separators, line breaks and doubled quotes.
///
/// It also reads what spreadsheets write: a byte order mark, semicolons instead of commas, and spaces around fields.
/// Records whose fields are all empty are left out.
package struct CSVLines {
    private struct Field {
        /// Where the field begins, with its spaces and its quote.
        let start: Int
        let content: Range<Int>
        let isQuoted: Bool
    }

    private static var quote: UInt8 { UInt8(ascii: "\"") }
    private static var lineFeed: UInt8 { UInt8(ascii: "\n") }

    /// The line in which the present record begins, from 1.
    package private(set) var number = 0
    /// What is wrong with the quotes of the present record. Its fields then mean nothing.
    package private(set) var error: FileError?
    /// The number of fields of the present record.
    package var count: Int { fields.count }

    private let bytes: UnsafeRawBufferPointer
    private let hasComments: Bool
    private var fields: [Field] = []
    /// The first record decides it. No column's name contains a separator.
    private var separator: UInt8?
    private var recordStart = 0
    private var next: Int
    private var nextNumber = 1

    /// - Parameter hasComments: leaves out the lines that begin with `#`.
    package init(_ bytes: UnsafeRawBufferPointer, hasComments: Bool = false) {
        self.bytes = bytes
        self.hasComments = hasComments
        next = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
    }

    /// Goes to the next record. Returns `false` at the end of the file.
    package mutating func advance() -> Bool {
        while next < bytes.count {
            (number, recordStart, error) = (nextNumber, next, nil)
            fields.removeAll(keepingCapacity: true)
            let separator = separator ?? likelySeparator
            if !hasComments || bytes[next] != UInt8(ascii: "#") {
                while readField(until: separator) { next += 1 }
            }
            next = endOfLine + 1
            nextNumber += 1
            guard error != nil || fields.contains(where: { !$0.content.isEmpty }) else { continue }
            self.separator = separator
            return true
        }
        return false
    }

    /// The bytes of a field, without the spaces and quotes around them. Quotes inside it are still doubled.
    package func field(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[fields[index].content])
    }

    package func text(_ index: Int) -> String {
        let text = String(decoding: field(index), as: UTF8.self)
        guard fields[index].isQuoted else { return text }
        // Not Characters: a quote and a combining mark after it would be one.
        return String(String.UnicodeScalarView(Array(text.unicodeScalars).replacing(["\"", "\""], with: ["\""])))
    }

    package var texts: [String] { fields.indices.map(text) }

    /// Where a field begins: its line, and its column in Unicode scalars. Both count from 1.
    package func position(_ index: Int) -> (line: Int, column: Int) { position(ofByte: fields[index].start) }

    private func position(ofByte offset: Int) -> (line: Int, column: Int) {
        let lines = bytes[recordStart..<offset].split(separator: Self.lineFeed, omittingEmptySubsequences: false)
        return (number + lines.count - 1, lines[lines.count - 1].count { !UTF8.isContinuation($0) } + 1)
    }

    private var endOfLine: Int { bytes[next...].firstIndex(of: Self.lineFeed) ?? bytes.count }

    private var likelySeparator: UInt8 {
        let (line, comma, semicolon) = (bytes[next..<endOfLine], UInt8(ascii: ","), UInt8(ascii: ";"))
        return line.contains(semicolon) && !line.contains(comma) ? semicolon : comma
    }

    /// Returns whether another field follows.
    private mutating func readField(until separator: UInt8) -> Bool {
        let start = next
        skipSpaces()
        let first = next
        if next < bytes.count, bytes[next] == Self.quote {
            guard let end = closingQuote else { return fail(at: start, "this quote is never closed") }
            fields.append(Field(start: start, content: first + 1..<end, isQuoted: true))
            nextNumber += bytes[first..<end].count { $0 == Self.lineFeed }
            next = end + 1
            skipSpaces()
        } else {
            while next < bytes.count, bytes[next] != separator, bytes[next] != Self.lineFeed { next += 1 }
            var end = next
            while end > first, Self.isSpace(bytes[end - 1]) { end -= 1 }
            fields.append(Field(start: start, content: first..<end, isQuoted: false))
        }
        guard next < bytes.count, bytes[next] != Self.lineFeed else { return false }
        return bytes[next] == separator || fail(at: next, "'\(Unicode.Scalar(separator))' is missing after the quote")
    }

    private var closingQuote: Int? {
        var from = next + 1
        while let quote = bytes[from...].firstIndex(of: Self.quote) {
            guard quote + 1 < bytes.count, bytes[quote + 1] == Self.quote else { return quote }
            from = quote + 2
        }
        return nil
    }

    private mutating func skipSpaces() {
        while next < bytes.count, Self.isSpace(bytes[next]) { next += 1 }
    }

    /// The carriage return of a line's end counts as a space.
    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 || byte == 0x0D }

    private mutating func fail(at offset: Int, _ reason: String) -> Bool {
        let (line, column) = position(ofByte: offset)
        error = FileError(line: line, column: column, reason: reason)
        return false
    }
}

extension String {
    /// Reads this text as CSV.
    package func withCSVLines<Result, Failure>(
        hasComments: Bool = false, _ body: (inout CSVLines) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: utf8.count, alignment: 1)
        defer { copy.deallocate() }
        copy.copyBytes(from: utf8)
        var lines = CSVLines(UnsafeRawBufferPointer(copy), hasComments: hasComments)
        return try body(&lines)
    }
}
