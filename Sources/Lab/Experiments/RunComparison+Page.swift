import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanVerdicts

extension RunComparison {
    /// One page, for people. A single group of runs also gets its timelines, on axes with the same ends, and its
    /// outages.
    package var html: String {
        let title: String = groups.count == 1 ? "Comparison of \(groups[0].name)" : "Comparison of \(groups.count) runs"
        let figures: Int = groups.map(\.mainFigures.count).reduce(0, +)
        let changed: Int = groups.map { group in
            group.mainFigures.count { figure in
                group.runs.dropFirst().contains { group.change(of: figure, in: $0)?.effect ?? .same != .same }
            }
        }.reduce(0, +)
        let noise: String =
            groups.contains { $0.medians != nil }
            ? "A figure counts as the same if it lies within the spread of the runs."
            : "Runs of the same program differ by up to a third, so such figures count as the same. Repeat the runs "
                + "before you trust a difference."
        let doubts: [Markup] = warnings.map { "<p>\(Mark.doubt.around($0))</p>\n" }
        var body: Markup = """
            <h1>\(title)</h1>
            <p class='lead'>\(changed) of the \(figures) main figures changed.</p>
            <p class='soft'>\(noise)</p>
            \(doubts)\(groups.map(Self.tables))
            """
        if groups.count == 1, case let runs = groups[0].runs, runs.allSatisfy({ $0.records.count == 1 }) {
            let frame = ReportPage.Frame(runs.flatMap(\.records))
            body += "\(runs.map { Self.timeline($0.label, $0.records[0], frame) })"
            body += ReportPage.outages(runs.map { ($0.label, Evaluation($0.records[0])) })
        }
        return Page(title: title, body: body).html
    }

    private static func tables(_ group: Group) -> Markup {
        let isPair: Bool = group.runs.count == 2
        func look(_ position: Int) -> Bars.Look { [.quiet, .blue, .orange][position % 3] }
        func row(_ cells: [Markup], bars: Markup = "", change: Markup = "") -> Markup {
            "<tr>\((cells + [bars, change]).map { cell -> Markup in "<td>\(cell)</td>" })</tr>\n"
        }
        func row(of figure: RunFigure) -> Markup {
            let values: [Double?] = group.runs.map { $0[figure: figure.name]?.value }
            // An infinite value has a longer bar than the others.
            let finite: Double = values.compactMap { $0 }.filter(\.isFinite).max() ?? 0
            let bars = Bars(
                values.indices.map { (value: values[$0] ?? 0, look: look($0)) },
                to: values.contains(.infinity) ? 2 * finite : finite)
            return row(
                ["\(figure.name)"] + values.map { "\($0.map(figure.text) ?? "–")" }, bars: bars.markup,
                change: isPair ? group.change(of: figure, in: group.runs[1])?.markup ?? "" : "")
        }
        func row(of setting: Setting) -> Markup {
            let isMarked: Bool = isPair && Set(setting.values).count > 1
            return row(
                cells(setting, width: 200).map { "\($0)" }, change: isMarked ? Mark.doubt.around("not the same") : "")
        }
        // The samples of colour explain the bars.
        let labels: [Markup] = group.runs.enumerated().map {
            "<th><span class='key \(look($0).rawValue)'>\($1.label)</span></th>"
        }
        func table(_ rows: [Markup]) -> Markup {
            "<table>\n<tr><th></th>\(labels)<th></th><th>\(isPair ? "change" : "")</th></tr>\n\(rows)</table>\n"
        }
        let main: [RunFigure] = group.mainFigures
        let different: [Setting] = group.conditions.filter { Set($0.values).count > 1 }
        let shown: [Markup] =
            [row(["verdict"] + group.runs.map(verdict))] + main.map(row(of:))
            + (different + group.differentKeys.prefix(10)).map(row(of:))
        let rest: [Markup] =
            group.figures.filter { figure in !main.contains { $0.name == figure.name } }.map(row(of:))
            + (group.conditions.filter { Set($0.values).count == 1 } + group.differentKeys.dropFirst(10)).map(row(of:))
        let medians: Markup = group.medians.map { "<p class='soft'>\($0.sentence).</p>\n" } ?? ""
        return """
            <h2>\(group.name)</h2>
            \(medians)\(table(shown))<details><summary>The other figures and conditions</summary>
            \(table(rest))</details>

            """
    }

    private static func verdict(_ run: ComparedRun) -> Markup {
        let reasons: [Markup] = run.reasons.map { "<p class='soft'>\($0)</p>" }
        let mark: Markup =
            run.hasExclusions ? Mark.doubt.around("valid, with exclusions") : Mark.verdict(run.verdict.rawValue)
        return "\(mark)\(reasons)"
    }

    private static func timeline(_ label: String, _ run: RunRecord, _ frame: ReportPage.Frame) -> Markup {
        let axis: Axis = ReportPage.axis(run, frame, hasRows: false)
        return """
            <h2>\(label)</h2>
            <p>\(Evaluation(run).title), \(WallTime(milliseconds: run.started).minute)</p>
            <code class='command'>\(run.command)</code>
            \(axis.texts)<div class='plot'>
            \(axis.names)
            \(ReportPage.charts(run, frame, axis))
            \(axis.labels)
            </div>

            """
    }
}
