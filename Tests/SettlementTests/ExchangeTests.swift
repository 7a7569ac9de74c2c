import ClearingModel
import Participants
import Settlement
import Testing
import Wire

/// The notifications of FX providers, and their steps. Provider 31 has euros, and 32 is its participant for yuan.
struct ExchangeTests {
    static let providers = [
        Participant(id: ParticipantID(31), kind: .fxProvider, currency: 978, netDebitCap: 0),
        Participant(id: ParticipantID(32), kind: .fxProvider, currency: 156, netDebitCap: 0),
    ]

    /// Bank 17 pays 620.00 yuan, and 33 gets 80.00 euros. The provider has 10 seconds.
    static func sourceLeg(_ sequence: UInt64 = 1) -> Instruction {
        let payer = ParticipantID(17)
        let id = TransactionID(debtor: payer, instructing: payer, day: BusinessDay(20_780), sequence: sequence)
        let order = ExchangeOrder(amount: 8_000, payee: ParticipantID(33), provider: ParticipantID(31))
        return .sourceLeg(id, paying: 62_000, currency: 156, to: ParticipantID(32), for: order, timeout: .tenths(100))
    }

    private let sourceLeg = ExchangeTests.sourceLeg()
    private let destinationLeg = ExchangeTests.sourceLeg().destinationLeg(in: 978)!

    private func refund(_ amount: UInt64, of payment: Instruction, _ sequence: UInt64 = 1) -> Instruction {
        let id = TransactionID(
            debtor: payment.creditor, instructing: payment.creditor, day: payment.id.day, sequence: sequence)
        return .refund(amount, of: payment, id: id)
    }

    @Test func theSourceLegDefinesTheDestinationLeg() {
        #expect(
            sourceLeg.error == nil && destinationLeg.error == nil
                && destinationLeg.accepting.sourceLegID == sourceLeg.id)
        #expect(destinationLeg.id.debtor == ParticipantID(31) && destinationLeg.creditor == ParticipantID(33))
        #expect(destinationLeg.amount == 8_000 && destinationLeg.currency == 978)
        // The money for the payee must be there until the source leg is paid.
        #expect(destinationLeg.timeoutOrReason > sourceLeg.timeoutOrReason)
        // The highest time-outs also fit.
        var patient = sourceLeg
        patient.timeoutOrReason = Limits.longestTimeout
        #expect(patient.destinationLeg(in: 978)?.timeoutOrReason == Limits.longestTimeout)

