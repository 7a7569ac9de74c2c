import SuanpanClearingModel
import Testing

/// What a payer can do after a failure, until when, and with which payment.
struct GuidanceTests {
    private static let day = BusinessDay(20_780)

    private static func id(_ debtor: UInt32, _ sequence: UInt64) -> TransactionID {
        TransactionID(debtor: ParticipantID(debtor), instructing: ParticipantID(7), day: day, sequence: sequence)
    }

    /// Also if the payer can do nothing, somebody else can.
    @Test(arguments: Outcome.allCases)
    func everyRejectionNamesWhoMustAct(outcome: Outcome) {
        let isRejection = ![.accepted, .reserved, .noted, .notReserved, .notFailed].contains(outcome)
        #expect((outcome.repairedBy != nil) == isRejection)
        #expect(outcome.repairedBy != .payer || outcome.row.guidance != .none)
    }

    @Test func aPurchaseCanGoOnUntilItsDayCloses() {
        let calendar = ClearingCalendar()
        let end = calendar.closingTime(of: Self.day)
        #expect(calendar.openDays(at: WallTime(rawValue: end.rawValue - 1)).contains(Self.day))
        #expect(!calendar.openDays(at: end).contains(Self.day))
    }

    @Test func theNextPaymentIsForTheSamePurchase() {
        var payment = Instruction(
            id: Self.id(104, 1), kind: .qrMerchantPresented, amount: 2_500, currency: 156, creditor: ParticipantID(9))
        (payment.merchant, payment.reference, payment.agreement, payment.acceptBy) = (5, 6, 77, 1_000)
        (payment.authorisedBy, payment.timeoutOrReason) = (.debtor, 30)
        // The log has only the bank's response.
        let next = payment.rejecting(.accountInsufficientFunds).resumed(as: Self.id(104, 2))
        var wanted = payment
        (wanted.id, wanted.acceptBy, wanted.timeoutOrReason) = (Self.id(104, 2), 0, 1)
        #expect(next == wanted && next.error == nil)
        // Another bank does not know the agreement.
        wanted.id = Self.id(105, 3)
        wanted.agreement = 0
        #expect(payment.expiring.resumed(as: Self.id(105, 3)) == wanted)
        // Nor does it allow debits from another account at the same bank.
        payment.debtorAccount = 41
        let (same, other) = (Self.id(104, 4), Self.id(104, 5))
        #expect(payment.resumed(as: same, from: 41).agreement == 77)
        let moved = payment.resumed(as: other, from: 42)
        #expect(moved.agreement == 0 && moved.debtorAccount == 42)
    }

    /// The bank's approval came too late, so there is no agreement with its number.
    @Test func aSigningBeginsAgainWithoutANumber() {
        let signing = Instruction.sign(
            Self.id(104, 1), paying: 100, currency: 156, to: ParticipantID(9), maximumAmount: 500, validUntil: .none,
            timeout: .tenths(30))
        let next = signing.accepting(agreement: 77).resumed(as: Self.id(104, 2))
        #expect(next.agreement == 0 && next.signing?.maximumAmount == 500 && next.error == nil)
    }
}
