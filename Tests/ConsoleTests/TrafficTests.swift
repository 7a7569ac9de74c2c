import SuanpanAdmin
import SuanpanClearingModel
import SuanpanConsole
import SuanpanReports
import SuanpanTestKit
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace
import Testing

/// What the page says about payments, banks and resources.
struct TrafficTests {
    private func meters(cpu: Double, _ decisions: [Outcome: Int]) -> NodeMeters {
        let lines = decisions.map { "suanpan_decisions_total{outcome=\"\($0.key.name)\"} \($0.value)\n" }
        return NodeMeters(
            """
            # HELP suanpan_cpu_seconds_total User and system CPU time of the process.
            suanpan_cpu_seconds_total \(cpu)
            suanpan_resident_bytes 250000000
            suanpan_log_written_bytes_total \(Int(cpu * 1e7))
            \(lines.joined())
            """)
    }

    @Test func ratesCoverTheLastHalfMinute() throws {
        var state = ConsoleState()
        state.update(try ScriptedCluster().snapshot())
        state.update(
            [1: meters(cpu: 10, [.accepted: 5_000, .voided: 70]), 2: meters(cpu: 9, [.accepted: 900])], time: 0)
        #expect(state["rejections"] == "No payment was rejected.")
        let busy = meters(cpu: 11, [.accepted: 5_900, .voided: 70, .reserved: 999, .debtorOffline: 45, .amountZero: 5])
        // Node 2 has started again.
        state.update([1: busy, 2: meters(cpu: 0.1, [.accepted: 50])], time: 2_000_000_000)
        #expect(state["health"].contains("1,000 payments decided start a load to measure the availability"))
        #expect(state["rejections"].hasSuffix("of all debtor offline AB07 45 4.5% amount zero AM01 5 0.5%"))
        #expect(state["nodes"].contains("1 Beijing-A 50% 250 MB 5.0 MB/s 0.0 MB 2 Beijing-A 5% 250 MB"))
        state.update([1: busy], time: 32_000_000_000)
        #expect(state["rejections"] == "No payment was rejected.")
    }

