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

    /// Reads a file in which one error is enough to refuse it. `read` takes its rows, of which there is at least one.
    package static func read<Value>(
        _ file: InputFile, known: [String], _ read: (CSVTable) throws(FileError) -> Value
    ) throws(InputFile.Unreadable) -> Value {
        var errors: [FileError] = []
        let table: CSVTable = CSVTable(utf8: try file.utf8(), known: known, comments: .unlessRow, errors: &errors)
        do throws(FileError) {
            if let error = errors.first { throw error }
            if let name = table.columns.repeated.first {
                throw FileError(line: 1, reason: "column '\(name.excerpt)' appears twice")
            }
            guard !table.rows.isEmpty else {
                throw FileError(line: 1, reason: "no line follows the names of the columns")
            }
            return try read(table)
        } catch {
            throw InputFile.Unreadable(path: file.path, reason: "\(error)")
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
