import SuanpanText

/// Messages of tools and nodes suggest commands. A command stands in single quotes, or it lasts until a semicolon or
/// the end of its line.
extension String {
    package var suggestedCommands: [Substring] {
        guard contains("suanpan ") else { return [] }
        let command = /'(suanpan [^'\n]+)'|(?:^|\s)(suanpan (?:"(?:\\.|[^"\\\n])*"|[^;"\n])+)/
        return matches(of: command).compactMap { $0.1 ?? $0.2 }
    }

    /// Adds `--dir` to each suggested command that works on an existing cluster, and names none yet.
    ///
    /// - Parameter workspace: its path; `nil` for the default workspace, which needs no option.
    package func naming(workspace: String?) -> String {
        guard let workspace else { return self }
        var text = ""
        var position = startIndex
        for command in suggestedCommands where Self.lacksWorkspace(command) {
            text += "\(self[position..<command.endIndex]) --dir \(workspace.shellWord)"
            position = command.endIndex
        }
        return text + self[position...]
    }

    private static func lacksWorkspace(_ command: Substring) -> Bool {
        let groups = [
            "admin", "agreement", "audit", "backup", "cluster", "console", "exchange", "fault", "gateway", "load",
            "oversight", "participants", "pay", "payment", "qr", "settle", "simulate", "window",
        ]
        let exceptions = [" cluster list ", " cluster create ", " --help ", " -h ", " --dir ", " --dir="]
        let words = "\(command) "
        return groups.contains { words.hasPrefix("suanpan \($0) ") } && !exceptions.contains { words.contains($0) }
    }
}
