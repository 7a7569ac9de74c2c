import SuanpanBenchmarks
import SuanpanClearingModel
import SuanpanExperiments
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace
import Testing

/// Runs in which every payment is safe, and the payers have suffered all the same. The figures are from real runs.
struct ServiceVerdictTests {
    /// Why the service has failed.
    private func failures(_ change: (inout RunRecord) -> Void) -> [String] {
        let evaluation = EvaluationSample.evaluated(change)
        #expect(evaluation.safety == .valid && evaluation.verdict.exitCode == (evaluation.reasons.isEmpty ? 0 : 1))
        return evaluation.reasons
    }

    @Test func aFollowerDiesAndNobodyNotices() { #expect(failures { $0.outages = [] } == []) }

    @Test func onlyExpectJudgesAShardWithoutQuorum() {
        func lose(_ run: inout RunRecord, outage: Double) {
            run.outages = EvaluationSample.outages([54, outage])
            run.withoutQuorum = [.init(of: 2, value: "no quorum", begin: 5, end: 9)]
            run.load.availabilityWithQuorum.served = 5
            (run.load.availability, run.load.p99Ms) = (Availability(served: 9, unserved: [.unknown: 1]), 5_900)
        }
        let excused = EvaluationSample.evaluated { lose(&$0, outage: 6_000) }
        let remark = "availability 90% is excused by a lost quorum; at other times it was 100%"
        #expect(excused.verdict == .valid && excused.reasons == [remark])
        #expect(
            failures { lose(&$0, outage: 9_500) }
                == ["fault 1 stopped shard 2 for 5.500 s with a quorum; the limit is 5.000 s", remark])
        let expected = failures {
            lose(&$0, outage: 6_000)
            ($0.scenario.limits[.kill], $0.scenario.leastAvailability, $0.scenario.longestP99) = (
                .init(outage: 2), 95, 1
            )
        }
        #expect(
            expected == [
                "availability 90% (1 without an outcome); the limit is 95%",
                "fault 1 stopped shard 2 for 6.000 s; the limit is 2.000 s", "p99 5.900 s; the limit is 1.000 s",
            ])
    }

    /// Samples a shard that applies an entry and gets a cut-off in every second. From the fifth second on, credits
    /// still flow, but they are late by up to `seconds`.
    private func payeeWaits(of seconds: UInt32) -> [RunRecord.Span<ShardID>] {
        var waits = PayeeWaits()
        for second in UInt32(1)...60 {
            let oldest = second <= 5 ? second : max(second, 5 + seconds) - seconds
            var windows = NodeStatus.Windows(.first, closed: WindowID(oldest - 1))
            (windows.open, windows.unconfirmedFrom) = (second + 1, UInt64(oldest))
            waits.see(ShardID(2), applied: UInt64(second), windows, at: Double(second))
        }
        return waits.all
    }

    @Test func payeesWaitWhileAllPayersAreServed() {
        #expect(failures { $0.payeeWaits = payeeWaits(of: 10) } == [])
        #expect(
            failures { ($0.payeeWaits, $0.unlimited) = (payeeWaits(of: 30), .builtIn) } == [
                "credits from shard 2 waited for 30.0 s; the limit is 10.0 s",
                "shard 2 closed no window for 30.0 s; the limit is 10.0 s",
            ])
        #expect(failures { ($0.payeeWaits, $0.scenario.longestCreditDelay) = (payeeWaits(of: 30), 40) } == [])
        #expect(failures { ($0.payeeWaits, $0.scenario.longestCreditDelay) = (payeeWaits(of: 3), 2) }.count == 2)
    }

    @Test func aMissingQuorumExcusesCreditsOnlyOnceAndWhileItLasts() {
        func wait(until end: Double) -> [String] {
            failures { run in
                run.payeeWaits = [.init(of: 2, value: "credits", begin: 5, end: end)]
                run.withoutQuorum = [1, 3].map { .init(of: $0, value: "no quorum", begin: 5, end: 25) }
            }
        }
        #expect(wait(until: 27) == [])
        #expect(wait(until: 37) == ["credits from shard 2 waited for 12.0 s with a quorum; the limit is 10.0 s"])
    }

    @Test func aStalledDiskBlamesHealthyBanks() {
        #expect(
            failures { $0.measure(served: 41_883, [.bankTimeout: 11_267], p99: 3) }
                == ["availability 78.801% (11,267 bank time-outs); the limit is 99%"])
        #expect(failures { $0.measure(served: 9_900, [.bankTimeout: 100], p99: 5) } == [])
    }

    @Test func aCityReturnsAtThePeak() {
        #expect(
            failures { $0.measure(served: 1_926_000, [.refused: 74_000], p99: 10) }
                == ["availability 96.3% (74,000 refused); the limit is 99%", "p99 10.000 s; the limit is 5.000 s"])
    }

    @Test func sheddingIsNoCollapse() {
        func collapse(_ change: (inout RunRecord) -> Void) -> [String] {
            failures { run in
                (run.scenario.forbidsCollapse, run.scenario.load.rate, run.load.seconds) = (true, 20_000, 15)
                for position in run.tenths.indices { run.tenths[position].seconds = 0.1 }
                change(&run)
            }
        }
        #expect(collapse { $0.measure(served: 9_000, [.refused: 1_000], p99: 1) } == [])
        #expect(
            collapse { $0.measure(served: 9_000, [.bankTimeout: 1], p99: 1) }
                == ["collapse: payments failed: 1 bank time-out"])
        #expect(collapse { for tenth in 60..<70 { $0.tenths[tenth].accepted = 0 } } == [])
        #expect(collapse { for tenth in 60..<80 { $0.tenths[tenth].accepted = 0 } }.joined().hasSuffix("is 10,000"))
        #expect(
            collapse { for tenth in 118..<132 { $0.tenths[tenth].p99Ms = 1_500 } }
                == ["collapse: 5 s after the last healing, p99 was 1.500 s; the limit is 1 s"])
        for (unlimited, count) in [(RunRecord.Unlimited.defaults, 1), (.builtIn, 0)] {
            let slow = collapse {
                for tenth in 118..<132 { $0.tenths[tenth].p99Ms = 1_500 }
                $0.unlimited = unlimited
            }
            #expect(slow.count == count)
        }
    }

    @Test func theBenchmarkFailsToo() {
        var run = EvaluationSample.run([EvaluationSample.fault()])
        run.scenario = CaseTests.named("failover")
        run.measure(served: 2_400_000, [.unknown: 11_877], p99: 8.5)
        #expect(RunFile(runs: [run]).verdict.exitCode == 1)
        #expect(BenchText.report([run]).contains(/99.507% +valid +failed/))
        #expect(BenchText.report([run]).contains("not served: 11,877 without an outcome"))
    }

    @Test(arguments: [(500.0, [String]()), (501.0, ["fault 1 stopped shard 1 for 0.501 s; the limit is 0.500 s"])])
    func theBenchmarkLimitsAFailover(milliseconds: Double, expected: [String]) {
        let found = failures {
            $0.scenario = CaseTests.named("failover")
            $0.outages = EvaluationSample.outages([milliseconds])
        }
        #expect(found == expected)
    }

    @Test func anOutageNeedsNoFault() {
        #expect(
            failures { $0.outages += EvaluationSample.outages([5_100], at: 7.4) }
                == ["fault 1 stopped shard 1 for 5.100 s, 0.4 s after the fault ended; the limit is 5.000 s"])
        #expect(
            failures { $0.outages += EvaluationSample.outages([5_100], at: 8) }
                == ["without a fault, shard 1 stopped for 5.100 s; the limit is 5.000 s"])
        #expect(
            failures { ($0.faults, $0.outages) = ([], EvaluationSample.outages([5_100], at: 8)) }
                == ["without a fault, shard 1 stopped for 5.100 s; the limit is 5.000 s"])
    }

    @Test func whatSuspendsTheUsualLimits() {
        func count(_ change: (inout RunRecord) -> Void) -> Int {
            failures {
                $0.measure(served: 1, [.notSent: 1], p99: 9)
                $0.outages = EvaluationSample.outages([6_000])
                change(&$0)
            }.count
        }
        #expect(count { _ in } == 3 && count { $0.unlimited = .defaults } == 1)
        // What the user has written holds even with --unlimited.
        #expect(count { ($0.unlimited, $0.scenario.limits[.kill]) = (.defaults, .init(outage: 1)) } == 2)
        #expect(count { ($0.unlimited, $0.scenario.longestP99) = (.defaults, 1) } == 2)
        #expect(count { $0.scenario.load.isOverload = true } == 0 && count { $0.scenario.load.rate = nil } == 0)
        #expect(count { ($0.scenario.load.isOverload, $0.scenario.longestP99) = (true, 1) } == 1)
        #expect(count { $0.scenario.leastAvailability = 50 } == 2)
        #expect(count { $0.scenario.limits[.kill] = .init(outage: 7) } == 2)
        #expect(count { $0.scenario.limits[.kill] = .init(recovery: 60) } == 3)
    }

    @Test func aMachineThatDidNotCarryTheBaselineSaysWhichRateToTry() {
        let evaluation = EvaluationSample.evaluated { run in
            run.measure(served: 1, [.unknown: 1], p99: 9)
            for tenth in 0..<50 { (run.tenths[tenth].accepted, run.tenths[tenth].inFlight) = (1_500, 500 * tenth) }
        }
        #expect(evaluation.verdicts == "safety valid, service inconclusive")
        #expect(evaluation.reasons.count == 3 && evaluation.reasons[0].hasSuffix("Try a rate of 9,000 TPS"))
        #expect(evaluation.text(in: "RUN").contains("--rate 9000"))
    }
}

extension RunRecord {
    fileprivate mutating func measure(served: UInt64, _ unserved: [Availability.Cause: UInt64], p99 seconds: Double) {
        (load.availability, load.p99Ms) = (Availability(served: served, unserved: unserved), seconds * 1_000)
        (load.availabilityWithQuorum, load.p99WithQuorumMs) = (load.availability, load.p99Ms)
    }
}
