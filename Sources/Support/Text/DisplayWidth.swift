extension String {
    /// How many columns of a terminal the text takes. A Chinese character takes two.
    package var displayWidth: Int {
        // Most texts are printable ASCII, and need no search for the ends of their characters.
        utf8.allSatisfy { (0x20...0x7E).contains($0) } ? utf8.count : reduce(0) { $0 + $1.displayWidth }
    }

    /// The text, or as much of it as fits `width` columns together with an ellipsis.
    package func shortened(to width: Int) -> String {
        guard displayWidth > width else { return self }
        var used = 1
        let kept = prefix { character in
            used += character.displayWidth
            return used <= width
        }
        return kept + "…"
    }
}

extension Character {
    /// The blocks that Unicode's annex 11 calls wide or fullwidth: Hangul, Chinese, kana and their punctuation.
    private static let wide: [ClosedRange<UInt32>] = [
        0x1100...0x115F, 0x2E80...0x303E, 0x3041...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF, 0xFE30...0xFE6F,
        0xFF01...0xFF60, 0xFFE0...0xFFE6, 0x20000...0x3FFFD,
    ]

    /// Whether it steers a terminal or the direction of the text, instead of showing something.
    package var isInvisible: Bool {
        unicodeScalars.contains { [.control, .format].contains($0.properties.generalCategory) }
    }

    fileprivate var displayWidth: Int {
        guard let first = unicodeScalars.first, first.value >= 0x1100 else { return 1 }
        return first.properties.isEmojiPresentation || Self.wide.contains { $0.contains(first.value) } ? 2 : 1
    }
}
