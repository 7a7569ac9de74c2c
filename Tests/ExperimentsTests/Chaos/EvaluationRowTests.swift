import SuanpanClearingModel
import SuanpanVerdicts
import Testing

/// The definitions of docs/reference/measurements.md, with figures at their edges.
@Suite("What a fault has done")
struct EvaluationRowTests {
    private func row(_ change: (inout RunRecord) -> Void) -> Evaluation.Row {
        EvaluationSample.evaluated(change).rows[0]
    }

    @Test("the steady state is a second whose tenths all have a p99 within the limit")
    func steadyByLatency() {
        #expect(row { $0.tenths[50].p99Ms = 20 }.recoveryTime == 0)
        #expect(row { $0.tenths[50].p99Ms = 20.1 }.recoveryTime == 0.1)
        // A second may begin with any tenth, but it needs ten of them.
        #expect(row { $0.tenths[59].p99Ms = 20.1 }.recoveryTime == 1)
        #expect(row { $0.tenths[60].p99Ms = 20.1 }.recoveryTime == 0)
        #expect(row { $0.lateLimitMs = 7 }.recoveryTime == nil)
    }

    @Test("the steady state is a second in which 95% of what was due was decided")
    func steadyByDecisions() {
        #expect(row { $0.tenths[50].accepted = 1_000 }.recoveryTime == 0)
        #expect(row { $0.tenths[50].accepted = 999 }.recoveryTime == 0.1)
        #expect(row { ($0.tenths[50].accepted, $0.tenths[50].rejected) = (900, 100) }.recoveryTime == 0)
        #expect(row { ($0.tenths[50].accepted, $0.tenths[50].refused) = (900, 1_100) }.recoveryTime == 0.1)
    }

    @Test("a second is not steady while a shard serves nothing, even if this shard is small")
    func silentShard() {
        let row = row { $0.outages = EvaluationSample.outages([30, 3_000]) }
        #expect(row.recoveryTime == 3 && row.recoveryTimeAfterHealing == 1)
        let silent = self.row { $0.outages = EvaluationSample.outages([30, nil]) }
        #expect(silent.recoveryTime == nil && silent.silentShards == [2] && silent.outages == [30])
    }

    @Test("too little time after the fault is no steady second")
    func endOfTheLoad() {
        #expect(row { $0.faults = [EvaluationSample.fault(at: 14)] }.recoveryTime == 0)
        #expect(row { $0.faults = [EvaluationSample.fault(at: 14.1)] }.recoveryTime == nil)
    }

    @Test("late payments count after the fault and after its end, until the steady state returns")
    func latePayments() {
        let row = row {
            EvaluationSample.disturb(&$0, 50..<53)
            EvaluationSample.disturb(&$0, 70..<72, late: 4)
            // Before the fault, and in steady seconds.
            for position in [49, 53, 69, 72] { $0.tenths[position].slow = 1_000 }
        }
        #expect(row.recoveryTime == 0.3 && row.recoveryTimeAfterHealing == 0.2)
        #expect(row.late == 38)
    }

    @Test("a late payment counts for each fault of its time")
    func overlappingFaults() {
        var run = EvaluationSample.run([
            EvaluationSample.fault(1), EvaluationSample.fault(2, at: 5.2), EvaluationSample.fault(3, at: 10),
        ])
        EvaluationSample.disturb(&run, 50..<54)
        EvaluationSample.disturb(&run, 100..<101)
        let evaluation = Evaluation(run)
        #expect(evaluation.rows.map(\.late) == [40, 20, 10])
        #expect(evaluation.text(in: "RUN").contains("Faults 1 and 2 overlap"))
        run.faults.remove(at: 1)
        #expect(!Evaluation(run).text(in: "RUN").contains("overlap"))
    }

    @Test("a fault is injected if something shows it, also if it did no harm")
    func injected() {
        #expect(row { $0.outages = [] }.isInjected)
        #expect(!row { $0.faults[0].evidence = [] }.isInjected)
        let failed = row { $0.faults[0].failure = "no permission" }
        #expect(!failed.isInjected && failed.outages.isEmpty && failed.recoveryTime == nil)
    }

    @Test("an outage belongs to the fault that began or ended before it, and each shard's longest one counts")
    func outages() {
        let times: [(UInt16, Double, Double)] = [
            (1, 1, 4), (1, 4.995, 5.065), (2, 5, 5.02), (2, 7.4, 8.3), (3, 7.6, 9),
        ]
        #expect(
            row { $0.outages = times.map { .init(shard: ShardID($0), begin: $1, end: $2) } }.outages == [
                70, 900, 1_400,
            ])
    }

    @Test("a wait that is usual in the baseline is no outage, unless it is long")
    func usualWaits() {
        let baseline = (0..<5).flatMap { EvaluationSample.outages([4, 100, 900], at: Double($0)) }
        let waits = baseline + EvaluationSample.outages([30, 190, 600], at: 6)
        var run = EvaluationSample.run()
        run.findOutages(among: waits)
        #expect(run.outages.map(\.shard) == [3, 3, 3, 3, 3, 1, 3] && run.outageResolution == 0.5)
        run.scenario.limits[.kill] = .init(outage: 0.15)
        run.findOutages(among: waits)
        #expect(run.outages.suffix(3).map(\.shard) == [1, 2, 3], "no wait that misses a limit is left out")
    }
}
