import SuanpanFaults
import SuanpanVerdicts
import Testing

@Suite("The summary of many runs")
struct EvaluationSummaryTests {
    /// A summary of runs with one fault each.
    private func summary(_ faults: [RunRecord.Fault], _ change: (inout RunRecord) -> Void = { _ in }) -> ChaosSummary {
        var summary = ChaosSummary()
        for fault in faults {
            let evaluation = EvaluationSample.evaluated {
                $0.faults = [fault]
                change(&$0)
            }
            summary.add(evaluation, in: "runs/\(summary.runs.count + 1)")
        }
        return summary
    }

    /// A summary of runs with one kill each, and these outages and failover times in milliseconds.
    private func summary(outages: [[Double]]) -> ChaosSummary {
        var rest = outages
        return summary(outages.map { _ in EvaluationSample.fault() }) {
            $0.outages = EvaluationSample.outages(rest[0])
            EvaluationSample.loseLeaders(&$0, rest.removeFirst())
        }
    }

    /// The cells of the first line that begins with a word, with single spaces.
    private func line(_ word: String, of summary: ChaosSummary) -> String? {
        summary.text.split(separator: "\n").first { $0.hasPrefix("\(word) ") }?
            .split(separator: " ").joined(separator: " ")
    }

    @Test("the interval of a median needs six faults, and more shards do not make it narrower")
    func medians() {
        func kills(_ count: Int, shards: Int) -> ChaosSummary {
            summary(outages: (1...count).map { Array(repeating: Double($0 * 10), count: shards) })
        }
        #expect(line("kill", of: kills(5, shards: 1)) == "kill 5 0 5 30 ms - - 50 ms")
        #expect(line("kill", of: kills(6, shards: 1)) == "kill 6 0 6 35 ms 10 ms 60 ms 60 ms")
        #expect(line("kill", of: kills(6, shards: 4)) == "kill 6 0 24 35 ms 10 ms 60 ms 60 ms")
        // The 10th value from below, and the 10th from above.
        #expect(line("kill", of: kills(30, shards: 1)) == "kill 30 0 30 155 ms 100 ms 210 ms 300 ms")
    }

    @Test("a p99 needs 300 faults")
    func tails() {
        let outages = (1...300).map { [Double($0)] }
        #expect(summary(outages: outages).text.contains("kill: 99% of the failovers took at most 297 ms."))
        #expect(!summary(outages: outages.dropLast()).text.contains("99% of"))
    }

    @Test("after ten faults without a failure, the summary says what that proves")
    func ruleOfThree() {
        let faults = (1...10).map { _ in EvaluationSample.fault() }
        let claim = "kill: 10 faults without a failure. At 95%, the rate of failures is below 30.0%."
        func words(_ summary: ChaosSummary) -> String {
            summary.text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        var ten = summary(faults)
        #expect(words(ten).contains(claim))
        #expect(!words(summary(Array(faults.dropLast()))).contains("without a failure"))
        // A run that was not evaluated to its end proves nothing, and a failed one the contrary.
        ten.add(EvaluationSample.evaluated { $0.audit = nil }, in: "runs/11")
        #expect(words(ten).contains(claim))
        ten.add(EvaluationSample.evaluated { $0.audit?.missing = 1 }, in: "runs/12")
        #expect(!words(ten).contains("without a failure"))
    }

    @Test("the worst run decides, and every run that is not valid is named")
    func verdicts() {
        #expect(ChaosSummary().verdict == .unknown)
        var runs = summary([EvaluationSample.fault()]) { $0.scenario.seed = 41 }
        #expect(runs.verdict == .valid && runs.text.hasPrefix("1 run: 1 valid\n"))
        runs.add(EvaluationSample.evaluated { $0.load.generatorLimited = true }, in: "runs/2")
        #expect(runs.verdict == .inconclusive)
        let lost = EvaluationSample.evaluated {
            $0.scenario.seed = 42
            $0.audit?.missing = 1
        }
        runs.add(lost, in: "runs/3")
        #expect(runs.verdict == .failed && runs.text.hasPrefix("3 runs: 1 valid, 1 inconclusive, 1 failed\n"))
        #expect(runs.text.contains("seed 42: failed\n  payments lost: 1\n  runs/3/report.html\n"))
        #expect(runs.text.contains("run 2: inconclusive\n") && !runs.text.contains("seed 41"))
    }

    @Test("a drawn fault without evidence is named, but is no reason against the run")
    func faultsWithoutEvidence() {
        var unseen = EvaluationSample.fault(3, .clock)
        unseen.evidence = []
        let drawn = summary([unseen]) { ($0.scenario.seed, $0.outages) = (9, []) }
        #expect(drawn.verdict == .valid && line("clock", of: drawn) == "clock 0 1 0 - - - -")
        #expect(drawn.text.contains("  seed 9, fault 3: clock of node 3\n"))
        #expect(summary([unseen]).verdict == .inconclusive)
    }

    @Test func widthOfTheLines() {
        let faults = Fault.Kind.allCases.map { kind in
            var fault = EvaluationSample.fault(1, kind)
            fault.text = String(repeating: "word ", count: 40)
            if kind == .slow { fault.evidence = [] }
            return fault
        }
        let text = summary(Array(repeating: faults, count: 7).flatMap { $0 }) {
            $0.outages = EvaluationSample.outages(Array(repeating: 123_456, count: 24))
        }.text
        for line in text.split(separator: "\n") { #expect(line.count < 80, "\(line)") }
    }
}
