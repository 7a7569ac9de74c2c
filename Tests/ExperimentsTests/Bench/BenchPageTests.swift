import Experiments
import Foundation
import TestKit
import Testing

@Suite("The benchmark's pages")
struct BenchPageTests {
    private static func json(_ cases: CaseResult...) -> String { ResultTests.report(cases).json }

    @Test("one result: a row for each case, and its latencies")
    func one() throws {
        let file = try ResultTests.file(Self.json(ResultTests.result(), ResultTests.result(name: "lone")))
        let html = BenchPage.html(file)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("2 of 2 cases are valid") && html.contains("shards 6"))
        #expect(html.contains("<td>lone</td><td><span class='good'>✓ valid</span></td><td>50,000</td>"))
        #expect(html.contains("median 2 ms"))
    }

    @Test("two results: what changed by more than noise, and what cannot be compared")
    func two() throws {
        let old = Self.json(ResultTests.result(), ResultTests.result(name: "lone"))
        let new = try ResultTests.file(Self.json(ResultTests.result(factor: 2)))
        let html = try BenchPage.html(old: ResultTests.file(old), new: new)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("<td>single-max: p99Ms</td><td>8.0</td><td>16.0</td>"))
        #expect(html.contains("✕ worse, +100%") && !html.contains("single-max: cpuMicrosPerTransaction"))
        #expect(html.contains("lone is only in the old result") && !html.contains("The conditions were not the same"))

        let other = old.replacingOccurrences(of: "\"shards\": 6", with: "\"shards\": 12")
        let warned = try BenchPage.html(old: ResultTests.file(other), new: new)
        #expect(warned.contains("The conditions were not the same") && warned.contains("? not the same"))
        #expect(BenchPage.html(old: new, new: new).contains("No figure changed by more than a third."))
    }
}
