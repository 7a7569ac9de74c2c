import Foundation
import SuanpanExperiments
import SuanpanScenarios
import SuanpanTestKit
import SuanpanText
import SuanpanVerdicts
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
                "c of old is not in every result", "not under the same conditions: machine: one in old; two in new",
            ])
        let rows = comparison.text(all: false).split(separator: "\n").filter { $0.hasPrefix("throughput") }
        #expect(rows.map { $0.split(separator: " ").suffix(3) } == [["400", "200", "0.50"], ["100", "300", "3.00"]])
        #expect(PageTags.problems(ofReport: comparison.html) == [])
    }

    @Test func everyKeyThatDiffersIsNamed() throws {
        func file(_ latency: String, _ fault: String) throws -> RunFile {
            var run = EvaluationSample.run()
            let text = "version: 1\nname: a\ncluster: {latency: \(latency)}\nfaults: [{at: 5s, \(fault): 3, for: 2s}]"
            run.scenario = try ScenarioFile.read(text, file: "a.yaml")
            return RunFile(runs: [run])
        }
        let comparison = try RunComparison(old: file("5ms", "kill"), new: file("20ms", "power-off"))
        #expect(comparison.warnings == ["the scenarios differ in 3 keys"])
        let text = comparison.text(all: false)
        #expect(text.contains(/cluster.latency +5ms +20ms\nfaults.1.kill +3 +-\nfaults.1.power-off +- +3/))
        #expect(JSON.text(comparison.result).contains(#"{"key":"cluster.latency","new":"20ms","old":"5ms"}"#))
        #expect(comparison.html.contains("faults.1.power-off") && PageTags.problems(ofReport: comparison.html) == [])
        #expect(try RunComparison(old: file("5ms", "kill"), new: file("5ms", "kill")).warnings == [])
    }

    @Test func seriesAreComparedByMediansThatHideNoLoss() {
        func series(_ runs: [(p99: Double, lost: UInt64)]) -> [RunFile] {
            runs.map { p99, lost in
                var run = EvaluationSample.run()
                run.load.p99Ms = p99
                run.audit?.missing = lost
                return RunFile(runs: [run])
            }
        }
        let comparison = RunComparison([
            ("old", series([(10, 0), (900, 0), (12, 0)])), ("new", series([(30, 0), (50, 2)])),
        ])
        let json = JSON.text(comparison.result)
        #expect(json.contains(#""change":"same","name":"latency, p99","new":40,"newSpread":[30,50],"#))
        #expect(json.contains(#""newText":"40 ms","old":12,"oldSpread":[10,900],"#))
        #expect(json.contains(#""change":"worse","name":"lost payments","new":2,"#))
        #expect(comparison.text(all: false).contains("medians of 3 runs of old and 2 runs of new"))
    }

    @Test func aRunFileIsReadAgain() throws {
        let path = "\(NSTemporaryDirectory())/run-\(UUID()).json"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let text = JSON.text(RunFile(runs: [ReportSample(seconds: 20).record]))
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        #expect(JSON.text(try RunFile(path: path)) == text)
        for (wrong, says) in [(#"{"version":2}"#, "has version 2"), (#"{"version":6,"runs":[]}"#, "has no runs")] {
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
