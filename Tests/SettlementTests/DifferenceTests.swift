import SuanpanClearingModel
import SuanpanClientCore
import SuanpanISO20022
import SuanpanSettlement
import SuanpanToolTestKit
import SuanpanWire
import Testing

/// Settlement after a loss.
final class DifferenceTests {
    private static let agent = ParticipantID(30)
    private static let day = BusinessDay(20_780)

    private var agent = SettlementAgent(cluster: testCluster, shards: 1, slots: SlotMap(shardCount: 1))
    private var bank = CentralBank()

    @Test func theBooksAgreeAfterRandomLosses() throws {
        var (corrections, returnedDues, differences) = (0, 0, 0)
        for seed in UInt64(1)...150 {
            var network = LossyNetwork(seed: seed)
            do {
                for _ in 0..<250 { try network.step() }
                try network.finish()
            } catch {
                Issue.record("seed \(seed): \(error)")
            }
            let booked = network.bank.bookings.compactMap(\.difference)
            corrections += network.bank.transfers.count(where: \.isCorrection)
            returnedDues += booked.count { $0.positions.contains { $0.due < 0 } }
            differences += booked.count { !$0.positions.isEmpty }
        }
        #expect(corrections > 20 && returnedDues > 0 && differences > 100)
    }

    private func windows(open: UInt32, settled: UInt32 = 0, _ result: WindowReply.Result = .done) -> WindowReply {
        let state = WindowState(open: WindowID(open), settled: WindowID(settled))
        var reply = WindowReply(result, windows: state, digest: 0, scheduleSeconds: 0, cutOffAt: .zero)
        reply.epoch = Epoch(1)
        return reply
    }

    /// Of a shard that has begun epoch 1 in window 1.
    private func sums(_ rows: [SettlementRow] = [], through window: UInt32 = 0) -> ReportReply {
        var reply = report(1, rows, window: window)
        (reply.epoch, reply.epochWindow) = (Epoch(1), WindowID(1))
        return reply
    }

    private func visit() throws -> SettlementAgent.Progress {
        try agent.visit(&bank, as: Self.agent, on: Self.day, at: .zero)
    }

    private func begin(open: UInt32) throws {
        _ = try agent.received(windows(open: open))
        _ = try agent.received(sums())
        _ = try visit()
        if case .reopen = agent.step { _ = agent.received(OperateReply(.done)) }
    }

    /// The ledger has lost window 1, except for the payment of 100. The directory had not heard of the default.
    @Test func aDifferenceIsBookedOnlyAsItWasShown() throws {
        bank.behaviour.short = [104]
        _ = try bank.settle(try sample(window: 1), at: .zero)
        try begin(open: 1)
        _ = try visit()
        for open in UInt32(2)...3 {
            #expect(agent.step == .windows(.cutOffDifference(WindowID(open))))
            _ = try agent.received(windows(open: open))
        }
        _ = try agent.received(
            sums([row(9, credits: 100), row(104, due: 100), row(1_048_680, debits: 100)], through: 2))
        agent.confirmed = try sample(window: 1).digestText
        guard case .unconfirmed(let shown) = try visit() else { throw CancellationError() }
        let (nine, debtor) = (ParticipantID(9), ParticipantID(104))
        #expect(
            shown.csv.hasSuffix("\n2,9,156,-5200,0,\(shown.digestText)\n2,104,156,5200,-5200,\(shown.digestText)\n"))
        let messages = try shown.messages(
            agent: Self.agent, time: .zero, (testCluster, ClearingCalendar()), AgentDirectory([]))
        #expect(messages.count == 1 && messages[0].text.contains("<CtrlSum>104.00<"))

