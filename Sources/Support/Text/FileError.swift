/// An error in a file, with its position.
package struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Counted from 1.
    package let line: Int
    /// Counted from 1, in Unicode scalars.
    package let column: Int?
    /// The name of the column of a CSV file, or the element of an XML file. `nil` = the whole line.
    package let field: String?
    package let reason: String

    package init(line: Int, column: Int? = nil, field: String? = nil, reason: String) {
        self.line = line
        self.column = column
        self.field = field
        self.reason = reason
    }

    package var description: String {
        "line \(line)" + (column.map { ", column \($0)" } ?? "") + (field.map { " (\($0))" } ?? "") + ": \(reason)"
    }
}
