import Foundation
import SuanpanClearingModel
import SuanpanFX
import SuanpanSQL
import Testing

/// Unless a test says otherwise, the wallet pays EUR 10.00 for CNY 77.50.
struct ProviderTests {
    private typealias World = ProviderWorld
    private let world: World

    init() throws { world = try World() }

    private func state(_ source: Instruction) throws -> Exchange.State? { try world.file.exchange(source.id)?.state }

    private func paid() throws -> Instruction {
        let source = try world.order(7_750)
        try world.run()
        try #require(try state(source) == .done)
        return source
    }

    /// The provider sends its next records, and they arrive.
    private func step(_ count: Int = 1) throws {
        for _ in 0..<count {
            try world.turn()
            world.deliver()
        }
    }

    private func addRate(_ denominator: UInt64) {
        var rate = world.rates.rates[0]
        (rate.validFrom, rate.denominator) = (world.now, denominator)
        world.rates = RateTable(world.rates.rates + [rate])
    }

    @Test func thePayerPaysWhenTheMoneyForThePayeeIsReserved() throws {
        let source = try paid()
        let destination = try #require(source.destinationLeg(in: 156))
        #expect(world.sent == [destination, source.accepting, destination.accepting])
        #expect(destination.timeout > source.timeout && destination.accepting.sourceLegID == source.id)
    }

    @Test func onlyAQuoteIsTaken() throws {
        func outcome(_ amount: UInt64, price: UInt64) throws -> Outcome? {
            let source = try world.order(amount, price: price)
            try world.run()
            return world.outcome(of: source.id)
        }
        #expect(try [999, 1_001].map { try outcome(7_750, price: $0) } == [.agreementMissing, .agreementMissing])
        #expect(try outcome(7_750_000, price: 1_000_000) == .accountLimitExceeded)
        #expect(world.sent.allSatisfy { $0.act == .reject })
        addRate(800)
        world.pass(599)
        #expect(try outcome(7_750, price: 1_000) == .accepted)
        world.pass(2)
        #expect(try outcome(7_750, price: 1_000) == .agreementExpired)
        world.rates = RateTable()
        #expect(try outcome(7_750, price: 1_000) == .agreementMissing)
    }

    @Test func aVerdictOutlivesItsRates() throws {
        let source = try world.order(7_750)
        try world.turn()
        (world.underWay, world.rates) = ([], RateTable())
        try world.restart()
        world.pass(1)
        try world.run()
        #expect(try state(source) == .done && world.kept(source) == 7_750)
    }

    @Test func aWrongPriceThatSomebodyElseApprovesBuysNothing() throws {
        let source = try world.order(775_000, price: 1)
        world.decide(source.accepting)
        try world.run()
        #expect(try state(source) == .owed && world.kept(source) == 0)
        try world.run(days: 5)
        try world.book.repay(source.id, on: world.today)
        try world.run()
        #expect(try state(source) == .failed && world.repaid(source) == 1)
    }

    /// After a timeout, the provider would count as offline.
    @Test func everyRequestGetsAResponseInTime() throws {
        var stranger = Instruction(
            id: world.newID(of: World.wallet), kind: .payout, amount: 1, currency: 978, creditor: World.receiver)
        stranger.requestAuthorisation(by: .creditor)
        world.decide(stranger)
        try world.run()
        // The shard of the destination leg has no leader.
        let source = try world.order(7_750)
        for _ in 0..<10 {
            try world.turn()
            world.underWay.removeAll { $0.record.sourceLegID != nil }
            world.deliver()
            world.pass(1)
        }
        #expect([stranger, source].map { world.outcome(of: $0.id) } == [.debitDeclined, .debitDeclined])
    }

