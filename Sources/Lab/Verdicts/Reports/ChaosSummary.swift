import SuanpanFaults
import SuanpanReports
import SuanpanText

/// What many runs have shown together: the result of `suanpan chaos run --count`.
package struct ChaosSummary: Sendable {
    package struct Run: Encodable, Sendable {
        private enum CodingKeys: CodingKey {
            case seed, verdict, safety, service, program, availability, reasons, directory
        }

        /// `nil` = the schedule was not drawn.
        package let seed: UInt64?
        package let verdict: Verdict
        let safety, service: Verdict
        let program: Verdict?
        /// The share of the offered payments that were served, from 0 to 1.
        let availability: Double?
        /// Why the run is not valid, and remarks.
        package let reasons: [String]
        /// The directory of the run.
        package let directory: String
        /// `seed 7`, or `run 3` without a seed.
        fileprivate let name: String
        fileprivate let rows: [Evaluation.Row]
    }

    package private(set) var runs: [Run] = []

    package init() {}

    package mutating func add(_ evaluation: Evaluation, in directory: String) {
        let seed = evaluation.run.seed
        runs.append(
            Run(
                seed: seed, verdict: evaluation.verdict, safety: evaluation.safety, service: evaluation.service,
                program: evaluation.program,
                availability: evaluation.run.availability.share, reasons: evaluation.reasons,
                directory: directory, name: seed.map { "seed \($0)" } ?? "run \(runs.count + 1)", rows: evaluation.rows)
        )
    }

    /// The worst of all runs. `unknown` if there was none.
    package var verdict: Verdict { .worst(of: runs.map(\.verdict)) }

    /// The summary for people. A line has fewer than 80 columns, unless a path alone is longer.
    package var text: String {
        let parts = [counts, faultTable, rates, faultsWithoutEvidence, problems]
        return parts.filter { !$0.isEmpty }.joined(separator: "\n").wrapped(columns: 80)
    }

    /// `100 runs: 98 valid, 1 unknown, 1 failed`
    private var counts: String {
        let verdicts = Verdict.allCases.reversed().compactMap { verdict -> String? in
            let count = runs.count { $0.verdict == verdict }
            return count == 0 ? nil : "\(count.grouped) \(verdict.rawValue)"
        }
        return "\(runs.count.counted("run")): \(verdicts.joined(separator: ", "))\n"
    }

    private var kinds: [(kind: Fault.Kind, rows: [Evaluation.Row])] {
        let rows = runs.flatMap(\.rows)
        return Fault.Kind.allCases.map { kind in (kind: kind, rows: rows.filter { $0.kind == kind }) }
            .filter { !$0.rows.isEmpty }
    }

    /// What the faults of each kind have cost.
    private var faultTable: String {
        guard !kinds.isEmpty else { return "" }
        let headings = [
            ["", "", "no", "lost", "median", "95%:", "", "longest"],
            ["fault", "count", "evidence", "leaders", "failover", "from", "to", "outage"],
        ]
        let cells = kinds.map { kind, rows -> [String] in
            let failovers = Evaluation.Outages(rows.map(\.failoverTimes.values))
            let lost = rows.flatMap(\.failovers).count
            let counts = [rows.count(where: \.isInjected), rows.count(where: \.lacksEvidence), lost]
            let interval = failovers.medianInterval
            let times = [failovers.median, interval?.lowerBound, interval?.upperBound]
            return [kind.name] + counts.map(\.grouped)
                + (times + [rows.compactMap(\.figures.longest).max()]).map { $0.map(Readable.milliseconds) ?? "-" }
        }
        return Table(rows: headings + cells, right: Array(1...7)).text
    }

    /// What so many faults say about the next one.
    private var rates: String {
        kinds.flatMap { kind, rows -> [String] in
            var lines: [String] = []
            if let p99 = Evaluation.Outages(rows.map(\.failoverTimes.values)).p99 {
                lines.append("\(kind.name): 99% of the failovers took at most \(Readable.milliseconds(p99)).\n")
            }
            // The rule of three: after n trials without a failure, the rate is below 3/n at 95%.
            if let count = flawless(kind), count >= 10 {
                lines.append(
                    "\(kind.name): \(count.grouped) faults without a failure. At 95%, the rate of failures is "
                        + "below \(Fixed(300 / Double(count), 1))%.\n")
            }
            return lines
        }.joined()
    }

    /// The number of injected faults in valid runs. `nil` if a run with such a fault has failed.
    private func flawless(_ kind: Fault.Kind) -> Int? {
        func count(_ verdict: Verdict) -> Int {
            runs.filter { $0.verdict == verdict }.flatMap(\.rows).count { $0.kind == kind && $0.isInjected }
        }
        return count(.failed) > 0 ? nil : count(.valid)
    }

    private var faultsWithoutEvidence: String {
        let names = runs.flatMap { run in
            run.rows.filter(\.lacksEvidence).map { "  \(run.name), fault \($0.number): \($0.text)\n" }
        }
        return names.isEmpty ? "" : "Faults that left no evidence:\n\(names.joined())"
    }

    /// The runs that are not valid, the worst first.
    private var problems: String {
        Verdict.allCases.filter { $0 != .valid }.flatMap { verdict in
            runs.filter { $0.verdict == verdict }.map { run -> String in
                let report = "\(run.directory)/report.html".shellWord
                let lines = ["\(run.name): \(verdict.rawValue)"] + (run.reasons + [report]).map { "  \($0)" }
                return lines.map { "\($0)\n" }.joined()
            }
        }.joined()
    }
}
