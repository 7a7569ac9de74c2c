import Foundation

/// A table of comma-separated text (RFC 4180: quotes, doubled quotes, CRLF). Also reads what Excel saves: a byte order
/// mark, and semicolons instead of commas. Every field knows its line and column, for error messages.
package struct CSVTable: Sendable {
    package struct FieldError: Error, Hashable, Sendable, CustomStringConvertible {
        /// Line and column start at 1. The column counts the Unicode scalars of the line.
        package var line: Int
        package var column: Int
        /// The name in the header of the field's column, if there is one.
        package var field: String?
        package var reason: String

        package var description: String {
            "line \(line), column \(column)" + (field.map { " (\($0))" } ?? "") + ": \(reason)"
        }
    }

    package struct Field: Hashable, Sendable {
        package var text: String
        package var line: Int
        package var column: Int

        func error(_ reason: String, name: String? = nil) -> FieldError {
            FieldError(line: line, column: column, field: name, reason: reason)
        }
    }

    package var header: [Field]
    /// Every row has as many fields as the header.
    package var rows: [[Field]]
    private var separator: Unicode.Scalar = ","

    /// Splits a text into rows and fields. Skips lines that are empty, have only empty fields, or start with `#`. Adds
    /// every line that has an error, for example too few fields, to `errors`.
    package init(_ text: String, errors: inout [FieldError]) {
        header = []
        rows = []
        var text = text
        if text.unicodeScalars.first == "\u{FEFF}" { text.unicodeScalars.removeFirst() }
        // Swift treats CRLF as one Character.
        let lines = text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" }
        for (index, line) in lines.enumerated() { add(String(line), number: index + 1, &errors) }
    }

    private mutating func add(_ line: String, number: Int, _ errors: inout [FieldError]) {
        guard !line.hasPrefix("#") else { return }
        // No column's name contains a separator.
        if header.isEmpty { separator = line.contains(";") && !line.contains(",") ? ";" : "," }
        guard !line.unicodeScalars.allSatisfy({ $0 == separator }) else { return }
        do throws(FieldError) {
            let fields = try split(line, number: number)
            if header.isEmpty {
                header = fields
            } else if fields.count != header.count {
                throw fields[min(fields.count, header.count) - 1]
                    .error("\(fields.count) fields where the header has \(header.count)")
            } else {
                rows.append(fields)
            }
        } catch {
            errors.append(error)
        }
    }

    private func split(_ line: String, number: Int) throws(FieldError) -> [Field] {
        var fields: [Field] = []
        // Not Characters: a quote and a combining mark after it would be one.
        let characters = Array(line.unicodeScalars)
        var position = 0
        while true {
            let start = position
            var text = ""
            if position < characters.count, characters[position] == "\"" {
                position += 1
                while true {
                    guard position < characters.count else {
                        throw FieldError(line: number, column: start + 1, reason: "this quote is never closed")
                    }
                    if characters[position] == "\"" {
                        guard position + 1 < characters.count, characters[position + 1] == "\"" else { break }
                        position += 1
                    }
                    text.unicodeScalars.append(characters[position])
                    position += 1
                }
                position += 1
                guard position == characters.count || characters[position] == separator else {
                    throw FieldError(
                        line: number, column: position + 1, reason: "'\(separator)' is missing after the quote")
                }
            } else {
                position = characters[start...].firstIndex(of: separator) ?? characters.count
                text.unicodeScalars.append(contentsOf: characters[start..<position])
                text = text.trimmingCharacters(in: CharacterSet(charactersIn: " \t"))
            }
            fields.append(Field(text: text, line: number, column: start + 1))
            guard position < characters.count else { return fields }
            position += 1
        }
    }
}
