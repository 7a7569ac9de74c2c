import SuanpanAudit
import SuanpanScenarios
import SuanpanVerdicts
import Testing

@Suite("The verdict on a step with the user's commands")
struct CommandVerdictTests {
    private func evaluated(limits: String = "", _ change: (inout RunRecord) -> Void = { _ in }) throws -> Evaluation {
        var run = EvaluationSample.run([EvaluationSample.fault(1, .command)])
        let step = "{at: 5s, command: {node: 3, run: a, undo: b}, for: 2s}"
        run.scenario = try ScenarioFile.read("version: 1\nname: a\nfaults: [\(step)]\nexpect: {\(limits)}", file: "a")
        run.scenario.load.rate = 20_000
        change(&run)
        return Evaluation(run)
    }

    private func failUndoing(_ run: inout RunRecord) {
        run.faults[0].undoFailure = "it exited with code 1"
        run.faults[0].end = nil
        run.faults[0].caughtUp = nil
        run.lastingOutage = "fault 1 was not undone"
        run.outages = EvaluationSample.outages([nil])
    }

    @Test func itHasLimitsOfItsOwn() throws {
        #expect(try evaluated(limits: "command: {outage: 50ms}").verdict == .valid)
        #expect(try evaluated(limits: "command: {outage: 30ms}").service == .failed)
    }

    @Test func aFailedCommandMakesItUnknown() throws {
        let evaluation = try evaluated { $0.faults[0].runFailure = "it exited with code 1" }
        #expect(evaluation.verdict == .unknown)
        #expect(evaluation.reasons.contains("fault 1 had a failed command: it exited with code 1"))
        let text = evaluation.text(in: "run", flag: " --dir far")
        #expect(text.contains("suanpan chaos run run/scenario.yaml --dir far --allow-commands\n"))
    }

    @Test func theClusterIsNotBlamedForAFaultThatWasNotUndone() throws {
        #expect(try evaluated(limits: "command: {outage: 1s}", failUndoing).verdict == .unknown)
    }

    @Test func nothingExcusesALostPayment() throws {
        let evaluation = try evaluated {
            failUndoing(&$0)
            $0.audit?.missing = 1
        }
        #expect(evaluation.safety == .failed)
    }
}
