import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanText

/// The requirements of a plan. `nil` = the flag was not given.
package struct PlanFlags: ParsableArguments {
    @Option(help: "The latency objective. Default: p99=20ms, which means 99% within 20 ms.", transform: objective)
    var slo: (quantile: Double, milliseconds: Double)?
    @Option(
        help: "The error budget: the share of payments that are refused or time out. Default: 0.01%",
        transform: { try share($0[...], upTo: 10) })
    var errors: Double?
    @Option(in: 1...10_000_000, help: "The TPS in the busiest hour of a usual day. Default: 80000")
    var peak: Int?
    @Option(in: 1...10_000_000, help: "The mean TPS of a day. Default: a quarter of --peak.") var average: Int?
    @Option(in: 1.0...10, help: "The peak of the busiest day of the year, as a multiple of --peak. Default: 1.6")
    var events: Double?
    @Option(help: "Growth in a year, or a low, a middle and a high one. Default: 30%,40%,60%", transform: rates)
    var growth: PlanRequirements.Growth?
    @Option(in: 1...5, help: "The planning horizon, in years. Default: 3") var years: Int?
    @Option(help: "What the cluster must survive. Default: a city, if the replicas allow it.")
    var survive: PlanRequirements.Survival?
    @Option(
        help: """
            A machine that you can buy, and its price an hour: cores=8,memory=64G,disk=2T,price=0.50. speed=1.5 means \
            faster cores than the measured ones. Repeat the option to compare sizes. Default: five sizes, 32G to 512G.
            """, transform: size)
    var machine: [PlanRequirements.Machine] = []
    @Option(help: "The retention of payments after their business day. Default: 2d", transform: days)
    var retain: Int?
    @Option(
        help: "The failures of a machine and of a city per year. Default: node=1,city=0.1",
        transform: { try pairs($0, ["node": 0...1_000, "city": 0...1_000]) })
    var faults: [String: Double]?

    package init() {}

    /// - Parameters:
    ///   - earlier: the requirements of an earlier run. They stay where no flag changes them.
    ///   - date: now, in milliseconds since 1970.
    package func read(_ earlier: PlanRequirements? = nil, date: UInt64) throws(Failure) -> PlanRequirements {
        var new = earlier ?? PlanRequirements(date: date)
        if let slo {
            new.quantile = slo.quantile
            new.milliseconds = slo.milliseconds
        }
        // `--peak` is today's rate, so it also replaces the date of the earlier measurement.
        if let peak {
            new.peak = Double(peak)
            new.date = date
        }
        new.errors = errors ?? new.errors
        new.average = average.map { Double($0) } ?? new.average
        new.events = events ?? new.events
        new.growth = growth ?? new.growth
        new.years = years ?? new.years
        new.survive = survive ?? new.survive
        if !machine.isEmpty { new.machines = machine }
        new.retainedDays = retain ?? new.retainedDays
        new.faults.node = faults?["node"] ?? new.faults.node
        new.faults.city = faults?["city"] ?? new.faults.city
        if let average = new.average, average > new.peak {
            throw Failure.usage(
                "--average \(Int(average)) is above --peak \(Int(new.peak)): give the mean of a whole day")
        }
        return new
    }
}

extension PlanRequirements.Survival: ExpressibleByArgument {}

/// The allowed sizes of memory and disk, in bytes.
private let sizes = 1e9...1e17

private func size(_ text: String) throws -> PlanRequirements.Machine {
    let ranges = ["cores": 0.1...1_024, "speed": 0.1...100, "memory": sizes, "disk": sizes, "price": 0...10_000]
    let values = try pairs(text, ranges)
    var machine = PlanRequirements.Machine()
    machine.cores = values["cores"] ?? machine.cores
    machine.speed = values["speed"] ?? machine.speed
    machine.memoryBytes = values["memory"] ?? machine.memoryBytes
    machine.diskBytes = values["disk"] ?? machine.diskBytes
    machine.price = values["price"]
    return machine
}

private func objective(_ text: String) throws -> (quantile: Double, milliseconds: Double) {
    // A load measures only these quantiles.
    let quantiles = ["p50": 0.5, "p90": 0.9, "p99": 0.99, "p99.9": 0.999, "p99.99": 0.9999]
    let parts = text.split(separator: "=").map(String.init)
    guard parts.count == 2, let quantile = quantiles[parts[0]], let seconds = Double(seconds: parts[1]), seconds > 0
    else {
        let names = quantiles.keys.sorted().joined(separator: ", ")
        throw ValidationError("give a quantile and a time, such as p99=20ms. The quantiles are \(names)")
    }
    return (quantile, (seconds * 1_000).rounded(places: 3))
}

private func share(_ text: Substring, upTo most: Int) throws -> Double {
    guard text.hasSuffix("%"), let value = Double(text.dropLast()), (0...Double(most)).contains(value) else {
        throw ValidationError("give 0% to \(most)%")
    }
    return (value / 100).rounded(places: 8)
}

private func rates(_ text: String) throws -> PlanRequirements.Growth {
    let rates = try text.split(separator: ",").map { try share($0, upTo: 300) }.sorted()
    guard rates.count == 1 || rates.count == 3 else {
        throw ValidationError("give one growth, as in 50%, or three, as in 30%,40%,60%")
    }
    var growth = PlanRequirements.Growth()
    growth.low = rates[0]
    growth.middle = rates[rates.count / 2]
    growth.high = rates[rates.count - 1]
    return growth
}

private func days(_ text: String) throws -> Int {
    guard text.hasSuffix("d"), let days = Int(text.dropLast()), Limits.retainedDays.contains(days) else {
        throw ValidationError("give \(Limits.retainedDays.lowerBound)d to \(Limits.retainedDays.upperBound)d")
    }
    return days
}

/// Reads `cores=8,memory=64G`.
private func pairs(_ text: String, _ ranges: [String: ClosedRange<Double>]) throws -> [String: Double] {
    try text.split(separator: ",", omittingEmptySubsequences: false).reduce(into: [:]) { values, part in
        let words = part.split(separator: "=").map(String.init)
        guard words.count == 2, let range = ranges[words[0]] else {
            let form = ranges.keys.sorted().map { "\($0)=…" }.joined(separator: ",")
            throw ValidationError("'\(part)' is unknown. Give \(form), or some of them")
        }
        guard let value = Double(words[1].replacing("G", with: "e9").replacing("T", with: "e12")), range.contains(value)
        else {
            let allowed = range == sizes ? "a size such as 64G or 16T" : "\(range.lowerBound) to \(range.upperBound)"
            throw ValidationError("\(words[0])= takes \(allowed)")
        }
        values[words[0]] = value
    }
}
