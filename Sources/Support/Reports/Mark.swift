/// What is to be thought of a word on a page. A mark has a colour, and a sign for people who do not see the colour.
package enum Mark: String, Sendable {
    case good
    case bad
    /// Nobody knows whether it is good or bad.
    case doubt
    /// Neither good nor bad.
    case soft

    private var sign: String {
        switch self {
        case .good: "✓"
        case .bad: "✕"
        case .doubt: "?"
        case .soft: "○"
        }
    }

    package func around(_ text: String) -> Markup { "<span class='\(rawValue)'>\(sign) \(text)</span>" }

    /// The verdict on a run or a measurement, as in `valid`, with its mark.
    package static func verdict(_ verdict: String) -> Markup {
        let mark: Mark =
            switch verdict {
            case "valid": .good
            case "failed": .bad
            case "unknown": .doubt
            default: .soft
            }
        return mark.around(verdict)
    }
}
