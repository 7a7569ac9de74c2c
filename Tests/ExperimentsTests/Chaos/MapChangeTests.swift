import SuanpanRunner
import SuanpanScenarios
import SuanpanVerdicts
import Testing

/// What a run makes of the steps that add, decommission and rebalance nodes.
struct MapChangeTests {
    /// Two nodes join in 2 s, and then one leaves in 3.5 s.
    private static var run: RunRecord {
        var (added, gone) = (EvaluationSample.fault(1, .addNode), EvaluationSample.fault(2, .decommission, at: 8))
        (added.evidence, gone.end) = (["4 replicas moved"], 11.5)
        var run = EvaluationSample.run([added, gone])
        (run.nodes[4].joined, run.nodes[5].joined, run.nodes[0].left) = (5, 5, 11.5)
        run.load.sectionP99Ms = ["baseline": 8, "moves": 12]
        return run
    }

    @Test func theFiguresHaveTheTimeOfEachStep() {
        let figures = Dictionary(Self.run.figures.map { ($0.name, $0.value) }) { $1 }
        #expect(figures["step 1, add-node"] == 2 && figures["step 2, decommission"] == 3.5)
        #expect(figures["all moves"] == 5.5 && figures["longest outage of a shard"] == 40)
        #expect(figures["p99 before the moves"] == 8 && figures["p99 during the moves"] == 12)
    }

    @Test func theTextSaysWhatHasChanged() {
        var run = Self.run
        run.faults[1].end = nil
        let text = Evaluation(run).text(in: "run")
        for part in ["4 to 5 nodes", "4 replicas moved", "took 2.0 s", "did not finish"] {
            #expect(text.contains(part), "\(text)")
        }
    }

    @Test func anOldIDWithAnotherAnswerFailsTheRun() {
        #expect(EvaluationSample.evaluated { $0.repeats = .init(sent: 100, same: 100) }.verdict == .valid)
        let evaluation = EvaluationSample.evaluated { $0.repeats = .init(sent: 100, same: 99) }
        #expect(evaluation.verdict == .failed)
        #expect(evaluation.reasons == ["1 of 100 old ids did not get their first answer again"])
    }

    @Test func theCapacityIsComparedWithThatBefore() {
        var run = EvaluationSample.run()
        (run.before, run.load.acceptedPerSecond) = (.init(nodes: 3, acceptedPerSecond: 1_000, seconds: 9), 1_500)
        let figures = Dictionary(run.figures.map { ($0.name, $0.value) }) { $1 }
        #expect(figures["TPS before, 3 nodes"] == 1_000 && figures["TPS after, 6 nodes"] == 1_500)
        #expect(figures["TPS after / before"] == 1.5)
    }

    @Test func theNextStepWaitsUntilTheMovesHaveEnded() {
        let steps: [Scenario.Step] = [.init(1, .at(5), .rebalance, seconds: 0), .init(2, .after(1), .day, seconds: 1)]
        var timeline = RunTimeline(steps)
        timeline.begin(1, at: 5)
        #expect(timeline.due(at: 500) == nil)
        timeline.finish(1, at: 501)
        #expect(timeline.due(at: 501)?.step.number == 2)
    }
}
