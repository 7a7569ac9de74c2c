import SuanpanReports
import SuanpanText

extension PlanPage {
    /// Latency over rate, with everything, without a machine, and without a city. The charts have the same ends.
    static func latencies(_ record: PlanRecord) -> Markup {
        guard !record.trials.isEmpty else { return "" }
        let slo = record.slo
        let rates = Axis(.linear(to: 1.05 * (record.trials.map(\.rate).max() ?? 1)), text: Readable.whole)
        let latencies = Scale.logarithmic(for: record.trials.map(\.latencyMs) + [slo.milliseconds])
        let charts = Trial.Loss.allCases.compactMap { loss -> Markup? in
            let trials = record.trials.filter { $0.loss == loss }
            guard !trials.isEmpty else { return nil }
            var chart = Chart(
                loss.name.sentence, dots(trials, slo), on: rates, scale: latencies, text: Readable.milliseconds)
            chart.height = 180
            chart.limit = (slo.milliseconds, "SLO: \(slo.name)")
            if let rate = record.search(loss)?.found.rate, rate > 0 { chart.marks = [(rate, "\(rate.rate) TPS")] }
            return "\(chart.markup)\(rates.labels)"
        }
        return Page.plot(
            "Latency", note: "Measured. Each dot is a trial at a fixed rate: TPS from left to right.", charts)
    }

    private static func dots(_ trials: [Trial], _ slo: ServiceLevelObjective) -> [Series] {
        let looks: [(verdict: Verdict, look: Series.Look, name: String)] = [
            (.valid, .dots, "passed"), (.failed, .orangeDots, "failed"),
            (.inconclusive, .blackDots, "inconclusive: the load generator was the bottleneck"),
        ]
        return looks.map { verdict, look, name -> Series in
            let points = trials.filter { $0.verdict(slo) == verdict }.map { trial in
                // A trial without any reply has no latency.
                Series.Point(trial.rate, trial.latencyMs > 0 ? trial.latencyMs : .infinity)
            }
            return Series(name, look, points)
        }.filter { !$0.points.isEmpty }
    }

    /// How the peak grows, and when it is more than today's machines take.
    static func growth(_ forecast: Forecast) -> Markup {
        guard let purchase = forecast.purchase else { return "" }
        let fleet = purchase.fleet
        let first = purchase.ends[0]
        let today = purchase.today
        let growth = forecast.requirements.growth
        let planned = Double(forecast.requirements.years)
        let crossing = Fleet.years(until: first.growth, rate: growth.middle)
        // The chart shows the crossing if it is not far away.
        let end = max(planned, min(1.2 * crossing, 2 * planned))
        func curve(_ rate: Double) -> [Series.Point] {
            (0...40).map { part in
                let years = end * Double(part) / 40
                return Series.Point(years, fleet.peak(after: years, rate: rate))
            }
        }
        let capacity = first.growth * fleet.peak
        let highest = fleet.peak(after: end, rate: growth.high)
        let months = Axis(.linear(to: end)) { forecast.time(after: $0).month }
        let series = [
            Series("between low and high growth", .area, curve(growth.low) + curve(growth.high).reversed()),
            Series("middle growth", .blue, curve(growth.middle)),
        ]
        let scale = Scale.linear(to: max(highest, min(capacity, 2 * highest)) * 1.05)
        var chart = Chart("Peak load, TPS", series, on: months, scale: scale, text: Readable.whole)
        chart.height = 180
        chart.limit = (capacity, "\(today.counted("machine")): \(capacity.rate) TPS")
        for (name, rate) in [("high growth", growth.high), ("middle", growth.middle), ("low", growth.low)] {
            let years = Fleet.years(until: first.growth, rate: rate)
            if years <= end { chart.marks.append((years, "\(name): \(forecast.time(after: years).month)")) }
        }
        return Page.plot(
            "How long \(today.counted("machine")) \(today == 1 ? "is" : "are") enough",
            note: "Derived from the measured rates and the assumed growth.", [chart.markup, months.labels])
    }
}
