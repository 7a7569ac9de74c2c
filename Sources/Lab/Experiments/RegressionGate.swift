import SuanpanCommandSupport
import SuanpanReports
import SuanpanText
import SuanpanVerdicts

/// How much worse than in an earlier run a figure may be: `p99=20%`, `outage=200ms`, or both, as in `outage=20%+50ms`.
package struct RegressionLimit: Sendable {
    /// The figures that payers feel: the key of their limit, the name of the `RunFigure`, and the seconds in its unit.
    static let figures: [(key: String, name: String, seconds: Double?)] = [
        ("availability", "availability", nil), ("throughput", "throughput, TPS", nil), ("p50", "latency, p50", 0.001),
        ("p99", "latency, p99", 0.001), ("p99.9", "latency, p99.9", 0.001),
        ("outage", "longest outage of a shard", 0.001), ("failover", "longest failover time", 0.001),
        ("recovery", "longest recovery time", 1),
    ]
    package static let keys: [String] = figures.map(\.key)

    let key: String
    let name: String
    /// As the user has written it.
    let text: String
    /// A part of the old value, and an amount in the figure's unit. They add up.
    private var share: Double = 0
    private var amount: Double = 0

    package init(_ argument: String) throws(Failure) {
        let parts: [String] = argument.split(separator: "=", maxSplits: 1).map(String.init)
        let subject: String = "--within '\(argument.shortened(to: 40))'"
        guard parts.count == 2, let figure = Self.figures.first(where: { $0.key == parts[0] }) else {
            throw .usage(
                "\(subject): give FIGURE=LIMIT, as in p99=20%. The figures are \(Self.keys.joined(separator: ", "))")
        }
        (key, name, text) = (figure.key, figure.name, parts[1])
        for term in text.split(separator: "+", omittingEmptySubsequences: false) {
            if term.hasSuffix("%"), let percent = Double(term.dropLast()), (0...1e6).contains(percent) {
                share += percent / 100
            } else if let unit = figure.seconds, let seconds = Double(seconds: String(term)) {
                amount += seconds / unit
            } else {
                let forms: String =
                    figure.seconds == nil ? ", as in 1%" : ", a time or both, as in 20%, 50ms or 20%+50ms"
                throw .usage("\(subject): give a percentage\(forms)")
            }
        }
    }

    /// The worst value that keeps the limit.
    func bound(from old: Double, aim: Change.Aim) -> Double {
        aim == .high ? max(old * (1 - share), 0) : old * (1 + share) + amount
    }
}

/// The judgement of a new run by an old one. The new run must also be valid by itself.
package struct RegressionGate: Encodable, Sendable {
    struct Check: Encodable {
        /// The scenario, and the figure's key or `verdict`.
        let run, name: String
        let verdict: Verdict
        let text: String
    }

    package let verdict: Verdict
    private let checks: [Check]

    package init(_ comparison: RunComparison, limits: [RegressionLimit]) {
        checks = comparison.groups.flatMap { group -> [Check] in
            let (old, new): (ComparedRun, ComparedRun) = (group.runs[0], group.runs[1])
            let reason: String = new.verdict == .valid ? "" : new.reasons.first.map { ": \($0)" } ?? ""
            let own = Check(
                run: new.name, name: "verdict", verdict: new.verdict,
                text: "\(new.label) is \(new.verdict.rawValue)\(new.hasExclusions ? ", with exclusions" : reason)")
            return [own] + limits.map { Self.check($0, from: old, to: new) }
        }
        verdict = .worst(of: checks.map(\.verdict))
    }

    private static func check(_ limit: RegressionLimit, from old: ComparedRun, to new: ComparedRun) -> Check {
        func check(_ verdict: Verdict, _ text: String) -> Check {
            Check(run: new.name, name: limit.key, verdict: verdict, text: "\(limit.key) \(text)")
        }
        // A run in which no leader was lost has no failover time.
        let missing: Double? = limit.key == "failover" ? 0 : nil
        guard let figure = new[figure: limit.name] ?? old[figure: limit.name],
            let before = old[figure: limit.name]?.value ?? missing, let now = new[figure: limit.name]?.value ?? missing
        else { return check(.unknown, "was not measured in both runs") }
        guard !figure.name.hasPrefix("latency") || old.hasPartialLatency == new.hasPartialLatency else {
            return check(.unknown, "lacks a failed bank's payments in one run: repeat that with this release")
        }
        // Shorter waits are no outages, so the old run may have had one of this length.
        let unseen: Double = limit.key == "outage" ? 1_000 * (old.records.map(\.outageResolution).max() ?? 0) : 0
        let bound: Double = limit.bound(from: max(before, unseen), aim: figure.aim)
        let isKept: Bool = figure.aim == .high ? now >= bound : now <= bound
        let spread: String = new.overlaps(old, in: limit.name).map { ", \($0 ? "within" : "outside") the spread" } ?? ""
        let allowed: String = "\(figure.aim == .high ? "at least" : "at most") \(figure.text(bound))"
        return check(
            isKept ? .valid : .failed,
            "\(figure.text(now)) after \(figure.text(before))\(spread); \(limit.text) allows \(allowed)")
    }

    package var text: String {
        let isSingle: Bool = Set(checks.map(\.run)).count == 1
        let lines: [String] = checks.map {
            "\($0.verdict == .valid ? "kept" : $0.verdict.rawValue): \(isSingle ? "" : "\($0.run): ")\($0.text)"
        }
        return (lines + ["gate: \(verdict.rawValue)\(checks.isEmpty ? ", because the results share no run" : "")"])
            .joined(separator: "\n").wrapped(columns: 80)
    }

    package var junit: JUnit {
        var results: JUnit = JUnit()
        for run in Set(checks.map(\.run)).sorted() {
            results.add(checks.filter { $0.run == run }.map { ($0.name, $0.verdict, $0.text) }, named: run)
        }
        return checks.isEmpty ? JUnit(Failure(.experiment, "the results share no run")) : results
    }
}
