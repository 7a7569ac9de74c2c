import Glibc

/// Finds the highest rate that meets an SLO. A pure state machine: trials come in, the next rate goes out.
///
/// ```
///  runner: next() ──▶ .trial(rate, seconds) ──▶ load on a real cluster ──▶ observe(Trial) ──▶ next() …
///                 └──▶ .done(Found)
///
///  rate × 1.3 until a trial fails ──▶ halve the distance until it is 5% ──▶ three long trials confirm the rate
///                                      └─ and repeat the trial that failed at the upper end
/// ```
package struct RateSearch: Sendable {
    package enum Step: Hashable, Sendable {
        case trial(rate: Double, seconds: Double)
        case done(Found)
    }

    package struct Found: Codable, Hashable, Sendable {
        package enum Verdict: String, Codable, Sendable {
            /// Confirmed by further trials.
            case found
            /// The rate is not confirmed, because the budget or the number of trials was too small.
            case unconfirmed
            /// The load generator was the bottleneck, or no trial failed: the rate is a lower bound of the capacity.
            case atLeast
            /// The trials contradict each other: only the range is known.
            case noisy
            /// Not even the lowest rate meets the SLO.
            case never
        }

        package var verdict: Verdict
        package var rate: Double
        /// All trials up to the lower end have passed. At the upper end, a trial has not.
        package var range: ClosedRange<Double>

        package init(verdict: Verdict, rate: Double, range: ClosedRange<Double>) {
            self.verdict = verdict
            self.rate = rate
            self.range = range
        }

        /// Whether the range is small enough for one number.
        package var isNarrow: Bool { rate > 0 && range.upperBound <= 1.1 * range.lowerBound }
    }

    /// After so many trials without a rate to confirm, the search gives up. Trials that it repeats do not count.
    package static let mostTrials = 12
    /// Until a trial fails, each rate is this many times the rate before.
    private static let pace = 1.3
    /// Until a trial passes, each rate is the rate before, divided by this. A search that begins too high is far off.
    private static let retreat = 4.0
    private static let closeEnough = 1.05
    private static let confirmations = 3
    /// The first failed confirmation lowers the rate by 3%, the second one by 6%, and so on. Long trials often find
    /// less than short ones, because they see more of what happens seldom.
    private static let lowering = 0.03
    /// The trials contradict each other if they confirm only a lower part of the best rate.
    private static let leastConfirmed = 0.5

    private let slo: ServiceLevelObjective
    private let start: Double
    private let seconds: Double
    private let isQuick: Bool

    private var rate: Double
    /// The rates of all trials that passed, and of all others.
    private var passed: [Double] = []
    private var missed: [Double] = []
    /// The missed rates at which the cluster was the bottleneck, and not the load generator.
    private var failed: [Double] = []
    /// The rates that passed again in a long trial. `nil` = the search has no rate to confirm yet.
    private var confirmed: [Double]?
    /// How many long trials have failed.
    private var refusals = 0.0
    /// Whether the next trial repeats one that failed because of a pause.
    private var isRepeating = false
    /// Whether the load generator was the bottleneck at the lowest rate that did not pass.
    private var isGeneratorLimit = false
    private var found: Found?

    /// - Parameters:
    ///   - start: the first rate: half of what the cluster takes in a closed loop.
    ///   - seconds: the length of the shortest trial.
    ///   - isQuick: leaves out the long trials that confirm the rate.
    package init(slo: ServiceLevelObjective, start: Double, seconds: Double = 20, isQuick: Bool = false) {
        precondition(start > 0, "a search needs a rate to begin with")
        self.slo = slo
        self.start = start
        self.seconds = seconds
        self.isQuick = isQuick
        rate = start
    }

    /// What the runner does now. The step stays the same until a trial is observed.
    package func next() -> Step {
        if let found { return .done(found) }
        let seconds = slo.trialSeconds(at: rate, least: self.seconds)
        return .trial(rate: rate, seconds: confirmed == nil ? seconds : 3 * seconds)
    }

    /// What the search has found. If it is not over, what its trials say so far; `nil` = they say nothing.
    package var result: Found? {
        if let found { return found }
        guard certain > 0 else { return nil }
        var search = self
        search.end(.unconfirmed, certain)
        return search.found
    }

    package mutating func observe(_ trial: Trial) {
        guard found == nil else { return }
        let verdict = trial.verdict(slo)
        if verdict == .failed, trial.isPause, confirmed == nil, !isRepeating {
            isRepeating = true
            return
        }
        isRepeating = false
        if verdict == .valid {
            passed.append(rate)
            missed.removeAll { $0 == rate }
            failed.removeAll { $0 == rate }
        } else {
            missed.append(rate)
            isGeneratorLimit = verdict == .inconclusive
            if !isGeneratorLimit { failed.append(rate) }
        }
        if confirmed == nil { search() } else { confirm(verdict == .valid) }
        if found == nil, confirmed == nil, Set(passed + missed).count == Self.mostTrials {
            end(.unconfirmed, certain)
        }
    }

    /// The highest rate that passed, and the lowest one above it that did not.
    private var best: Double { passed.max() ?? 0 }
    private var tooHigh: Double { missed.filter { $0 > best }.min() ?? .infinity }

    private mutating func search() {
        if passed.isEmpty {
            rate /= Self.retreat
            if rate < start / 100 { end(.never, 0) }
        } else if tooHigh == .infinity {
            rate = best * Self.pace
        } else if tooHigh > best * Self.closeEnough {
            rate = sqrt(best * tooHigh)
        } else if missed.count(where: { $0 == tooHigh }) == 1 {
            // One unlucky trial would keep the search below this rate.
            rate = tooHigh
        } else if isQuick {
            end(.unconfirmed, best)
        } else {
            rate = best
            confirmed = []
        }
    }

    private mutating func confirm(_ hasPassed: Bool) {
        if hasPassed {
            confirmed?.append(rate)
        } else {
            refusals += 1
            rate *= 1 - Self.lowering * refusals
        }
        if let rates = confirmed, rates.count == Self.confirmations {
            end(.found, rates.sorted()[rates.count / 2])
        } else if rate < best * Self.leastConfirmed {
            end(.noisy, certain)
        }
    }

    /// The highest rate that passed, of those below all that did not.
    private var certain: Double {
        let lowestMiss = missed.min() ?? .infinity
        return passed.filter { $0 < lowestMiss }.max() ?? 0
    }

    private mutating func end(_ verdict: Found.Verdict, _ rate: Double) {
        // A slow load generator hides nothing if the cluster has failed at a rate just above.
        let isKnown = failed.contains { $0 > rate && $0 <= 1.1 * rate }
        let isLowerBound = isGeneratorLimit && !isKnown || missed.isEmpty
        // Short trials may have passed above a rate that long trials have confirmed.
        let above = verdict == .found ? missed.filter { $0 > rate }.min() ?? .infinity : tooHigh
        let end = above.isFinite ? above : best
        found = Found(verdict: isLowerBound ? .atLeast : verdict, rate: rate, range: certain...max(certain, end))
    }
}
