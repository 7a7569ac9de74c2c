import Experiments
import Testing

struct TrialTests {
    /// The verdict on a trial that just meets the SLO, after a change.
    private static func verdict(_ change: (inout Trial) -> Void = { _ in }) -> TrialVerdict {
        var trial = Trial(loss: .nothing, rate: 10_000, seconds: 20)
        trial.decidedPerSecond = 9_901
        trial.latencyMs = 20
        trial.refused = 0.00005
        trial.inFlight = 600
        trial.growthPerSecond = 9
        trial.generatorBusy = 0.95
        trial.late = 0.009
        change(&trial)
        return trial.passes(ServiceLevelObjective())
    }

    @Test func aTrialAtTheLimitPasses() { #expect(Self.verdict() == .passes) }

    @Test func everyRuleCanFail() {
        let verdicts = [
            Self.verdict { $0.decidedPerSecond = 9_899 }, Self.verdict { $0.latencyMs = 20.1 },
            Self.verdict { $0.unknown = 0.00006 }, Self.verdict { $0.inFlight = 601 },
            Self.verdict { $0.growthPerSecond = 11 },
        ]
        let reasons = verdicts.compactMap { verdict -> String? in
            if case .fails(let why) = verdict { why } else { nil }
        }
        #expect(Set(reasons).count == 5, "\(verdicts)")
    }

    @Test func aSlowGeneratorProvesNothing() {
        let slow: [(inout Trial) -> Void] = [{ $0.generatorBusy = 0.96 }, { $0.late = 0.01 }]
        for change in slow {
            #expect(Self.verdict(change) == .passes, "payments that were sent late are in time as well")
            let verdict = Self.verdict { trial in
                change(&trial)
                trial.latencyMs = 21
            }
            guard case .inconclusive = verdict else {
                Issue.record("\(verdict)")
                continue
            }
        }
    }

    @Test func rarePaymentsNeedLongTrials() {
        #expect(ServiceLevelObjective().trialSeconds(at: 20_000) == 20)
        let long = ServiceLevelObjective(quantile: 0.999).trialSeconds(at: 1_000)
        #expect(abs(long - 100) < 0.001)
    }
}
