import Reports

extension PlanPage {
    /// Compares two runs.
    package static func html(old: PlanRecord, new: PlanRecord) -> String {
        let comparison = PlanComparison(old: old, new: new)
        let title = "Capacity of \(old.commit) and \(new.commit)"
        var figures = SideBySide("measured", "old", "new")
        for row in comparison.rows { figures.add(figure: row.name, row.old, row.new, aim: row.aim, text: row.text) }
        var conditions = SideBySide("condition", "old", "new")
        for one in comparison.conditions { conditions.add(condition: one.name, one.old, one.new) }
        let body: Markup = """
            <h1>\(title)</h1>
            <p class='soft'>Figures that differ by up to a third count as the same: results of the same program differ \
            as much from hour to hour.</p>
            \(figures.markup)<h2>Conditions</h2>
            \(conditions.markup)\(latencies("Latency, old run", old))\
            \(latencies("Latency, new run", new))
            """
        return Page(title: title, body: body).html
    }
}
