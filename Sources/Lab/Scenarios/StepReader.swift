import SuanpanConfiguration
import SuanpanFaults
import SuanpanText

/// Reads the steps of a scenario, such as `{at: 5s, kill: 3, for: 2s}`, and checks that they fit together.
struct StepReader {
    /// What a step has besides its fault.
    private static let times = ["at", "after", "wait", "for", "every", "times"]
    /// Stands in the place of a step that a run has left out. So the other steps keep their numbers.
    static let leftOut = "left out"

    /// The scenario with the steps that have been read so far.
    private var scenario: Scenario
    private var nodeChanges: NodeChanges
    /// The same steps by their numbers, and where the file has each fault.
    private var numbered: [Int: (step: Scenario.Step, value: YAMLValue)] = [:]

    /// For each entry of the file read so far, the number of its last step. A repeated entry makes several steps.
    private var lastNumbers: [Int] = []
    private var steps: [Scenario.Step] { scenario.steps }
    private var faults: FaultFormat {
        FaultFormat(layout: nodeChanges.layout, rate: Int(scenario.load.rate?.highest ?? 0))
    }

    static func read(_ value: YAMLValue, of scenario: Scenario) throws(ConfigurationError) -> [Scenario.Step] {
        var reader = StepReader(scenario: scenario, nodeChanges: NodeChanges(of: scenario))
        for item in try value.list("'faults'") {
            let number = (reader.lastNumbers.last ?? 0) + 1
            if (try? item.text("a step")) != leftOut { try reader.addSteps(from: number, item) }
            reader.lastNumbers.append(max(number, reader.steps.last?.number ?? 0))
        }
        if let (earlier, later) = reader.scenario.firstContradiction, let value = reader.numbered[later]?.value {
            throw value.error(
                "fault \(later) begins while fault \(earlier) still affects the same target",
                "let one begin after the other has ended, or choose other nodes")
        }
        return reader.finished
    }

    /// A fault without an end lasts five seconds longer than all others.
    private var finished: [Scenario.Step] {
        var whole = scenario
        let plan = whole.plan
        let end = 5 + (plan.values.map { $0.upperBound.isFinite ? $0.upperBound : $0.lowerBound }.max() ?? 0)
        for (index, step) in steps.enumerated() where step.seconds == .infinity {
            let begin = plan[step.number]?.lowerBound ?? 0
            whole.steps[index].seconds = (end - begin).rounded(places: 3)
        }
        return whole.steps
    }

    /// Reads an entry of the list, which is one step, or several with `every` and `times`.
    private mutating func addSteps(from number: Int, _ item: YAMLValue) throws(ConfigurationError) {
        let kind = try Fault.Kind(of: item, besides: Self.times, example: "{at: 5s, kill: 3, for: 2s}")
        let block = try item.block("fault \(number)", keys: Self.times + [kind.name])
        let value = try block.required(kind.name)
        let begins = try beginning(number, kind, block)
        let fault = try faults.fault(kind, value)
        if fault.kind == .bank, scenario.banks == nil {
            throw value.error("no payment waits for a bank", "give the load 'mix: clearing' or 'authorise: always'")
        }
        if fault == .centralBank, scenario.windows == nil {
            throw value.error("nobody settles at the central bank", "add 'windows: 1s' to the scenario")
        }
        if kind == .day, scenario.gateways == nil {
            throw value.error("nobody pays through a gateway", "add 'gateways: {count: 2}' to the scenario")
        }
        let count = scenario.gateways?.count ?? 1
        if let number = fault.stoppedGateway, scenario.cluster != nil || scenario.gateways != nil, number > count {
            throw value.error("the scenario has no gateway \(number)", "its gateways are 1 to \(count)")
        }
        var step = Scenario.Step(number, begins, fault, seconds: try length(number, fault, value, block["for"]))
        if let wait = block["wait"] {
            guard case .after = begins else {
                throw wait.error("'wait' cannot go with 'at'", "leave it out: only 'after' can have a 'wait'")
            }
            step.wait = try wait.seconds("wait", mayBeZero: true)
        }
        for repetition in try repetitions(of: step, block) { try add(repetition, value) }
    }