    @Test func aPartialOutageShowsOfferedAgainstServed() throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        // An earlier load has left this second.
        snapshot.load = [LoadInterval()]
        snapshot.load[0].offered = 999
        state.update(snapshot)
        for number in 1...15 {
            var second = LoadInterval()
            (second.number, second.offered, second.accepted, second.maxMs, second.p99Ms) = (number, 200, 120, 9, 9)
            (second.unknown, second.inFlight) = (number > 10 ? 80 : 0, 80 * min(number, 10))
            second.waitingMs = Double(number) * 1_000
            (snapshot.load, snapshot.time) = ([second], UInt64(number) * 1_000_000_000)
            // The console polls twice a second.
            for _ in 0..<2 { state.update(snapshot) }
            state.update([1: NodeMeters("")], time: snapshot.time)
        }
        let served = "availability 60% for the load 1,800 of 3,000 offered payments served: 800 waiting, 400 without"
        #expect(state["health"].contains(served))
        #expect(state["charts"].contains("still waiting: 15 s") && state["charts"].contains("lowest availability: 60%"))
    }

    @Test func secondsBetweenTwoPollsCountOnce() throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        state.update(snapshot)
        let seconds = (1...3).map { number in
            var second = LoadInterval()
            (second.number, second.offered, second.accepted) = (number, 100, 100)
            return second
        }
        for count in [1, 3, 3] {
            (snapshot.load, snapshot.time) = (Array(seconds.prefix(count)), snapshot.time + 500_000_000)
            state.update(snapshot)
            state.update([1: NodeMeters("")], time: snapshot.time)
        }
        #expect(state["health"].contains("300 of 300 offered payments served"))
    }

    @Test func aClusterThatIsDownIsNeitherGreenNorFresh() throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        for shard in snapshot.status.shards.indices { snapshot.status.shards[shard].openDays = ["20261123"] }
        func meters(at second: Int) -> NodeMeters {
            let shards = snapshot.status.shards.map {
                "suanpan_shard_available_seconds_total{shard=\"\($0.id)\"} \(min(second, 12))\n"
                    + "suanpan_shard_unavailable_seconds_total{shard=\"\($0.id)\"} \(max(second - 12, 0))\n"
            }
            return NodeMeters(
                shards.joined() + "suanpan_decisions_total{outcome=\"accountBlocked\"} \(min(second, 12))")
        }
        func html(_ name: String) -> String { state.sections(isReadOnly: true).first { $0.name == name }!.markup.html }
        state.update(snapshot)
        for second in [0, 12] { state.update([1: meters(at: second)], time: UInt64(second) * 1_000_000_000) }
        #expect(html("health").contains("good'>100%") && state["health"].contains("credits flow"))
        #expect(!html("rejections").contains("class='old'"))

        // One node is left for four seconds, and then none for four more.
        for shard in snapshot.status.shards.indices { snapshot.status.shards[shard].leader = nil }
        state.update(snapshot)
        state.update([1: meters(at: 16)], time: 16_000_000_000)
        state.update([:], time: 20_000_000_000)
        #expect(html("health").contains("bad'>60%") && !html("health").contains("good"))
        #expect(!state["health"].contains("credits flow"))
        for name in ["payments", "rejections", "banks", "clearing"] { #expect(html(name).contains("class='old'")) }
    }

    @Test func refusalsAreCountedAndDoNotLowerTheUptime() throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        snapshot.status.gateways = []
        state.update(snapshot)
        for second: UInt64 in [0, 10] {
            var lines = snapshot.status.shards.map {
                "suanpan_shard_available_seconds_total{shard=\"\($0.id)\"} \(second)\n"
            }
            lines.append("suanpan_decisions_total{outcome=\"accepted\"} \(3 * second)\n")
            lines.append("suanpan_shard_failed_payments_total{shard=\"1\",cause=\"refused\"} \(second)\n")
            state.update([1: NodeMeters(lines.joined())], time: second * 1_000_000_000)
        }
        #expect(state["health"].contains("Uptime, last 30 s 100%") && state["health"].contains("10 refused"))
    }

    @Test(arguments: [1, 2], ["stopped", "paused"])
    func aGatewayThatIsDownShows(count: Int, word: String) throws {
        var (state, snapshot) = (ConsoleState(), try ScriptedCluster().snapshot())
        func poll(at second: UInt64) {
            let shards = snapshot.status.shards.map {
                "suanpan_shard_available_seconds_total{shard=\"\($0.id)\"} \(second)\n"
            }
            state.update(snapshot)
            state.update([1: NodeMeters(shards.joined())], time: second * 1_000_000_000)
        }
        let running = (1...count).map { ClusterStatus.Gateway(number: $0, pid: 7, address: "here", admin: "") }
        snapshot.status.gateways = running
        poll(at: 0)
        poll(at: 6)
        #expect(!state["health"].contains("may have failed") && state["nodes"].contains("gateway 1 running"))

        if word == "paused" {
            snapshot.status.gateways?[0].isPaused = true
        } else {
            snapshot.status.gateways?[0].pid = nil
        }
        poll(at: 8)
        #expect(state["health"].contains("\(count - 1) of \(count) gateways running"))
        #expect(state["health"].contains("last 30 s \(count == 1 ? 75 : 100)%"))
        #expect(state["nodes"].contains("gateway 1 \(word)") && state["events"].contains("gateway 1 is \(word)"))
        #expect(state["health"].contains("may have failed"))

        snapshot.status.gateways = running
        poll(at: 20)
        #expect(state["health"].contains("may have failed"))
        poll(at: 40)
        #expect(!state["health"].contains("may have failed"))
    }

    @Test func theLatestPaymentsAreFinalAndHaveNames() {
        var sample = PaymentSample()
        let lines: [PaymentNotification] = (1...30).map { .of(bank: 17, $0, .accepted, atMs: 1_000 * $0) }
        sample.add([.of(bank: 18, 1, .accountBlocked, atMs: 31_000), .of(bank: 19, 1, .reserved, atMs: 32_000)])
        // Another shard is behind, and a new subscription repeats its lines.
        for _ in 0..<2 { sample.add(lines) }
        let page = sample.payments([ParticipantID(18): "<b>杭州银行", ParticipantID(2): "Corner Pay"])
        let first = "amount 00:00:31 &lt;b&gt;杭州银行 18 Corner Pay 2 ✕ account blocked CNY 52.00 00:00:30 17"
        #expect(PageTags(page.html).problems == [] && page.words.contains(first))
        #expect(page.words.hasSuffix("00:00:20 17 Corner Pay 2 ✓ accepted CNY 52.00"))
    }

    @Test func offlineAndSlowBanksComeFirst() {
        var sample = PaymentSample()
        func poll(atMs time: UInt64, _ responses: [(bank: UInt32, outcome: Outcome, ms: UInt64)]) -> String {
            sample.add(responses.enumerated().map { .of(bank: $1.bank, UInt64($0), .reserved, atMs: time) })
            let requests = sample.takeRequests()
            let ends = requests.map { request in
                let (bank, outcome, ms) = responses[Int(request.payment.id.sequence)]
                return PaymentNotification.of(bank: bank, 0, outcome, atMs: time + ms).decision
            }
            sample.resolve(requests, ends, now: WallTime(1_000 * time))
            return sample.banks([ParticipantID(19): "Corner Bank"], isReadOnly: true).words
        }
        let first = poll(
            atMs: 0,
            [
                (17, .accepted, 40), (17, .accountBlocked, 60), (17, .accepted, 600), (18, .accepted, 700),
                (19, .debtorTimeout, 1_000),
            ])
        let rows = "Corner Bank 19 ✕ offline – 18 ? slow 700 ms 17 ✓ online 60 ms"
        #expect(first.hasSuffix("\(rows) 3 banks in the sample: 1 offline, 1 slow."))
        let back = poll(atMs: 5_000, Array(repeating: (19, .accepted, 50), count: 4))
        #expect(back.contains("Corner Bank 19 ✓ online 50 ms"))
        #expect(poll(atMs: 40_000, []) == "No payment has needed authorisation.")
    }

    @Test func fewRequestsAreQueried() {
        var sample = PaymentSample()
        sample.add((0..<10_000).map { .of(bank: UInt32($0 % 1_000 + 17), $0, .reserved) })
        #expect(sample.takeRequests().count == 200 && sample.takeRequests().isEmpty)
    }
}
