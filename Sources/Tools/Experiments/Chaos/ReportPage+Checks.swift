import Faults
import Reports
import Text

extension ReportPage {
    private struct Check {
        var what: String
        var howOften: String
        var result: String
        /// `nil` = the result is a figure to look at, neither good nor bad.
        var isGood: Bool?
    }

    /// What the verdict rests on, and what it says nothing about.
    static func checks(_ run: RunRecord, _ evaluation: Evaluation) -> Markup {
        let all = checksOfPayments(run) + checksOfFaults(run, evaluation)
        let rows: [Markup] = all.map { check -> Markup in
            let look = check.isGood.map { $0 ? "good" : "bad" } ?? "soft"
            return "<tr><td>\(check.what)</td><td>\(check.howOften)</td><td class='\(look)'>\(check.result)</td></tr>\n"
        }
        let problems: [Markup] = (run.audit?.problems ?? []).prefix(20).map {
            "<p class='bad'>\(Readable.short($0, columns: 500))</p>\n"
        }
        let gaps: [Markup] = untested(run).map { "<li>\($0)</li>\n" }
        return """
            <div class='columns'>
            <div>
            <h2>What was checked</h2>
            <table>
            <tr><th>invariant</th><th>checked for</th><th>result</th></tr>
            \(rows)</table>
            \(problems)\(certainty(evaluation))</div>
            <div>
            <h2>What was not tested</h2>
            <ul>
            \(gaps)</ul>
            </div>
            </div>
            """
    }

    private static func checksOfPayments(_ run: RunRecord) -> [Check] {
        var checks: [Check]
        if let audit = run.audit {
            let answers = "\(audit.acknowledged.grouped) outcomes"
            checks = [
                Check(
                    what: "The logs of all replicas agree, and can be read.", howOften: "all nodes",
                    result: audit.verdict, isGood: audit.verdict == "valid"),
                Check(
                    what: "Durability: every acknowledged outcome is in the logs.", howOften: answers,
                    result: "\(audit.lost.grouped) lost", isGood: audit.lost == 0),
                Check(
                    what: "Idempotency: no payment is booked twice.", howOften: answers,
                    result: "\(audit.duplicated.grouped) duplicated", isGood: audit.duplicated == 0),
                Check(
                    what: "Conservation: debits equal credits.", howOften: "all accounts",
                    result: audit.balances ? "yes" : "no", isGood: audit.balances),
            ]
        } else {
            checks = [Check(what: "The logs of the nodes", howOften: "–", result: "not checked", isGood: false)]
        }
        checks.append(
            Check(
                what: "A query resolves every payment in doubt.",
                howOften: "\(run.load.unknown.grouped) payments",
                result: "\(run.unknown.grouped) unknown", isGood: run.unknown == 0))
        var liveness = Check(
            what: "Liveness: every shard accepts payments after the last fault.", howOften: run.shards.counted("shard"),
            result: run.lastingOutage ?? "yes", isGood: run.lastingOutage == nil)
        if run.lastingOutage != nil, run.scenario.mayStop { liveness.isGood = nil }
        checks.append(liveness)
        return checks
    }

    private static func checksOfFaults(_ run: RunRecord, _ evaluation: Evaluation) -> [Check] {
        let affected = evaluation.rows.filter(\.isEffective).count
        var checks = [
            Check(
                what: "Every fault affects payments.", howOften: run.faults.count.counted("fault"),
                result: "\(affected) did", isGood: affected == run.faults.count)
        ]
        for kind in Fault.Kind.allCases {
            guard let limit = run.scenario.limits[kind] else { continue }
            let rows = evaluation.rows.filter { $0.kind == kind && $0.isEffective }
            if let seconds = limit.outage {
                let outages = rows.flatMap(\.figures.values)
                checks.append(
                    Check(
                        what: "Outages after \(kind.rawValue) last at most \(Readable.milliseconds(seconds * 1_000)).",
                        howOften: outages.count.counted("outage"),
                        result: "longest: \(outages.max().map(Readable.milliseconds) ?? "–")"))
            }
            if let seconds = limit.recovery {
                let time = Readable.seconds(seconds)
                let longest = rows.map { $0.recoveryTime ?? .infinity }.max()
                checks.append(
                    Check(
                        what: "After \(kind.rawValue), the steady state returns within \(time).",
                        howOften: rows.count.counted("fault"),
                        result: "longest: \(longest.map(Readable.seconds) ?? "–")"))
            }
        }
        return checks
    }

    /// How little a few faults prove.
    private static func certainty(_ evaluation: Evaluation) -> Markup {
        let count = evaluation.rows.filter(\.isEffective).count
        guard evaluation.verdict == .valid, count > 3 else { return "" }
        // No failure in n tries: with 95% confidence, fewer than 3 in n fail.
        return """
            <p class='soft'>\(count) faults did no harm. So, with 95% confidence, fewer than \(300 / count)% of such \
            faults do harm.</p>

            """
    }

    private static func untested(_ run: RunRecord) -> [String] {
        let missing = Fault.Kind.allCases.filter { kind in !run.faults.contains { $0.kind == kind } }
        var gaps = [
            "Disks that lose unsynced writes on power loss. The simulator tests them: make sim.",
            "Real networks. All messages stayed on one machine, which loses and reorders none.",
            "Clocks of several machines. All nodes read the same clock, apart from the clock faults of this run.",
            "The capacity of separate machines. When a node was down, the others had its share of the CPU.",
        ]
        if !missing.isEmpty {
            gaps.append("Faults of these kinds: \(missing.map(\.rawValue).joined(separator: ", ")).")
        }
        if run.scenario.load.mix == "transfers" {
            gaps.append("Payments with authorisation. The mix 'clearing' has them.")
        }
        if run.load.generatorLimited { gaps.append("The planned load. The load generator could not keep up.") }
        if run.interrupted { gaps.append("The rest of the scenario. Somebody interrupted the run.") }
        return gaps
    }
}
