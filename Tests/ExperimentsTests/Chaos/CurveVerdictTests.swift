import SuanpanClearingModel
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload
import Testing

/// Runs whose rate changes, and runs that were disturbed. Their fault lasts from 5 s to 7 s.
struct CurveVerdictTests {
    private func evaluated(_ rate: String, _ change: (inout RunRecord) -> Void = { _ in }) throws -> Evaluation {
        let curve = try RateCurve(reading: rate)
        return EvaluationSample.evaluated { run in
            (run.scenario.load.rate, run.scenario.load.capacity) = (curve, 30_000)
            change(&run)
        }
    }

    @Test(arguments: [(9.9, Verdict.valid), (10.1, .failed)])
    func anOverloadExcusesOnlyUntilFiveSecondsAfterItsEnd(seconds: Double, verdict: Verdict) throws {
        let rate = "20000:5s,40000:1s,20000"
        let outages = EvaluationSample.outages([(seconds + 1) * 1_000])
        #expect(try evaluated(rate) { $0.outages = outages }.service == verdict)
        #expect(try evaluated("20000:5s,30000:1s,20000") { $0.outages = outages }.service == .failed)
        let expected = try evaluated(rate) { ($0.outages, $0.scenario.limits[.kill]) = (outages, .init(outage: 6)) }
        #expect(expected.service == .failed)
    }

    @Test func whatWasShedInAnOverloadIsExcused() throws {
        func shed(otherwise: Availability) throws -> Evaluation {
            try evaluated("20000:5s,40000:1s,20000") { run in
                run.load.availability = Availability(served: 90, unserved: [.refused: 10])
                run.load.availabilityWithQuorum = otherwise
            }
        }
        #expect(
            try shed(otherwise: Availability(served: 50)).reasons
                == ["availability 90% is excused by an overload; at other times it was 100%"])
        #expect(try shed(otherwise: Availability(served: 48, unserved: [.refused: 2])).service == .failed)
    }

    @Test func aShareJustAboveTheCapacityStaysAnOverload() throws {
        var scenario = Scenario(name: "a")
        scenario.load.rate = try RateCurve(reading: "50%:5s,0:1s,100%:1s,101%:1s,700")
        #expect(scenario.withCapacity(45_100).load.rate?.steps.map(\.rate) == [22_000, 0, 45_000, 45_551, 700])
    }

    @Test(arguments: [
        ("20000:5s,0:2s,20000", Verdict.inconclusive), ("20000:4s,0:1s,0:1s,0", .inconclusive),
        ("20000:5s,0:1s,20000", .valid), ("20000:6s,0:3s,20000", .valid),
    ])
    func aFaultInAPauseTestsNothing(rate: String, verdict: Verdict) throws {
        #expect(try evaluated(rate).service == verdict)
    }

    @Test func aPauseIsNeitherFailoverNorRecovery() throws {
        let evaluation = try evaluated("20000:5.1s,0:4.9s,20000") { run in
            for tenth in 51..<100 { (run.tenths[tenth].offered, run.tenths[tenth].accepted) = (0, 0) }
            EvaluationSample.disturb(&run, 50..<51)
            EvaluationSample.loseLeaders(&run, [60, 5_010])
            run.scenario.limits[.kill] = .init(recovery: 1)
        }
        #expect(evaluation.reasons == [] && evaluation.rows[0].longestFailover == 60)
    }

    @Test func aCollapseIsJudgedByTheRateOfItsTime() throws {
        func reasons(_ rate: String) throws -> [String] {
            try evaluated(rate) { run in
                (run.scenario.forbidsCollapse, run.load.seconds) = (true, 15)
                for tenth in run.tenths.indices { run.tenths[tenth].seconds = 0.1 }
                for tenth in 80..<150 { (run.tenths[tenth].offered, run.tenths[tenth].accepted) = (200, 200) }
            }.reasons
        }
        #expect(try reasons("20000:8s,2000") == [])
        #expect(try reasons("20000:8s,60000").joined().hasSuffix("the limit is 15,000"))
    }

    @Test func aSlowMachineGetsTheWholeCurveLowered() throws {
        let evaluation = try evaluated("20000:5s,30000") { run in
            for tenth in 0..<50 { (run.tenths[tenth].accepted, run.tenths[tenth].inFlight) = (1_000, 500 * tenth) }
        }
        #expect(evaluation.text(in: "RUN").contains("--rate 6000:5s,9000"))
    }

    @Test func aLackOfLiquidityIsNamed() throws {
        let evaluation = try evaluated("20000") { $0.load.rejected[Outcome.insufficientFunds.name] = 90_000 }
        #expect(evaluation.verdict == .valid && evaluation.reasons.joined().hasPrefix("30% of the payments were rej"))
    }

    // MARK: - Disturbances

    private static func disturb(_ run: inout RunRecord, at time: Double, byOthers: Bool) {
        if byOthers {
            run.foreignFaults = [.init(time: time, kind: .kill, text: "kill of node 2")]
        } else {
            run.load.standstills = [time...time + 12]
        }
    }

    @Test(arguments: [false, true])
    func aDisturbedRunListsWhatItHasMissed(byOthers: Bool) {
        let evaluation = EvaluationSample.evaluated { run in
            run.outages = EvaluationSample.outages([13_000])
            Self.disturb(&run, at: 6, byOthers: byOthers)
        }
        #expect(evaluation.verdicts == "safety valid, service inconclusive" && evaluation.reasons.count == 2)
        #expect(evaluation.reasons[0].contains(byOthers ? "kill of node 2 at 6.0 s" : "from 6.0 s to 18.0 s"))
        #expect(evaluation.reasons[1] == "fault 1 stopped shard 1 for 13.000 s; the limit is 5.000 s")
    }

    @Test func aFaultDuringTheChecksExcusesNothing() {
        let evaluation = EvaluationSample.evaluated { run in
            run.load.availabilityWithQuorum = Availability(served: 1, unserved: [.refused: 1])
            Self.disturb(&run, at: 16, byOthers: true)
        }
        #expect(evaluation.service == .failed)
    }

    @Test(arguments: [false, true])
    func aDisturbanceExcusesNoLossAndNoEarlierOutage(byOthers: Bool) {
        func verdicts(_ change: (inout RunRecord) -> Void) -> String {
            EvaluationSample.evaluated { run in
                Self.disturb(&run, at: 11, byOthers: byOthers)
                change(&run)
            }.verdicts
        }
        #expect(verdicts { $0.outages = EvaluationSample.outages([nil]) } == "safety valid, service failed")
        #expect(verdicts { $0.audit?.missing = 1 } == "safety failed, service inconclusive")
        #expect(verdicts { $0.audit?.duplicated = 1 } == "safety failed, service inconclusive")
        #expect(verdicts { $0.lastingOutage = "node 2 ended" } == "safety failed, service inconclusive")
    }
}
