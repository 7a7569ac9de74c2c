import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanSimulation
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The checker, given windows and of their settlement")
struct WindowViolationTests {
    private func row(
        _ participant: ParticipantID, _ debits: UInt128, _ credits: UInt128, due: UInt128 = 0
    ) -> SettlementRow {
        SettlementRow(participant: participant, currency: 156, debits: debits, credits: credits, due: due)
    }

    /// Shows a replica that has closed window 1 with this report of shard 1. The one of shard 2 is empty.
    private func close(_ history: ForgedHistory, _ machine: EngineCluster.Machine, _ rows: [SettlementRow]) {
        history.show(machine, restarted: true) { $0.reports = [ShardID(1): rows, ShardID(2): []] }
    }

    @Test("finds another report of the same window, and one that a client received before the window was closed")
    func equalReports() throws {
        let history = try ForgedHistory()
        let (first, second) = (history.payments.participants[0], history.payments.participants[1])
        close(history, history.leader, [row(first, 60, 0), row(second, 0, 60)])
        #expect(history.checker.violation == nil, "\(history.checker.violation!)")
        close(history, history.follower, [row(first, 60, 1), row(second, 0, 59)])
        history.expect("EqualReports", "a replica before it had 2")

        let observed = try ForgedHistory()
        let reply = ReportReply(.found, shard: observed.shard, windows: .first, closed: WindowID(1))
        observed.checker.observed(reply, to: ReportRequest(shard: observed.shard, window: WindowID(1)))
        observed.expect("EqualReports", "no replica has closed the window")
    }

    @Test("finds net positions that do not sum to 0, and reports that lack a payment")
    func sums() throws {
        let unbalanced = try ForgedHistory()
        let participant = unbalanced.payments.participants[0]
        close(unbalanced, unbalanced.leader, [row(participant, 60, 55)])
        unbalanced.expect("NetPositions", "they sum to -5")

        // Twelve payments of 5 were accepted.
        let incomplete = try ForgedHistory()
        close(incomplete, incomplete.leader, [row(participant, 55, 55)])
        incomplete.expect("ClosedWindows", "payments of 60 were accepted")
    }

    @Test("finds a participant that may owe nothing, and lacks money")
    func prefundedOnly() throws {
        let poor = ParticipantID(50)
        func history() throws -> ForgedHistory {
            let history = try ForgedHistory()
            history.payments.scenario.change([.participant(bank(poor.rawValue, netDebitCap: 0))])
            history.payments.cluster.run(milliseconds: 500)
            return history
        }
        let due = try history()
        close(due, due.leader, [row(poor, 60, 60, due: 1)])
        due.expect("PrefundedOnly", "lacks 1 for window 1")

        let overdrawn = try history()
        overdrawn.show(overdrawn.leader, restarted: true) { $0.overdraft = 1 }
        for _ in 0..<3 { overdrawn.checker.interval() }
        overdrawn.expect("PrefundedOnly", "has -1 available")
    }

    @Test("finds a window that is settled twice, too early, or without the central bank")
    func settledOnce() throws {
        let twice = try ForgedHistory()
        for digest in [5, 5, 6] as [UInt64] { twice.checker.settles(WindowID(1), digest: digest) }
        twice.expect("SettledOnce", "was handed in with 5")

        let early = try ForgedHistory()
        early.checker.settles(WindowID(2), digest: 5)
        early.expect("SettledOnce", "after window 0")

        let alone = try ForgedHistory()
        let windows = WindowState(open: WindowID(3), settled: WindowID(1))
        alone.checker.observed(WindowReply(.done, windows: windows, digest: 5, scheduleSeconds: 0, cutOffAt: .zero))
        alone.expect("SettledOnce", "the central bank has 0")
    }

    @Test("finds money that only the central bank has, unless an order is under way")
    func moneyAtCentralBank() throws {
        let history = try ForgedHistory()
        let owner = history.payments.participants[0]
        history.checker.account(of: [owner], has: 0, underWay: 0, settled: .zero)
        history.checker.account(of: [owner], has: 7, underWay: -7, settled: .zero)
        #expect(history.checker.violation == nil, "\(history.checker.violation!)")
        history.checker.account(of: [owner], has: 7, underWay: 0, settled: .zero)
        history.expect("MoneyAtCentralBank", "by the ledger it must be 0")
    }

    @Test("finds nothing in windows that close and are settled")
    func goodHistory() throws {
        let payments = try CheckedPayments(shards: 3)
        let (checker, scenario) = (payments.checker, payments.scenario)
        var money = [Int128](repeating: 0, count: payments.participants.count)
        for window in (UInt32(1)...4).map({ WindowID($0) }) {
            for number in UInt64(1)...12 {
                let sequence = UInt64(window.rawValue) * 100 + number
                payments.decide(payments.payment(sequence, from: Int(number % 4), to: Int(4 + number % 8)))
            }
            checker.observed(try #require(scenario.perform(.cutOff(window.next))))
            payments.cluster.run(milliseconds: 500)
            var hashes = WireWriter()
            for shard in (UInt16(1)...3).map({ ShardID($0) }) {
                let report = try #require(scenario.report(of: shard, window))
                #expect(report.result == .found)
                checker.observed(report, to: ReportRequest(shard: shard, window: window))
                for row in report.rows { money[Int(row.participant.rawValue) - 1] += row.net + Int128(row.due) }
                hashes.u64(report.hash)
            }
            let key = SipHash(cluster: payments.cluster.topology.cluster)
            let digest = hashes.bytes.withUnsafeBytes { key.hash($0) }
            checker.settles(window, digest: digest)
            checker.observed(try #require(scenario.perform(.settled(window, digest: digest))))
            for (owner, balance) in zip(payments.participants, money) {
                checker.account(of: [owner], has: balance, underWay: 0, settled: window)
            }
        }
        payments.cluster.run(milliseconds: 500)
        checker.finished()
        #expect(checker.violation == nil, "\(checker.violation!)")
        let idle = checker.coverage.idle
        let wanted = ["EqualReports", "NetPositions", "ClosedWindows", "SettledOnce", "MoneyAtCentralBank"]
        #expect(wanted.allSatisfy { !idle.contains($0) }, "\(idle)")
    }
}
