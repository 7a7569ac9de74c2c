import SuanpanText

/// How many payments per second a load sends, and for how long.
package struct LoadPlan: Codable, Hashable, Sendable {
    package struct Step: Codable, Hashable, Sendable {
        /// Payments per second. With `nil`, as many as the cluster takes.
        package var rate: Double?
        package var seconds: Double
        package init(rate: Double?, seconds: Double) {
            self.rate = rate
            self.seconds = seconds
        }
    }

    package var steps: [Step]

    package init(steps: [Step]) {
        precondition(!steps.isEmpty && steps.allSatisfy { $0.seconds > 0 && ($0.rate ?? 1) > 0 }, "steps of a load")
        self.steps = steps
    }

    package static func rate(_ rate: Double, seconds: Double) -> LoadPlan {
        LoadPlan(steps: [Step(rate: rate, seconds: seconds)])
    }

    package static func maximum(seconds: Double) -> LoadPlan { LoadPlan(steps: [Step(rate: nil, seconds: seconds)]) }

    /// Reads a text such as `80000`, `20000:30s` or `20000:30s,80000:2m`. A step without a duration lasts `seconds`.
    package init?(_ text: String, seconds: Double) {
        var steps: [Step] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let fields = part.split(separator: ":", omittingEmptySubsequences: false)
            guard (1...2).contains(fields.count), let rate = Double(fields[0]), rate >= 1, rate <= 1e8 else {
                return nil
            }
            guard let length = fields.count == 2 ? Self.seconds(String(fields[1])) : seconds, length > 0 else {
                return nil
            }
            steps.append(Step(rate: rate, seconds: length))
        }
        guard !steps.isEmpty else { return nil }
        self.steps = steps
    }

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

    init(plan: LoadPlan) { self.plan = plan }

    /// Returns what is due at `now`, in nanoseconds from the start. Call `taken` to go to the next payment.
    @inline(__always)
    mutating func due(at now: UInt64) -> Due {
        while step < plan.steps.count {
            let current = plan.steps[step]
            let end = stepStart + current.seconds * 1e9
            if let rate = current.rate {
                let intended = stepStart + sentInStep * 1e9 / rate
                if intended < end { return intended <= Double(now) ? .at(UInt64(intended)) : .none }
            } else if Double(now) < end {
                return .unlimited
            }
            step += 1
            stepStart = end
            sentInStep = 0
        }
        return .ended
    }

    @inline(__always)
    mutating func taken() { sentInStep += 1 }

    var isUnlimited: Bool { step < plan.steps.count && plan.steps[step].rate == nil }

    mutating func stop() { step = plan.steps.count }
}