    @Test func twoExchangesWithOneDestinationLegPayOnce() throws {
        // A payer can invert the multiplication that mixes the id.
        let factor: UInt64 = 0x9E37_79B9_7F4A_7C15
        let inverse = (0..<6).reduce(factor) { x, _ in x &* (2 &- factor &* x) }
        func twin(of id: TransactionID) -> TransactionID {
            let mixed = (((id.parties &* factor) ^ id.dayAndSequence) &* factor) ^ 1 << 16
            let word = (mixed &* inverse) ^ (id.parties &* factor)
            return TransactionID(debtor: World.wallet, instructing: World.wallet, dayAndSequence: word)
        }
        let ids = (0..<128 as Range<UInt64>).map {
            TransactionID(debtor: World.wallet, instructing: World.wallet, day: world.today, sequence: $0 << 40)
        }
        let chosen = try #require(ids.first { !twin(of: $0).isNote })
        let first = try world.order(7_750, id: chosen)
        try world.run()
        let id = twin(of: first.id)
        let second = try world.order(15_500, id: id)
        try world.run()
        #expect(world.outcome(of: second.id) == .debitDeclined && world.kept(first) == 7_750)
    }

    @Test func aFailedDeliveryIsRefunded() throws {
        let source = try world.order(7_750)
        try step(2)
        world.pass(80)
        try world.run()
        #expect(try state(source) == .failed && world.repaid(source) == 1_000 && world.kept(source) == 0)
    }

    @Test func refundsComeWhenTheClusterHasForgottenThePayment() throws {
        let source = try paid()
        try world.run(days: 29)
        try #require(world.ledger.isExpired(source.id.day))
        world.refund(2_000, of: source)
        try world.run()
        #expect(world.repaid(source) == 258 && world.sent.last?.kind == .refund)
        // The provider reads this one when both its day and the time for refunds are over.
        world.refund(5_750, of: source)
        try world.run(days: 1)
        #expect(try world.repaid(source) == 1_000 && world.sent.last?.kind == .payout && state(source) == .failed)
        try world.run(days: 6)
        #expect(try state(source) == nil)
        try world.run(days: 31)
        #expect(try world.file.refund(of: source, after: 0) == nil)
    }

    @Test func anExchangeWithoutPaymentIsKeptForThreeDays() throws {
        let (source, declined) = (try paid(), try world.order(7_750, price: 1))
        try world.run()
        try world.run(days: 3)
        #expect(try state(declined) == .failed)
        try world.run(days: 1)
        #expect(try state(declined) == nil && state(source) == .done)
    }

    @Test func aRefundCostsNoMoreAfterManyOthers() throws {
        let source = try paid()
        for _ in 0..<200 { world.refund(31, of: source) }
        try world.run()
        #expect(world.repaid(source) == 800 && world.store.refundsRead < 10 * 200)
    }

    @Test func aSuspendedPayerGetsItsRefundsLater() throws {
        let source = try paid()
        world.set(World.wallet, .suspended)
        for amount: UInt64 in [775, 1_550] { world.refund(amount, of: source) }
        for _ in 0..<360 {
            try world.run()
            world.pass(10)
        }
        #expect((30..<80).contains(world.sent.count), "about one try a minute")
        try world.run(days: 40)
        #expect(try world.file.exchange(source.id)?.debt?.amount == 300)
        #expect(try [978, 156].map(world.file.owed) == [300, 0])
        let since = try world.file.unresolvedSince()
        #expect(try since != nil && since == world.file.exchange(source.id)?.since)
        world.set(World.wallet, .active)
        try world.run(days: 1)
        #expect(try world.repaid(source) == 300 && state(source) == nil)
        #expect(try world.file.owed(in: 978) == 0 && world.file.unresolvedSince() == nil)
    }

    /// After 30 days the provider sends a payout in place of the refund.
    @Test(arguments: [1, 40])
    func theRefundOfABlockedPayerStaysInTheProvidersBooks(days: Int) throws {
        let source = try paid()
        world.blockPayer(.receiving)
        world.refund(775, of: source)
        try world.run(days: days)
        let exchange = try #require(try world.file.exchange(source.id))
        #expect(exchange.state == .owed && exchange.debt?.amount == 100 && exchange.rejection == .blockedByAuthority)
        #expect(try world.repaid(source) == 0 && world.file.owed(in: 978) == 100)
        world.blockPayer(.lifted)
        try world.run(days: 1)
        #expect(try world.repaid(source) == 100 && world.file.owed(in: 978) == 0)
    }

