import Foundation
import SuanpanTestKit
import SuanpanVerdicts
import Testing

struct ReportPageTests {
    private func page(_ sample: ReportSample) -> String {
        let record = sample.record
        return ReportPage.html(record, Evaluation(record))
    }

    @Test(arguments: [1, 3, 9])
    func everyClusterHasAPage(nodes: Int) {
        let html = page(ReportSample(nodes: nodes, shards: 4 * nodes))
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("suanpan chaos run .suanpan/chaos/7/scenario.yaml"))
        #expect(html.contains("kill of node 1"))
    }

    @Test func theLargestRunStaysBelowTheLimit() {
        let sample = ReportSample(nodes: 9, shards: 24, faults: 60, seconds: 600, hitsAllShards: true)
        let html = page(sample)
        #expect(PageTags.problems(ofReport: html) == [])
        // All faults have their row, and details in it.
        #expect(html.components(separatedBy: "<details").count == 61)
        #expect(html.components(separatedBy: "label='When payments were served").count == 61)
    }

    @Test func anOutageIsAGapInTheLaneOfItsShard() {
        let lanes = PageTags(page(ReportSample(shards: 6, faults: 1))).all.filter {
            $0.attributes["class"] == "lane flow"
        }
        // The axis has 4,000 columns for five seconds. The outage begins after one second, and takes 40 ms.
        #expect(lanes.last?.attributes["d"] == "M0 80H800M832 80H4000")
    }

    @Test func textsFromOutsideStayTexts() {
        let html = page(ReportSample(outside: "</title><script src='http://x'>'\"&\u{1b}"))
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("&lt;script"))
    }

    @Test func anEmptyRunHasAPage() {
        var record = ReportSample(faults: 0, seconds: 1).record
        record.tenths = []
        record.outages = []
        record.leaderSpans = []
        record.nodeSpans = []
        record.audit = nil
        #expect(PageTags.problems(ofReport: ReportPage.html(record, Evaluation(record))) == [])
    }

    @Test func aFaultThatWasNotInjectedSaysWhy() {
        var record = ReportSample(faults: 2).record
        record.faults[1].failure = "node 2 does not run"
        #expect(ReportPage.html(record, Evaluation(record)).contains("The fault was not injected: node 2 does not run"))
    }

    /// Writes a page to look at: `SUANPAN_REPORT_SAMPLE=/tmp/report.html make test`.
    @Test(.enabled(if: ProcessInfo.processInfo.environment["SUANPAN_REPORT_SAMPLE"] != nil))
    func aSampleToLookAt() throws {
        let path = try #require(ProcessInfo.processInfo.environment["SUANPAN_REPORT_SAMPLE"])
        try page(ReportSample()).write(toFile: path, atomically: true, encoding: .utf8)
    }
}
