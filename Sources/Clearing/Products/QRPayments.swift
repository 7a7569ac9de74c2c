import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes

/// Why a QR code cannot be made or paid as it was entered.
package enum QRRefusal: Error, Hashable {
    case unknownMerchant(MerchantID)
    case inactiveMerchant(Merchant)
    case amountMissing
    case otherAmount(inCode: UInt64, CurrencyCode)
    case otherCurrency(inCode: CurrencyCode)
    /// The merchant belongs to another acquirer.
    case otherAcquirer(MerchantID)
    /// A bill with other terms has this name on this day.
    case billExists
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

/// A merchant's code that agrees with the directory, and with its registered bill.
package struct VerifiedCode: Sendable {
    package let code: MerchantCode
    /// If there is a bill, the merchant has the account with which the bill was registered.
    package let shop: Merchant
    package let bill: Bill?
    /// Whether the payment's id has an outcome already. Then sending it pays nothing more.
    package let isRetry: Bool

    /// The payment of this code, without the payer's side.
    package func payment(_ id: TransactionID, kind: InstructionKind, amount: UInt64) -> Instruction {
        shop.payment(id, kind: kind, amount: amount, currency: code.currency.number, from: 0)
    }
}

extension SuanpanClient {
    /// The merchant, if it may be paid. Anybody can print a code, so only the directory says who gets the money.
    ///
    /// - Parameter attempt: if this payment has an outcome, the merchant's status does not matter: a retry pays nothing.
    package func payee(_ id: MerchantID, of attempt: TransactionID? = nil) async throws -> Merchant {
        guard let shop = try await merchant(id) else { throw QRRefusal.unknownMerchant(id) }
        if shop.status == .active { return shop }
        guard let attempt, try await payment(attempt) != nil else { throw QRRefusal.inactiveMerchant(shop) }
        return shop
    }

    /// The participant whose wallet has made a payer's code.
    package func wallet(of code: PayerCode) async throws -> ParticipantID {
        if let wallet = try await wallet(withPrefix: code.prefix) { return wallet }
        throw CodeError.unknownWallet(prefix: code.prefix)
    }

    /// Registers a bill for a merchant of this acquirer. A retry gets the same bill, even if the merchant has been
    /// changed or suspended since.
    ///
    /// - Parameter lifetime: in seconds.
    /// - Throws: `QRRefusal`, `BillRefusal` or `ClientError`.
    package func registerBill(
        _ name: BillName, at acquirer: ParticipantID, on day: BusinessDay, merchant: MerchantID, amount: UInt64,
        currency: CurrencyCode, lifetime: UInt32
    ) async throws -> Bill {
        func terms(account: UInt64) -> BillTerms {
            BillTerms(
                merchant: merchant, account: account, amount: amount, currency: currency.number, lifetime: lifetime,
                reference: name.check)
        }
        let id = name.id(at: acquirer, on: day)
        if let first = try await bill(id) {
            guard first.terms == terms(account: first.terms.account) else { throw QRRefusal.billExists }
            return first
        }
        let shop = try await payee(merchant)
        guard shop.acquirer == acquirer else { throw QRRefusal.otherAcquirer(merchant) }
        do {
            return try await register(terms(account: shop.account), as: id)
        } catch ClientError.idConflict {
            throw QRRefusal.billExists
        }
    }

    /// Compares a scanned code with the directory, and with its bill if it has one.
    ///
    /// - Parameter attempt: the id of the payment. No change of the directory keeps a retry from its outcome.
    /// - Throws: `QRRefusal`, `CodeError` or `ClientError`.
    package func verified(_ code: MerchantCode, for attempt: TransactionID?) async throws -> VerifiedCode {
        var shop = try await payee(code.merchant, of: attempt)
        var earlier: Instruction?
        if let attempt, code.bill != nil { earlier = try await payment(attempt)?.instruction }
        // Every participant can register a bill with any merchant's number. Only that of its own acquirer counts.
        let bill: Bill?
        do {
            bill = try await self.bill(of: code, at: shop.acquirer)
        } catch CodeError.unregistered {
            guard let former = earlier?.bill?.debtor else { throw CodeError.unregistered }
            shop.acquirer = former
            bill = try await self.bill(of: code, at: former)
        }
        if let bill { shop.account = bill.terms.account }
        return VerifiedCode(code: code, shop: shop, bill: bill, isRetry: earlier != nil)
    }

    /// The bill that this acquirer has registered for exactly this code; `nil` = the code is static.
    package func bill(of code: MerchantCode, at acquirer: ParticipantID) async throws -> Bill? {
        guard let link = code.bill else { return nil }
        guard let token = BillToken(link.token, acquirer: acquirer), let bill = try await bill(token) else {
            throw CodeError.unregistered
        }
        guard try MerchantCode(of: bill, named: link.name) == code else { throw CodeError.differsFromBill }
        return bill
    }

    /// Returns the payment with its bill and the deadline of its claim, or unchanged if the code is static. Send
    /// exactly the payment returned.
    package func claimBill(of code: VerifiedCode, for payment: Instruction, wait: Duration) async throws -> Instruction
    {
        guard let bill = code.bill else { return payment }
        return try await claim(bill, for: payment, timeout: min(wait, .seconds(2)))
    }
}
