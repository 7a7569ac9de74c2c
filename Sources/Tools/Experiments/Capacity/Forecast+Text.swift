import Text

extension Forecast {
    /// For people, the verdict first. A line has fewer than 80 columns.
    package var text: String {
        var parts = [conclusion.map { "\($0)\n" }.joined(), measuredTable]
        if let fleet { parts.append(yearTable(fleet)) }
        let facts = (fleet.map { [limits($0)] } ?? []) + remarks
        parts.append(facts.map { "\($0)\n" }.joined())
        if fleet != nil { parts.append("assumed: \(assumptions.map(\.text).joined(separator: " · "))\n") }
        return parts.filter { !$0.isEmpty }.joined(separator: "\n").wrapped(columns: 80)
    }

    private var measuredTable: String {
        Table(
            ["", "TPS", "within \(record.slo.name)", "source"],
            rows: measured.map { [$0.name, $0.rate, $0.detail, "measured"] }, right: [1]
        ).text
    }

    private func yearTable(_ fleet: Fleet) -> String {
        let headings = [
            ["", "low", "middle", "high", "", "", "", "", "cost per"],
            ["year", "peak", "peak", "peak", "TPS", "memory", "disk", "average", "million"],
        ]
        let cells = years(fleet).map { year in
            ["\(year.number)"] + year.peaks + year.needs + [year.average, year.price]
        }
        return "derived: the peak for low, middle and high growth; machines for the middle one\n"
            + Table(rows: headings + cells, right: Array(1...8)).text
    }

    /// What the planned machines do at the end of the planned years.
    private func limits(_ fleet: Fleet) -> String {
        let year = time(after: 0).year + requirements.years
        let facts = ["\(fleet.planned.machines)"] + load(fleet).map { "\($0.name) \($0.text)" }
        return "derived for \(year): \(facts.joined(separator: " · "))"
    }
}
