/// A small CSV file as text. Every field knows its line and column, for error messages.
package struct CSVTable: Sendable {
    package struct Field: Hashable, Sendable {
        package var text: String
        package var line: Int
        package var column: Int

        package func error(_ reason: String, name: String? = nil) -> FileError {
            FileError(line: line, column: column, field: name, reason: reason)
        }
    }

    package private(set) var columns = CSVHeader()
    /// The names of `columns`, with their positions.
    package private(set) var header: [Field] = []
    /// Every row has as many fields as the header.
    package private(set) var rows: [[Field]] = []
    /// See `CSVLines.mayBeCut`.
    package private(set) var mayBeCut = false

    package static let maximumLines = 1_000_000
    private static let mostFields = 6_000_000
    /// A file with so many errors is not read further.
    package static let mostErrors = 1_000

    /// Reads a text that `TextEncoding` has decoded.
    ///
    /// - Parameters:
    ///   - known: the names of the columns, as the caller spells them.
    ///   - errors: gets the lines that have an error, for example too few fields. No error quotes a field.
    package init(utf8: [UInt8], known: [String] = [], comments: CSVLines.Comments = .none, errors: inout [FileError]) {
        let lineCount = CSVLines.lineEnds(in: utf8)
        guard lineCount <= Self.maximumLines else {
            errors.append(FileError(line: 1, reason: "such a file has at most \(Self.maximumLines.grouped) lines"))
            return
        }
        CSVLines.read(utf8, comments: comments) { lines in
            do throws(FileError) { columns = try lines.readHeader(known: known) } catch { return errors.append(error) }
            guard columns.names.count * lineCount <= Self.mostFields else {
                return errors.append(
                    FileError(line: 1, reason: "such a file has at most \(Self.mostFields.grouped) fields"))
            }
            mayBeCut = lines.mayBeCut
            header = zip(columns.names, lines.positions).map { Field(text: $0, line: $1.line, column: $1.column) }
            while errors.count < Self.mostErrors, lines.advance() {
                if let error = lines.error { errors.append(error) } else { rows.append(lines.tableFields) }
            }
        }
    }

    /// Reads what `CSVWriter` has written.
    package init(_ text: String, errors: inout [FileError]) { self.init(utf8: Array(text.utf8), errors: &errors) }
}

extension CSVLines {
    /// The fields of the current row, with their positions.
    package var tableFields: [CSVTable.Field] {
        zip(texts, positions).map { CSVTable.Field(text: $0, line: $1.line, column: $1.column) }
    }
}
