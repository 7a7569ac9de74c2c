/// A word that a user has typed, perhaps with mistakes. Finds the word that was probably meant.
package struct Spelling {
    private let letters: [Character]

    package init(_ word: String) { letters = Array(word) }

    /// The candidate with the most similar name. If several names are equally similar, the first of them. `nil` if no
    /// name is similar.
    package func closest<Candidate>(of candidates: [Candidate], name: (Candidate) -> String) -> Candidate? {
        let mistakes = candidates.map { self.mistakes(if: name($0)) }
        // A short word may have one mistake, a longer word one for every three letters.
        guard let fewest = mistakes.min(), fewest <= max(1, letters.count / 3) else { return nil }
        return mistakes.firstIndex(of: fewest).map { candidates[$0] }
    }

    /// The edit distance to `meant` (Damerau-Levenshtein). A mistake is a missing, extra or wrong letter, or two
    /// letters in the wrong order.
    private func mistakes(if meant: String) -> Int {
        let wanted = Array(meant)
        // Entry `j` of a row compares the first letters of the typed word with the first `j` letters of the other.
        var previous: [Int] = []
        var row = Array(0...wanted.count)
        for i in letters.indices {
            var next = [i + 1]
            for j in wanted.indices {
                let replaced = row[j] + (letters[i] == wanted[j] ? 0 : 1)
                var fewest = min(replaced, row[j + 1] + 1, next[j] + 1)
                if i > 0, j > 0, letters[i] == wanted[j - 1], letters[i - 1] == wanted[j] {
                    fewest = min(fewest, previous[j - 1] + 1)
                }
                next.append(fewest)
            }
            previous = row
            row = next
        }
        return row[wanted.count]
    }
}

extension String {
    /// The spelling of the command line: `powerOff` becomes `power-off`.
    package var hyphenated: String { map { $0.isUppercase ? "-\($0.lowercased())" : "\($0)" }.joined() }
}
