import ClearingModel
import Reports
import Text

extension Forecast {
    /// A table of the forecast, for the terminal and for the report. Its title says where the figures come from.
    struct Section {
        var title: String
        var header: [String] = []
        var rows: [[String]]
    }

    /// For people, the verdict first. A line has fewer than 80 columns.
    package var text: String {
        let tables = sections.map { "\($0.title)\n" + Table($0.header, rows: $0.rows).text }
        let parts = [conclusion, warnings.map { "warning: \($0)" }].map { $0.map { "\($0)\n" }.joined() }
        return (parts + tables).filter { !$0.isEmpty }.joined(separator: "\n").wrapped(columns: 80)
    }

    var sections: [Section] {
        let forecast = fleet.map { [years($0), ends($0), load($0), assumptions($0)] } ?? []
        return ([measured, costs] + forecast).filter { !$0.rows.isEmpty }
    }

    // MARK: - Measurements

    private var measured: Section {
        var rows = Trial.Loss.allCases.compactMap { loss -> [String]? in
            let (found, outage) = (record.search(loss)?.found, record.outage(loss))
            guard found != nil || outage != nil else { return nil }
            let rate = found.flatMap { record.flaw(of: $0) == nil ? $0.rate.rate : nil }
            return [loss.name, rate ?? "-", detail(found, outage)]
        }
        if let overload = record.overload {
            let recovery = overload.recoveryTime.map { ["-", "within the SLO again after \(Fixed($0, 1)) s"] }
            rows.append(["after an overload"] + (recovery ?? [overload.recoveryRate.rate, "no recovery above it"]))
        }
        return Section(title: "Measured", header: ["", "TPS", "within \(record.slo.name)"], rows: rows)
    }

    private func detail(_ found: RateSearch.Found?, _ outage: PlanRecord.Outage?) -> String {
        if let found {
            let range = record.range(of: found)
            if record.flaw(of: found) != nil { return "\(range), not exact" }
            switch found.verdict {
            case .unconfirmed: return "\(range), unconfirmed: only short trials"
            case .atLeast: return "or more: never saturated"
            case .never: return "too slow at any rate"
            case .found, .noisy: if outage == nil { return range }
            }
        }
        guard let outage else { return "" }
        let time = outage.seconds.map { "outage \(Fixed($0, 2)) s" } ?? "outage without end"
        return "\(time), \(Double(outage.latePayments).rate) late payments"
    }

    private var costs: Section {
        // More machines fail more often, but each has fewer of the shards. So their number does not matter.
        let times = record.outages.map { outage in
            (outage.seconds ?? .infinity) * (outage.loss == .city ? requirements.faults.city : requirements.faults.node)
        }
        let downtime = times.reduce(0, +)
        var rows =
            times.isEmpty || !downtime.isFinite ? [] : [["downtime of a shard", "\(Fixed(downtime, 2)) s a year"]]
        if let cost = record.cost {
            rows.append(["CPU", "\(Fixed(cost.intercept, 2)) cores, and \(Fixed(cost.slope * 1e6, 2)) µs a payment"])
        }
        return Section(title: "Derived", rows: rows)
    }

    // MARK: - Forecast

    private func years(_ fleet: Fleet) -> Section {
        let rows = (0...requirements.years).map { count -> [String] in
            let growth = fleet.growth(after: count)
            let peaks = requirements.growth.all.map { fleet.peak(after: Double(count), rate: $0).rate }
            let needs = [Resource.throughput, .memory, .disk].map { resource -> String in
                guard fleet.growth(resource, machines: 1) != nil else { return "-" }
                return fleet.machines(for: growth, [resource]).map { "\($0)" } ?? ">\(Limits.maximumNodes)"
            }
            let price = fleet.price(ofMillion: fleet.machines(for: growth) ?? fleet.planned, growth: growth)
            return ["\(time(after: 0).year + count)"] + peaks + needs
                + [(fleet.average * growth).rate, price.map { "\(Fixed($0, 3))" } ?? "-"]
        }
        return Section(
            title: "Derived: the peak for low, middle and high growth; machines for the middle one",
            header: ["year", "low", "middle", "high", "TPS", "memory", "disk", "average", "$/million"], rows: rows)
    }

    private func ends(_ fleet: Fleet) -> Section {
        let rows = fleet.ends(machines: fleet.planned).map { end -> [String] in
            let months = requirements.growth.all.map { end.growth < 1 ? "now" : month(of: end.growth, rate: $0) ?? "-" }
            return [end.resource.name] + months + [end.resource == .debtor ? "faster CPUs" : "more machines"]
        }
        return Section(
            title: "Derived: what runs out first with \(fleet.planned.counted("machine"))",
            header: ["", "low", "middle", "high", "what helps"], rows: rows)
    }

    private func load(_ fleet: Fleet) -> Section {
        let growth = fleet.growth(after: requirements.years)
        let payments = fleet.paymentsKept(machines: fleet.planned, growth: growth)
        func space(_ name: String, _ bytes: Double?, _ size: Double?) -> [String]? {
            bytes.map { [name, ($0 * payments).bytes + (size.map { " of \($0.bytes)" } ?? "")] }
        }
        let debtor = record.debtor.map { debtor -> [String] in
            let (rate, most) = (debtor.share * fleet.peak * growth, debtor.shardRate * fleet.speed)
            return ["largest debtor", "\(rate.rate) TPS, its shard takes \(most.rate)"]
        }
        let rows = [
            debtor, space("memory", record.memoryBytesPerPayment, requirements.machine.memoryBytes),
            space("disk", record.diskBytesPerPayment, requirements.machine.diskBytes),
            record.restartMicrosPerPayment.map {
                ["restart", "\(($0 * payments / 6e7).rounded(places: 1).plain) min"]
            },
        ]
        let year = time(after: 0).year + requirements.years
        return Section(title: "Derived: the fullest machine in \(year)", rows: rows.compactMap { $0 })
    }

    private func assumptions(_ fleet: Fleet) -> Section {
        let (machine, faults) = (requirements.machine, requirements.faults)
        let sizes = [
            "\(machine.cores?.plain ?? "measured") cores", machine.memoryBytes.map { "\($0.bytes) memory" },
            machine.diskBytes.map { "\($0.bytes) disk" }, machine.price.map { "$\(Fixed($0, 2)) an hour" },
        ]
        let rows = [
            ["--peak", "\((fleet.peak / requirements.events).rate) TPS on a usual day"],
            ["--events", "\(requirements.events.plain) times as many on the busiest day"],
            ["--average", "\(fleet.average.rate) TPS"],
            ["--growth", "\(requirements.growth.all.map(\.percent).joined(separator: ", ")) a year"],
            ["--survive", survival.name], ["--machine", sizes.compactMap { $0 }.joined(separator: ", ")],
            ["--faults", "\(faults.node.plain) a year of each machine, \(faults.city.plain) of each city"],
            ["--retain", "\(requirements.retainedDays) closed days, and \(Fleet.openDays) open ones"],
            [
                "utilisation",
                "\(Fleet.usableSpeed.percent) of capacity, \(Fleet.usableSpace.percent) of memory and disk",
            ],
            ["scaling", "linear with machines and cores"],
        ]
        return Section(title: "Assumed", rows: rows)
    }
}
