import SuanpanExperiments
import SuanpanFaults
import Testing

@Suite("How an evaluation is written")
struct EvaluationTextTests {
    /// A leader is killed, and then the clock of a node that leads nothing is changed.
    private static var run: RunRecord {
        var run = EvaluationSample.run([
            EvaluationSample.fault(outages: [41, 66, 41, 41]), EvaluationSample.fault(2, .clock, at: 9, outages: []),
        ])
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

                                                affected  median  longest  recovery      late
                #  fault                          shards  outage   outage      time  payments
                1  kill of node 3, which led 4         4   41 ms    66 ms     0.3 s     2,910
                2  clock of node 2 by +3 s          NONE       -        -         -         0

                payments   300,000 sent: 299,990 accepted, 10 rejected, 0 unknown
                           12 of them were in doubt at first, and were queried again
                audit      300,000 acknowledged: 0 lost, 0 duplicated, ledger balanced
                checked    10 rejections
                unchecked  authorisations, refunds, notifications, statements, settlements
                verdict    valid
                           fault 2 affected no payments: no shard was exposed to it
                report     RUN/report.html
                evaluate   suanpan chaos check RUN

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
        #expect(command { $0.load.generatorLimited = true } == "\(again) --rate 10000 --dir /x")
        let idle = command { $0.faults.append(EvaluationSample.fault(2, outages: [])) }
        #expect(idle == "\(again) --without 2 --dir /x")
        // Without its only fault, the run would test nothing.
        #expect(command { $0.faults[0].shards = [] } == "\(again) --dir /x")
    }

    @Test("below a fault stands what its figures do not say")
    func notes() {
        func text(_ change: (inout RunRecord) -> Void) -> String { EvaluationSample.evaluated(change).text(in: "RUN") }
        #expect(!text { _ in }.contains("its"))
        #expect(text { $0.faults[0].end = nil }.contains("never healed"))
        #expect(text { $0.faults[0].caughtUp = nil }.contains("its nodes did not catch up"))
        #expect(text { EvaluationSample.disturb(&$0, 70..<85) }.contains("steady 1.5 s after healing"))
        #expect(!text { EvaluationSample.disturb(&$0, 70..<80) }.contains("after healing"))
        #expect(text { EvaluationSample.disturb(&$0, 70..<150) }.contains("no recovery after healing"))
        let silent = text { $0.faults = [EvaluationSample.fault(outages: [nil, 40, nil])] }
        #expect(silent.contains("shards 1 3") && silent.contains("never"))
    }

    @Test("no line needs 80 columns", arguments: [1, 24], [0, 1, 40])
    func width(shards: Int, faults: Int) {
        for name in ["x", "a name with many words ", "one-word-城市-"] {
            let long = String(repeating: name, count: 12)
            var run = EvaluationSample.run(
                (0..<faults).map { position in
                    let outages: [Double?] = (0..<shards).map { $0 % 5 == 1 ? nil : Double($0 * 6_007) }
                    var fault = EvaluationSample.fault(
                        position + 1, .powerOff, at: 5 + Double(position) / 8, outages: outages)
                    fault.text = long
                    if position % 13 == 2 { fault.shards = [] }
                    return fault
                })
            run.scenario.name = long
            run.shards = shards
            run.lastingOutage = "shard 7 has no leader, and " + String(repeating: "more ", count: 30)
            EvaluationSample.disturb(&run, 50..<150, late: 123_456)
            for line in Evaluation(run).text(in: "RUN").split(separator: "\n") {
                #expect(line.count < 80, "\(line)")
            }
        }
    }

    @Test func junit() {
        var run = Self.run
        run.scenario.name = "a<b & \"c\""
        run.audit?.missing = 3
        run.faults[0].text = "kill"
        run.faults[1].text = "a\u{1}b"
        run.scenario.limits[.kill] = Scenario.Limit(outage: 0.05)
        let name = "a&lt;b &amp; &quot;c&quot;"
        let missed = "stopped a shard for 0.066 s; the limit is 0.050 s"
        let ineffective = "affected no payments: no shard was exposed to it"
        #expect(
            Evaluation(run).junit == """
                <?xml version="1.0" encoding="UTF-8"?>
                <testsuite name="\(name)" tests="3" failures="2" errors="0" skipped="1">
                  <testcase classname="\(name)" name="1 kill"><failure message="\(missed)"/></testcase>
                  <testcase classname="\(name)" name="2 a b"><skipped message="\(ineffective)"/></testcase>
                  <testcase classname="\(name)" name="ledger"><failure message="payments lost: 3"/></testcase>
                </testsuite>

                """)
        let valid = EvaluationSample.evaluated().junit
        #expect(valid.contains("name=\"1 kill of node 3\"/>") && valid.contains("failures=\"0\""))
    }
}
