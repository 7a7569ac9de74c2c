import SuanpanClearingModel
import SuanpanCodes
import SuanpanProducts
import Testing

/// The rules that commands and gateway share. `Tests/ClusterTests` reaches them through both.
struct ProductsTests {
    @Test func onlyAPaymentOfMoneyIsRefunded() throws {
        let id = try #require(TransactionID("17-1-20261123-1"))
        var payment = Instruction(id: id, kind: .payout, amount: 5_200, currency: 156, creditor: ParticipantID(2))
        #expect(RefundRefusal(payment) == nil)
        #expect(RefundRefusal(.refund(1, of: payment, id: try #require(TransactionID("2-2-20261123-1")))) == .isRefund)
        #expect(
            RefundRefusal(Instruction(id: id, kind: .deposit, amount: 1, currency: 156, creditor: .none)) == .paidNobody
        )
        payment.amount = 0
        #expect(RefundRefusal(payment) == .paidNobody)
    }

    @Test func thePayerCannotContradictACode() throws {
        let yuan = try #require(CurrencyCode(letters: "CNY"))
        let open = MerchantCode(merchant: MerchantID(5_001), currency: yuan)
        let fixed = MerchantCode(merchant: MerchantID(5_001), currency: yuan, amount: 1_999)
        #expect(try [open.amount(entered: 7, in: yuan), fixed.amount(entered: nil)] == [7, 1_999])
        #expect(throws: QRRefusal.amountMissing) { try open.amount(entered: nil) }
        #expect(throws: QRRefusal.otherAmount(inCode: 1_999, yuan)) { try fixed.amount(entered: 7) }
        #expect(throws: QRRefusal.otherCurrency(inCode: yuan)) {
            try fixed.amount(entered: nil, in: CurrencyCode(letters: "JPY"))
        }
    }

    /// The numbers say how much the reports of windows 1 to 4 have more than their payments.
    @Test(arguments: [
        ([0, 50, -50, 0], 3, true), ([-20, 50, -30, 9], 4, true), ([0, 50, 0, 0], 4, false),
        ([0, 50, -49, 0], 4, false), ([0, 50, 0, -50], 3, false), ([-50, 50, 0, 0], 1, false),
    ])
    func aLossExcusesOnlyADifferenceThatIsCorrected(excess: [Int], lastBeforeLoss: Int, isExcused: Bool) async {
        let found = await WindowID(2).isCorrected(50, through: WindowID(UInt32(lastBeforeLoss))) {
            Int128(excess[Int($0.rawValue) - 1])
        }
        #expect(found == isExcused)
    }
}