        let ids = Set((1...1_000).compactMap { Self.sourceLeg($0).destinationLeg(in: 978)?.id })
        #expect(ids.count == 1_000 && ids.allSatisfy { !$0.isNote })
        var other = destinationLeg
        other.id.dayAndSequence += 1 << 16
        #expect(other.sourceLegID == nil && sourceLeg.sourceLegID == nil && destinationLeg.order == nil)
        var withoutAuthorisation = sourceLeg
        withoutAuthorisation.requestAuthorisation(by: .nobody)
        #expect(withoutAuthorisation.order == nil)
    }

    @Test func thePayerPaysWhenTheMoneyForThePayeeIsReserved() {
        let provider = Provider()
        provider.receive(sourceLeg, .reserved)
        #expect(provider.states == [.reserved] && provider.steps(at: 1) == [.send(destinationLeg)])
        // The record may get lost, so it comes again.
        #expect(provider.steps(at: 1) == [])
        #expect(provider.steps(at: 2) == [.send(destinationLeg)])
        provider.receive(destinationLeg, .reserved, at: 2)
        #expect(provider.states == [.reserved] && provider.steps(at: 2) == [.send(sourceLeg.accepting)])
        provider.receive(sourceLeg.accepting, .accepted, at: 3)
        #expect(provider.states == [.owed] && provider.steps(at: 3) == [.send(destinationLeg.accepting)])
        provider.receive(destinationLeg.accepting, .accepted, at: 3)
        #expect(provider.states == [.done] && provider.debt == nil && provider.steps(at: 60) == [])
    }

    @Test(arguments: [Outcome.creditorSuspended, .insufficientFunds, .voided, .dayClosed])
    func thePayeeCanGetNothing(outcome: Outcome) {
        let provider = Provider()
        provider.receive(sourceLeg, .reserved)
        provider.receive(destinationLeg, outcome)
        #expect(provider.steps(at: 1) == [.send(sourceLeg.rejecting(.debitDeclined))])
        provider.receive(sourceLeg.rejecting(.debitDeclined), .debitDeclined)
        #expect(provider.states == [.failed] && provider.steps(at: 60) == [])
    }

    /// The shard of the payee's money has no leader.
    @Test func nothingCanBeReserved() {
        let provider = Provider()
        provider.receive(sourceLeg, .reserved)
        #expect(provider.steps(at: 8) == [.send(destinationLeg)])
        provider.receive(destinationLeg, .dayNotOpen, at: 8)
        #expect(provider.steps(at: 9) == [.send(sourceLeg.rejecting(.debitDeclined))])
    }

    /// No subscription notifies a provider of this. But after a restart, it is not notified of the source leg.
    @Test func thePayerCancelsTheSourceLeg() {
        let (notified, restarted) = (Provider(), Provider())
        let no = ExchangeBook.Step.send(destinationLeg.rejecting(.debitDeclined))
        for provider in [notified, restarted] { provider.receive(destinationLeg, .reserved) }
        notified.receive(sourceLeg.accepting, .voided)
        #expect(notified.steps(at: 1) == [no])
        #expect(restarted.steps(at: 62) == [] && restarted.steps(at: 63) == [no])
    }

    @Test func theProviderRefundsTheSourceLeg() {
        let provider = Provider()
        provider.receive(sourceLeg.accepting, .accepted)
        provider.receive(destinationLeg.expiring, .debtorTimeout, at: 70)
        #expect(provider.debt == "participant 32 owes CNY 620.00 to participant 17")
        #expect(provider.states == [.owed] && provider.steps(at: 71) == [.refund(62_000, of: sourceLeg.accepting)])
        provider.receive(refund(62_000, of: sourceLeg), .accepted, at: 71)
        #expect(provider.states == [.failed] && provider.debt == nil && provider.steps(at: 90) == [])
    }

    /// For example, the payer is suspended. Then the provider tries it about once a minute.
    @Test func aRefundThatIsNotPossible() {
        let provider = Provider()
        provider.receive(sourceLeg.accepting, .accepted)
        provider.receive(destinationLeg.expiring, .debtorTimeout, at: 10)
        let tries = (10..<3_610).filter { !provider.steps(at: $0).isEmpty }
        #expect(tries.prefix(4) == [10, 11, 13, 17] && tries.count < 70)
    }

    /// After a restart, only the shard of the source leg still keeps the business day. The payee may have its money.
    @Test func theDestinationLegHasExpired() {
        let provider = Provider()
        provider.receive(sourceLeg.accepting, .accepted)
        #expect(provider.steps(at: 1) == [.send(destinationLeg)])
        provider.markExpired(destinationLeg)
        #expect(provider.steps(at: 3_600) == [])
    }

    @Test func thePayeeGivesEverythingBack() {
        let provider = Provider()
        // After a restart, one shard may report the refund before another one reports the payment.
        provider.receive(refund(8_000, of: destinationLeg), .accepted)
        provider.receive(destinationLeg.accepting, .accepted)
        provider.receive(sourceLeg.accepting, .accepted)
        #expect(provider.states == [.owed] && provider.steps(at: 1) == [.refund(62_000, of: sourceLeg.accepting)])
        // The reply and the subscription report the same refund.
        for _ in 0..<2 { provider.receive(refund(62_000, of: sourceLeg), .accepted) }
        #expect(provider.states == [.failed] && provider.steps(at: 60) == [])
    }

    /// Somebody decides what becomes of the rest, and not the program.
    @Test func thePayeeGivesAPartBack() {
        let provider = Provider()
        provider.receive(sourceLeg.accepting, .accepted)
        provider.receive(destinationLeg.accepting, .accepted)
        provider.receive(refund(2_000, of: destinationLeg), .accepted)
        #expect(provider.debt == "participant 32 owes CNY 155.00 to participant 17")
        #expect(provider.states == [.owed] && provider.steps(at: 1) == [])
        provider.receive(refund(15_500, of: sourceLeg), .accepted)
        #expect(provider.states == [.done] && provider.debt == nil)
        provider.receive(refund(46_500, of: sourceLeg, 2), .accepted)
        #expect(provider.debt == "participant 17 owes CNY 465.00 to participant 32")
        #expect(provider.states == [.unpaid] && provider.steps(at: 1) == [])
    }

    /// After a restart, the shards notify in any order. The refund of the source leg does not count for the payee's
    /// money.
    @Test func aRefundIsToldBeforeItsPayment() {
        let provider = Provider()
        provider.receive(refund(2_000, of: destinationLeg), .accepted)
        provider.receive(destinationLeg.accepting, .accepted)
        provider.receive(refund(15_500, of: sourceLeg), .accepted)
        provider.receive(sourceLeg.accepting, .accepted)
        #expect(provider.states == [.done] && provider.debt == nil && provider.steps(at: 1) == [])
    }

    /// Somebody sends money to the provider and calls it a refund. The payee still has its money.
    @Test func somebodyElseRefunds() {
        let provider = Provider()
        provider.receive(sourceLeg.accepting, .accepted)
        provider.receive(destinationLeg.accepting, .accepted)
        var other = refund(8_000, of: destinationLeg)
        other.id.debtor = ParticipantID(34)
        other.id.instructing = ParticipantID(34)
        provider.receive(other, .accepted)
        #expect(provider.states == [.done] && provider.debt == nil && provider.steps(at: 1) == [])
    }

    /// A payment that orders nothing, and an order from somebody else.
    @Test func otherAuthorisationRequestsAreDeclined() {
        var (stranger, other) = (sourceLeg, Self.sourceLeg(2))
        stranger.reference = 0
        other.merchant = 41 << 32 | 33
        let provider = Provider()
        for request in [stranger, other] { provider.receive(request, .reserved) }
        let refusals = [stranger, other].map { ExchangeBook.Step.send($0.rejecting(.debitDeclined)) }
        #expect(provider.steps(at: 1) == refusals && provider.states == [])
    }
}

/// The book of both participants. Times are in seconds.
private final class Provider {
    private var book = ExchangeBook(providers: ExchangeTests.providers)

    var states: [Exchange.State] { book.exchanges.map(\.state) }
    var debt: String? { book.exchanges.first?.debt.map { "\($0)" } }

    func receive(_ record: Instruction, _ outcome: Outcome, at seconds: UInt64 = 0) {
        book.receive([FeedLine(record, outcome, at: seconds)])
    }

    func markExpired(_ record: Instruction) { book.markExpired(record) }

    func steps(at seconds: UInt64) -> [ExchangeBook.Step] {
        book.takeSteps(at: WallTime(milliseconds: seconds * 1_000))
    }
}

extension FeedLine {
    /// - Parameter seconds: when it was decided.
    init(_ record: Instruction, _ outcome: Outcome, at seconds: UInt64) {
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: WindowID(1), index: LogIndex(1), shard: ShardID(1),
            ledgerTime: WallTime(milliseconds: seconds * 1_000))
        self.init(decision, record)
    }
}
