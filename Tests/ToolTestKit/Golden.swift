import Foundation

/// A file of Tests/Golden: a whole screen, as people see it. `make golden` rewrites these files; review their diff.
package struct Golden {
    private let file: URL

    package init(_ name: String) {
        file = URL(filePath: #filePath).appending(path: "../../Golden/\(name).txt").standardized
    }

    package func text() throws -> String { try String(contentsOf: file, encoding: .utf8) }

    /// The lines in which a screen differs from the file, each after `-` or `+`.
    package func differences(from screen: String) throws -> [String] {
        if ProcessInfo.processInfo.environment["SUANPAN_WRITE_DOCS"] != nil {
            try screen.write(to: file, atomically: true, encoding: .utf8)
        }
        return try screen.components(separatedBy: "\n").difference(from: text().components(separatedBy: "\n")).map {
            switch $0 {
            case .remove(_, let line, _): "- \(line)"
            case .insert(_, let line, _): "+ \(line)"
            }
        }
    }
}
