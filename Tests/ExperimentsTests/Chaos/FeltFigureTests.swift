import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanExperiments
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace
import Testing

/// Reports show what payers have felt.
struct FeltFigureTests {
    @Test func theFirstLinesSayWhatWasExcluded() {
        let evaluation = EvaluationSample.evaluated { run in
            run.outages = EvaluationSample.outages([6_000, 6_100, 6_050])
            run.withoutQuorum = (1...3).map { .init(of: ShardID($0), value: "no quorum", begin: 5, end: 11) }
        }
        let sentence = "3 of 12 shards stopped for up to 6.1 s (shards 1-3). The default limits exclude that time"
        let top = evaluation.text(in: "RUN").split(separator: "\n\n")[0].replacing("\n", with: " ")
        #expect(evaluation.verdict == .valid && top.contains(sentence), "\(top)")
        let page = ReportPage.html(evaluation.run, evaluation)
        #expect(page.contains("<h1><span class='doubt'>? valid, with exclusions:") && page.contains("3 of 12 shards"))
        #expect(EvaluationSample.evaluated().exclusions.isEmpty)
    }

    @Test func p99HasOneValueAndTheDefaultLimitJudgesTheOther() {
        let evaluation = EvaluationSample.evaluated {
            ($0.load.p99Ms, $0.load.p99WaitMs, $0.load.p99WithQuorumMs) = (5_200, 5_200, 4_900)
        }
        #expect(evaluation.service == .valid)
        #expect(evaluation.text(in: "RUN").contains("p99 5.2 s, p99 without excluded time 4.9 s"))
        #expect(JSON.text(evaluation.result(in: "")).contains(#""p99Ms":5200,"p99WithoutExcludedTimeMs":4900"#))
        let page = ReportPage.html(evaluation.run, evaluation)
        #expect(page.contains("<b>5.2 s</b>p99<") && page.contains("<b>4.9 s</b>p99 without excluded time"))
    }

    @Test func separatePairsOfFaultsOverlapSeparately() {
        var run = EvaluationSample.run(
            zip(1..., [5, 5.1, 10, 10.1]).map { number, begin in EvaluationSample.fault(number, at: begin) })
        for first in [50, 100] { EvaluationSample.disturb(&run, first..<first + 4) }
        #expect(Evaluation(run).text(in: "RUN").contains("Faults 1 and 2 overlap, as do 3 and 4:"))
    }

    @Test func aComparisonShowsTheLayouts() throws {
        func file(replicas: Int, latency: UInt32?) throws -> RunFile {
            var plan = try TopologyPlan(nodes: 6, shards: 6, replicas: replicas)
            if let latency { plan.setLatency(milliseconds: latency) }
            var run = EvaluationSample.run()
            run.layout = ClusterLayout(try plan.complete(cluster: ClusterID(high: 1, low: 1), base: 7_400))
            return RunFile(runs: [run])
        }
        let (three, five) = (try file(replicas: 3, latency: 20), try file(replicas: 5, latency: nil))
        let json = JSON.text(RunComparison(old: three, new: five).result)
        #expect(
            json.contains(#"{"key":"replicas","new":"5","old":"3"}"#) && json.contains(#""distances","new":"none""#))
        let text = RunComparison([("near", [five]), ("far", [three]), ("again", [five])]).text(all: false)
        #expect(text.contains(/leader-lost +near +far +again\n/) && text.contains("3 replicas, 20 ms apart"))
    }
}

struct RegressionGateTests {
    private func gate(_ old: [Double], _ new: [Double], _ limits: String..., lost: UInt64 = 0) throws -> RegressionGate
    {
        func files(_ p99s: [Double], lost: UInt64) -> [RunFile] {
            p99s.map { p99 in
                var run = EvaluationSample.run()
                (run.load.p99Ms, run.audit!.missing) = (p99, lost)
                return RunFile(runs: [run])
            }
        }
        let comparison = RunComparison([("old", files(old, lost: 0)), ("new", files(new, lost: lost))])
        return RegressionGate(comparison, limits: try limits.map { try RegressionLimit($0) })
    }

    @Test(arguments: [
        (120.0, "p99=20%", Verdict.valid), (121, "p99=20%", .failed), (150, "p99=50ms", .valid),
        (170, "p99=20%+50ms", .valid), (171, "p99=20%+50ms", .failed), (50, "p99=0%", .valid),
        (999, "availability=0%", .valid), (100, "recovery=1s", .unknown),
    ])
    func aLimitDecides(p99: Double, limit: String, verdict: Verdict) throws {
        #expect(try gate([100], [p99], limit).verdict == verdict)
    }