    private func repetitions(of step: Scenario.Step, _ block: YAMLBlock) throws(ConfigurationError) -> [Scenario.Step] {
        guard let either = block["every"] ?? block["times"] else { return [step] }
        guard let every = try block["every"]?.seconds("every"),
            let times = try block["times"]?.number("times", in: 1...1_000)
        else { throw either.error("'every' and 'times' go together", "write both, as in 'every: 3s, times: 10'") }
        guard step.seconds < every else {
            throw either.error(
                "fault \(step.number) has not ended when it is repeated", "give it a 'for' that is shorter than 'every'"
            )
        }
        return (0..<times).map { turn in
            var repetition = step
            repetition.number += turn
            let later = { (time: Double) in (time + Double(turn) * every).rounded(places: 3) }
            switch step.begins {
            case .at(let time): repetition.begins = .at(later(time))
            case .after: repetition.wait = later(step.wait)
            }
            return repetition
        }
    }

    /// Adds a step, unless it cannot follow the earlier steps.
    private mutating func add(_ step: Scenario.Step, _ value: YAMLValue) throws(ConfigurationError) {
        if step.fault == .day, steps.contains(where: { $0.fault == .day }) {
            throw value.error("the day changes twice", "leave one out: an operator can open only the next day")
        }
        if let (problem, remedy) = nodeChanges.obstacle(to: step) { throw value.error(problem, remedy) }
        nodeChanges.append(step)
        numbered[step.number] = (step, value)
        scenario.steps.append(step)
    }

    private func beginning(
        _ number: Int, _ kind: Fault.Kind, _ block: YAMLBlock
    ) throws(ConfigurationError) -> Scenario.Step.Beginning {
        if let at = block["at"], block["after"] == nil {
            let text: String = try at.text("at")
            let ofDay: Double? = DayClock.timeOfDay(text).flatMap {
                scenario.load.clock?.second(at: $0).rounded(places: 3)
            }
            if let ofDay, let length = scenario.load.length, ofDay > length {
                throw at.error(
                    "fault \(number) begins outside the load's day", "give a time at which the day has a rate")
            }
            let seconds: Double =
                if let ofDay { ofDay } else { ["0s", "0ms"].contains(text) ? 0 : try at.seconds("at") }
            // The load does not pass a gateway, so such a fault leaves its baseline alone.
            guard seconds >= scenario.load.steady || kind.isInsideGateway || scenario.load.isIdle else {
                throw at.error(
                    "fault \(number) begins before the steady state of \(scenario.load.steady.timeText) is over",
                    "let it begin later, or give the load a shorter 'steady'")
            }
            return .at(seconds)
        }
        guard let after = block["after"], block["at"] == nil else {
            throw block.whole.error("fault \(number) needs one beginning", "write either 'at: 5s' or 'after: 1'")
        }
        let awaited = try after.number("after", in: 1...9_999)
        guard let earlier = lastNumbers.dropFirst(awaited - 1).first.flatMap({ numbered[$0]?.step }) else {
            let entries = zip(1..., lastNumbers).filter { numbered[$0.1] != nil }
            let known = entries.map { "\($0.0)" }.joined(separator: ", ")
            throw after.error(
                "fault \(number) waits for fault \(awaited), which is not listed before it",
                known.isEmpty ? "write 'at: 5s' instead" : "the faults above it are \(known)")
        }
        guard earlier.seconds < .infinity else {
            throw after.error(
                "fault \(number) can never begin, because fault \(awaited) has no end",
                "give fault \(awaited) an end, as in 'for: 5s'")
        }
        return .after(earlier.number)
    }

    private func length(
        _ number: Int, _ fault: Fault, _ value: YAMLValue, _ given: YAMLValue?
    ) throws(ConfigurationError) -> Double {
        let own = try faults.ownLength(of: fault, value)
        guard let given else { return own ?? .infinity }
        guard own == nil else { throw given.error("fault \(number) ends without 'for'", "leave 'for' out") }
        return try given.seconds("for")
    }
}