        agent.confirmed = shown.digestText
        _ = try agent.received(windows(open: 3))
        _ = try visit()
        guard case .book(let settlement) = agent.step else { throw CancellationError() }
        let booking = try bank.settle(settlement, at: .zero)
        #expect(booking.difference == shown && booking.inDefault == [104])
        #expect(try bank.settle(settlement, at: WallTime(9)) == booking)
        #expect(bank.balance(of: nine) == 100 && bank.balance(of: debtor) == 0 && !bank.awaitsDifference)
    }

    @Test func aTransferThatTheLedgerRefusesHoldsUpTheDifference() throws {
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        let deposit = try bank.open(500, of: owner, by: Self.agent, isWithdrawal: false, on: Self.day, at: .zero)
        try bank.end(deposit.number, isAccepted: true)
        try begin(open: 2)
        var position = PositionReply.blank
        position.participant = owner.id
        let unknown = RecordResult.decided(feedLine(.none, 1, to: .none, .debtorUnknown).decision)
        for round in 1...3 {
            guard case .submit(let records) = agent.step else { throw CancellationError() }
            #expect(records.map(\.amount) == [500])
            agent.received(unknown, of: records[0].id)
            _ = agent.received(position)
            #expect(try visit() == (round == 1 ? .advanced : .waiting(WindowID(1), .transfer(owner.id, unknown))))
            // A missing deposit makes no money, so the shard pays again.
            if case .reopen = agent.step { _ = agent.received(OperateReply(.done)) }
            #expect(agent.unrepaired.isEmpty == (round > 1))
        }
        // Rejected corrections do not pile up, and no money has moved.
        #expect(bank.transfers.count == 2 && bank.balance(of: owner.id) == 500)
    }

    @Test func theCentralBankGoesBackToALedgerThatIsFarBehind() throws {
        for window in UInt32(1)...200 { _ = try bank.settle(try sample(window: window), at: .zero) }
        try begin(open: 2)
        _ = try visit()
        _ = try agent.received(sums(through: 1))
        let empty = try Settlement(WindowID(1), reports: [sums(through: 1)], cluster: testCluster, isCumulative: true)
        let booking = try bank.settle(empty, at: .zero)
        #expect(booking.repeatedIn == Epoch(1) && bank.accounts.allSatisfy { $0.balance == 0 })
        #expect(try bank.settle(empty, at: WallTime(9)) == booking && bank.lastWindow == WindowID(1))
        let next = try Settlement(WindowID(2), reports: [sums(through: 2)], cluster: testCluster)
        #expect(try bank.settle(next, at: .zero).repeatedIn == Epoch(1))
    }

    @Test func aShardThatIsDownHoldsUpNoOtherOne() throws {
        agent = SettlementAgent(cluster: testCluster, shards: 2, slots: SlotMap(shardCount: 2))
        _ = try agent.received(windows(open: 1))
        agent.receivedNothing()
        try begin(open: 1)
        #expect(agent.unrepaired == [ShardID(1)])
    }

    @Test func aDifferenceThatCannotBeCutOff() throws {
        try begin(open: 1)
        _ = try visit()
        #expect(throws: SettlementError.backlog(WindowID(1))) {
            try self.agent.received(self.windows(open: 1, .backlog))
        }
    }

    @Test func theCentralBankNoticesWhatTheClusterLacks() throws {
        for window in UInt32(1)...2 { _ = try bank.settle(try sample(window: window), at: .zero) }
        var old = windows(open: 2, settled: 1)
        old.epoch = .zero
        #expect(
            "\(try #require(throws: CentralBank.Refusal.self) { try self.bank.require(old) })".contains("--copied-back")
        )
        old.windows.open = WindowID(3)
        try bank.require(old)

        bank.record(Epoch(1))
        #expect(throws: CentralBank.Refusal.oldEpoch(.zero, recorded: Epoch(1))) {
            try self.bank.settle(try sample(window: 3), at: .zero)
        }
        let ordinary = try Settlement(WindowID(3), reports: [sums(through: 3)], cluster: testCluster)
        #expect(throws: CentralBank.Refusal.noDifference(Epoch(1))) { try self.bank.settle(ordinary, at: .zero) }
    }

    @Test func theCentralBankRefusesASecondEpochWithOneNumber() throws {
        var (first, second) = (windows(open: 1), windows(open: 1))
        (first.epochRandom, second.epochRandom) = (7, 8)
        try bank.follow(first)
        try bank.require(first)
        #expect(throws: CentralBank.Refusal.repeatedEpoch(Epoch(1))) { try self.bank.follow(second) }
        #expect(throws: CentralBank.Refusal.repeatedEpoch(Epoch(1))) { try self.bank.require(second) }
        second.epoch = Epoch(2)
        try bank.follow(second)
        #expect(bank.epoch == Epoch(2))
    }

    @Test func onlyAWindowBeforeALossNeedNotAddUp() throws {
        func join(_ window: UInt32, isCumulative: Bool = false) throws -> Settlement {
            let reports = [sums([row(9, credits: 50)], through: window)]
            return try Settlement(WindowID(window), reports: reports, cluster: testCluster, isCumulative: isCumulative)
        }
        #expect(try join(1).precedesLoss)
        #expect(throws: SettlementError.self) { try join(2) }
        #expect(throws: SettlementError.self) { try join(1, isCumulative: true) }
    }
}
