import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanText

/// A day's rates of payments, from a CSV file as monitoring exports it (docs/reference/scenarios.md#a-day).
package struct DayCurve: Sendable {
    package static let speeds: ClosedRange<Double> = 0.01...100_000
    package static let scales: ClosedRange<Double> = 0.000_001...10_000
    private static let timeColumns: [String] = ["time", "timestamp", "date", "datetime"]
    private static let rateColumns: [String] = ["rate", "tps", "value"]
    /// In seconds of the load. Shorter steps are joined.
    private static let shortestStep: Double = 0.1

    /// Each rate holds until the next sample. The times rise, and are seconds from a midnight.
    private let samples: [(time: Double, rate: Double)]

    package init(_ file: InputFile) throws(InputFile.Unreadable) {
        samples = try CSVTable.read(file, known: Self.timeColumns + Self.rateColumns, Self.samples)
    }

    private static func samples(in table: CSVTable) throws(FileError) -> [(time: Double, rate: Double)] {
        let names: [String] = table.columns.names
        let timeColumn: Int = timeColumns.compactMap { table.columns[$0] }.first ?? 0
        let dateColumn: Int? = table.columns["date"] == timeColumn ? nil : table.columns["date"]
        let others: [Int] = names.indices.filter { $0 != timeColumn && $0 != dateColumn }
        let rates: [Int] = others.count == 1 ? others : others.filter { rateColumns.contains(names[$0]) }
        guard rates.count == 1, moment(names[timeColumn]) == nil, table.rows.count > 1 else {
            throw table.header[0].error(
                "the first line must name the columns 'time' and 'rate', and two lines must follow")
        }
        var rows: [(time: Double, rate: Double, field: CSVTable.Field)] = []
        var midnight: Double = 0
        var lastDate: Substring?
        for row in table.rows {
            let (field, value): (CSVTable.Field, CSVTable.Field) = (row[timeColumn], row[rates[0]])
            let text: String = (dateColumn.map { "\(row[$0].text) " } ?? "") + field.text
            guard let (time, otherDate) = moment(text) else {
                throw field.error(
                    "give a time such as 20:30, 2026-11-11 20:30:00, or the seconds since 1970", name: "time")
            }
            guard let rate = table.columns.number(value.text), rate <= 1e8 else {
                let isGap: Bool = ["", "nan", "null"].contains(value.text.lowercased())
                throw value.error(
                    isGap
                        ? "there is no rate: fill the gap, or remove the line"
                        : "give the payments per second, without a unit or a separator of thousands, and with at most "
                            + "two decimals", name: "rate")
            }
            if let otherDate, let last = rows.last?.time {
                let wraps: Bool = midnight + time < last
                guard !wraps || last - midnight - time > 43_200 else {
                    throw field.error("the times must rise", name: "time")
                }
                guard wraps || otherDate == lastDate else {
                    throw field.error("the date changes without a midnight: write it as 2026-11-11", name: "time")
                }
                if wraps { midnight += 86_400 }
            }
            lastDate = otherDate
            rows.append((midnight + time, rate, field))
        }
        rows.sort { $0.time < $1.time }
        for (earlier, later) in zip(rows, rows.dropFirst()) where earlier.time == later.time {
            throw later.field.error(
                "line \(earlier.field.line) has this time too: export one series only, in a zone without summer time",
                name: "time")
        }
        guard rows.contains(where: { $0.rate > 0 }), rows[rows.count - 1].time - rows[0].time <= 32 * 86_400 else {
            throw table.rows[0][0].error("some rate must be above 0, and the times must lie within a month")
        }
        return rows.map { ($0.time, $0.rate) }
    }

    /// A time as it is written, whatever its zone. A date counts only if it begins with the year, because day and month
    /// could be swapped otherwise. `otherDate` is the text of a date that does not count, or empty; `nil` = it counts.
    private static func moment(_ text: String) -> (time: Double, otherDate: Substring?)? {
        if let number = Double(text) {
            return [1.0, 1e3, 1e6, 1e9].map { number / $0 }.first { (1e9..<1e10).contains($0) }.map { ($0, nil) }
        }
        var (date, clock): (Substring, Substring) = ("", text[...])
        if let space = text.firstIndex(where: { " T".contains($0) }), !text[..<space].contains(":") {
            (date, clock) = (text[..<space], text[space...].dropFirst())
        }
        let day: BusinessDay? = BusinessDay(text: date)
        return DayClock.timeOfDay(clock.prefix { !"ZU+-".contains($0) }).map {
            (Double(day?.rawValue ?? 0) * 86_400 + $0, day == nil ? date : nil)
        }
    }

    /// The last sample lasts as long as the one before it.
    private var ends: [Double] {
        samples.dropFirst().map(\.time) + [2 * samples[samples.count - 1].time - samples[samples.count - 2].time]
    }

    private var seconds: Double { ends[samples.count - 1] - samples[0].time }
    package var peak: Double { samples.map(\.rate).max() ?? 0 }
    package var mean: Double { zip(samples, ends).reduce(0) { $0 + $1.0.rate * ($1.1 - $1.0.time) } / seconds }

    package var text: String {
        "a peak of \(Int(peak.rounded()).grouped) TPS, and \(Int(mean.rounded()).grouped) on average over "
            + "\(Fixed(seconds / 3_600, 1)) hours"
    }

    /// The day as the text of a `RateCurve`, from its first payment on, and its times of day.
    fileprivate func curve(faster: Double, scale: Double) -> (text: String, clock: DayClock) {
        let all = Array(zip(samples, ends).drop { $0.0.rate == 0 })
        let origin: Double = all[0].0.time
        let shortest: Double = max(Self.shortestStep, seconds / faster / Double(RateCurve.maximumSteps - 2))
        var steps: [String] = []
        var (begin, since, payments): (Double, Double, Double) = (0, origin, 0)
        for (position, (sample, end)) in all.enumerated() {
            payments += sample.rate * (end - sample.time)
            let next: Double = max(((end - origin) / faster).rounded(places: 3), begin + 0.001)
            guard next - begin >= shortest || position == all.count - 1 else { continue }
            let rate: Double = payments == 0 ? 0 : max((scale * payments / (end - since)).rounded(places: 1), 1)
            steps.append("\(rate.exactText):\((next - begin).timeText)")
            (begin, since, payments) = (next, end, 0)
        }
        let from: Double = origin.truncatingRemainder(dividingBy: 86_400).rounded(.down)
        return (steps.joined(separator: ","), DayClock(from: from, faster: faster))
    }
}

extension Scenario.Load {
    /// Takes the rates of a day.
    package mutating func play(_ day: DayCurve, faster: Double, scale: Double) throws(Failure) {
        let (text, clock): (String, DayClock) = day.curve(faster: faster, scale: scale)
        do { (rate, self.clock) = (try RateCurve(reading: text), clock) } catch {
            throw .usage("the day cannot be played at this speed and scale: \(error)")
        }
    }
}
