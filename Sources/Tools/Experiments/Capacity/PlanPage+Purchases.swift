import Reports

extension PlanPage {
    /// What runs out first, and what to buy.
    static func purchases(_ forecast: Forecast) -> Markup {
        guard let fleet = forecast.fleet else { return "" }
        let growth = forecast.requirements.growth
        let ends = fleet.ends(machines: fleet.planned).map { end -> [String] in
            let months = [growth.low, growth.middle, growth.high].map { rate in
                end.growth < 1 ? "now" : forecast.month(of: end.growth, rate: rate) ?? "not within 50 years"
            }
            return [end.resource.name] + months + [end.resource == .debtor ? "faster CPUs" : "more machines"]
        }
        let years = forecast.years(fleet).map { year in
            ["\(year.number)"] + year.peaks + year.needs + ["\(year.machines)", year.average, year.price]
        }
        let facts = forecast.load(fleet).map { [$0.name, $0.text] }
        let load: Markup = facts.isEmpty ? "" : "<h3>The fullest machine in the last year</h3>\n\(table([], facts))"
        let costs = [
            "year", "peak, low growth", "middle", "high", "machines for throughput", "for memory", "for disk", "to buy",
            "average", "cost of a million payments",
        ]
        return """
            <h2>What runs out first</h2>
            <p class='soft'>Derived, for \(fleet.planned.machines).</p>
            \(table(["", "with low growth", "with middle growth", "with high growth", "what helps"], ends))
            <h2>What to buy, and what a payment costs</h2>
            <p class='soft'>Derived, for the middle growth. Rates are TPS.</p>
            \(table(costs, years))\(load)
            """
    }
}
