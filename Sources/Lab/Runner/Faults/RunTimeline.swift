import SuanpanScenarios

/// Says which step of a scenario begins or ends next. It has no clock: all times come in, in seconds from the beginning
/// of the load.
///
///     waits ──▶ lasts ──▶ ended: its nodes come back ──▶ over
package struct RunTimeline: Sendable {
    /// Something that the run must do now.
    package struct Due: Hashable, Sendable {
        package enum Action: Hashable, Sendable { case begin, end }
        package var action: Action
        package var step: Scenario.Step
        package var time: Double
    }

    private enum State: Hashable {
        /// The step begins at this time at the earliest.
        case waits(until: Double)
        case lasts(since: Double)
        case ended
        case over(at: Double)
    }

    /// The time from which the steps count. While it is infinite, only the steps at 0 begin, and none ends.
    package var origin = 0.0 {
        didSet { next = earliest }
    }
    /// How much later than planned the steps begin that have a time.
    package private(set) var delay = 0.0
    private let steps: [Scenario.Step]
    /// The position of each step, by its number.
    private let positions: [Int: Int]
    private var states: [State] {
        didSet { next = earliest }
    }
    /// What is due next. A run asks hundreds of times a second, and a long one has hundreds of steps.
    private var next: Due?

    package init(_ steps: [Scenario.Step]) {
        self.steps = steps
        positions = Dictionary(zip(steps.map(\.number), steps.indices)) { first, _ in first }
        states = steps.map { _ in .waits(until: 0) }
        next = earliest
    }

    package var isOver: Bool {
        // The last steps end last.
        states.reversed().allSatisfy { state in
            if case .over = state { true } else { false }
        }
    }

    /// What is due first, if anything is due now. It stays due until the run says that it has happened.
    package func due(at now: Double) -> Due? { next.flatMap { $0.time <= now ? $0 : nil } }

    private var earliest: Due? {
        let all = steps.indices.compactMap { position -> Due? in
            let step = steps[position]
            switch states[position] {
            case .waits(let earliest):
                return beginning(of: step).map { Due(action: .begin, step: step, time: max($0, earliest)) }
            case .lasts(let since):
                return step.fault.kind.endsByItself
                    ? nil : Due(action: .end, step: step, time: max(since, origin) + max(0, step.seconds))
            case .ended, .over: return nil
            }
        }
        return all.min { $0.time < $1.time }
    }

    /// When a step begins; `nil` = not known yet.
    private func beginning(of step: Scenario.Step) -> Double? {
        switch step.begins {
        case .at(let time): return time == 0 ? 0 : origin + time + delay
        case .after(let number):
            guard let position = positions[number], case .over(let time) = states[position] else { return nil }
            return time + step.wait
        }
    }

    private mutating func set(_ number: Int, _ state: State) {
        if let position = positions[number] { states[position] = state }
    }

    /// The run has stood still for so many seconds, until `end`. All that has not happened yet happens so much later.
    package mutating func delay(by seconds: Double, until end: Double) {
        func delayed(_ time: Double) -> Double { time < end ? min(time + seconds, end) : time }
        delay += seconds
        states = states.map { state in
            switch state {
            case .lasts(let since): .lasts(since: delayed(origin.isFinite ? max(since, origin) : since))
            case .over(let time): .over(at: delayed(time))
            case .waits, .ended: state
            }
        }
    }

    /// A step cannot begin yet.
    package mutating func postpone(_ number: Int, to time: Double) { set(number, .waits(until: time)) }
    package mutating func begin(_ number: Int, at time: Double) { set(number, .lasts(since: time)) }
    package mutating func end(_ number: Int) { set(number, .ended) }
    /// The nodes of a step are back, or it could not be injected. The steps that wait for it begin now.
    package mutating func finish(_ number: Int, at time: Double) { set(number, .over(at: time)) }

    /// Makes the steps that last due to end. Returns the numbers of those that wait: they never begin.
    package mutating func cutShort() -> [Int] {
        origin = -.infinity
        var skipped: [Int] = []
        for (position, step) in steps.enumerated() {
            switch states[position] {
            case .waits:
                states[position] = .over(at: .infinity)
                skipped.append(step.number)
            case .lasts: states[position] = .lasts(since: -.infinity)
            case .ended, .over: break
            }
        }
        return skipped
    }

    /// The nodes of a step do not come back. Returns the steps that wait for it: they never begin.
    package mutating func giveUp(_ number: Int) -> [Scenario.Step] {
        // Nothing begins at this time.
        set(number, .over(at: .infinity))
        var lost: [Scenario.Step] = []
        for (position, step) in steps.enumerated() where step.begins == .after(number) {
            if case .waits = states[position] { lost += [step] + giveUp(step.number) }
        }
        return lost
    }
}
