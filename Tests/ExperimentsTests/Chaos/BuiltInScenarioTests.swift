import SuanpanExperiments
import SuanpanFaults
import SuanpanWorkload
import SuanpanWorkspace
import Testing

struct BuiltInScenarioTests {
    @Test func theFilesAreInTheProgram() {
        let scenarios = Scenario.builtIn
        #expect(scenarios.map(\.name).contains("leader-killed-under-load"))
        // An upgrade needs a second program.
        #expect(Set(scenarios.flatMap(\.steps).map(\.fault.kind) + [.upgrade]) == Set(Fault.Kind.allCases))
    }

    @Test func chaosTakesTheMainPathAndTheBenchmarkOnlyWhatItNames() {
        #expect(
            Scenario.builtIn.allSatisfy {
                ($0.banks == .usual || $0.name == "overload") && $0.subscribers != nil && $0.windows != nil
            })
        let plain = CaseTests.named("single-80k")
        #expect(plain.load.mix == "transfers" && plain.subscribers == nil && plain.windows == nil)
    }

    @Test func thePlanOfALoad() {
        var load = Scenario.Load()
        (load.rate, load.warmUp, load.seconds) = (800, 2, 20)
        #expect(load.plan(isOpen: false) == .rate(800, seconds: 22))
        #expect(load.plan(isOpen: true).totalSeconds > Scenario.Load.endless)
        load.from = 200
        #expect(load.plan(isOpen: false).steps == [.init(rate: 200, seconds: 7), .init(rate: 800, seconds: 15)])
        var surge = Scenario.Load()
        (surge.rate, surge.until, surge.seconds) = (800, 30, 37)
        #expect(surge.plan(isOpen: false).steps == [.init(rate: 800, seconds: 30), .init(rate: 200, seconds: 7)])
        (load.rate, load.from) = (nil, nil)
        #expect(load.plan(isOpen: false) == .maximum(seconds: 22))
    }
}
