import SuanpanClearingModel
import SuanpanReports
import SuanpanText

extension Forecast {
    /// A table of the forecast, for the terminal and for the report. Its title says where the figures come from.
    struct Section {
        var title: String
        var header: [String] = []
        var rows: [[String]]
    }

    /// The forecast for people: the advice first and its commands last. Any other line has fewer than 80 columns.
    package var text: String {
        let tables = sections.map { "\($0.title)\n" + Table($0.header, rows: $0.rows).text }
        let parts = [conclusion, warnings.map { "warning: \($0)" }].map { $0.map { "\($0)\n" }.joined() }
        let end = commandsTitle.map { "\n\($0)\n" + commands.map { "  \($0)\n" }.joined() } ?? ""
        return (parts + tables).filter { !$0.isEmpty }.joined(separator: "\n").wrapped(columns: 80) + end
    }

    var sections: [Section] {
        let forecast = purchase.map { [sizes($0), needs($0), years($0), ends($0)] } ?? []
        let assumed = purchase.map { [assumptions($0.fleet)] } ?? []
        return (forecast + [measured, costs] + assumed).filter { !$0.rows.isEmpty }
    }

    // MARK: - Measurements

    private var measured: Section {
        var rows = Trial.Loss.allCases.compactMap { loss -> [String]? in
            let found = record.search(loss)?.found
            let outage = record.outage(loss)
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
        return Section(title: "Derived: what failures and payments cost", rows: rows)
    }

    // MARK: - Forecast

    private func sizes(_ purchase: Purchase) -> Section {
        let rows = purchase.offers.map { offer -> [String] in
            let machine = offer.machine
            let limit = purchase.fleet.limits(offer)[0]
            let cores = machine.cores.plain + (machine.speed == 1 ? "" : " × \(machine.speed.plain)")
            let price = offer.machines.first.flatMap { count in machine.price.map { Fixed($0 * Double(count), 2) } }
            let end = limit.growth < 1 ? "now" : month(of: limit.growth)
            return [
                cores, machine.memoryBytes.bytes, machine.diskBytes.bytes, "\(offer.shards)", offer.count(after: 0),
                price.map { "\($0)" } ?? "-", offer.count(after: requirements.years),
                end.map { "\($0): \(limit.resource == .leader ? "CPU" : limit.resource.name)" } ?? "-",
            ]
        }
        let header = ["cores", "memory", "disk", "shards", "today", "$/hour", "\(year(requirements.years))", "limit"]
        return Section(
            title: "Derived: the machines of each size, and when more do not help", header: header, rows: rows)
    }

    private func needs(_ purchase: Purchase) -> Section {
        let fleet = purchase.fleet
        let layout = purchase.fleet.layout(purchase.best)
        let fullest = fleet.part(.cpu, layout, machines: purchase.today)
        func row(_ name: String, _ size: (Resource) -> Double) -> [String] {
            [name, "\(Fixed(max(size(.cpu), size(.leader)), 2))", size(.memory).bytes, size(.disk).bytes]
        }
        func row(_ name: String, _ part: Layout.Part, years: Int) -> [String] {
            row(name) { fleet.need($0, $0 == .leader ? layout.largest : part, growth: fleet.growth(after: years)) }
        }
        let rows = [
            row("a machine has") { fleet.size($0, of: purchase.best.machine) },
            row("the fullest one needs today", fullest, years: 0),
            row("the largest shard needs today", layout.largest, years: 0),
            row("and in \(year(requirements.years))", layout.largest, years: requirements.years),
        ]
        return Section(
            title: "Derived: what must fit one machine, with headroom",
            header: ["", "usable cores", "memory", "disk"], rows: rows)
    }

    private func years(_ purchase: Purchase) -> Section {
        let fleet = purchase.fleet
        let best = purchase.best
        let rows = (0...requirements.years).map { count -> [String] in
            let average = fleet.average * fleet.growth(after: count)
            let peaks = requirements.growth.all.map { fleet.peak(after: Double(count), rate: $0).rate }
            let hour = best.machines.dropFirst(count).first.flatMap { n in best.machine.price.map { $0 * Double(n) } }
            let million = hour.map { "\(Fixed($0 / (3_600 * average) * 1e6, 3))" } ?? "-"
            return ["\(year(count))"] + peaks + [best.count(after: count), average.rate, million]
        }
        return Section(
            title: "Derived: the peak for low, middle and high growth; machines for the middle one",
            header: ["year", "low", "middle", "high", "machines", "average", "$/million"], rows: rows)
    }

    private func ends(_ purchase: Purchase) -> Section {
        let limits = purchase.fleet.limits(purchase.best)
        let rows = purchase.ends.map { end -> [String] in
            let months = requirements.growth.all.map { month(of: end.growth, rate: $0) ?? "-" }
            let scales = limits.contains { $0.resource == end.resource && $0.growth > 1.05 * end.growth }
            let larger = [.cpu, .leader].contains(end.resource) ? "faster cores" : "larger machines"
            return [end.resource.name] + months + [scales ? "more machines" : larger]
        }
        return Section(
            title: "Derived: what runs out first with \(purchase.today.counted("machine"))",
            header: ["", "low", "middle", "high", "what helps"], rows: rows)
    }

    private func assumptions(_ fleet: Fleet) -> Section {
        let faults = requirements.faults
        let filter = Fixed(StorageCost.filter, 1)
        let rows = [
            ["--peak", "\(requirements.peak.rate) TPS on a usual day"],
            ["--events", "\(requirements.events.plain) times as many on the busiest day"],
            ["--average", "\(fleet.average.rate) TPS"],
            ["--growth", "\(requirements.growth.all.map(\.percent).joined(separator: ", ")) a year"],
            ["--survive", basis.survival.name],
            ["--faults", "\(faults.node.plain) a year of each machine, \(faults.city.plain) of each city"],
            ["--retain", "\(requirements.retainedDays) closed days, and \(Fleet.openDays) open ones"],
            ["--mix", record.mix == .clearing ? "clearing; the banks' own time comes on top" : record.mix.rawValue],
            [
                "a payment",
                "\(filter) bytes of memory on open days, \((record.logBytes + StorageCost.id).rate) of disk",
            ],
            ["refunds", "\(StorageCost.refunds.percent) of the payments; one institution sends half"],
            [
                "a refund",
                "\(filter) bytes of memory, \(StorageCost.refundRow.rate) of disk, \(Limits.refundDays) days",
            ],
            [
                "utilisation",
                "\(Fleet.usableSpeed.percent) of capacity, \(Fleet.usableSpace.percent) of memory and disk",
            ],
            ["scaling", "linear with machines, and with cores up to \(fleet.usableCores.rounded(places: 2).plain)"],
        ]
        return Section(title: "Assumed", rows: rows)
    }
}

extension Offer {
    fileprivate func count(after years: Int) -> String { years < machines.count ? "\(machines[years])" : "-" }
}
