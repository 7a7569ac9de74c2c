import SuanpanFaults
import SuanpanScenarios
import SuanpanWorkload
import SuanpanWorkspace
import Testing

struct BuiltInScenarioTests {
    @Test func theFilesAreInTheProgram() {
        let scenarios = Scenario.builtIn
        #expect(scenarios.map(\.name).contains("leader-killed-under-load"))
        // An upgrade needs a second program. In place of the faults inside a gateway, `integration` has traps.
        let kinds = Fault.Kind.allCases.filter { $0 != .upgrade && $0 != .command && !$0.isInsideGateway }
        #expect(throws: Never.self) { for scenario in scenarios { try scenario.requireNoCommands() } }
        #expect(Set(scenarios.flatMap(\.steps).map(\.fault.kind)) == Set(kinds))
    }

    @Test func eachHasASentenceThatFitsBesideTheLongestName() throws {
        let scenarios = Scenario.builtIn
        let room = try 78 - #require(scenarios.map(\.name.count).max())
        for summary in scenarios.map(\.summary) {
            #expect(summary.count <= room && summary.wholeMatch(of: /[A-Z][^.:#]+\./) != nil, "\(summary)")
        }
        #expect(Scenario.introductory.count == 13)
    }

    @Test func trapsAndFaultsInsideAGatewayAreReadBack() throws {
        let text = """
            version: 1
            name: own
            traps: {for: 9s, crash: true}
            faults:
              - {at: 0s, lose-response: 2, for: 8s}
              - {at: 0s, delay-response: {count: 1, delay: 31s}, for: 8s}
              - {at: 0s, refuse-request: {count: 3, status: 429}, for: 8s}
              - {at: 0s, repeat-events: all, for: 8s}
            """
        let scenario = try ScenarioFile.read(text, file: "own.yaml")
        #expect(scenario.traps?.seconds == 9 && scenario.traps?.crashes == true)
        #expect(try ScenarioFile.read(scenario.yaml, file: "own.yaml") == scenario)
    }

    @Test func chaosTakesTheMainPathAndTheBenchmarkOnlyWhatItNames() {
        #expect(
            Scenario.builtIn.allSatisfy {
                ($0.banks == .usual || $0.name == "overload") && $0.subscribers != nil && $0.windows != nil
            })
        let plain = CaseTests.named("single-80k")
        #expect(plain.load.mix == .transfers && plain.subscribers == nil && plain.windows == nil)
    }

    @Test func thePlanOfALoad() throws {
        var load = Scenario.Load()
        (load.rate, load.warmUp, load.seconds) = (800, 2, 20)
        #expect(load.plan(isOpen: false) == .rate(800, seconds: 22))
        #expect(load.plan(isOpen: true).totalSeconds > Scenario.Load.endless)
        load.rate = try RateCurve(reading: "200:5s,800")
        #expect(load.plan(isOpen: false).steps == [.init(rate: 200, seconds: 7), .init(rate: 800, seconds: 15)])
        #expect(load.plan(seconds: 4) == .rate(200, seconds: 6))
        let surge = try #require(Scenario.builtIn.first { $0.name == "overload" }).withCapacity(400).load
        #expect(
            surge.plan(isOpen: false).steps
                == [.init(rate: 800, seconds: 33, isOverload: true), .init(rate: 200, seconds: 7)])
        load.rate = nil
        #expect(load.plan(isOpen: false) == .maximum(seconds: 22))
    }
}
