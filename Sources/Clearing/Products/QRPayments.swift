import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes

/// Why a QR code cannot be paid as it was entered.
package enum QRRefusal: Error, Hashable {
    case unknownMerchant(MerchantID)
    case inactiveMerchant(Merchant)
    case amountMissing
    case otherAmount(inCode: UInt64, CurrencyCode)
    case otherCurrency(inCode: CurrencyCode)
}

extension MerchantCode {
    /// The minor units to pay. What the payer has entered must not contradict the code.
    package func amount(entered: UInt64?, in named: CurrencyCode? = nil) throws -> UInt64 {
        guard let units = amount ?? entered else { throw QRRefusal.amountMissing }
        guard entered ?? units == units else { throw QRRefusal.otherAmount(inCode: units, currency) }
        guard named ?? currency == currency else { throw QRRefusal.otherCurrency(inCode: currency) }
        return units
    }
}

extension SuanpanClient {
    /// The merchant, if it may be paid. Anybody can print a code, so only the directory says who gets the money.
    package func payee(_ id: MerchantID) async throws -> Merchant {
        guard let shop = try await merchant(id) else { throw QRRefusal.unknownMerchant(id) }
        guard shop.status == .active else { throw QRRefusal.inactiveMerchant(shop) }
        return shop
    }

    /// Makes the payment of a merchant's code, and claims its bill if it has one. Send exactly the payment returned.
    ///
    /// - Parameter complete: adds the payer's side to the record. If it throws an error, nothing is claimed.
    /// - Throws: `QRRefusal`, `BillRefusal` or `ClientError`.
    package func payment(
        _ id: TransactionID, of code: MerchantCode, amount: UInt64?, currency: CurrencyCode?, wait: Duration,
        complete: (inout Instruction) throws -> Void
    ) async throws -> (payment: Instruction, shop: Merchant) {
        let amount = try code.amount(entered: amount, in: currency)
        let shop = try await payee(code.merchant)
        var payment = shop.payment(
            id, kind: .qrMerchantPresented, amount: amount, currency: code.currency.number, from: 0)
        payment.reference = code.reference
        try complete(&payment)
        return (try await claimBill(of: code, for: payment, wait: wait), shop)
    }

    /// Returns the payment with the deadline of its claim, or unchanged if the code has no bill.
    package func claimBill(of code: MerchantCode, for payment: Instruction, wait: Duration) async throws -> Instruction
    {
        guard let bill = code.bill(paidBy: payment) else { return payment }
        return try await claim(bill, for: payment, timeout: min(wait, .seconds(2)))
    }
}