    @Test(arguments: [(300.0, Verdict.valid), (301, .failed)])
    func anOutageIsJudgedFromTheShortestThatTheOldRunCouldSee(milliseconds: Double, verdict: Verdict) throws {
        var (old, new) = (EvaluationSample.run(), EvaluationSample.run())
        (old.outageResolution, new.outages) = (0.25, EvaluationSample.outages([milliseconds - 0.01]))
        let comparison = RunComparison(old: RunFile(runs: [old]), new: RunFile(runs: [new]))
        #expect(RegressionGate(comparison, limits: [try RegressionLimit("outage=20%")]).verdict == verdict)
    }

    @Test func aFigureThatOnlyTheNewRunHasIsShown() {
        var new = EvaluationSample.run([EvaluationSample.fault()])
        new.outages = EvaluationSample.outages([64])
        EvaluationSample.loseLeaders(&new, [64])
        let comparison = RunComparison(old: RunFile(runs: [EvaluationSample.run()]), new: RunFile(runs: [new]))
        #expect(comparison.text(all: false).contains(/longest failover time +- +64 ms +-/))
    }

    @Test func aRunThatLosesPaymentsPassesNoGate() throws {
        let gate = try gate([100], [100], "p99=20%", lost: 1)
        #expect(gate.verdict == .failed && gate.junit.xml.contains(#"name="verdict"><failure"#))
        #expect(gate.junit.xml.contains(#"name="p99"/>"#))
    }

    @Test func seriesAreJudgedByTheirMediansAndShowTheirSpread() throws {
        #expect(
            try gate([90, 100, 130], [95, 110, 400], "p99=20%").text.contains("kept: p99 110 ms after 100 ms, within"))
        #expect(
            try gate([90, 100, 130], [131, 140, 150], "p99=20%").text.contains(
                "failed: p99 140 ms after 100 ms, outside"))
    }

    @Test(arguments: ["p99", "p99=", "p98=20%", "p99=20", "p99=-5%", "p99=nan%", "availability=1s", "p99=20%+"])
    func aWrongLimitIsRefused(text: String) { #expect(throws: (any Error).self) { try RegressionLimit(text) } }
}

struct ShrinkerTests {
    private func shrink(
        suspects: Set<Int> = [], budget: Int = .max, _ fails: @escaping (Set<Int>) -> Bool
    ) async throws -> Shrinker {
        var runs = 0
        var shrinker = Shrinker { faults in
            runs += 1
            return runs > budget ? .stopped : fails(Set(faults)) ? .failed(suspects: []) : .passed
        }
        try await shrinker.shrink(Array(1...20), suspects: suspects)
        return shrinker
    }

    @Test func everyPairOfTwentyIsFound() async throws {
        for first in 1..<20 {
            for second in first + 1...20 {
                let shrinker = try await shrink { $0.isSuperset(of: [first, second]) }
                #expect(shrinker.smallest == [first, second] && shrinker.isComplete)
                #expect(shrinker.candidates.map(\.runs).reduce(0, +) <= 30)
            }
        }
    }

    @Test(arguments: [Set([4, 17]), [17], [3, 9]])
    func suspectsSaveRunsButDecideNothing(suspects: Set<Int>) async throws {
        let shrinker = try await shrink(suspects: suspects) { $0.isSuperset(of: [4, 17]) }
        #expect(shrinker.smallest == [4, 17] && (shrinker.candidates.count == 3) == (suspects == [4, 17]))
    }

    @Test func aFailureThatComesEveryOtherTimeIsShrunk() async throws {
        var isDue = true
        let shrinker = try await shrink { faults in
            guard faults.isSuperset(of: [4, 17]) else { return false }
            isDue.toggle()
            return isDue
        }
        #expect(
            shrinker.smallest == [4, 17] && shrinker.candidates[0].runs == 2 && shrinker.candidates[0].failures == 1)
    }

    @Test func aFailureMayNotReturnOrNeedNoFault() async throws {
        let gone = try await shrink { _ in false }
        #expect(gone.smallest == nil && gone.isComplete && gone.candidates.map(\.runs) == [3])
        #expect(try await shrink { _ in true }.smallest == [])
    }

    @Test func theBudgetLeavesTheSmallestSoFar() async throws {
        let shrinker = try await shrink(budget: 3) { $0.contains(20) }
        #expect(shrinker.smallest == Array(16...20) && !shrinker.isComplete)
    }
}
