import SuanpanBenchmarks
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanRunner
import SuanpanScenarios
import SuanpanWorkspace
import Testing

@Suite("The benchmark's cases")
struct CaseTests {
    static func named(_ name: String) -> Scenario { Benchmark.cases.first { $0.name == name }! }

    @Test func theStandardCasesComeFirst() {
        let names = Benchmark.cases.map(\.name)
        let scaling = ["scaling-3", "scaling-6", "scaling-9"]
        #expect(names.starts(with: Benchmark.standard))
        #expect(
            Set(names).subtracting(Benchmark.standard + scaling)
                == ["growth", "growth-capacity", "long", "shard-cost", "unread-80k"])
        #expect(Benchmark.summaries.elementsEqual(Benchmark.cases) { ($0.name, $0.about) == ($1.name, $1.about) })
        #expect(scaling.map { Self.named($0).cluster?.nodes } == [3, 6, 9])
        let others = Benchmark.cases.filter { !scaling.contains($0.name) }
        #expect(others.allSatisfy { $0.cluster?.nodes == 3 && !$0.about.isEmpty })
        #expect(
            others.filter { $0.cluster?.shards != 6 }.map(\.name).sorted() == [
                "distant-100k", "growth", "growth-capacity",
            ])
    }

    @Test func onlyAMaximumLoadWhoseNodesChangeIsMeasuredTwice() {
        #expect(Benchmark.cases.filter(\.comparesCapacity).map(\.name) == ["growth-capacity"])
    }

    @Test func oneCaseWithSeveralNumbersOfShards() {
        let usual = Self.named("single-80k")
        #expect(usual.withShards([]) == [usual] && usual.withShards([2]).map(\.name) == ["single-80k"])
        let all = usual.withShards([12, 96])
        #expect(all.map(\.name) == ["single-80k-12", "single-80k-96"] && all.map(\.cluster?.shards) == [12, 96])
    }

    @Test("cases that are compared differ only in what their summaries say")
    func pairs() {
        let (single, batches) = (Self.named("single-80k").load, Self.named("batch-max").load)
        #expect(single.rate == 80_000 && single.batch == 1 && single.connections == 16)
        #expect(batches.rate == nil && batches.batch == 8_000 && batches.perShard == 4 && batches.connections == 16)
        #expect([single, batches].allSatisfy { $0.warmUp == 5 && $0.seconds == 20 })
        for name in ["subscribed-80k", "unread-80k", "windows-1s"] { #expect(Self.named(name).load == single) }
        for (name, base) in [("authorised-80k", single), ("authorised-max", batches)] {
            var load = base
            load.authorise = .always
            #expect(Self.named(name).load == load && Self.named(name).banks == .instant)
        }
        for (name, credits) in [("cross-0", LoadCredits.inside), ("cross-100", .across)] {
            var load = batches
            load.credits = credits
            #expect(Self.named(name).load == load)
        }
    }

    @Test func aShorterCaseKeepsItsProportions() {
        var scenario = Self.named("authorised-dead-bank")
        scenario.resize(toSeconds: 2)
        scenario.resize(toKills: 3)
        #expect(scenario.load.warmUp == 0.5 && scenario.load.steady == 1 && scenario.load.seconds == 2)
        let largest = Population.generate().banks[0].participant
        #expect(scenario.steps == [.init(1, .at(1), .bank(largest), seconds: 1)])
    }

    @Test(arguments: [1, 10, 25])
    func kills(count: Int) {
        var scenario = Self.named("failover")
        scenario.resize(toKills: count)
        #expect(scenario.steps.map(\.number) == Array(1...count))
        #expect(scenario.steps.allSatisfy { $0.begins == .at(Double(3 * $0.number + 2)) })
    }

    @Test("a data directory in memory is refused")
    func memory() throws {
        let memory = try #require(FileSystem.of("/dev/shm"))
        let refusal = #expect(throws: Failure.self) { try memory.check("/x") }
        #expect(refusal?.exitCode == 78 && "\(refusal, default: "")".contains("on tmpfs, in memory"))
        try #require(FileSystem.of("/proc/self/fd")).check("/x")
        #expect(FileSystem.of("/nonexistent") == nil)
        #expect(FileSystem.of("/proc")?.type == "proc")
    }
}
