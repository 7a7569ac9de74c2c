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

    /// Reads a file in any encoding that `CSVLines.read` knows.
    ///
    /// - Parameters:
    ///   - known: the names of the columns, as the caller spells them.
    ///   - hasComments: leaves out the lines that begin with `#`.
    ///   - errors: gets every line that has an error, for example too few fields. No error quotes a field.
    package init(bytes: [UInt8], known: [String] = [], hasComments: Bool = false, errors: inout [FileError]) {
        do {
            try bytes.withUnsafeBytes { bytes in
                try CSVLines.read(bytes, hasComments: hasComments) { lines in
                    columns = try lines.readHeader(known: known)
                    mayBeCut = lines.mayBeCut
                    header = zip(columns.names, lines.positions).map {
                        Field(text: $0, line: $1.line, column: $1.column)
                    }
                    while lines.advance() {
                        if let error = lines.error {
                            errors.append(error)
                        } else {
                            rows.append(lines.tableFields)
                        }
                    }
                }
            }
        } catch {
            errors.append(error as? FileError ?? FileError(line: 1, reason: "\(error)"))
        }
    }

    /// Reads what `CSVWriter` has written.
    package init(_ text: String, errors: inout [FileError]) { self.init(bytes: Array(text.utf8), errors: &errors) }
}

extension CSVLines {
    /// The fields of the current row, with their positions.
    package var tableFields: [CSVTable.Field] {
        zip(texts, positions).map { CSVTable.Field(text: $0, line: $1.line, column: $1.column) }
    }
}
