/// What a run has shown. It follows from the `RunRecord` alone, so a kept run can be evaluated again.
///
/// ```
/// RunRecord ──▶ rows: what each fault did ──▶ findings: why the run is not valid ──▶ verdict: the worst of them
/// ```
package struct Evaluation: Sendable {
    /// One for each fault, in the order of the record.
    package let rows: [Row]

    let run: RunRecord
    /// Why the run is not valid, the worst first.
    let findings: [Finding]

    package init(_ run: RunRecord) {
        let steady = SteadyState(run)
        let rows = run.faults.map { Row($0, steady) }
        self.run = run
        self.rows = rows
        findings = Finding.all(run, rows, steady)
    }

    package var verdict: Verdict { findings.first?.verdict ?? .valid }
    /// Why the run is not valid, the worst first. Each is one line.
    package var reasons: [String] { findings.map(\.sentence) }
}
