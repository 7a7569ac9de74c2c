import SuanpanBenchmarks
import SuanpanExperiments
import SuanpanScenarios
import Testing

struct MeasuredLimitTests {
    private func scenario(_ limits: String, _ keys: String) throws -> Scenario {
        let faults = "[{at: 5s, kill: 1, for: 1s}, {at: 9s, kill: gateway:1, for: 1s}]"
        return try ScenarioFile.read("version: 1\nname: a\nfaults: \(faults)\nexpect: {\(limits)}\n\(keys)", file: "a")
    }

    @Test(arguments: [
        ("kill gateway: {outage: 1s}", "", "add 'gateways"),
        ("pause: {outage: 1s}", "", "no such fault"),
        ("kill: {outage: 1s}", "may-stop: true", "remove 'may-stop'"),
        ("kill: {outage: 1s}", "load: {rate: 0}", "'kill'"),
        ("availability: 99%", "load: {rate: 0}", "'availability'"),
        ("p99: 1s", "load: {rate: 0}", "'p99'"),
        ("credits: 1s", "load: {rate: 0}", "'credits'"),
        ("credits: 1s", "cluster: {shards: 1}\nwindows: never", "only one shard"),
        ("collapse: never", "load: {rate: 0}\ngateways: {count: 1}", "'collapse'"),
        ("kill gateway: {recovery: 1s}", "load: {rate: 0}\ngateways: {count: 1}", "'recovery'"),
    ])
    func aLimitThatNothingMeasuresIsRefused(limits: String, keys: String, words: String) throws {
        let scenario = try scenario(limits, keys)
        let error = try #require(throws: (any Error).self) { try scenario.requireMeasuredLimits() }
        #expect("\(error)".contains(words))
    }

    @Test func theHTTPSLoadIsEnough() throws {
        let limits = "availability: 99%, p99: 1s, kill: {outage: 1s}, kill gateway: {outage: 1s}"
        let scenario = try scenario(limits, "load: {rate: 0}\ngateways: {count: 1}")
        try scenario.requireMeasuredLimits()
        _ = try ChaosRun(scenario, in: nil)
    }

    @Test func aFaultThatIsLeftOutTakesItsLimitWithIt() throws {
        let whole = try scenario("kill: {outage: 1s}, kill gateway: {outage: 1s}, pause: {outage: 1s}", "")
        #expect(Set(whole.selecting(only: [1], without: []).limits.keys) == [.kill, .pause])
    }

    @Test func builtInLimitsAreMeasured() throws {
        for scenario in Scenario.builtIn + Benchmark.cases { try scenario.requireMeasuredLimits() }
    }
}
