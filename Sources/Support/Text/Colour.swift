/// The colour of a word on a terminal.
package enum Colour: Int, Sendable {
    case red = 31
    case yellow = 33
}

extension String {
    /// The text with some of its words in colour. Only whole words count.
    package func coloured(_ colours: [String: Colour]) -> String {
        func painted(_ word: String) -> String {
            guard let colour = colours[word] else { return word }
            return "\u{1b}[\(colour.rawValue)m\(word)\u{1b}[0m"
        }
        var text = ""
        var word = ""
        for character in self {
            if character.isLetter {
                word.append(character)
            } else {
                text += painted(word)
                text.append(character)
                word = ""
            }
        }
        return text + painted(word)
    }
}
