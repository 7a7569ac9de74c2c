import ClearingModel
import Reports
import Text

/// Two runs on one page: one HTML file, for people. Its parts, in the order of the page:
///
///     figures     the conditions, the main figures, and whether the second run is better
///     timelines   payments, latency and nodes of both runs. All axes have the same ends
///     outages     a dot for each outage, by kind of fault and by run
package enum ComparisonPage {
    package static func html(_ first: Evaluation, _ second: Evaluation) -> String {
        let (one, other) = (first.run.name, second.run.name)
        let title = one == other ? "Two runs of \(one)" : "\(one) and \(other)"
        let frame = ReportPage.Frame([first.run, second.run])
        let outages = ReportPage.outages([(name: "first", evaluation: first), (name: "second", evaluation: second)])
        let body: Markup = """
            <h1>\(title)</h1>
            \(figures(first, second))\(timeline("First run", first.run, frame))\
            \(timeline("Second run", second.run, frame))\(outages)
            """
        return Page(title: title, body: body).html
    }

    private static func figures(_ first: Evaluation, _ second: Evaluation) -> Markup {
        var table = SideBySide("", "first run", "second run")
        table.add("verdict", verdict(first), verdict(second))
        for (one, other) in zip(conditions(of: first.run), conditions(of: second.run)) {
            table.add(condition: one.name, one.text, other.text)
        }
        func add(_ name: String, _ aim: Change.Aim, _ text: (Double) -> String, _ figure: (Evaluation) -> Double?) {
            table.add(figure: name, figure(first), figure(second), aim: aim, text: text)
        }
        add("throughput, TPS", .high, Readable.whole) { evaluation in
            Double(evaluation.run.accepted) / max(ReportPage.length(of: evaluation.run), 1)
        }
        add("lost payments", .zero, Readable.whole) { $0.run.audit.map { Double($0.lost) } }
        add("duplicated payments", .zero, Readable.whole) { $0.run.audit.map { Double($0.duplicated) } }
        add("payments with unknown outcome", .zero, Readable.whole) { Double($0.run.unknown) }
        add("late payments", .low, Readable.whole) { Double($0.run.tenths.map(\.late).reduce(0, +)) }
        add("median outage of a shard", .low, Readable.milliseconds) { $0.outages.median }
        add("longest outage of a shard", .low, Readable.milliseconds) { $0.outages.longest }
        add("longest recovery time", .low, Readable.seconds) { evaluation in
            evaluation.rows.filter(\.isEffective).map { $0.recoveryTime ?? .infinity }.max()
        }
        return """
            \(table.markup)<p class='soft'>Figures that differ by up to a third count as the same. Outages differ from \
            fault to fault, so repeat both runs before you trust a difference: 'suanpan chaos run FILE --count 30'.</p>

            """
    }

    private static func verdict(_ evaluation: Evaluation) -> Markup {
        let reasons: [Markup] = evaluation.reasons.map { "<p class='soft'>\($0)</p>" }
        return "\(Mark.verdict(evaluation.verdict.rawValue))\(reasons)"
    }

    /// What must be the same, so that the figures can be compared.
    private static func conditions(of run: RunRecord) -> [(name: String, text: String)] {
        [
            (name: "scenario", text: run.name), (name: "machine", text: run.machine),
            (name: "nodes", text: run.nodes.count.grouped), (name: "shards", text: run.shards.grouped),
            (name: "offered load, TPS", text: "\(run.rate.grouped) (\(run.mix))"),
            (name: "faults", text: run.faults.count.grouped),
        ]
    }

    private static func timeline(_ name: String, _ run: RunRecord, _ frame: ReportPage.Frame) -> Markup {
        let axis = ReportPage.axis(run, frame, hasRows: false)
        return """
            <h2>\(name)</h2>
            <p>\(run.name), \(WallTime(milliseconds: run.started).minute)</p>
            <code class='command'>\(run.command)</code>
            \(axis.texts)<div class='plot'>
            \(axis.names)
            \(ReportPage.payments(run, frame, axis).markup)
            \(ReportPage.latencies(run, frame, axis).markup)
            \(ReportPage.nodes(run, axis).markup)
            \(axis.times)
            </div>

            """
    }
}

extension Evaluation {
    /// The outages of all faults.
    fileprivate var outages: Outages { Outages(rows.map(\.figures.values)) }
}
