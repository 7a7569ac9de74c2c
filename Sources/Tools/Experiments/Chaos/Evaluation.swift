import Faults

/// What a run has shown. It follows from the `RunRecord` alone, so a kept run can be evaluated again.
///
/// ```
/// RunRecord ──▶ rows: what each fault did ──▶ findings: why the run is not valid ──▶ verdict: the worst of them
/// ```
package struct Evaluation: Sendable {
    /// The worst comes first.
    package enum Verdict: String, CaseIterable, Sendable {
        /// A payment was lost or duplicated, the ledger do not balance, a shard did not recover, or a limit was missed.
        case failed
        /// Something was not tested, or not checked.
        case unknown
        /// The load was not fit to measure anything.
        case inconclusive
        case valid

        /// The numbers of `ExitStatus`.
        package var exitCode: Int32 {
            switch self {
            case .valid: 0
            case .failed: 1
            case .unknown: 2
            case .inconclusive: 3
            }
        }
    }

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
    package var exitCode: Int32 { verdict.exitCode }
    /// Why the run is not valid, the worst first. Each is one line.
    package var reasons: [String] { findings.map(\.sentence) }
}
