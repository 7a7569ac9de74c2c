/// An error in a configuration file: what is wrong, where, and how to correct it. Commands exit with code 78.
package struct ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    package var file: String
    /// Line and column start at 1. `nil` if the error concerns the whole file.
    package var line: Int?
    package var column: Int?
    package var problem: String
    package var remedy: String

    package init(file: String, line: Int? = nil, column: Int? = nil, problem: String, remedy: String) {
        self.file = file
        self.line = line
        self.column = column
        self.problem = problem
        self.remedy = remedy
    }

    /// `FILE:LINE:COLUMN: problem; remedy`. Editors and terminals turn this form into a link.
    package var description: String {
        let place = [file, line.map(String.init), column.map(String.init)].compactMap { $0 }.joined(separator: ":")
        return "\(place): \(problem); \(remedy)"
    }
}
