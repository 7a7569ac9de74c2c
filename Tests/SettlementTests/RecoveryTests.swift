import SuanpanClearingModel
import SuanpanSettlement
import SuanpanWire
import Testing

/// Failed purchases that were paid after all.
struct RecoveryTests {
    private static func id(_ bank: UInt32, _ sequence: UInt64) -> TransactionID {
        TransactionID(
            debtor: ParticipantID(bank), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: sequence)
    }

    private static func failure(_ id: TransactionID, _ reason: Outcome) -> FeedLine {
        feedLine(id, 5_200, to: ParticipantID(2), reason)
    }

    private static func note(_ failed: TransactionID, _ next: TransactionID) -> FeedLine {
        var line = feedLine(failed.note, 0, to: .none, .noted, kind: .note)
        line.payment = .note(failed, resumedBy: next)
        return line
    }

    @Test func aPurchaseCountsForItsFirstFailure() {
        let ids = (1...9).map { Self.id($0 < 5 ? 17 : 18, $0) }
        var recoveries = Recoveries()
        // The shard of bank 18 notifies first.
        recoveries.receive([
            Self.failure(ids[4], .accountBlocked), Self.note(ids[4], ids[5]), Self.failure(ids[6], .accountBlocked),
            feedLine(ids[5], 5_200, to: ParticipantID(2)), Self.failure(ids[7], .debitDeclined),
        ])
        // Payment 0 fails, then 4, and then 5 is accepted. Payment 1 is resumed by 8, and nobody has sent 8.
        recoveries.receive([
            Self.failure(ids[0], .accountInsufficientFunds), Self.note(ids[0], ids[4]),
            Self.failure(ids[1], .accountInsufficientFunds), Self.note(ids[1], ids[8]),
            Self.failure(ids[2], .accountInsufficientFunds),
        ])
        #expect(recoveries.lastPayments == [ids[5], ids[8]])
        let rows = recoveries.rows(accepted: [ids[5]])
        #expect(rows.map(\.bank.rawValue) == [17, 18])
        #expect(rows.map(\.reason) == [.accountInsufficientFunds, .accountBlocked])
        #expect(rows.map { [$0.failed, $0.resumed, $0.recovered] } == [[3, 2, 1], [1, 0, 0]])
    }

    /// The money of an FX provider or of a shop may not be enough. Nobody has bought anything from them then.
    @Test func deliveriesAndRefundsAreNoPurchases() throws {
        let order = ExchangeOrder(amount: 1_000, payee: ParticipantID(33), provider: ParticipantID(31))
        let sourceLeg = Instruction.sourceLeg(
            Self.id(17, 1), paying: 7_750, currency: 156, to: ParticipantID(32), for: order, timeout: .tenths(100))
        let payment = try #require(sourceLeg.destinationLeg(in: 978))
        var destinationLeg = Self.failure(payment.id, .insufficientFunds)
        destinationLeg.payment = payment
        var recoveries = Recoveries()
        recoveries.receive([
            Self.failure(sourceLeg.id, .creditorTimeout), destinationLeg,
            feedLine(Self.id(2, 2), 5_200, to: ParticipantID(17), .insufficientFunds, kind: .refund),
        ])
        #expect(recoveries.rows(accepted: []).map(\.reason) == [.creditorTimeout])
    }

    /// Nobody is kept from writing such notes.
    @Test func notesInACircleEnd() {
        let ids = (1...3).map { Self.id(17, $0) }
        var recoveries = Recoveries()
        recoveries.receive([
            Self.failure(ids[0], .accountBlocked), Self.note(ids[0], ids[1]), Self.note(ids[1], ids[2]),
            Self.note(ids[2], ids[1]),
        ])
        let rows = recoveries.rows(accepted: [])
        #expect(rows.map { [$0.failed, $0.resumed, $0.recovered] } == [[1, 1, 0]])
    }
}
