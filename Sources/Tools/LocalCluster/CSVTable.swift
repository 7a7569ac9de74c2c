import Text

/// A small CSV file as text. Every field knows its line and column, for error messages.
package struct CSVTable: Sendable {
    package struct Field: Hashable, Sendable {
        package var text: String
        package var line: Int
        package var column: Int

        func error(_ reason: String, name: String? = nil) -> FileError {
            FileError(line: line, column: column, field: name, reason: reason)
        }
    }

    package var header: [Field] = []
    /// Every row has as many fields as the header.
    package var rows: [[Field]] = []

    /// Skips lines that start with `#`. Adds every line that has an error, for example too few fields, to `errors`.
    package init(_ text: String, errors: inout [FileError]) {
        text.withCSVLines(hasComments: true) { lines in
            while lines.advance() {
                let fields = (0..<lines.count).map {
                    let (line, column) = lines.position($0)
                    return Field(text: lines.text($0), line: line, column: column)
                }
                if let error = lines.error {
                    errors.append(error)
                } else if header.isEmpty {
                    header = fields
                } else if fields.count == header.count {
                    rows.append(fields)
                } else {
                    let last = fields[min(fields.count, header.count) - 1]
                    errors.append(last.error("\(fields.count) fields where the header has \(header.count)"))
                }
            }
        }
    }
}
