/// Goes through the records of a CSV file (RFC 4180) in place, and makes no text of a field. So ten million lines take
/// a second. A field in quotes may have separators, line breaks and doubled quotes.
///
/// It also reads what other programs write: a byte order mark, any line ends, `sep=;`, semicolons or tabs instead of
/// commas, spaces around fields, a title above the header, and index columns. Records whose fields are all empty are left out.
package struct CSVLines {
    /// Which of the lines that begin with `#` are left out.
    package enum Comments {
        case none
        /// All but those that could be a row: `#114` may be an order, and `#1 Noodle House` a name.
        case unlessRow
        case all
    }

    private struct Field {
        /// Where the field begins, with its spaces and its quote.
        let start: Int
        let content: Range<Int>
        let isQuoted: Bool
    }

    /// What the header says about the other rows.
    private struct Shape {
        /// The number of fields, including unnamed ones.
        var count: Int
        /// Index columns come before these fields, and empty columns after them.
        var named: Range<Int>
        /// R's `write.table` quotes the header, and has no field there for its row names. The first row decides it.
        var mayHaveRowNames: Bool
    }

    private static let mostFields = 1_000
    private static let mostRecordBytes = 64 << 10
    private static var quote: UInt8 { UInt8(ascii: "\"") }
    /// By their first byte. Only for messages.
    private static let otherFormats: [UInt8: String] = [0x3C: "XML or HTML", 0x5B: "JSON", 0x7B: "JSON"]
    private static let separators = Array(",;\t|".utf8)

    /// The line in which the current row begins, from 1.
    package private(set) var number = 0
    /// What is wrong with the current row's quotes or number of fields. After an error, its fields are meaningless.
    package private(set) var error: FileError?
    /// The number of fields of the current row.
    package var count: Int { fields.count }
    /// Whether the file lacks its last line end. Then it may have been cut within its last field.
    package var mayBeCut: Bool { bytes.last.map { !"\r\n".utf8.contains($0) } ?? false }

    private let bytes: UnsafeRawBufferPointer
    private let comments: Comments
    private var fields: [Field] = []
    /// The field separator, which a `sep=` line or the first row determines.
    private var separator: UInt8?
    private var shape: Shape?
    private var recordStart = 0
    private var next = 0
    private var nextNumber = 1

    /// Reads a text that `TextEncoding` has decoded.
    package static func read<Result>(
        _ utf8: [UInt8], comments: Comments = .none, _ body: (inout CSVLines) throws -> Result
    ) rethrows -> Result {
        try utf8.withUnsafeBytes {
            var lines = CSVLines(utf8: $0, comments: comments)
            return try body(&lines)
        }
    }

    private init(utf8 bytes: UnsafeRawBufferPointer, comments: Comments) {
        self.bytes = bytes
        self.comments = comments
        let line = bytes[next..<endOfLine].prefix(16).filter { $0 != Self.quote }
        if line.count > 4, line.prefix(4).map({ $0 | 32 }).elementsEqual("sep=".utf8), Self.separators.contains(line[4])
        {
            separator = line[4]
            skipLine()
        }
    }

    /// Reads the first record as the names of the columns. From then on, records have only the fields that have a
    /// name, and a record with more or fewer has an `error`.
    ///
    /// - Parameter known: the names of the columns, as the caller spells them.
    package mutating func readHeader(known: [String]) throws(FileError) -> CSVHeader {
        try skipTitle(aboveHeaderWith: known)
        if let first = bytes.dropFirst(next).first, let format = Self.otherFormats[first] {
            throw FileError(line: nextNumber, reason: "the file is \(format), not CSV")
        }
        guard advance(), let separator else { return CSVHeader() }
        if let error { throw error }
        let names = texts
        let first = names.firstIndex { !CSVHeader.isIndex($0) } ?? 0
        let named = first..<(names.lastIndex { !$0.isEmpty } ?? first) + 1
        shape = Shape(count: count, named: named, mayHaveRowNames: first == 0 && fields.allSatisfy(\.isQuoted))
        fields = Array(fields[named])
        return CSVHeader(texts, known: known, separator: separator)
    }

    /// Goes to the first line that names two known columns. Only lines of one field may be above it: no row is so short.
    private mutating func skipTitle(aboveHeaderWith known: [String]) throws(FileError) {
        var probe = self
        var firstRow: Int?
        for _ in 0..<20 where !known.isEmpty {
            let start = probe
            guard probe.advance() else { return }
            if probe.error == nil,
                CSVHeader(probe.texts, known: known, separator: 0).names.count(where: known.contains) > 1
            {
                guard let firstRow else { return self = start }
                throw FileError(
                    line: firstRow, reason: "this line is above the header in line \(probe.number): remove it")
            }
            if probe.error != nil || probe.filledFields > 1 { firstRow = firstRow ?? probe.number }
            probe.separator = separator
        }
    }

    private var filledFields: Int { fields.count { !$0.content.isEmpty } }

    /// Goes to the next row. Returns `false` at the end of the file.
    package mutating func advance() -> Bool {
        while next < bytes.count {
            number = nextNumber
            recordStart = next
            error = nil
            fields.removeAll(keepingCapacity: true)
            let separator = separator ?? likelySeparator
            while readField(until: separator) {
                next += 1
                if count == Self.mostFields, !fail(at: next, "a line has at most \(Self.mostFields) fields") { break }
            }
            if bytes[recordStart] == UInt8(ascii: "#"), isComment {
                (next, nextNumber, error) = (recordStart, number, nil)
                fields.removeAll(keepingCapacity: true)
            } else if next - recordStart > Self.mostRecordBytes {
                fail(at: recordStart, "a line has at most \(Self.mostRecordBytes >> 10) KiB")
            }
            skipLine()
            guard error != nil || fields.contains(where: { !$0.content.isEmpty }) else { continue }
            self.separator = separator
            if error == nil { keepNamedFields() }
            // An empty row has only its index.
            if error != nil || fields.contains(where: { !$0.content.isEmpty }) { return true }
        }
        return false
    }

    /// Whether the current record, which begins with `#`, is a comment. A spreadsheet gives a comment empty fields.
    private var isComment: Bool {
        guard comments == .unlessRow else { return comments == .all }
        // A header may call its index column `#`.
        guard let shape, let separator else { return error != nil || fields[0].content.count > 1 || filledFields < 3 }
        let line = bytes[recordStart...].prefix { !Self.isLineEnd($0) }
        if error != nil { return line.count { $0 == separator } + 1 != shape.count }
        // `#115,3002,7700001` has lost a field, and is refused for that.
        let isNumbered = filledFields > 2 && line.dropFirst().first.map("0123456789".utf8.contains) == true
        return filledFields == 1 || count != shape.count && !isNumbered
    }

    /// The bytes of a field, without the spaces and quotes around them. Quotes inside it are still doubled.
    package func field(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[fields[index].content])
    }

    /// A field's text, without the apostrophe that `CSVWriter` puts before a formula.
    package func text(_ index: Int) -> String {
        let field = field(index)
        let text = field.dropFirst(field.first == UInt8(ascii: "'") && CSVWriter.isFormula(field) ? 1 : 0)
        guard fields[index].isQuoted, text.contains(Self.quote) else { return String(decoding: text, as: UTF8.self) }
        return String(decoding: Array(text).replacing([Self.quote, Self.quote], with: [Self.quote]), as: UTF8.self)
    }

    package var texts: [String] { fields.indices.map(text) }

    /// Where the fields begin: the line, and the column in Unicode scalars. Both count from 1.
    package var positions: [(line: Int, column: Int)] { positions(ofBytes: fields.map(\.start)) }

    private func positions(ofBytes offsets: [Int]) -> [(line: Int, column: Int)] {
        var line = number
        var column = 1
        var from = recordStart
        return offsets.map { offset in
            let part = bytes[from..<offset]
            let lastLine = part.lastIndex(where: Self.isLineEnd).map { part[($0 + 1)...] }
            line += Self.lineEnds(in: part)
            column = (lastLine == nil ? column : 1) + (lastLine ?? part).count { !UTF8.isContinuation($0) }
            from = offset
            return (line, column)
        }
    }

    /// Counts the line ends. CRLF counts once.
    static func lineEnds(in text: some Sequence<UInt8>) -> Int {
        var previous: UInt8 = 0
        return text.count { byte in
            defer { previous = byte }
            return byte == 0x0D || byte == 0x0A && previous != 0x0D
        }
    }

    private mutating func keepNamedFields() {
        guard var shape else { return }
        if shape.mayHaveRowNames {
            shape.mayHaveRowNames = false
            // A separator at the end of the line gives one more field too.
            let hasLast = fields[count - 1].isQuoted || !fields[count - 1].content.isEmpty
            if count == shape.count + 1, hasLast, fields[0].isQuoted, UInt(text(0)) != nil {
                shape.count = count
                shape.named = 1..<shape.named.upperBound + 1
            }
            self.shape = shape
        }
        if count != shape.count {
            fail(at: fields[min(count, shape.count) - 1].start, "\(count) fields where the header has \(shape.count)")
        } else if shape.named.count < count {
            if let stray = fields[shape.named.upperBound...].first(where: { !$0.content.isEmpty }) {
                fail(at: stray.start, "the header has no name for this field")
            }
            fields.removeSubrange(shape.named.upperBound...)
            fields.removeFirst(shape.named.lowerBound)
        }
    }

    private var endOfLine: Int { bytes[next...].firstIndex(where: Self.isLineEnd) ?? bytes.count }

    private mutating func skipLine() {
        next = endOfLine + 1
        if next < bytes.count, bytes[next] == 0x0A, bytes[next - 1] == 0x0D { next += 1 }
        nextNumber += 1
    }

    /// The most frequent one outside quotes. Of equally frequent ones, the first in `separators`.
    private var likelySeparator: UInt8 {
        var isQuoted = false
        let line = bytes[next...].prefix(4_096).prefix { byte in
            if byte == Self.quote { isQuoted.toggle() }
            return isQuoted || !Self.isLineEnd(byte)
        }
        let parts = line.split(separator: Self.quote, omittingEmptySubsequences: false)
        let outside = stride(from: 0, to: parts.count, by: 2).flatMap { parts[$0] }
        let counts = Self.separators.map { separator in outside.count { $0 == separator } }
        return Self.separators[counts.firstIndex(of: counts.max() ?? 0) ?? 0]
    }

    /// Returns whether another field follows.
    private mutating func readField(until separator: UInt8) -> Bool {
        let start = next
        skipSpaces(until: separator)
        let first = next
        if next < bytes.count, bytes[next] == Self.quote {
            guard let end = closingQuote else { return fail(at: start, "this quote is never closed") }
            fields.append(Field(start: start, content: first + 1..<end, isQuoted: true))
            nextNumber += Self.lineEnds(in: bytes[first..<end])
            next = end + 1
            skipSpaces(until: separator)
        } else {
            while next < bytes.count, bytes[next] != separator, !Self.isLineEnd(bytes[next]) { next += 1 }
            var end = next
            while end > first, Self.isSpace(bytes[end - 1]) { end -= 1 }
            fields.append(Field(start: start, content: first..<end, isQuoted: false))
        }
        guard next < bytes.count, !Self.isLineEnd(bytes[next]) else { return false }
        if bytes[next] == separator { return true }
        let name = separator == 0x09 ? "a tab" : "'\(Unicode.Scalar(separator))'"
        return fail(at: next, "\(name) is missing after the quote")
    }

    private var closingQuote: Int? {
        var from = next + 1
        while let quote = bytes[from...].firstIndex(of: Self.quote) {
            guard quote + 1 < bytes.count, bytes[quote + 1] == Self.quote else { return quote }
            from = quote + 2
        }
        return nil
    }

    private mutating func skipSpaces(until separator: UInt8) {
        while next < bytes.count, Self.isSpace(bytes[next]), bytes[next] != separator { next += 1 }
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
    private static func isLineEnd(_ byte: UInt8) -> Bool { byte == 0x0A || byte == 0x0D }

    @discardableResult
    private mutating func fail(at offset: Int, _ reason: String) -> Bool {
        let (line, column) = positions(ofBytes: [offset])[0]
        error = FileError(line: line, column: column, reason: reason)
        return false
    }
}
