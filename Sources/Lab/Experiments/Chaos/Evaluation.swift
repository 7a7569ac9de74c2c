import SuanpanWorkload

/// What a run has shown. It follows from the `RunRecord` alone, so a kept run can be evaluated again.
///
/// ```
/// RunRecord ──▶ rows: what each fault did ──▶ findings on safety and on service ──▶ two verdicts, and the worse one
/// ```
package struct Evaluation: Sendable {
    /// One row for each fault, in the order of `RunRecord.faults`.
    package let rows: [Row]

    let run: RunRecord
    /// The worst first.
    let safetyFindings: [Finding]
    let serviceFindings: [Finding]

    package init(_ run: RunRecord) {
        let steady = SteadyState(run)
        let rows = run.faults.map { Row($0, run.outages, steady) }
        self.run = run
        self.rows = rows
        safetyFindings = Safety.findings(run, rows)
        serviceFindings = Service(run: run, rows: rows, steady: steady).findings
    }

    /// Whether the money is right, and the cluster was healthy again in the end.
    package var safety: Verdict { safetyFindings.first?.verdict ?? .valid }
    /// Whether the payers were served meanwhile.
    package var service: Verdict { serviceFindings.first?.verdict ?? .valid }
    package var verdict: Verdict { .worst(of: [safety, service]) }
    /// `safety valid, service failed`
    package var verdicts: String { "safety \(safety.rawValue), service \(service.rawValue)" }
    var findings: [Finding] { Finding.merged(safetyFindings + serviceFindings) }
    /// Why the run is not valid, the worst first, and remarks. Each is one line.
    package var reasons: [String] { findings.map(\.sentence) }
    /// The longest outage of any shard during the run, whether or not it belongs to a fault.
    package var longestOutage: Outage? { run.outages.max { $0.seconds < $1.seconds } }
}

extension Evaluation {
    /// The evaluation as JSON, for scripts.
    package struct Result: Encodable, Sendable {
        struct Fault: Encodable {
            let number: Int
            let text: String
            let injected: Bool
            let outagesMs: [Double]
            let recoverySeconds, recoveryAfterHealingSeconds: Double?
            let late: UInt64
        }

        let verdict, safety, service: Verdict
        /// The share of the offered payments that were served, from 0 to 1.
        let availability: Double?
        let unserved: [Availability.Cause: UInt64]
        let p99Ms, longestOutageMs: Double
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
                number: row.number, text: row.text, injected: row.isInjected, outagesMs: row.outages,
                recoverySeconds: row.recoveryTime, recoveryAfterHealingSeconds: row.recoveryTimeAfterHealing,
                late: row.late)
        }
        return Result(
            verdict: verdict, safety: safety, service: service, availability: run.load.availability.share,
            unserved: run.load.availability.unserved, p99Ms: run.load.p99WaitMs,
            longestOutageMs: (longestOutage?.seconds ?? 0) * 1_000, reasons: reasons, directory: directory,
            seed: run.seed, sent: run.load.sent,
            accepted: run.accepted, rejected: run.rejected, refused: run.refused, unknown: run.unknown,
            lost: run.lost, duplicated: run.audit?.duplicated, faults: faults, gateways: run.gateways,
            mainPath: run.mainPath)
    }
}
