import Foundation
import SuanpanExperiments
import SuanpanTestKit
import SuanpanText
import Testing

struct ComparisonPageTests {
    private func page(_ first: RunRecord, _ second: RunRecord) -> String {
        RunComparison(old: RunFile(runs: [first]), new: RunFile(runs: [second])).html
    }

    @Test func betterAndWorse() {
        var quick = EvaluationSample.run([EvaluationSample.fault()])
        quick.outages = EvaluationSample.outages([50])
        var slow = EvaluationSample.run([EvaluationSample.fault()])
        slow.outages = EvaluationSample.outages([900])
        slow.audit?.missing = 2
        slow.conditions["machine"] = "another"
        let html = page(quick, slow)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("✓ valid") && html.contains("✕ failed") && html.contains("payments lost: 2"))
        #expect(html.contains("<td>longest outage of a shard</td><td>50 ms</td><td>900 ms</td>"))
        #expect(html.contains("✕ worse, +1700%") && html.contains("? not the same"))
        #expect(page(slow, quick).contains("✓ better, -94%"))
    }

    @Test func severalRunsArePairedByName() {
        func run(_ name: String, _ rate: Double, commit: String, machine: String = "one") -> RunRecord {
            var run = EvaluationSample.run()
            (run.scenario.name, run.load.acceptedPerSecond) = (name, rate)
            run.conditions = ["commit": commit, "machine": machine]
            return run
        }
        let old = RunFile(runs: [run("a", 100, commit: "1"), run("b", 400, commit: "1"), run("c", 1, commit: "1")])
        let new = RunFile(runs: [run("b", 200, commit: "2", machine: "two"), run("a", 300, commit: "2")])
        let comparison = RunComparison(old: old, new: new)
        #expect(
            comparison.warnings == [
                "c is only in the old result", "not under the same conditions: machine: one then, two now",
            ])
        let rows = comparison.text.split(separator: "\n").filter { $0.hasPrefix("throughput") }
        #expect(rows.map { $0.split(separator: " ").suffix(3) } == [["400", "200", "0.50"], ["100", "300", "3.00"]])
        #expect(PageTags.problems(ofReport: comparison.html) == [])
    }

    @Test func aRunFileIsReadAgain() throws {
        let path = "\(NSTemporaryDirectory())/run-\(UUID()).json"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let text = JSON.text(RunFile(runs: [ReportSample(seconds: 20).record]))
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        #expect(JSON.text(try RunFile(path: path)) == text)
        for (wrong, says) in [(#"{"version":2}"#, "has version 2"), (#"{"version":5,"runs":[]}"#, "has no runs")] {
            try wrong.write(toFile: path, atomically: false, encoding: .utf8)
            let error = #expect(throws: (any Error).self) { try RunFile(path: path) }
            #expect("\(error as Any)".contains(says))
        }
    }

    @Test func bothTimelinesHaveTheSameEnds() {
        let html = page(ReportSample(seconds: 95).record, ReportSample(seconds: 40).record)
        #expect(html.components(separatedBy: ">90 s<").count == 3)
        #expect(html.contains("kill, old") && html.contains("kill, new"))
    }

    @Test func theLargestRunsStayBelowTheLimit() {
        let run = ReportSample(nodes: 9, shards: 24, faults: 60, seconds: 600, hitsAllShards: true).record
        #expect(PageTags.problems(ofReport: page(run, run)) == [])
    }

    @Test func textsFromOutsideStayTexts() {
        let run = ReportSample(outside: "</title><script src='http://x'>'\"&\u{1b}").record
        #expect(PageTags.problems(ofReport: page(run, run)) == [])
    }
}
