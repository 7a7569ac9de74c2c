import SuanpanClearingModel
import SuanpanReports
import SuanpanText

extension ReportPage {
    /// The first screen: the verdicts, and how to repeat the run.
    static func summary(_ run: RunRecord, _ evaluation: Evaluation) -> Markup {
        let recovery = run.lastingOutage == nil ? ", and in the end every shard accepted payments" : ""
        let harm = run.audit == nil ? "lost" : "lost or duplicated"
        func line(_ name: String, _ verdict: Verdict, _ texts: [String]) -> Markup {
            let sentences = texts.map { "\($0.sentence)." }.joined(separator: " ")
            return "<p class='lead'><b>\(name)</b> \(Mark.verdict(verdict.rawValue)) \(sentences)</p>\n"
        }
        let safe = evaluation.safety == .valid ? ["no payment was \(harm)\(recovery)"] : []
        let served = run.loads.map { load in
            let way = evaluation.way(of: load)
            return load.whole.availability.causes.map { "not served\(way): \($0)" } ?? "every payment was served\(way)"
        }
        let payees = evaluation.payees.map { [$0] } ?? []
        let exclusions: [Markup] = evaluation.exclusions.map {
            "<p class='lead'>\(Mark.doubt.around($0.sentence + "."))</p>\n"
        }
        let verdict: Markup =
            evaluation.verdict == .valid && !exclusions.isEmpty
            ? Mark.doubt.around("valid, with exclusions:") : Mark.verdict(evaluation.verdict.rawValue)
        var lead =
            exclusions + [
                line("Safety", evaluation.safety, safe + evaluation.safetyFindings.map(\.sentence)),
                line(
                    "Service", evaluation.service,
                    evaluation.serviceFindings.map(\.sentence) + (served.isEmpty ? [] : served + payees)
                        + evaluation.unjudged),
            ]
        if let verdict = evaluation.program, let program = evaluation.ofProgram {
            lead.append(line("Program", verdict, program.findings.map(\.sentence)))
        }
        if let story = evaluation.story?.lines {
            lead.append(
                "<p>The worst outage was that of \(story[0])</p>\n<pre>\(story.dropFirst().joined(separator: "\n"))</pre>\n"
            )
        }
        let about: Markup = run.scenario.about.isEmpty ? "" : "<p class='soft'>\(run.scenario.about)</p>\n"
        let numbers: [Markup] = figures(run, evaluation).map { "<div><b>\($0.value)</b>\($0.name)</div>\n" }
        let setting = [evaluation.title, WallTime(milliseconds: run.started).minute, run.conditions["machine"]]
        return """
            <h1>\(verdict) \(run.name)</h1>
            \(lead)\(about)<code class='command'>\(run.command)</code>
            <p class='soft'>\(setting.compactMap { $0 }.joined(separator: " · "))</p>
            <div class='figures'>
            \(numbers)</div>

            """
    }

    /// The mistakes that were looked for in the user's program, with the first cases of each.
    static func program(_ evaluation: Evaluation) -> Markup {
        guard let program = evaluation.ofProgram else { return "" }
        let rows = program.checked.map { mistake -> [Markup] in
            let cases = program.cases[mistake] ?? []
            let found = cases.isEmpty ? Mark.good.around("none") : Mark.bad.around(cases.count.grouped)
            let first = Page.paragraphs(cases.prefix(10).map { $0.shortened(to: 500) })
            return ["\(mistake.rawValue)", found, "\(first)"]
        }
        let traps = program.trapRows.map { name, result -> [Markup] in
            let mark: Mark? = result == .met ? .good : result == .missed ? .doubt : nil
            return ["\(name)", mark?.around(result.text) ?? "\(result.text)"]
        }
        let trapTable: Markup = traps.isEmpty ? "" : "<h2>Traps</h2>\n\(Page.table(["trap", "result"], traps))"
        return "<h2>Your program</h2>\n\(Page.table(["mistake", "found", "the first cases"], rows))\(trapTable)"
    }

    private static func figures(_ run: RunRecord, _ evaluation: Evaluation) -> [(value: String, name: String)] {
        guard !run.loads.isEmpty else { return [] }
        let late = run.tenths.reduce(0) { $0 + $1.overdue }
        let longest = evaluation.longestOutage?.milliseconds
        let failover = evaluation.failovers.compactMap(\.milliseconds).max()
        let rest: Double = run.loads.map(\.unexcused.p99Ms).max() ?? 0
        let hasExclusions: Bool = rest > 0 && Readable.milliseconds(rest) != Readable.milliseconds(run.p99Ms)
        let service =
            (failover.map { [(Readable.milliseconds($0), "longest failover")] } ?? []) + [
                (longest.map(Readable.milliseconds) ?? "–", "longest outage"),
                (run.availability.percent, "availability"), (Readable.milliseconds(run.p99Ms), "p99"),
            ] + (hasExclusions ? [(Readable.milliseconds(rest), RunRecord.p99WithoutExclusions)] : [])
        guard !run.scenario.load.isIdle else { return service }
        return [
            (run.accepted.grouped, "accepted of \(run.load.sent.grouped) payments"),
            (run.lost?.grouped ?? "?", "lost"), (run.audit?.duplicated.grouped ?? "?", "duplicated"),
            (run.unknown.grouped, "outcome unknown"),
            (late.grouped, "slower than \(Readable.milliseconds(run.lateLimitMs))"),
        ] + service
    }
}
