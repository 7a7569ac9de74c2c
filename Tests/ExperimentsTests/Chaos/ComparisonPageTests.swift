import Experiments
import Foundation
import TestKit
import Testing

struct ComparisonPageTests {
    private func page(_ first: RunRecord, _ second: RunRecord) -> String {
        ComparisonPage.html(Evaluation(first), Evaluation(second))
    }

    @Test func betterAndWorse() {
        let quick = EvaluationSample.run([EvaluationSample.fault(outages: [50])])
        var slow = EvaluationSample.run([EvaluationSample.fault(outages: [900])])
        slow.audit?.lost = 2
        slow.machine = "another"
        let html = page(quick, slow)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("✓ valid") && html.contains("✕ failed") && html.contains("payments lost: 2"))
        #expect(html.contains("<td>longest outage of a shard</td><td>50 ms</td><td>900 ms</td>"))
        #expect(html.contains("✕ worse, +1700%") && html.contains("? not the same"))
        #expect(page(slow, quick).contains("✓ better, -94%"))
    }

    @Test func bothTimelinesHaveTheSameEnds() {
        let html = page(ReportSample(seconds: 95).record, ReportSample(seconds: 40).record)
        #expect(html.components(separatedBy: ">90 s<").count == 3)
        #expect(html.contains("kill, first") && html.contains("kill, second"))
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
