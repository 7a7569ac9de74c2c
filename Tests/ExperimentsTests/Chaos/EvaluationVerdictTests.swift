import SuanpanAudit
import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import SuanpanVerdicts
import Testing

@Suite("The verdict on a run")
struct EvaluationVerdictTests {
    private func evaluated(_ change: (inout RunRecord) -> Void) -> Evaluation { EvaluationSample.evaluated(change) }

    private func audit(_ verdict: AuditVerdict, _ problems: [String]) -> AuditReport {
        var report = AuditReport()
        report.verdict = verdict
        if verdict == .unknown { report.unchecked = problems } else { report.problems = problems }
        return report
    }

    @Test func everythingWentWell() {
        let evaluation = evaluated { _ in }
        #expect(evaluation.verdict == .valid && evaluation.verdict.exitCode == 0 && evaluation.reasons.isEmpty)
        #expect(Evaluation(EvaluationSample.run()).verdict == .valid, "a run without faults")
    }

    @Test func wrongBooksFail() {
        let lost = evaluated { $0.audit?.missing = 1_200 }
        #expect(lost.verdict == .failed && lost.verdict.exitCode == 1 && lost.reasons == ["payments lost: 1,200"])
        #expect(evaluated { $0.audit?.duplicated = 1 }.reasons == ["payments duplicated: 1"])
        #expect(evaluated { $0.audit?.imbalance = 1 }.reasons == ["the ledger does not balance"])
        let other = evaluated { $0.audit = audit(.invalid, ["shard 3\nis wrong", "more"]) }
        #expect(other.reasons == ["the audit found errors, first: shard 3 is wrong"])
    }

    @Test func withoutABackupOnlyQueriesCheckAClusterElsewhere() {
        func queried(_ change: (inout SuanpanVerdicts.Confirmation) -> Void) -> Evaluation {
            var confirmation = Confirmation()
            change(&confirmation)
            return evaluated { ($0.audit, $0.confirmation, $0.load.accepted) = (nil, confirmation, 10) }
        }
        let good = queried { $0.accepted = 10 }
        #expect(good.verdict == .valid && good.reasons.count == 1 && good.reasons[0].contains("no audit has checked"))
        var junit = JUnit()
        junit.add(good, named: "run")
        #expect(junit.xml.contains("<system-out>no audit has checked"))
        let lost = queried { ($0.accepted, $0.missing) = (10, 1) }
        #expect(lost.verdict == .failed && lost.reasons[0] == "payments lost: 1")
        #expect(queried { $0.add(nil, of: 10) }.verdict == .unknown)
        #expect(queried { _ in }.verdict == .unknown, "an empty journal shows nothing")
    }

    @Test func theQueriesCountBesideTheAuditOfABackup() {
        func elsewhere(_ change: (inout RunRecord) -> Void) -> Evaluation {
            evaluated {
                ($0.confirmation, $0.audit!.replicasCompared) = (Confirmation(), 6)
                $0.confirmation?.accepted = 10
                change(&$0)
            }
        }
        #expect(elsewhere { _ in }.reasons.isEmpty)
        #expect(elsewhere { $0.audit?.duplicated = 1 }.reasons == ["payments duplicated: 1"])
        #expect(elsewhere { $0.confirmation?.missing = 2 }.reasons == ["payments lost: 2"])
        #expect(elsewhere { $0.confirmation?.unchecked = 2 }.safety == .unknown)
        #expect(elsewhere { $0.audit?.leftOut = ["a sum"] }.reasons == ["the audit has left out a sum"])
        let large = elsewhere { ($0.audit, $0.whyNoBackup) = (nil, "a backup is too large") }
        #expect(large.safety == .valid && large.reasons[0].hasSuffix("replicas agree, because a backup is too large"))
        #expect(elsewhere { ($0.audit, $0.whyNoBackup, $0.unchecked) = (nil, "it hangs", [.audit]) }.safety == .unknown)
    }

