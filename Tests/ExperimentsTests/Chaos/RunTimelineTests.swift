import SuanpanFaults
import SuanpanRunner
import SuanpanScenarios
import Testing

/// When the steps of a scenario begin and end.
struct RunTimelineTests {
    /// A step that lasts two seconds.
    private func step(
        _ number: Int, _ begins: Scenario.Step.Beginning, _ fault: Fault = .kill(.busiest)
    ) -> Scenario.Step {
        Scenario.Step(number, begins, fault, seconds: 2)
    }

    @Test func aStandstillKeepsFaultsApart() {
        var timeline = RunTimeline([step(1, .at(5)), step(2, .at(8)), step(3, .at(11))])
        timeline.begin(1, at: 5)
        timeline.delay(by: 60, until: 66)
        #expect(timeline.due(at: 66.9) == nil && timeline.due(at: 67)?.action == .end)
        timeline.end(1)
        #expect(timeline.due(at: 67.9) == nil && timeline.due(at: 68)?.step.number == 2)
        // The run learns of this standstill only after it has begun the step.
        timeline.begin(2, at: 100)
        timeline.delay(by: 32, until: 100)
        #expect(timeline.due(at: 102)?.action == .end)
    }

    @Test func stepsBeginAndEndInTurn() {
        var last = step(3, .after(1))
        last.wait = 1
        var timeline = RunTimeline([step(1, .at(5)), step(2, .at(6)), last])
        #expect(timeline.due(at: 4.9) == nil)
        let first = timeline.due(at: 5)
        #expect(first?.step.number == 1 && first?.action == .begin && first?.time == 5)
        #expect(timeline.due(at: 5) == first, "until it has happened")
        timeline.postpone(1, to: 5.1)
        #expect(timeline.due(at: 5) == nil && timeline.due(at: 5.1)?.step.number == 1)
        timeline.begin(1, at: 5.1)
        #expect(timeline.due(at: 5.9) == nil)
        #expect(timeline.due(at: 8)?.step.number == 2, "the earliest first")
        timeline.begin(2, at: 6)
        let end = timeline.due(at: 8.05)
        #expect(end?.step.number == 1 && end?.action == .end)
        timeline.end(1)
        #expect(timeline.due(at: 8.05)?.step.number == 2)
        timeline.end(2)
        timeline.finish(2, at: 8.3)
        #expect(timeline.due(at: 60) == nil, "the nodes of step 1 are not back")
        timeline.finish(1, at: 9)
        #expect(timeline.due(at: 9.9) == nil)
        #expect(timeline.due(at: 10)?.step.number == 3 && !timeline.isOver)
        timeline.finish(3, at: 10)
        #expect(timeline.isOver)
    }

    @Test func aRestartEndsByItself() {
        var timeline = RunTimeline([step(1, .at(5), .restart(.all))])
        timeline.begin(1, at: 5)
        #expect(timeline.due(at: 100) == nil && !timeline.isOver)
    }

    @Test func nodesThatDoNotComeBack() {
        var timeline = RunTimeline([step(1, .at(5)), step(2, .after(1)), step(3, .after(2)), step(4, .at(20))])
        timeline.begin(1, at: 5)
        timeline.end(1)
        #expect(timeline.giveUp(1).map(\.number) == [2, 3])
        #expect(timeline.due(at: 19) == nil)
        #expect(timeline.due(at: 20)?.step.number == 4)
        timeline.finish(4, at: 20)
        #expect(timeline.isOver)
    }

    @Test func someStepsOnly() {
        var scenario = Scenario(name: "four")
        scenario.steps = [step(1, .at(5)), step(2, .after(1)), step(3, .after(2)), step(4, .at(20))]
        scenario.steps[2].wait = 1
        #expect(scenario.selecting(only: nil, without: []) == scenario)
        let part = scenario.selecting(only: [1, 3, 4], without: [4])
        #expect(part.steps.map(\.number) == [1, 3])
        // Each step lasts two seconds, also one that is left out.
        #expect(part.steps.map(\.begins) == [.at(5), .after(1)] && part.steps[1].wait == 3)
        let last = scenario.selecting(only: [3], without: []).steps
        #expect(last.map(\.begins) == [.at(10)] && last[0].wait == 0)
    }
}
