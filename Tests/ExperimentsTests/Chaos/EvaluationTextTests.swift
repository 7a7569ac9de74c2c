import SuanpanScenarios
import SuanpanVerdicts
import Testing

@Suite("How an evaluation is written")
struct EvaluationTextTests {
    /// A leader is killed, and then the clock of a node that leads nothing is changed.
    private static var run: RunRecord {
        var run = EvaluationSample.run([
            EvaluationSample.fault(), EvaluationSample.fault(2, .clock, at: 9),
        ])
        run.outages = EvaluationSample.outages([41, 66, 41, 41]) + EvaluationSample.outages([15], at: 11.5)
        EvaluationSample.loseLeaders(&run, [38, 64, 39, 40])
        run.outages += EvaluationSample.outages([12], at: 2)
        run.scenario.seed = 7
        run.faults[0].text = "kill of node 3, which led 4"
        run.faults[1].text = "clock of node 2 by +3 s"
        run.accepted = 299_990
        run.rejected = 10
        run.load.unknown = 12
        EvaluationSample.disturb(&run, 50..<53, late: 970)
        return run
    }

    @Test func text() {
        #expect(
            Evaluation(Self.run).text(in: "RUN") == """
                leader-lost · seed 7 · 6 nodes in 3 cities, 12 shards · 20,000 TPS for 15 s

                                               lost  failover  longest  catch  recovery
                #  fault                    leaders      time   outage     up      time   late
                1  kill of node 3, which          4     64 ms    66 ms  0.5 s     0.3 s  2,910
                   led 4
                2  clock of node 2 by +3 s        -         -    15 ms  0.5 s       0 s      0
                     outage: shard 1, 0.5 s after the fault ended

                payments      300,000 sent: 299,990 accepted, 10 rejected, 0 unknown
                              12 of them were in doubt at first, and were queried again
                availability  100%
                latency       p50 3 ms, p99 8 ms
                failover      4 lost leaders: median 40 ms, longest 64 ms
                              resolution 1 ms, the time between two payments of a shard
                outage        66 ms after fault 1: shard 2, from 5 s
                              12 ms without a fault: shard 1, from 2 s
                              waits under 10 ms may be usual here, and left out
                audit         300,000 acknowledged: 0 lost, 0 duplicated, ledger balanced
                checked       10 rejections
                unchecked     authorisations, refunds, notifications, statements, settlements
                safety        valid
                service       valid
                report        RUN/report.html
                evaluate      suanpan chaos report RUN

                """)
    }

    @Test("the next command fits the problem")
    func commands() {
        func command(_ change: (inout RunRecord) -> Void) -> String? {
            EvaluationSample.evaluated(change).text(in: "my run", flag: " --dir /x").split(separator: "\n")
                .first { $0.hasPrefix("rerun") }?.split(separator: " ").joined(separator: " ")
        }
        let again = "rerun suanpan chaos run \"my run/scenario.yaml\""
        #expect(command { _ in } == nil)
        #expect(command { $0.audit = nil } == "\(again) --dir /x")
        #expect(command { $0.load.generatorLimited = true } == "\(again) --rate 12000 --dir /x")
        let idle = command {
            $0.faults.append(EvaluationSample.fault(2))
            $0.faults[1].evidence = []
        }
        #expect(idle == "\(again) --without 2 --dir /x")
        // Without its only fault, the run would test nothing.
        #expect(command { $0.faults[0].evidence = [] } == "\(again) --dir /x")
    }

    @Test("below a fault stands what its figures do not say")
    func notes() {
        func text(_ change: (inout RunRecord) -> Void) -> String { EvaluationSample.evaluated(change).text(in: "RUN") }
        #expect(!text { _ in }.contains(" its "))
        #expect(text { $0.faults[0].end = nil }.contains("never healed"))
        #expect(text { $0.faults[0].caughtUp = nil }.contains("its nodes did not catch up"))
        #expect(text { EvaluationSample.disturb(&$0, 70..<85) }.contains("steady 1.5 s after healing"))
        #expect(!text { EvaluationSample.disturb(&$0, 70..<80) }.contains("after healing"))
        #expect(text { EvaluationSample.disturb(&$0, 70..<150) }.contains("no recovery after healing"))
        let silent = text { $0.outages = EvaluationSample.outages([nil, 40, nil]) }
        #expect(silent.contains("shards 1 3") && silent.contains("never"))
    }

    @Test("no line needs 80 columns", arguments: [1, 24], [0, 1, 40])
    func width(shards: Int, faults: Int) {
        for name in ["x", "a name with many words ", "one-word-城市-"] {
            let long = String(repeating: name, count: 12)
            var run = EvaluationSample.run(
                (0..<faults).map { position in
                    var fault = EvaluationSample.fault(
                        position + 1, .powerOff, at: 5 + Double(position) / 8)
                    fault.text = long
                    if position % 13 == 2 { fault.evidence = [] }
                    return fault
                })
            run.scenario.name = long
            run.shards = shards
            run.outages = EvaluationSample.outages((0..<shards).map { $0 % 5 == 1 ? nil : Double($0 * 6_007) })
            run.lastingOutage = "shard 7 has no leader, and " + String(repeating: "more ", count: 30)
            EvaluationSample.disturb(&run, 50..<150, late: 123_456)
            for line in Evaluation(run).text(in: "RUN").split(separator: "\n") {
                #expect(line.count < 80, "\(line)")
            }
        }
    }

    @Test("the names of JUnit's tests do not say which node was hit")
    func junit() {
        var run = Self.run
        run.audit?.missing = 3
        run.faults[1].evidence = []
        run.scenario.limits[.kill] = Scenario.Limit(outage: 0.05)
        var junit = JUnit()
        junit.add(Evaluation(run), named: "a<b & \"c\"")
        junit.add(EvaluationSample.evaluated(), named: "second")
        let name = "a&lt;b &amp; &quot;c&quot;"
        let missed = "fault 1 stopped shard 2 for 0.066 s; the limit is 0.050 s"
        let unseen = "fault 2 left no evidence"
        #expect(
            junit.xml == """
                <?xml version="1.0" encoding="UTF-8"?>
                <testsuites>
                <testsuite name="\(name)" tests="4" failures="3" errors="0" skipped="1">
                  <testcase classname="\(name)" name="fault 1: kill"><failure message="\(missed)"/></testcase>
                  <testcase classname="\(name)" name="fault 2: wrong clock"><skipped message="\(unseen)"/></testcase>
                  <testcase classname="\(name)" name="safety"><failure message="payments lost: 3"/></testcase>
                  <testcase classname="\(name)" name="service"><failure message="\(missed)"/></testcase>
                </testsuite>
                <testsuite name="second" tests="3" failures="0" errors="0" skipped="0">
                  <testcase classname="second" name="fault 1: kill"/>
                  <testcase classname="second" name="safety"/>
                  <testcase classname="second" name="service"/>
                </testsuite>
                </testsuites>

                """)
    }
}