    @Test func anInterruptionOfTheChecksLeavesTheServiceJudged() {
        let late = evaluated { ($0.interrupted, $0.audit, $0.unchecked) = (true, nil, [.books, .audit]) }
        #expect(late.safety == .unknown && late.service == .valid)
        let books = "notifications, statements and settlements were not checked"
        #expect(late.reasons == ["the run was interrupted", books, "the ledger was not audited"])
    }

    @Test func aLoadThatALowDiskHasEndedIsNotValid() {
        let early = evaluated { $0.lowDisk = "the disk ran low" }
        #expect(early.safety == .valid && early.service == .inconclusive && early.reasons == ["the disk ran low"])
        #expect(evaluated { ($0.lowDisk, $0.audit!.missing) = ("the disk ran low", 1) }.safety == .failed)
        let atOnce = evaluated { ($0.lowDisk, $0.unchecked) = ("the disk ran low", [.recovery]) }
        #expect(atOnce.safety == .unknown && atOnce.service == .unknown)
    }

    @Test func anAuditOfAnEmptyJournalShowsNothing() {
        #expect(evaluated { $0.load.accepted = 300_000 }.verdict == .valid)
        #expect(evaluated { ($0.load.accepted, $0.audit) = (300_000, AuditReport()) }.verdict == .unknown)
    }

    @Test func whatFailsAroundThePayments() {
        #expect(evaluated { $0.failures = ["node 2 had to be killed"] }.verdict == .failed)
        #expect(evaluated { ($0.faults, $0.accepted) = ([], 0) }.reasons == ["no payment was accepted"])
        func notified(_ lines: UInt64) -> Verdict {
            evaluated { ($0.load.acceptedInTime, $0.feeds) = (100, .init(lines: lines, p50Ms: 1, p99Ms: 1)) }.verdict
        }
        #expect(notified(100) == .valid && notified(99) == .failed)
        func settled(_ count: WindowID) -> Verdict {
            evaluated { ($0.scenario.windows, $0.windows) = (2, .init(seconds: 20, settled: count, open: 11)) }.verdict
        }
        #expect(settled(8) == .valid && settled(7) == .failed)
    }

    @Test func aShardThatDoesNotGoOnFails() {
        let evaluation = evaluated { $0.lastingOutage = "shard 3 has no leader" }
        #expect(evaluation.verdict == .failed)
        #expect(evaluation.reasons == ["the cluster did not recover after the last fault: shard 3 has no leader"])
    }

