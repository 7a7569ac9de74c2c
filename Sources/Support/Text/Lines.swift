extension [String] {
    /// Joins words into lines that fit a terminal's width. A word is never broken, even if it has spaces. The lines
    /// after the first begin with `indent`.
    ///
    /// The last column stays free. The code that clears the rest of a line would also clear a character there.
    package func wrapped(indent: String, columns: Int = 80) -> [String] {
        var lines: [String] = []
        for word in self {
            if let last = lines.last, last.width + 1 + word.width < columns {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append(lines.isEmpty ? word : indent + word)
            }
        }
        return lines
    }
}

extension String {
    /// The text for a terminal with so many columns. Lines that are too long are broken between words. JSON and rows of
    /// tables stay as they are. A command stays in one piece, because people copy it from the screen.
    package func wrapped(columns: Int) -> String {
        split(separator: "\n", omittingEmptySubsequences: false).map { line -> String in
            let text = line.drop { $0 == " " }
            // The columns of a table have at least two spaces between them.
            guard String(line).width >= columns, !text.hasPrefix("{"), !text.hasPrefix("["),
                text.split(separator: "  ").count <= 3
            else { return String(line) }
            let indent = String(repeating: " ", count: line.count - text.count)
            let words = Self.words(text)
            return ([indent + words[0]] + words.dropFirst()).wrapped(indent: indent + "    ", columns: columns)
                .joined(separator: "\n")
        }.joined(separator: "\n")
    }

    /// The words of a line. A quotation is one word. A command without quotes is one too, up to a semicolon or the end.
    private static func words(_ line: Substring) -> [String] {
        var words: [String] = []
        var isQuoted = false
        var isCommand = false
        let isUsage = line.lowercased().hasPrefix("usage:")
        for word in line.split(separator: " ", omittingEmptySubsequences: false) {
            if isQuoted || isCommand { words[words.count - 1] += " \(word)" } else { words.append(String(word)) }
            isCommand = (isCommand || word == "suanpan" && !isUsage) && !word.hasSuffix(";")
            // A bracket may stand before a quotation, and punctuation after it. Other quotation marks are apostrophes.
            let isBegin = word.first { $0 != "(" } == "'"
            let isEnd = word.last { !".,:;?)".contains($0) } == "'"
            isQuoted = (isQuoted || isBegin) && !isEnd
        }
        return words
    }

    /// The columns that the text takes on a terminal. ANSI colour codes take none.
    fileprivate var width: Int {
        var width = 0
        var isCode = false
        for character in self {
            if character == "\u{1b}" { isCode = true }
            if !isCode { width += 1 }
            if character == "m" { isCode = false }
        }
        return width
    }
}
