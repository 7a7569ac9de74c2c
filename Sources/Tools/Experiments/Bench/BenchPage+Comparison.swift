import Reports

extension BenchPage {
    /// A page that compares two results.
    package static func html(old: BenchFile, new: BenchFile) -> String {
        let title = "Benchmark of \(old.commit) and \(new.commit)"
        let comparison = Comparison(old: old, new: new)
        let body: Markup = """
            <h1>\(title)</h1>
            <p class='lead'>\(conclusion(comparison))</p>
            \(warnings(comparison, old, new))\(changes(comparison))\(cases(comparison))\(conditions(old, new))
            """
        return Page(title: title, body: body).html
    }

    private static func conclusion(_ comparison: Comparison) -> String {
        guard !comparison.rows.isEmpty else { return "No case is in both results." }
        let count = comparison.rows.count(where: \.hasChanged)
        return count == 0
            ? "No figure changed by more than a third."
            : "\(count) of \(comparison.rows.count) figures changed by more than a third."
    }

    /// Why the figures may say little.
    private static func warnings(_ comparison: Comparison, _ old: BenchFile, _ new: BenchFile) -> Markup {
        var texts: [String] = []
        if !comparison.differences.isEmpty {
            texts.append("The conditions were not the same. The table at the end shows them.")
        }
        for (file, other, name) in [(old, new, "old"), (new, old, "new")] {
            for one in file.cases {
                if one.verdict != "valid" { texts.append("\(one.name) is \(one.verdict) in the \(name) result.") }
                if !other.cases.contains(where: { $0.name == one.name }) {
                    texts.append("\(one.name) is only in the \(name) result.")
                }
            }
        }
        let warnings: [Markup] = texts.map { "<p>\(Mark.doubt.around($0))</p>\n" }
        return "\(warnings)"
    }

    /// All figures that changed by more than noise.
    private static func changes(_ comparison: Comparison) -> Markup {
        let changed = comparison.rows.filter(\.hasChanged)
        guard !changed.isEmpty else { return "" }
        var table = SideBySide("case and figure", "old", "new")
        for row in changed {
            table.add(figure: "\(row.name): \(row.figure)", row.old, row.new, aim: row.aim, text: Figure.text)
        }
        return """
            <h2>What changed</h2>
            <p class='soft'>Results of the same program differ by up to a third from hour to hour. These figures \
            differ by more. Their names are those in the JSON.</p>
            \(table.markup)
            """
    }

    /// The main figures of all cases.
    private static func cases(_ comparison: Comparison) -> Markup {
        let figures: [(path: String, title: String, text: (Double) -> String)] = [
            (path: "acceptedPerSecond", title: "Throughput, TPS", text: Readable.whole),
            (path: "cpuMicrosPerTransaction", title: "CPU time per payment", text: micros),
            (path: "p50Ms", title: "Latency, p50", text: Readable.milliseconds),
            (path: "p99Ms", title: "Latency, p99", text: Readable.milliseconds),
        ]
        let tables = figures.map { figure -> Markup in
            var table = SideBySide("case", "old", "new")
            for row in comparison.rows where row.figure == figure.path {
                table.add(figure: row.name, row.old, row.new, aim: row.aim, text: figure.text)
            }
            return "<div>\n<h3>\(figure.title)</h3>\n\(table.markup)</div>\n"
        }
        return """
            <h2>All cases</h2>
            <p class='soft'>In each row, the longer bar fills its cell. It cannot be compared with other rows.</p>
            <div class='columns'>
            \(tables)</div>

            """
    }

    private static func conditions(_ old: BenchFile, _ new: BenchFile) -> Markup {
        var table = SideBySide("condition", "old", "new")
        for (before, now) in zip(old.conditions, new.conditions) {
            table.add(condition: before.name, before.text, now.text)
        }
        return "<h2>Conditions</h2>\n\(table.markup)"
    }
}
