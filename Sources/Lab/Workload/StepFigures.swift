import Histogram
import SuanpanClearingModel
import SuanpanText

/// The service of the payments that were due in one step of a load's curve, whenever they have ended.
package struct StepFigures: Codable, Hashable, Sendable {
    /// The first step has the number 1.
    package var number: Int
    /// In seconds from the end of the warm-up. The end of the load may have cut the step short.
    package var begin: Double
    package var seconds: Double
    /// The time for which its beginning stands, if the load plays a day.
    package var timeOfDay: String?
    /// The planned payments per second.
    package var rate: Double
    package var availability = Availability()
    /// Of the payments that were sent, within 1%. 0 = there were none.
    package var p50Ms = 0.0
    package var p99Ms = 0.0
}

extension [StepFigures] {
    /// Of more steps, people get only the worst.
    private static let mostRows = 12
    private static let worstRows = 5

    package static let columns = ["step", "from", "for", "offered TPS", "served", "p50 ms", "p99 ms"]

    /// The cells of the steps that people get, in the order of time. The worst step has served the lowest share, or
    /// else has the highest p99.
    package var rows: [[String]] {
        func badness(_ step: StepFigures) -> (Double, Double) { (1 - (step.availability.share ?? 1), step.p99Ms) }
        let places = contains { $0.seconds < 1 && $0.number < count } ? 3 : 1
        func time(_ seconds: Double) -> String { "\(Fixed(seconds, places)) s" }
        func latency(_ value: Double) -> String { value > 0 ? "\(Fixed(value, value < 10 ? 1 : 0))" : "-" }
        let shown = count <= Self.mostRows ? self : Array(sorted { badness($0) > badness($1) }.prefix(Self.worstRows))
        return shown.sorted { $0.number < $1.number }.map {
            [
                "\($0.number)", $0.timeOfDay ?? time($0.begin), time($0.seconds),
                $0.rate == 0 ? "pause" : Int($0.rate.rounded()).grouped,
                $0.availability.percent, latency($0.p50Ms), latency($0.p99Ms),
            ]
        }
    }

    /// Says which steps `rows` has; `nil` = all.
    package var selection: String? {
        count <= Self.mostRows ? nil : "The worst \(Self.worstRows) of \(count.grouped) steps; the JSON has all."
    }

    package var text: String {
        Table(Self.columns, rows: rows, right: [Int](Self.columns.indices)).text + (selection.map { "\($0)\n" } ?? "")
    }
}

/// Measures each step of a plan. All times are in nanoseconds from the start of the load.
struct StepMeter {
    private let plan: LoadPlan
    /// When each step but the last one ends.
    private let ends: [UInt64]
    private var availabilities: [Availability]
    /// In microseconds. They share their memory until a step gets its first payment.
    private var waits: [Histogram<UInt64>]

    /// `nil` if the plan has only one step.
    init?(_ plan: LoadPlan) {
        guard plan.steps.count > 1 else { return nil }
        self.plan = plan
        // The same sum as in `LoadSchedule`, so that the first payment of a step counts for that step.
        var end = 0.0
        ends = plan.steps.dropLast().map { step in
            end += step.seconds * 1e9
            return UInt64(end)
        }
        availabilities = plan.steps.map { _ in Availability() }
        waits = Array(repeating: LoadStatistics.histogram(digits: .two), count: plan.steps.count)
    }

    /// - Parameter cause: `nil` = the payment was served.
    mutating func ended(_ cause: Availability.Cause?, intended: UInt64, at now: UInt64) {
        let step: Int = ends.partitionPoint { $0 <= intended }
        availabilities[step].add(cause)
        guard cause != .notSent else { return }
        waits[step].record(LoadStatistics.microseconds(from: intended, to: now))
    }

    /// The steps that have begun.
    ///
    /// - Parameters:
    ///   - warmUp: in seconds.
    ///   - end: when the plan has ended.
    func figures(warmUp: Double, end: UInt64) -> [StepFigures] {
        func seconds(_ time: UInt64) -> Double { max(0, Double(time) / 1e9 - warmUp).rounded(places: 3) }
        return zip(plan.steps.indices, [0] + ends).filter { $1 < end || availabilities[$0].offered > 0 }.map {
            let (position, begin) = ($0, seconds($1))
            let stepEnd = seconds(position < ends.count ? min(ends[position], end) : end)
            return StepFigures(
                number: position + 1, begin: begin, seconds: max(0, stepEnd - begin).rounded(places: 3),
                rate: plan.steps[position].rate ?? 0, availability: availabilities[position],
                p50Ms: LoadStatistics.milliseconds(waits[position], 50),
                p99Ms: LoadStatistics.milliseconds(waits[position], 99))
        }
    }
}
