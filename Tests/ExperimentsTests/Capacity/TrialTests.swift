import SuanpanExperiments
import SuanpanFaults
import SuanpanWorkload
import Testing

struct TrialTests {
    /// The verdict on a trial that just meets the SLO, after a change, and its reason.
    private static func verdict(_ change: (inout Trial) -> Void = { _ in }) -> (Verdict, why: String) {
        var trial = Trial(loss: .nothing, rate: 10_000, seconds: 20)
        trial.decidedPerSecond = 9_901
        trial.latencyMs = 20
        trial.availability = Availability(served: 99_990, unserved: [.refused: 10])
        trial.inFlight = 600
        trial.growthPerSecond = 9
        trial.generatorBusy = 0.95
        trial.late = 0.009
        change(&trial)
        return (trial.verdict(ServiceLevelObjective()), trial.text(ServiceLevelObjective()))
    }

    @Test func aTrialAtTheLimitPasses() { #expect(Self.verdict().0 == .valid) }

    @Test func everyRuleCanFail() {
        let verdicts = [
            Self.verdict { $0.decidedPerSecond = 9_899 }, Self.verdict { $0.latencyMs = 20.1 },
            Self.verdict { $0.availability.unserved[.unknown] = 1 }, Self.verdict { $0.inFlight = 601 },
            Self.verdict { $0.growthPerSecond = 11 },
        ]
        let reasons = verdicts.filter { $0.0 == .failed }.map(\.why)
        #expect(Set(reasons).count == 5, "\(verdicts)")
    }

    @Test func aSlowGeneratorProvesNothing() {
        let slow: [(inout Trial) -> Void] = [{ $0.generatorBusy = 0.96 }, { $0.late = 0.01 }]
        for change in slow {
            #expect(Self.verdict(change).0 == .valid, "payments that were sent late are in time as well")
            let verdict = Self.verdict { trial in
                change(&trial)
                trial.latencyMs = 21
            }
            #expect(verdict.0 == .inconclusive && verdict.why.contains("load generator"))
        }
    }

    /// A run at 10,000 TPS. In the tenths for which `isSlow` holds, all payments are late.
    private static func run(seconds: Int, isSlow: (Int) -> Bool = { _ in false }) -> RunRecord {
        var scenario = Scenario(name: "trial")
        scenario.load.rate = 10_000
        var run = RunRecord(scenario, nodes: [], shards: 2)
        run.tenths = (0..<10 * seconds).map { number in
            var tenth = LoadInterval()
            (tenth.end, tenth.seconds, tenth.inFlight) = (Double(number + 1) / 10, 0.1, 50)
            (tenth.offered, tenth.accepted) = (1_000, 1_000)
            (tenth.slow, tenth.p99Ms) = isSlow(number) ? (1_000, 90) : (0, 9)
            return tenth
        }
        return run
    }

    @Test func aTrialFollowsFromItsRun() {
        var run = Self.run(seconds: 11) { $0 < 10 || $0 >= 100 }
        (run.load.seconds, run.load.sent, run.load.notSent, run.load.decidedInTime) = (10, 99_000, 1_000, 98_000)
        (run.load.p99Ms, run.load.p999Ms, run.load.availability) = (9, 90, .init(served: 98, unserved: [.refused: 2]))
        let trial = Trial(run, loss: .node, ServiceLevelObjective(quantile: 0.999))
        #expect(trial.rate == 10_000 && trial.decidedPerSecond == 9_800 && trial.latencyMs == 90)
        #expect(trial.availability.share == 0.98 && trial.inFlight == 50)
        #expect(trial.shareWithinSLO == 0.9, "the wait for the last replies does not count")
    }

    @Test func rejectionsNeitherSpoilNorFlatterATrial() {
        func trial(_ rejected: [String: UInt64]) -> Trial {
            var run = Self.run(seconds: 10)
            (run.load.seconds, run.load.sent, run.load.decidedInTime) = (10, 100_000, 100_000)
            run.load.rejected = rejected.merging(["accountInsufficientFunds": 4_000, "creditorUnknown": 900]) { $1 }
            return Trial(run, loss: .nothing, ServiceLevelObjective())
        }
        let (usual, full) = (trial([:]), trial(["insufficientFunds": 3_000]))
        #expect(usual.verdict(ServiceLevelObjective()) == .valid && usual.unintended == 0)
        #expect(full.verdict(ServiceLevelObjective()) == .valid && full.unintended == 0.03)
        var blaming = trial(["debtorTimeout": 20])
        blaming.availability = Availability(served: 99_980, unserved: [.bankBlamed: 20])
        #expect(blaming.text(ServiceLevelObjective()) == "failed: 0.02% not served" && blaming.unintended == 0)
    }

    @Test func aClusterWhoseBanksAreOfflineHasNotRecovered() {
        var run = Self.run(seconds: 30)
        for number in run.tenths.indices {
            (run.tenths[number].accepted, run.tenths[number].rejected) = number < 200 ? (700, 300) : (920, 80)
            run.tenths[number].blamed = run.tenths[number].rejected - 80
        }
        let overload = OverloadTest(capacity: 10_000, ServiceLevelObjective()).result(run)
        #expect(overload == .init(rate: 13_000, recoveryTime: nil, recoveryRate: 8_000))
    }

    @Test func anOutageIsThatOfTheSlowestShard() {
        var run = Self.run(seconds: 8) { $0 < 5 || (50..<53).contains($0) }
        run.faults = [.init(number: 1, kind: .powerOff, text: "", mechanism: "", nodes: [1], begin: 5)]
        run.outages = [(1, 2), (5, 5.2), (5, 5.3)].map { Outage(shard: 1, begin: $0, end: $1) }
        #expect(
            PlanRecord.Outage(run, loss: .node) == .init(loss: .node, rate: 10_000, seconds: 0.3, latePayments: 3_000))
        run.outages[1].isOver = false
        #expect(PlanRecord.Outage(run, loss: .node).seconds == nil)
    }

    @Test func recoveryAfterAnOverload() throws {
        let test = OverloadTest(capacity: 10_000, ServiceLevelObjective())
        let quick = try #require(test.result(Self.run(seconds: 30) { $0 < 150 }))
        #expect(quick.recoveryTime?.rounded() == 2 && quick.recoveryRate == 9_000 && quick.rate == 13_000)
        var slow = Self.run(seconds: 30) { $0 < 200 }
        #expect(test.result(slow) == .init(rate: 13_000, recoveryTime: nil, recoveryRate: 8_000))
        slow.load.generatorLimited = true
        #expect(test.result(slow) == nil)
    }

    @Test func rarePaymentsNeedLongTrials() {
        #expect(ServiceLevelObjective().trialSeconds(at: 20_000) == 20)
        let long = ServiceLevelObjective(quantile: 0.999).trialSeconds(at: 1_000)
        #expect(abs(long - 100) < 0.001)
    }
}
