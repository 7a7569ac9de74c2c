import Text

extension Evaluation {
    /// A summary for the page of a CI job: the verdict, then the faults, then the ledger.
    package var markdown: String {
        let headings = [
            "#", "fault", "mechanism", "evidence", "affected shards", "median outage", "longest outage",
            "recovery time",
            "late payments",
        ]
        let cells = rows.map { row in
            ["\(row.number)", row.text, row.fault.mechanism, row.fault.evidence.joined(separator: ", ")] + row.cells
        }
        let table = [headings, headings.map { _ in "---" }] + cells
        var blocks = ["### \(Self.plain(run.name)): \(verdict.rawValue)"]
        if !reasons.isEmpty { blocks.append(reasons.map { "- \(Self.plain($0))" }.joined(separator: "\n")) }
        if !rows.isEmpty {
            blocks.append(table.map { "| \($0.map(Self.plain).joined(separator: " | ")) |" }.joined(separator: "\n"))
        }
        if let overlap { blocks.append(overlap) }
        blocks += ["Payments: \(payments)", "Audit: \(checked)", "Rerun: `\(run.command)`"]
        return blocks.joined(separator: "\n\n") + "\n"
    }

    /// The text on one line, without characters that would begin a cell or a tag.
    private static func plain(_ text: String) -> String {
        text.map { character -> String in
            switch character {
            case "|": "\\|"
            case "<": "&lt;"
            case _ where character.isNewline: " "
            default: String(character)
            }
        }.joined()
    }
}
