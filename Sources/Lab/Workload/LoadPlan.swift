import SuanpanText

/// How many payments per second a load sends, and for how long.
package struct LoadPlan: Codable, Hashable, Sendable {
    package struct Step: Codable, Hashable, Sendable {
        /// Payments per second; 0 is a pause. With `nil`, as many as the cluster takes.
        package var rate: Double?
        package var seconds: Double
        /// Whether the rate is meant to be too high. It may then be too high for the generator too. So payments that it
        /// could make only 100 ms late count as `notSent`, instead of delaying all later ones.
        package var isOverload: Bool

        package init(rate: Double?, seconds: Double, isOverload: Bool = false) {
            self.rate = rate
            self.seconds = seconds
            self.isOverload = isOverload
        }
    }

    /// How many seconds a cluster has to recover after a step that is meant to be too high.
    package static let overloadRecovery = 5.0

    /// The first step includes the warm-up.
    package var steps: [Step]

    package init(steps: [Step]) {
        precondition(!steps.isEmpty && steps.allSatisfy { $0.seconds > 0 && ($0.rate ?? 0) >= 0 }, "steps of a load")
        self.steps = steps
    }

    package static func rate(_ rate: Double, seconds: Double) -> LoadPlan {
        LoadPlan(steps: [Step(rate: rate, seconds: seconds)])
    }

    package static func maximum(seconds: Double) -> LoadPlan { LoadPlan(steps: [Step(rate: nil, seconds: seconds)]) }

    /// Reads a duration such as `500ms`, `30s`, `5m` or `1h`. A number without a unit means seconds. `nil` = it is no
    /// duration, or is longer than 10 million seconds. So the callers can count it in nanoseconds.
    package static func seconds(_ text: String) -> Double? {
        Double(seconds: Double(text) == nil ? text : text + "s")
    }

    package var totalSeconds: Double { steps.reduce(0) { $0 + $1.seconds } }
}

/// Goes through a plan step by step. Determines which payment is due, and its intended time.
struct LoadSchedule {
    enum Due {
        /// The next payment is due. Its intended time is in nanoseconds from the start.
        case at(UInt64)
        /// The step has no rate. Send as many payments as possible.
        case unlimited
        /// No payment is due yet.
        case none
        case ended
    }

    private let plan: LoadPlan
    private var step = 0
    private var stepStart = 0.0
    private var sentInStep = 0.0
    /// When the recovery from the last step ends that was meant to be too high.
    private var recoveryEnd = 0.0

    init(plan: LoadPlan) { self.plan = plan }

    /// Returns what is due at `now`, in nanoseconds from the start. Call `taken` to go to the next payment.
    @inline(__always)
    mutating func due(at now: UInt64) -> Due {
        while step < plan.steps.count {
            let current = plan.steps[step]
            let end = stepStart + current.seconds * 1e9
            if let rate = current.rate, rate > 0 {
                let intended = stepStart + sentInStep * 1e9 / rate
                if intended < end { return intended <= Double(now) ? .at(UInt64(intended)) : .none }
            } else if Double(now) < end {
                return current.rate == nil ? .unlimited : .none
            }
            endStep(at: end)
        }
        return .ended
    }

    private mutating func endStep(at end: Double) {
        if plan.steps[step].isOverload { recoveryEnd = end + LoadPlan.overloadRecovery * 1e9 }
        step += 1
        stepStart = end
        sentInStep = 0
    }

    /// Leaves out all payments that were due before `now`, in nanoseconds from the start.
    mutating func skip(to now: UInt64) {
        while step < plan.steps.count, case let end = stepStart + plan.steps[step].seconds * 1e9, end <= Double(now) {
            endStep(at: end)
        }
        guard step < plan.steps.count, let rate = plan.steps[step].rate else { return }
        sentInStep = max(sentInStep, ((Double(now) - stepStart) * rate / 1e9).rounded(.up))
    }

    @inline(__always)
    mutating func taken() { sentInStep += 1 }

    var isUnlimited: Bool { step < plan.steps.count && plan.steps[step].rate == nil }
    var isPaused: Bool { step < plan.steps.count && plan.steps[step].rate == 0 }
    var isOverload: Bool { step < plan.steps.count && plan.steps[step].isOverload }

    /// Whether the cluster is in an overload that the plan means, or may still recover from one.
    func excusesCluster(at now: UInt64) -> Bool { isOverload && Double(now) >= stepStart || Double(now) < recoveryEnd }

    mutating func stop(at now: UInt64) {
        if step < plan.steps.count { endStep(at: Double(now)) }
        step = plan.steps.count
    }
}
