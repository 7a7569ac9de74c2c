import Console
import LocalCluster
import Reports
import TestKit
import Testing

struct ClearingTests {
    private var look: ClearingSnapshot {
        var look = ClearingSnapshot()
        var settled = ClearingSnapshot.Window(number: 11, state: "settled")
        (settled.payments, settled.amount, settled.due) = (14_870, 123_456_789, 520_000)
        look.windows = [ClearingSnapshot.Window(number: 12, state: "open"), settled]
        look.nets = [.init(participant: 1_017, amount: -520_000), .init(participant: 2, amount: 520_000)]
        look.rooms = [.init(participant: 1_017, available: 100_000, whole: 500_000)]
        return look
    }

    @Test func amountsHaveTwoDecimals() {
        let html = look.markup.html
        #expect(PageTags(html).problems == [])
        for text in ["14,870", "1,234,567.89", "owes 5,200.00", "is owed 5,200.00", "1,000.00", "1017"] {
            #expect(html.contains(">\(text)<"))
        }
        #expect(html.contains("<td>open</td><td class='number' colspan='3'>not final</td>"))
    }

    @Test func whoOwesHasABarToTheLeft() {
        let bars = PageTags(look.markup.html).all.filter { $0.name == "rect" }
        #expect(bars.map { $0.attributes["class"] } == ["blue", "orange", "blue"])
        #expect(bars.map { $0.attributes["x"] } == ["0%", "0%", "50%"])
        #expect(bars.map { $0.attributes["width"] } == ["20%", "50%", "50%"])
    }

    @Test func aFailedPollLeavesTheOldWindows() {
        var state = ConsoleState()
        var html: String { state.sections(isReadOnly: false).map { $0.markup.html }.joined() }
        state.update(.success(look))
        state.update(.failure(LaunchError.failed("no node answers")))
        #expect(PageTags(html).problems == [])
        #expect(html.contains("no node answers") && html.contains("14,870"))
        state.update(.success(look))
        #expect(!html.contains("no node answers"))
    }

    @Test func aClusterWithoutWindows() {
        #expect(ClearingSnapshot().markup.html.contains("No settlement window is known yet."))
    }
}

struct TraceTests {
    @Test func aTraceSaysWhatToDo() {
        let trace = PaymentTrace(
            headline: "insufficientFunds (AM04)", mark: .bad, advice: "Pay less, or later.",
            facts: [.init("debtor", "<17>")])
        let html = trace.markup.html
        #expect(PageTags(html).problems == [])
        #expect(html.contains("<span class='bad'>✕ insufficientFunds (AM04)</span>"))
        #expect(html.contains("Pay less, or later.") && html.contains("&lt;17&gt;"))
    }

    @Test func eachRunHasAButton() {
        let runs = [MeasuredRun(name: "city's-power", verdict: "failed", started: 1_797_624_311_177)]
        let html = runs.markup.html
        #expect(PageTags(html).problems == [])
        #expect(html.contains("data-run='city&#39;s-power'") && html.contains("✕ failed"))
        #expect(html.contains("2026-12-18 20:05 UTC"))
        #expect([MeasuredRun]().markup.html.contains("suanpan chaos run"))
    }
}
