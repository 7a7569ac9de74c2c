import SuanpanExperiments
import SuanpanTestKit
import Testing

struct PlanPageTests {
    private static func record(_ change: (inout PlanRecord) -> Void = { _ in }) -> PlanRecord {
        PlanSample.record { record in
            record.trials = Trial.Loss.allCases.flatMap { loss in
                (1...12).map { PlanSample.trial(loss, Double($0) * 70_000, latencyMs: Double($0 * $0)) }
            }
            change(&record)
        }
    }

    private static func comparison(_ old: PlanRecord, _ new: PlanRecord) -> RunComparison {
        RunComparison(old: RunFile(plan: old), new: RunFile(plan: new))
    }

    @Test func thePageShowsAllParts() {
        let html = PlanPage.html(Self.record(), PlanSample.requirements)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("<h1>Buy 3 machines today: 8 cores, 16 GB memory"))
        // Three charts of latency, with dots in two colours, and the forecast.
        #expect(html.split(separator: "<h3>").count == 5)
        #expect(html.contains("path class='dot'") && html.contains("path class='dot orange'"))
        #expect(html.contains("SLO: p99 20 ms") && html.contains("middle: 2026-01"))
        for part in ["Measured", "Derived: what runs out first", "Assumed", "All trials", "Conditions"] {
            #expect(html.contains("<h2>\(part)"), "\(part)")
        }
    }

    @Test func aRunWithoutResultsHasAPage() {
        let record = PlanSample.record { record in
            record.searches = []
            record.outages = []
            record.overload = nil
            record.references = []
        }
        let html = PlanPage.html(record, PlanSample.requirements)
        #expect(PageTags.problems(ofReport: html) == [] && !html.contains("Assumed"))
    }

    @Test func textsFromOutsideStayTexts() {
        let record = Self.record { $0.command = "</code><script src='http://x'>'\"&\u{1b}" }
        for html in [PlanPage.html(record, PlanSample.requirements), Self.comparison(record, record).html] {
            #expect(PageTags.problems(ofReport: html) == [])
        }
    }

    @Test func twoRuns() {
        let old = Self.record()
        let new = Self.record { record in
            record.searches[0].found.rate = 1_200_000
            record.cluster.shards = 24
        }
        let html = Self.comparison(old, new).html
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.contains("<td>600,000</td><td>1,200,000</td>") && html.contains("✓ better, +100%"))
        #expect(html.contains("? not the same"))

        let noisy = Self.record { $0.references = [1, 2] }
        #expect(!Self.comparison(old, noisy).text.contains("capacity, all nodes"))

        let text = Self.comparison(old, new).text
        #expect(text.contains("shards: 12, with"))
        let words = text.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
        #expect(words.contains("capacity, all nodes 600,000 1,200,000 2.00"))
        #expect(words.contains("log per payment 200 bytes 200 bytes 1.00"))
        #expect(text.split(separator: "\n").allSatisfy { $0.count < 80 })
    }
}
