import SuanpanReports

extension Evaluation {
    /// The result as JUnit XML, which CI systems read: one test case for each fault, and one for the ledger and
    /// everything else that concerns the whole run. An ineffective fault is a skipped test.
    package var junit: String {
        let faults = rows.map { row in
            (name: "\(row.number) \(row.text)", findings: findings.filter { $0.faults.contains(row.number) })
        }
        let cases = faults + [(name: "ledger", findings: findings.filter(\.faults.isEmpty))]
        let tags = cases.map { Self.tag(of: $0.findings) }
        let counts = [("failures", "failure"), ("errors", "error"), ("skipped", "skipped")].map { name, tag -> Markup in
            " \(name)=\"\(tags.count { $0 == tag })\""
        }
        let lines = zip(cases, tags).map { one, tag -> Markup in
            let begin: Markup = "  <testcase classname=\"\(run.name)\" name=\"\(one.name)\""
            guard let tag else { return "\(begin)/>\n" }
            return "\(begin)><\(tag) message=\"\(one.findings.map(\.text).joined(separator: "; "))\"/></testcase>\n"
        }
        let suite: Markup = """
            <?xml version="1.0" encoding="UTF-8"?>
            <testsuite name="\(run.name)" tests="\(cases.count)"\(counts)>
            \(lines)</testsuite>

            """
        return suite.html
    }

    /// What the worst finding makes of a test case; `nil` = it has passed.
    private static func tag(of findings: [Finding]) -> String? {
        guard let worst = findings.first else { return nil }
        return worst.verdict == .failed ? "failure" : worst.isIneffective ? "skipped" : "error"
    }
}
