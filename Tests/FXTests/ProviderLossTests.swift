import SuanpanClearingModel
import SuanpanClientCore
import SuanpanFX
import SuanpanGatewayStore
import SuanpanWire
import Testing

/// What the provider does when a shard has lost a leg. The wallet pays EUR 10.00 for CNY 77.50.
struct ProviderLossTests {
    private let world: ProviderWorld
    private let source, destination: Instruction
    private let slots = SlotMap(shardCount: 2)

    init() throws {
        world = try ProviderWorld()
        // The legs are in different shards.
        let (wallet, slots, day) = (ProviderWorld.wallet, slots, world.today)
        let id = TransactionID(debtor: wallet, instructing: wallet, day: day, sequence: 1)
        source = try world.order(7_750, id: id)
        destination = try #require(source.destinationLeg(in: 156))
        try #require(slots.route(id) != slots.route(destination.id))
        try world.run()
    }

    private var exchange: Exchange { get throws { try #require(try world.file.exchange(source.id)) } }

    /// Returns the provider's next records.
    private func lose(_ legs: Instruction..., after time: WallTime = .zero) throws -> [Instruction] {
        let forks = legs.map { Fork(of: slots.route($0.id), in: EpochID(Epoch(1), random: 1), time: time, next: .zero) }
        try world.book.forget(exchange, after: forks, in: slots)
        return try world.book.takeSteps().map(\.record)
    }

    private func see(_ record: Instruction, _ outcome: Outcome) throws -> [Instruction] {
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: .zero, index: .zero, shard: slots.route(record.id),
            ledgerTime: world.now)
        try world.book.receive(PaymentNotification(decision, record))
        return try world.book.takeSteps().map(\.record)
    }

    @Test func aLostDestinationLegIsSentAgainUnderItsID() throws {
        #expect(try lose(destination) == [destination] && exchange.state == .owed)
        #expect(try see(destination, .reserved) == [destination.accepting])
        #expect(try see(destination.accepting, .accepted) == [] && exchange.state == .done)
    }

    @Test func aLostSourceLegIsListedUntilItComesAgain() throws {
        #expect(try lose(source) == [] && exchange.state == .unpaid && exchange.since != nil)
        #expect(try see(source, .reserved) == [source.accepting])
        #expect(try see(source.accepting, .accepted) == [] && exchange.state == .done)
    }

    @Test func nothingIsSentIfBothLegsAreLostOrNone() throws {
        let end = WallTime(world.now.rawValue + 1_000_000)
        #expect(try lose(source, destination, after: end) == [] && exchange.state == .done)
        #expect(try lose(source, destination) == [] && exchange.state == .failed)
    }

    @Test(arguments: [false, true])
    func anExchangeWithRefundsWaitsForAnOperator(losesRefund: Bool) throws {
        world.refund(775, of: source)
        try world.run()
        let refunds = try world.file.refunds(since: world.today)
        #expect(Set(refunds.map(\.original)) == [source.id, destination.id])
        if losesRefund { try world.book.noteLostRefund(of: destination.id) } else { _ = try lose(destination) }
        #expect(try see(destination, .reserved) == [] && exchange.blocker == .lost && exchange.state.needsAttention)
    }
}
