import ClearingModel
import Text

extension Forecast {
    /// A row of the measured rates.
    struct Measured: Sendable {
        var name: String
        var rate: String
        var detail: String
    }

    /// What payments need in one year, and what to buy for them.
    struct Year: Sendable {
        /// Of the calendar.
        var number: Int
        /// With low, middle and high growth.
        var peaks: [String]
        /// Over a whole day, with the middle growth.
        var average: String
        /// The machines that throughput, memory and disk need. `-` = nobody knows it.
        var needs: [String]
        /// The machines that are enough for all of them.
        var machines: Int
        /// Of a million payments.
        var price: String
    }

    var measured: [Measured] {
        let rates = Trial.Loss.allCases.compactMap { loss -> Measured? in
            let (found, outage) = (record.search(loss)?.found, record.outage(loss))
            guard found != nil || outage != nil else { return nil }
            let rate = found.map { record.flaw(of: $0) == nil ? $0.rate.rate : "-" }
            return Measured(
                name: loss.name(nodes: record.cluster.nodes), rate: rate ?? "-", detail: detail(found, outage))
        }
        return rates + (record.overload.map { [Self.row($0)] } ?? [])
    }

    private func detail(_ found: RateSearch.Found?, _ outage: PlanRecord.Outage?) -> String {
        if let found {
            let range = record.range(of: found)
            if record.flaw(of: found) != nil { return "\(range), not exact" }
            switch found.verdict {
            case .unconfirmed: return "\(range), unconfirmed"
            case .atLeast: return "or more: never saturated"
            case .never: return "too slow at any rate"
            case .found, .noisy: if outage == nil { return range }
            }
        }
        guard let outage else { return "" }
        let time = outage.seconds.map { "outage \(Fixed($0, 2)) s" } ?? "outage without end"
        return "\(time), \(Double(outage.latePayments).rate) late payments"
    }

    private static func row(_ overload: PlanRecord.Overload) -> Measured {
        let name = "after an overload"
        if let seconds = overload.recoveryTime {
            return Measured(name: name, rate: "-", detail: "within the SLO again after \(Fixed(seconds, 1)) s")
        }
        return Measured(name: name, rate: overload.recoveryRate.rate, detail: "no recovery at a higher rate")
    }

    func years(_ fleet: Fleet) -> [Year] {
        (0...requirements.years).map { count -> Year in
            let growth = fleet.growth(after: count)
            let needs = [Resource.throughput, .memory, .disk].map { resource -> String in
                guard fleet.growth(resource, machines: 1) != nil else { return "-" }
                return fleet.machines(for: growth, [resource]).map { "\($0)" } ?? ">\(Limits.maximumNodes)"
            }
            let machines = fleet.machines(for: growth) ?? fleet.planned
            let peaks = [requirements.growth.low, requirements.growth.middle, requirements.growth.high].map { rate in
                fleet.peak(after: Double(count), rate: rate).rate
            }
            return Year(
                number: time(after: 0).year + count, peaks: peaks, average: (fleet.average * growth).rate, needs: needs,
                machines: machines, price: fleet.price(ofMillion: machines, growth: growth).map(Self.price) ?? "-")
        }
    }

    private static func price(_ value: Double) -> String { "$\(Fixed(value, value < 0.1 ? 3 : 2))" }
}

extension Trial.Loss {
    /// `all six machines`, `one city down`
    func name(nodes: Int) -> String {
        switch self {
        case .nothing: nodes == 1 ? "the only machine" : "all \(nodes.machines)"
        case .node: "one machine down"
        case .city: "one city down"
        }
    }
}
