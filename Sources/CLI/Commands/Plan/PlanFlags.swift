import ArgumentParser
import SuanpanCapacity
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText

/// The requirements of a plan. `nil` = the flag was not given.
package struct PlanFlags: ParsableArguments {
    @Option(help: "The latency objective. Default: p99=500ms, which means 99% within 500 ms.", transform: objective)
    var slo: (quantile: ServiceLevelObjective.Quantile, milliseconds: Double)?
    @Option(
        help: "The error budget: the share of payments that are refused or time out. Default: 0.01%",
        transform: { try share($0, in: 0...10) })
    var errors: Double?
    @Option(in: 1...10_000_000, help: "The TPS in the busiest hour of a usual day. Default: 80000")
    var peak: Int?
    @Option(in: 1...10_000_000, help: "The mean TPS of a day. Default: a quarter of --peak.") var average: Int?
    @Option(in: 1.0...10, help: "The peak of the busiest day of the year, as a multiple of --peak. Default: 1")
    var events: Double?
    @Option(help: "The growth in a year. Default: 40%", transform: { try share($0, in: 0...300) })
    var growth: Double?
    @Option(
        help: """
            The share of all payments that the largest debtor pays. With --dir, the trials send that. Default: as in \
            the measured load.
            """,
        transform: { try share($0, in: 1...100) })
    var largestDebtor: Double?
    @Option(
        help: "The share of all payments that come over HTTPS. With 0%, no gateway is measured. Default: 10%",
        transform: { try share($0, in: 0...100) })
    var https: Double?
    @Option(
        help: "The share of the payments over HTTPS that come in bulk requests. Default: 0%",
        transform: { try share($0, in: 0...100) })
    var bulk: Double?
    @Option(in: 1...5, help: "The planning horizon, in years. Default: 3") var years: Int?
    @Option(help: "What the cluster must survive. Default: a city, if the replicas allow it.")
    var survive: PlanRequirements.Survival?
    @Option(
        help: """
            The machine that you can buy, as in cores=8,memory=64G,disk=16T,network=10G. With price=0.50, for an hour, \
            the advice has the cost. Default: each size as needed.
            """,
        transform: {
            try pairs($0, ["cores": 1...1_024, "memory": sizes, "disk": sizes, "network": sizes, "price": 0...10_000])
        })
    var machine: [String: Double]?
    @Option(in: Limits.retainedDays, help: "Closed business days whose payments are kept. Default: 2")
    var retainedDays: Int?

    package init() {}

    /// - Parameters:
    ///   - earlier: the requirements of an earlier run. They stay where no flag changes them.
    ///   - date: now, in milliseconds since 1970.
    package func read(_ earlier: PlanRequirements? = nil, date: UInt64) throws(Failure) -> PlanRequirements {
        var new = earlier ?? PlanRequirements(date: date)
        if let slo {
            new.slo.quantile = slo.quantile
            new.slo.milliseconds = slo.milliseconds
        }
        // `--peak` is today's rate, so it also replaces the date of the earlier measurement.
        if let peak {
            new.average = new.average.map { $0 / new.peak * Double(peak) }
            new.peak = Double(peak)
            new.date = date
        }
        new.slo.errors = errors ?? new.slo.errors
        new.average = average.map { Double($0) } ?? new.average
        new.events = events ?? new.events
        new.growth = growth ?? new.growth
        new.years = years ?? new.years
        new.survive = survive ?? new.survive
        new.largestDebtor = largestDebtor ?? new.largestDebtor
        new.https = https ?? new.https
        new.bulk = bulk ?? new.bulk
        if let machine {
            new.machine.cores = machine["cores"].map { Int($0) } ?? new.machine.cores
            new.machine.memoryBytes = machine["memory"] ?? new.machine.memoryBytes
            new.machine.diskBytes = machine["disk"] ?? new.machine.diskBytes
            new.machine.networkBits = machine["network"] ?? new.machine.networkBits
            // An earlier price was that of another machine.
            new.machine.price = machine["price"]
        }
        new.retainedDays = retainedDays ?? new.retainedDays
        if let average = new.average, average > new.peak {
            throw Failure.usage(
                "--average \(Int(average)) is above --peak \(Int(new.peak)): give the mean of a whole day")
        }
        return new
    }
}

extension PlanRequirements.Survival: ExpressibleByArgument {}

/// The allowed sizes of memory and disk, in bytes, and of a network, in bits per second.
private let sizes = 1e8...1e17

private func objective(_ text: String) throws -> (quantile: ServiceLevelObjective.Quantile, milliseconds: Double) {
    let parts = text.split(separator: "=").map(String.init)
    guard parts.count == 2, let quantile = ServiceLevelObjective.Quantile(rawValue: parts[0]),
        let seconds = Double(seconds: parts[1]), (0.0001...60).contains(seconds)
    else {
        let names = ServiceLevelObjective.Quantile.allCases.map(\.rawValue).joined(separator: ", ")
        throw ValidationError("give a quantile and a time, such as p99=20ms. The quantiles are \(names)")
    }
    return (quantile, (seconds * 1_000).rounded(places: 3))
}

/// Reads a percentage within a range, as a part from 0 to 1.
func share(_ text: String, in range: ClosedRange<Double>) throws -> Double {
    guard text.hasSuffix("%"), let value = Double(text.dropLast()), range.contains(value) else {
        throw ValidationError("give \(Int(range.lowerBound))% to \(Int(range.upperBound))%")
    }
    return (value / 100).rounded(places: 8)
}

/// Reads `cores=8,memory=64G`.
private func pairs(_ text: String, _ ranges: [String: ClosedRange<Double>]) throws -> [String: Double] {
    try text.split(separator: ",", omittingEmptySubsequences: false).reduce(into: [:]) { values, part in
        let words = part.split(separator: "=").map(String.init)
        guard words.count == 2, let range = ranges[words[0]] else {
            let form = ranges.keys.sorted().map { "\($0)=…" }.joined(separator: ",")
            throw ValidationError("'\(part)' is unknown. Give \(form), or some of them")
        }
        let number = words[1].replacing("M", with: "e6").replacing("G", with: "e9").replacing("T", with: "e12")
        guard let value = Double(number), range.contains(value) else {
            let allowed = range == sizes ? "a size such as 64G or 16T" : "\(range.lowerBound) to \(range.upperBound)"
            throw ValidationError("\(words[0])= takes \(allowed)")
        }
        values[words[0]] = value
    }
}