    /// The provider is killed when it sends a refund, and stays away for days.
    @Test(arguments: [false, true])
    func afterExpiredAnOperatorDecides(hasArrived: Bool) throws {
        let source = try paid()
        world.refund(775, of: source)
        try world.turn()
        #expect(throws: ExchangeBook.Refusal.self) { try world.book.close(source.id) }
        if hasArrived { world.deliver() }
        (world.underWay, world.replies) = ([], [])
        for _ in 0..<5 { world.pass(86_400) }
        try world.run(days: 10)
        let exchange = try #require(try world.file.exchange(source.id))
        #expect(exchange.blocker == .expired && exchange.debt?.amount == 100 && exchange.since != nil)
        #expect(Set(world.sent.filter { $0.kind == .refund }).count == 1)
        world.refund(1_550, of: source)
        if hasArrived { try world.book.close(source.id) } else { try world.book.repay(source.id, on: world.today) }
        try world.run()
        #expect(try world.repaid(source) == 300 && state(source) == .done)
    }

    @Test func aDebtOutlivesTheTimeForRefunds() throws {
        let source = try world.order(7_750)
        try step(2)
        try world.turn()
        world.underWay = []
        for _ in 0..<5 { world.pass(86_400) }
        try world.run(days: 40)
        #expect(try world.file.exchange(source.id)?.debt?.amount == 1_000 && world.repaid(source) == 0)
        try world.book.repay(source.id, on: world.today)
        try world.run()
        #expect(world.repaid(source) == 1_000)
    }

    @Test func aNewFileReadsARefundBeforeItsPayment() throws {
        let source = try paid()
        for amount: UInt64 in [775, 1_550] { world.refund(amount, of: source) }
        try step()
        try world.restart(from: Data())
        try world.turn(lines: { $0 == World.acquirer ? .max : 0 })
        #expect(try world.file.count(.inDoubt) == 1)
        // It has not read its own first refund yet.
        try world.turn(lines: { $0 == World.receiver ? 0 : .max })
        try world.run()
        #expect(try world.repaid(source) == 300 && world.file.count(.inDoubt) == 0)
    }

    @Test func whatTheProviderCannotKnowStaysUntilItIsClosed() throws {
        let source = try paid()
        try world.run(days: 5)
        try world.restart(from: Data())
        try world.book.noteGap(of: World.payer, on: world.today)
        world.refund(775, of: source)
        try world.run(days: 40)
        var entries: [Exchange] = []
        try world.file.scan(.inDoubt) {
            entries.append($0)
            return true
        }
        #expect(entries.map(\.blocker) == [.unknownPayment, .missedEvents])
        for entry in entries { try world.book.close(entry.id) }
        #expect(try world.file.count(.inDoubt) == 0 && world.repaid(source) == 0)
    }

    @Test func onlyThePayeesRefundsCount() throws {
        let source = try paid()
        world.set(ParticipantID(7), .active)
        let refund = Instruction.refund(
            7_750, of: source.destinationLeg(in: 156)!, id: world.newID(of: ParticipantID(7)))
        world.decide(refund)
        try world.run()
        #expect(try world.outcome(of: refund.id) == .accepted && state(source) == .done && world.repaid(source) == 0)
    }

    @Test func aRefundByHandCounts() throws {
        let source = try paid()
        world.decide(.refund(400, of: source, id: world.newID(of: World.receiver)))
        try world.run()
        #expect(
            try world.file.exchange(source.id)?.debt.map { "\($0)" } == "participant 3 owes EUR 4.00 to participant 4")
        world.refund(3_875, of: source)
        try world.run()
        #expect(try world.repaid(source) == 500 && state(source) == .done)
    }

    @Test func oneProviderRunsAndNoneMakesItsFile() throws {
        var first = try ExchangeFile.acquire(world.path)
        #expect(try first != nil && ExchangeFile.acquire(world.path) == nil)
        first = nil
        #expect(try ExchangeFile.acquire(world.path) != nil)
        try FileManager.default.removeItem(atPath: world.path)
        #expect(throws: StoreError.self) { try world.turn() }
        #expect(throws: StoreError.self) { try ExchangeFile.acquire(world.path) }
    }
}
