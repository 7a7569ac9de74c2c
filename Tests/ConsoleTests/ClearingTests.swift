import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanConsole
import SuanpanReports
import SuanpanSettlement
import SuanpanTestKit
import SuanpanWire
import SuanpanWorkspace
import Testing

struct ClearingTests {
    private static let (cny, jpy, eur): (UInt16, UInt16, UInt16) = (156, 392, 978)

    private var snapshot: ClearingSnapshot {
        var snapshot = ClearingSnapshot()
        var totals = [Self.cny, Self.jpy].map { SettlementRow(participant: .none, currency: $0) }
        (totals[0].debitCount, totals[0].debits, totals[0].due) = (14_870, 123_456_789, 520_000)
        (totals[1].debitCount, totals[1].debits) = (3, 7_750)
        snapshot.windows = [(WindowID(12), "open"), (WindowID(11), "settled")]
        snapshot.totals = [WindowID(11): totals]
        snapshot.nets = [net(1_017, Self.cny, -520_000), net(2, Self.cny, 520_000)]
        snapshot.netWindow = WindowID(11)
        return snapshot
    }

    private func net(_ participant: UInt32, _ currency: UInt16, _ amount: Int128) -> NetPosition {
        NetPosition(participant: ParticipantID(participant), currency: currency, net: amount)
    }

    @Test(arguments: [
        "14,870", "CNY 1,234,567.89", "JPY 7,750", "has paid CNY 5,200.00", "has received CNY 5,200.00", "1017",
        "not final",
    ])
    func amountsHaveTheirCurrencyAndItsDecimals(text: String) {
        let html = snapshot.markup.html
        #expect(PageTags(html).problems == [] && html.contains(">\(text)<"))
    }

    @Test(arguments: ["closed", "settled"]) func participantsOweOnlyUntilSettlement(state: String) {
        var snapshot = snapshot
        snapshot.windows[1].state = state
        for text in [">owes CNY 5,200.00<", ">is owed CNY 5,200.00<"] {
            #expect(snapshot.markup.html.contains(text) == (state == "closed"))
        }
    }

    @Test func aNetDebtorHasABarToTheLeft() {
        let bars = PageTags(snapshot.markup.html).all.filter { $0.name == "rect" }
        #expect(bars.map { $0.attributes["class"] } == ["orange", "blue"])
        #expect(bars.map { $0.attributes["x"] } == ["0%", "50%"])
        #expect(bars.map { $0.attributes["width"] } == ["50%", "50%"])
    }

    @Test func eachCurrencyHasItsOwnRankingAndScale() {
        let all = [
            net(1, Self.eur, 7), net(2, Self.cny, 900), net(3, Self.cny, -500), net(4, Self.eur, -7),
            net(5, Self.cny, -400), net(6, Self.jpy, 0),
        ]
        var snapshot = snapshot
        snapshot.nets = all.extremes(count: 1)
        #expect(snapshot.nets.map(\.participant.rawValue) == [3, 2, 4, 1])
        let html = snapshot.markup.html
        #expect(html.contains("Net positions in CNY") && html.contains("Net positions in EUR"))
        let bars = PageTags(html).all.filter { $0.name == "rect" }
        #expect(bars.dropFirst().map { $0.attributes["width"] } == ["50%", "50%", "50%"])
    }

    @Test func namesAreEscaped() {
        var snapshot = snapshot
        snapshot.names = [ParticipantID(1_017): "杭州银行", ParticipantID(2): "<script>'&"]
        let html = snapshot.markup.html
        #expect(PageTags(html).problems == [])
        #expect(html.contains("<bdi>杭州银行</bdi>") && html.contains("<bdi>&lt;script&gt;&#39;&amp;</bdi>"))
    }

    @Test func aFailedPollLeavesTheOldWindows() {
        var state = ConsoleState()
        var html: String { state.sections(isReadOnly: false).map { $0.markup.html }.joined() }
        state.update(.success(snapshot))
        state.update(.failure(Failure(.unavailable, "no node responds")))
        #expect(PageTags(html).problems == [])
        #expect(html.contains("no node responds") && html.contains("14,870"))
        state.update(.success(snapshot))
        #expect(!html.contains("no node responds"))
    }

    @Test func cutOffsAndSettlementsAreEvents() {
        var (state, earlier) = (ConsoleState(), snapshot)
        earlier.windows = [(WindowID(11), "open"), (WindowID(10), "settled")]
        for one in [earlier, snapshot, snapshot] { state.update(.success(one)) }
        let events = state["events"].split(separator: /\s?\d\d:\d\d:\d\d\s/)
        #expect(events == ["window 11 is settled: 14,873 payments", "cut-off of window 11"])
    }

    @Test func aClusterWithoutWindows() {
        #expect(ClearingSnapshot().markup.html.contains("No settlement window is known yet."))
    }
}

struct TraceTests {
    @Test func aTraceSaysWhatToDo() throws {
        let id = try #require(TransactionID("104-7-20261123-42"))
        func html(_ result: RecordResult) -> String {
            PaymentReport(id, result, isRepeated: true, in: Workspace()).markup(facts: [("debtor", "<17>")]).html
        }
        let decision = Decision(
            outcome: .insufficientFunds, status: .decided, slot: 0, window: WindowID(1), index: LogIndex(7),
            shard: ShardID(1), ledgerTime: WallTime(1))
        let rejected = html(.decided(decision))
        #expect(PageTags(rejected).problems == [])
        #expect(rejected.contains("<span class='bad'>✕ insufficientFunds (AM23") && rejected.contains("&lt;17&gt;"))
        let unknown = html(.unknown)
        #expect(unknown.contains("<span class='doubt'>? unknown") && unknown.contains("<p>it may have been accepted"))
    }
}
