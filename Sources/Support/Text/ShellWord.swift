extension String {
    /// The text as one word of a shell command, in double quotes if it needs them. For commands that messages suggest.
    package var shellWord: String {
        let isPlain = allSatisfy { $0.isLetter || $0.isNumber || "/._-+:@%=,".contains($0) }
        if isPlain, !isEmpty { return self }
        let escaped = map { "\"\\$`".contains($0) ? "\\\($0)" : "\($0)" }
        return "\"\(escaped.joined())\""
    }
}
