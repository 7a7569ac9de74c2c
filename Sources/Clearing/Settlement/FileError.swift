/// An error in a file, with its position.
package struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Counted from 1.
    package let line: Int
    /// The column of a CSV file, or the element of an XML file. `nil` = the whole line.
    package let field: String?
    package let reason: String

    package init(line: Int, field: String? = nil, reason: String) {
        self.line = line
        self.field = field
        self.reason = reason
    }

    package var description: String { "line \(line)" + (field.map { " (\($0))" } ?? "") + ": \(reason)" }
}
