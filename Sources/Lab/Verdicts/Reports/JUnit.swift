import SuanpanReports

/// Results as JUnit XML, which CI systems read. A run is a test suite, with a test case for each fault, one for safety
/// and one for service. A user's program has one, and one for each mistake and trap. CI systems follow a test by its
/// name, so no name says which node a fault has hit.
package struct JUnit: Sendable {
    private typealias Finding = Evaluation.Finding

    private var suites: [Markup] = []

    package init() {}

    /// The results of a command that has ended with an error.
    package init(_ error: any Error) { add(error, named: "chaos") }

    package var xml: String {
        let all: Markup = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n\(suites)</testsuites>\n"
        return all.html
    }

    package mutating func add(_ evaluation: Evaluation, named name: String) {
        let findings = evaluation.findings
        let unjudged = evaluation.run.isCutOff ? [Finding(.inconclusive, "not judged: the load was cut off")] : []
        let faults = evaluation.rows.map { row in
            ("fault \(row.number): \(row.kind.noun)", findings.filter { $0.faults.contains(row.number) } + unjudged)
        }
        var verdicts = [("safety", evaluation.safetyFindings), ("service", evaluation.serviceFindings)]
        if let program = evaluation.ofProgram {
            verdicts += program.checked.map { ("program: \($0.rawValue)", program.findings(of: $0)) }
            verdicts += program.traps.filter { [.met, .missed].contains($0.result) }.map {
                ("trap: \($0.trap.text)", $0.result == .met ? [] : [Finding(.inconclusive, "the program missed it")])
            }
            verdicts.append(("program", program.findings))
        }
        let excuses = (evaluation.safetyFindings + evaluation.serviceFindings).filter {
            $0.verdict == .valid && $0.faults.isEmpty
        }
        let remarks = (excuses + (evaluation.ofProgram?.remarks ?? [])).map(\.sentence)
        add(faults + verdicts.map { ($0, $1.filter { $0.verdict != .valid }) }, named: name, remarks: remarks)
    }

    /// Adds a test case for each check. Its text is the message, unless it is valid.
    package mutating func add(_ checks: [(name: String, verdict: Verdict, text: String)], named name: String) {
        add(checks.map { ($0.name, $0.verdict == .valid ? [] : [Finding($0.verdict, $0.text)]) }, named: name)
    }

    /// Adds a run that has ended with an error, and has measured nothing.
    package mutating func add(_ error: any Error, named name: String) {
        add(["safety", "service"].map { ($0, [Finding(.unknown, "\(error)")]) }, named: name)
    }

    private mutating func add(
        _ cases: [(name: String, findings: [Finding])], named name: String, remarks: [String] = []
    ) {
        let tags = cases.map { $0.findings.first.map(Self.tag) }
        let counts = [("failures", "failure"), ("errors", "error"), ("skipped", "skipped")].map { name, tag -> Markup in
            " \(name)=\"\(tags.count { $0 == tag })\""
        }
        let lines = zip(cases, tags).map { one, tag -> Markup in
            let begin: Markup = "  <testcase classname=\"\(name)\" name=\"\(one.name)\""
            guard let tag else { return "\(begin)/>\n" }
            let message = one.findings.map(\.sentence).joined(separator: "; ")
            return "\(begin)><\(tag) message=\"\(message)\"/></testcase>\n"
        }
        let output: Markup = remarks.isEmpty ? "" : "  <system-out>\(remarks.joined(separator: "\n"))</system-out>\n"
        suites.append("<testsuite name=\"\(name)\" tests=\"\(cases.count)\"\(counts)>\n\(lines)\(output)</testsuite>\n")
    }

    /// What its worst finding makes of a test case.
    private static func tag(of worst: Finding) -> String {
        switch worst.verdict {
        case .failed: "failure"
        case .unknown: "error"
        case .inconclusive, .valid: "skipped"
        }
    }
}
