/// An error in a file, with its position.
public struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Counted from 1.
    public let line: Int
    /// The column of a CSV file, or the element of an XML file. `nil` = the whole line.
    public let field: String?
    public let reason: String

    public init(line: Int, field: String? = nil, reason: String) {
        self.line = line
        self.field = field
        self.reason = reason
    }

    public var description: String { "line \(line)" + (field.map { " (\($0))" } ?? "") + ": \(reason)" }
}
