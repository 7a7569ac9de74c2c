import SuanpanWorkload

/// What a run has shown. It follows from the `RunRecord` alone, so a kept run can be evaluated again.
///
/// ```
/// RunRecord ──▶ rows: what each fault did ──▶ findings on safety, service and program ──▶ verdicts, and the worst
/// ```
package struct Evaluation: Sendable {
    /// One row for each fault, in the order of `RunRecord.faults`.
    package let rows: [Row]

    package let run: RunRecord
    /// All outages and all lost leaders, also those that are in no row.
    let stops: [Stop]
    let failovers: [Failover]
    /// The worst first.
    let safetyFindings: [Finding]
    package let serviceFindings: [Finding]
    /// The longest outage that has missed its limit; `nil` = none has.
    let worstOutage: Outage?
    /// `nil` = the run had no program.
    let ofProgram: Program?

    package init(_ run: RunRecord) {
        let steady = SteadyState(run)
        let causes = Causes(run)
        (stops, failovers) = (causes.stops, causes.failovers)
        let stopsOfRows = Dictionary(grouping: stops, by: \.event?.fault.number)
        let failoversOfRows = Dictionary(grouping: failovers, by: \.event?.fault.number)
        rows = run.faults.map {
            Row($0, stopsOfRows[$0.number] ?? [], failoversOfRows[$0.number] ?? [], steady, isCutOff: run.isCutOff)
        }
        self.run = run
        safetyFindings = Safety.findings(run)
        let service = Service(run: run, rows: rows, stops: stops, steady: steady)
        serviceFindings = service.findings
        worstOutage = service.worstOutage
        ofProgram = run.program.map { Program($0, in: run) }
    }

    /// Whether the money is right, and the cluster was healthy again in the end.
    package var safety: Verdict { safetyFindings.first?.verdict ?? .valid }
    /// Whether the payers were served meanwhile.
    package var service: Verdict { serviceFindings.first?.verdict ?? .valid }
    /// Whether the user's program has kept its books right; `nil` = the run had none.
    package var program: Verdict? { ofProgram.map { $0.findings.first?.verdict ?? .valid } }
    package var verdict: Verdict { .worst(of: [safety, service, program ?? .valid]) }
    /// `safety valid, service failed`
    package var verdicts: String {
        "safety \(safety.rawValue), service \(service.rawValue)" + (program.map { ", program \($0.rawValue)" } ?? "")
    }
    var findings: [Finding] { Finding.merged(safetyFindings + serviceFindings + (ofProgram?.findings ?? [])) }
    /// Why the run is not valid, the worst first, and remarks. Each is one line.
    package var reasons: [String] { findings.map(\.sentence) }
    /// The topics of the findings that fail the run, the worst first.
    package var failures: [String] { findings.filter { $0.verdict == .failed }.map(\.topic) }
    /// The faults that those findings name, and those that overlap the outage which has missed its limit most.
    package var suspects: Set<Int> {
        let overlapping: [Int] = run.faults.filter { worstOutage.map($0.overlaps) == true }.map(\.number)
        return Set(findings.filter { $0.verdict == .failed }.flatMap(\.faults) + overlapping)
    }
    /// The longest outage of any shard, or of HTTPS, during the run, whether or not it belongs to a fault.
    package var longestOutage: Outage? { run.outages.max { $0.seconds < $1.seconds } }
}

extension Evaluation {
    /// The evaluation as JSON, for scripts.
    package struct Result: Encodable, Sendable {
        struct Fault: Encodable {
            let number: Int
            let text: String
            let injected: Bool
            let lostLeaders: Int
            let failoversMs, outagesMs: [Double]
            let failoverResolutionMs, catchUpSeconds: Double?
            let recoverySeconds, recoveryAfterHealingSeconds: Double?
            let late: UInt64
            let downtimes: [RunRecord.Fault.Downtime]?
        }

        let verdict, safety, service: Verdict
        let program: Verdict?
        /// The cases of each mistake that was looked for in the program.
        let mistakes: [String: [String]]?
        /// For each `Trap`: `met`, `missed` or `notApplicable`.
        let traps: [String: String]?
        /// The share of the offered payments that were served, from 0 to 1. Of two loads, the worse one counts.
        let availability: Double?
        let unserved: [Availability.Cause: UInt64]
        let p99Ms, p99WithoutExcludedTimeMs, longestOutageMs: Double
        /// See `Evaluation.exclusions`.
        let exclusions: [String]
        let slowest: [Slow]
        let layout: ClusterLayout?
        /// `nil` = none was seen.
        let longestCreditDelaySeconds, longestWindowDelaySeconds: Double?
        let reasons: [String]
        /// Under a failed verdict: what happened to the worst shard.
        let story: [String]?
        let directory: String
        let seed: UInt64?
        let sent, accepted, rejected, refused, unknown: UInt64
        let lost, duplicated: UInt64?
        let faults: [Fault]
        /// `nil` = the load had only one rate.
        let steps: [StepFigures]?
        /// `nil` = the load had no table of banks.
        let banks: [BankFigures]?
        /// `nil` = there were none.
        let standstills: [ClosedRange<Double>]?
        let foreignFaults: [RunRecord.ForeignFault]?
        let gateways: GatewayCheck?
        let mainPath: BookCheck
    }

    package func result(in directory: String) -> Result {
        let faults = rows.map { row in
            Result.Fault(
                number: row.number, text: row.text, injected: row.isInjected, lostLeaders: row.failovers.count,
                failoversMs: row.failoverTimes.values.filter(\.isFinite), outagesMs: row.outages,
                failoverResolutionMs: row.failovers.compactMap(\.resolutionMs).max()?.rounded(places: 1),
                catchUpSeconds: row.catchUpTime.flatMap { $0.isFinite ? $0 : nil },
                recoverySeconds: row.recoveryTime, recoveryAfterHealingSeconds: row.recoveryTimeAfterHealing,
                late: row.late, downtimes: row.fault.downtimes)
        }
        let mistakes = ofProgram.map { Dictionary(uniqueKeysWithValues: $0.cases.map { ("\($0.key)", $0.value) }) }
        let traps = ofProgram.map { Dictionary(uniqueKeysWithValues: $0.traps.map { ($0.rawValue, $1.name) }) }
        return Result(
            verdict: verdict, safety: safety, service: service, program: program, mistakes: mistakes, traps: traps,
            availability: run.availability.share,
            unserved: run.availability.unserved, p99Ms: run.p99Ms,
            p99WithoutExcludedTimeMs: run.loads.map(\.unexcused.p99Ms).max() ?? 0,
            longestOutageMs: (longestOutage?.seconds ?? 0) * 1_000, exclusions: exclusions, slowest: slowest,
            layout: run.layout,
            longestCreditDelaySeconds: run.longestWait(for: .credits)?.seconds,
            longestWindowDelaySeconds: run.longestWait(for: .window)?.seconds, reasons: reasons, story: story?.lines,
            directory: directory,
            seed: run.seed, sent: run.load.sent,
            accepted: run.accepted, rejected: run.rejected, refused: run.refused, unknown: run.unknown,
            lost: run.lost, duplicated: run.audit?.duplicated, faults: faults, steps: run.load.steps,
            banks: run.load.banks,
            standstills: run.load.standstills, foreignFaults: run.foreignFaults, gateways: run.gateways,
            mainPath: run.mainPath)
    }
}
