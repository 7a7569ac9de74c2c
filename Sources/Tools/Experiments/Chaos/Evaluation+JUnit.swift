extension Evaluation {
    /// The result as JUnit XML, which CI systems read: one test case for each fault, and one for the ledger and
    /// everything else that concerns the whole run. An ineffective fault is a skipped test.
    package var junit: String {
        let faults = rows.map { row in
            (name: "\(row.number) \(row.text)", findings: findings.filter { $0.faults.contains(row.number) })
        }
        let cases = faults + [(name: "ledger", findings: findings.filter(\.faults.isEmpty))]
        let tags = cases.map { Self.tag(of: $0.findings) }
        let counts = [("failures", "failure"), ("errors", "error"), ("skipped", "skipped")].map { name, tag in
            " \(name)=\"\(tags.count { $0 == tag })\""
        }
        let name = Self.xml(run.name)
        let lines = zip(cases, tags).map { one, tag -> String in
            let begin = "  <testcase classname=\"\(name)\" name=\"\(Self.xml(one.name))\""
            guard let tag else { return "\(begin)/>" }
            let text = Self.xml(one.findings.map(\.text).joined(separator: "\n"))
            return "\(begin)><\(tag) message=\"\(text)\"/></testcase>"
        }
        return """
            <?xml version="1.0" encoding="UTF-8"?>
            <testsuite name="\(name)" tests="\(cases.count)"\(counts.joined())>
            \(lines.joined(separator: "\n"))
            </testsuite>

            """
    }

    /// What the worst finding makes of a test case; `nil` = it has passed.
    private static func tag(of findings: [Finding]) -> String? {
        guard let worst = findings.first else { return nil }
        return worst.verdict == .failed ? "failure" : worst.isIneffective ? "skipped" : "error"
    }

    /// The text as the value of an attribute. XML has no way to write most control characters.
    private static func xml(_ text: String) -> String {
        text.unicodeScalars.map { scalar -> String in
            switch scalar {
            case "&": "&amp;"
            case "<": "&lt;"
            case ">": "&gt;"
            case "\"": "&quot;"
            case "\t", "\n", "\r": "&#\(scalar.value);"
            case _ where scalar.value < 0x20 || scalar.value == 0xFFFE || scalar.value == 0xFFFF: "?"
            default: String(Character(scalar))
            }
        }.joined()
    }
}
