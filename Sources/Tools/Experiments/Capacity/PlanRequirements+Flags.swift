import ClearingModel
import LocalCluster
import Text

extension PlanRequirements {
    /// The quantiles that a load measures.
    private static let quantiles = ["p50", "p90", "p99", "p99.9", "p99.99"]

    /// Reads the flags of `suanpan plan`. `nil` = the flag was not given.
    ///
    /// - Parameters:
    ///   - earlier: the requirements of an earlier run, for `--from`. They stay where no flag changes them.
    ///   - date: now, in milliseconds since 1970.
    package init(
        _ earlier: PlanRequirements? = nil, date: UInt64, slo: String? = nil, errors: String? = nil,
        peak: String? = nil,
        average: String? = nil, events: String? = nil, growth: String? = nil, years: String? = nil,
        survive: String? = nil, machine: String? = nil, retain: String? = nil, faults: String? = nil
    ) throws(FlagError) {
        self = earlier ?? PlanRequirements(date: date)
        if let slo { try read(slo: slo) }
        if let errors { self.errors = try Self.percent(errors, flag: "errors", most: 0.1) }
        if let peak {
            self.peak = try Self.number(peak, flag: "peak", in: 1...1e7)
            // The user gives the rate of today, and not that of the day of the earlier run.
            self.date = date
        }
        if let average { self.average = try Self.number(average, flag: "average", in: 1...1e7) }
        if let one = self.average, let other = self.peak, one > other {
            throw FlagError("--average \(one.plain) is above --peak \(other.plain): give the average of a whole day")
        }
        if let events { self.events = try Self.number(events, flag: "events", in: 1...10) }
        if let growth { try read(growth: growth) }
        if let years {
            guard let number = Int(years), (1...5).contains(number) else {
                throw FlagError("--years '\(years)': give 1 to 5")
            }
            self.years = number
        }
        if let survive {
            guard let known = Survival(rawValue: survive) else {
                let names = Survival.allCases.map(\.rawValue).joined(separator: ", ")
                throw FlagError("--survive '\(survive)': choose one of \(names)")
            }
            self.survive = known
        }
        if let machine { try read(machine: machine) }
        if let retain {
            let days = Limits.retainedDays
            guard retain.hasSuffix("d"), let number = Int(retain.dropLast()), days.contains(number) else {
                throw FlagError("--retain '\(retain)': give \(days.lowerBound)d to \(days.upperBound)d")
            }
            retainedDays = number
        }
        if let faults { try read(faults: faults) }
    }

    private mutating func read(slo: String) throws(FlagError) {
        let parts = slo.split(separator: "=").map(String.init)
        guard parts.count == 2, Self.quantiles.contains(parts[0]), let percent = Double(parts[0].dropFirst()),
            let seconds = Double(seconds: parts[1])
        else {
            throw FlagError(
                "--slo '\(slo)': give a quantile and a time, such as p99=20ms. The quantiles are "
                    + Self.quantiles.joined(separator: ", "))
        }
        quantile = (percent / 100).rounded(places: 6)
        milliseconds = (seconds * 1_000).rounded(places: 3)
    }

    private mutating func read(growth text: String) throws(FlagError) {
        var rates: [Double] = []
        for part in text.split(separator: ",") {
            rates.append(try Self.percent(String(part), flag: "growth", most: 3))
        }
        guard rates.count == 1 || rates.count == 3 else {
            throw FlagError(
                "--growth '\(text)': give the growth in a year, as in 50%, or a low, a middle and a high one, as in "
                    + "30%,40%,60%")
        }
        rates.sort()
        growth.low = rates[0]
        growth.middle = rates[rates.count / 2]
        growth.high = rates[rates.count - 1]
    }

    private mutating func read(machine text: String) throws(FlagError) {
        let names = ["cores", "memory", "disk", "price"]
        for (name, value) in try Self.pairs(text, flag: "machine", names: names) {
            let flag = "machine \(name)="
            switch name {
            case "cores": machine.cores = try Self.number(value, flag: flag, in: 0.1...1_024)
            case "memory": machine.memoryBytes = try Self.bytes(value, flag: flag)
            case "disk": machine.diskBytes = try Self.bytes(value, flag: flag)
            default: machine.price = try Self.number(value, flag: flag, in: 0...10_000)
            }
        }
    }

    private mutating func read(faults text: String) throws(FlagError) {
        for (name, value) in try Self.pairs(text, flag: "faults", names: ["node", "city"]) {
            let count = try Self.number(value, flag: "faults \(name)=", in: 0...1_000)
            if name == "node" { faults.node = count } else { faults.city = count }
        }
    }

    // MARK: - Values

    private static func number(
        _ text: String, flag: String, in range: ClosedRange<Double>
    ) throws(FlagError) -> Double {
        guard let value = Double(text), range.contains(value) else {
            throw FlagError("--\(flag) '\(text)': give \(range.lowerBound.plain) to \(range.upperBound.plain)")
        }
        return value
    }

    private static func percent(_ text: String, flag: String, most: Double) throws(FlagError) -> Double {
        guard text.hasSuffix("%"), let value = Double(text.dropLast()), (0...100 * most).contains(value) else {
            throw FlagError("--\(flag) '\(text)': give 0% to \(most.percent)")
        }
        return (value / 100).rounded(places: 8)
    }

    private static func bytes(_ text: String, flag: String) throws(FlagError) -> Double {
        let units: [Character: Double] = ["G": 1e9, "T": 1e12]
        guard let unit = text.last.flatMap({ units[$0] }), let value = Double(text.dropLast()),
            (1...100_000).contains(value)
        else {
            throw FlagError("--\(flag) '\(text)': give a size such as 64G or 16T")
        }
        return value * unit
    }

    /// Reads `cores=8,memory=64G`.
    private static func pairs(
        _ text: String, flag: String, names: [String]
    ) throws(FlagError) -> [(name: String, value: String)] {
        var pairs: [(name: String, value: String)] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let words = part.split(separator: "=").map(String.init)
            guard words.count == 2, names.contains(words[0]) else {
                let form = names.map { "\($0)=…" }.joined(separator: ",")
                throw FlagError("--\(flag) '\(text)': '\(part)' is unknown. Give \(form), or some of them")
            }
            pairs.append((name: words[0], value: words[1]))
        }
        return pairs
    }
}
