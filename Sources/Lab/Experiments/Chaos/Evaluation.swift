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
    /// Why the run is not valid, the worst first, and its idle faults. Each is one line.
    package var reasons: [String] { findings.map(\.sentence) }
}

extension Evaluation {
    /// What scripts get.
    package struct Result: Encodable, Sendable {
        struct Fault: Encodable {
            let number: Int
            let text: String
            let effective: Bool
            let outagesMs: [Double]
            let recoverySeconds, recoveryAfterHealingSeconds: Double?
            let late: UInt64
        }

        let verdict: Verdict
        let reasons: [String]
        let directory: String
        let seed: UInt64?
        let sent, accepted, rejected, refused, unknown: UInt64
        let lost, duplicated: UInt64?
        let faults: [Fault]
        let gateways: GatewayCheck?
        let mainPath: BookCheck
    }

    package func result(in directory: String) -> Result {
        let faults = rows.map { row in
            Result.Fault(
                number: row.number, text: row.text, effective: row.isEffective, outagesMs: row.outages,
                recoverySeconds: row.recoveryTime, recoveryAfterHealingSeconds: row.recoveryTimeAfterHealing,
                late: row.late)
        }
        return Result(
            verdict: verdict, reasons: reasons, directory: directory, seed: run.seed, sent: run.load.sent,
            accepted: run.accepted, rejected: run.rejected, refused: run.refused, unknown: run.unknown,
            lost: run.lost, duplicated: run.audit?.duplicated, faults: faults, gateways: run.gateways,
            mainPath: run.mainPath)
    }
}