    @Test func missedLimitsFail() {
        func evaluated(_ limit: Scenario.Limit, kind: Fault.Kind = .kill) -> Evaluation {
            self.evaluated {
                EvaluationSample.disturb(&$0, 50..<53)
                $0.scenario.limits[kind] = limit
            }
        }
        // The outage takes 40 ms, and the recovery takes 0.3 s.
        #expect(evaluated(Scenario.Limit(outage: 0.04, recovery: 0.3)).verdict == .valid)
        #expect(evaluated(Scenario.Limit(outage: 0.01), kind: .pause).verdict == .valid)
        let missed = evaluated(Scenario.Limit(outage: 0.039, recovery: 0.2))
        #expect(missed.verdict == .failed)
        #expect(
            missed.reasons == [
                "fault 1 stopped shard 1 for 0.040 s; the limit is 0.039 s",
                "fault 1 degraded latency for 0.300 s; the limit is 0.200 s",
            ])
        let silent = self.evaluated {
            $0.outages = EvaluationSample.outages([nil])
            $0.scenario.limits[.kill] = Scenario.Limit(outage: 60)
        }
        #expect(silent.reasons == ["fault 1 stopped shard 1 until the load ended; the limit is 60.000 s"])
        // After Ctrl-C, no shard had the time to recover.
        let interrupted = self.evaluated {
            $0.outages = EvaluationSample.outages([nil])
            $0.scenario.limits[.kill] = Scenario.Limit(outage: 60, recovery: 60)
            $0.interrupted = true
        }
        #expect(interrupted.reasons == ["the run was interrupted"])
    }

    @Test("a shard that may stop needs nothing but a correct ledger")
    func mayStop() {
        let stopped = { (run: inout RunRecord) in
            run.scenario.mayStop = true
            run.lastingOutage = "shard 3 has no leader"
            run.unknown = 40
            run.withoutQuorum = [.init(of: 1, value: "no quorum", begin: 5, end: 15)]
            run.outages = EvaluationSample.outages([nil])
            run.scenario.limits[.kill] = Scenario.Limit(outage: 1, recovery: 1)
        }
        #expect(evaluated(stopped).verdict == .valid)
        let wrong = evaluated {
            stopped(&$0)
            $0.audit?.missing = 1
        }
        #expect(wrong.verdict == .failed)
    }

    @Test func whatWasNotCheckedIsUnknown() {
        let unchecked = evaluated { $0.audit = nil }
        #expect(unchecked.verdict == .unknown && unchecked.verdict.exitCode == 2)
        #expect(unchecked.reasons == ["the ledger was not audited"])
        let incomplete = evaluated { $0.audit = audit(.unknown, ["node 2 has no log"]) }
        #expect(incomplete.reasons == ["the audit could not check everything: node 2 has no log"])
        #expect(evaluated { $0.unknown = 3 }.reasons == ["payments without an outcome, even after a query: 3"])
        #expect(evaluated { $0.interrupted = true }.verdict == .unknown)
    }

    @Test("faults that tested nothing share a reason")
    func untestedFaults() {
        let evaluation = evaluated {
            $0.faults = (1...4).map { EvaluationSample.fault($0) }
            for position in [1, 3] { $0.faults[position].evidence = [] }
            $0.faults[2].failure = "node 3 is gone"
        }
        #expect(evaluation.verdict == .unknown)
        #expect(
            evaluation.reasons == [
                "fault 3 could not be injected: node 3 is gone",
                "faults 2, 4 left no evidence",
            ])
    }

    @Test("a fault without evidence is named, and counts only against a written scenario")
    func faultsWithoutEvidence() {
        let written = evaluated { $0.faults[0].evidence = [] }
        let drawn = evaluated { ($0.faults[0].evidence, $0.scenario.seed) = ([], 771_226) }
        #expect(written.verdict == .inconclusive && drawn.verdict == .valid)
        #expect(drawn.reasons == ["fault 1 left no evidence"])
        let busy = evaluated { ($0.faults[0].evidence, $0.scenario.seed, $0.load.generatorLimited) = ([], 1, true) }
        #expect(busy.verdict == .inconclusive)
    }

    @Test func aLoadThatMeasuresNothingIsInconclusive() {
        let limited = evaluated { $0.load.generatorLimited = true }
        #expect(limited.verdict == .inconclusive && limited.verdict.exitCode == 3 && limited.reasons.count == 1)
        let silent = evaluated { run in
            for position in 0..<50 { run.tenths[position].accepted = 0 }
        }
        #expect(silent.verdict == .inconclusive && silent.reasons[0].contains("no payment accepted"))
        // A recovery time needs one steady second to compare with.
        for (disturbed, verdict) in [(40, Verdict.valid), (41, .inconclusive)] {
            let evaluation = evaluated {
                EvaluationSample.disturb(&$0, 0..<disturbed)
                $0.scenario.limits[.kill] = Scenario.Limit(recovery: 5)
            }
            #expect(evaluation.verdict == verdict)
        }
    }

    @Test("the worst finding decides, and all are named")
    func severalFindings() {
        func evaluated(lost: UInt64, unknown: UInt64) -> Evaluation {
            self.evaluated {
                $0.load.generatorLimited = true
                $0.audit?.missing = lost
                $0.unknown = unknown
            }
        }
        let all = evaluated(lost: 1, unknown: 1)
        #expect(all.verdict == .failed && all.reasons.count == 3 && all.reasons[0] == "payments lost: 1")
        #expect(evaluated(lost: 0, unknown: 1).verdict == .unknown)
        #expect(evaluated(lost: 0, unknown: 0).verdict == .inconclusive)
    }
}
