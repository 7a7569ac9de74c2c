import SuanpanClearingModel

/// Who pays domestic merchants from abroad. These payments have no message, so their digest is 0.
package struct LoadAbroad: Sendable {
    /// A foreign wallet. It takes part if the load has its certificate.
    package struct Wallet: Sendable {
        package var participant: ParticipantID
        package var currency: UInt16
        /// The FX provider's participants: one gets the wallet's money, and one pays the merchant.
        package var receiver, provider: ParticipantID
        /// The quoted price of a domestic amount now; `nil` = there is no quote.
        package var price: @Sendable (UInt64) -> UInt64?

        package init(
            _ participant: ParticipantID, currency: UInt16, receiver: ParticipantID, provider: ParticipantID,
            price: @escaping @Sendable (UInt64) -> UInt64?
        ) {
            self.participant = participant
            self.currency = currency
            self.price = price
            self.receiver = receiver
            self.provider = provider
        }
    }

    package var wallet: Wallet?
    package var cardNetwork: ParticipantID?

    package init() {}
}

/// Makes the payments from abroad: one in 2,000, half of them by card.
package struct Visitors {
    private static let share: UInt64 = 2_000
    /// At most 40 payments a second, because the FX provider and the card link sync a file for each.
    private static let pause: UInt64 = 25_000_000
    /// The same for wallets and cards.
    private static let accounts: UInt64 = 100_000

    private let abroad: LoadAbroad
    private let walletIdentity: Int?
    private let amount = LogNormal(median: 8_000, mean: 25_000)
    private var random: SeededRandom
    private var normal = NormalSource()
    private var round: UInt64 = 0
    private var due: UInt64 = 0
    private var isCard = true

    /// - Parameter identities: for each certificate, the participants that it names.
    package init(_ abroad: LoadAbroad, identities: [[ParticipantID]], seed: UInt64) {
        self.abroad = abroad
        walletIdentity = abroad.wallet.flatMap { wallet in identities.firstIndex { $0.contains(wallet.participant) } }
        random = SeededRandom(seed: seed ^ 0xAB_20AD)
    }

    /// The payment that is due, if any.
    ///
    /// - Parameters:
    ///   - offered: how many payments the load has made.
    ///   - time: in nanoseconds from the start of the load.
    package mutating func next(
        offered: UInt64, at time: UInt64, from generator: inout PaymentGenerator
    ) -> (payment: Instruction, identity: Int)? {
        guard offered / Self.share != round, time >= due else { return nil }
        round = offered / Self.share
        due = time + Self.pause
        isCard.toggle()
        guard let debtor = isCard ? abroad.cardNetwork : abroad.wallet?.participant else { return nil }
        let payer = Accounts.customer(at: debtor, of: Self.accounts, random: UInt32(random.next() >> 32))
        let purchase = Transfer(
            payer: Transfer.Account(participant: debtor, token: payer), payee: generator.drawMerchant(&random),
            amount: amount.amount(normal: normal.draw(&random)))
        if isCard {
            var (payment, identity) = generator.payment(purchase)
            payment.digest = (0, 0, 0, 0)
            return (payment, identity)
        }
        guard let wallet = abroad.wallet, let walletIdentity, let price = wallet.price(purchase.amount) else {
            return nil
        }
        var payment = Instruction.sourceLeg(
            generator.newID(debtor: debtor, instructing: debtor), paying: price, currency: wallet.currency,
            to: wallet.receiver,
            for: ExchangeOrder(amount: purchase.amount, payee: purchase.payee.participant, provider: wallet.provider),
            timeout: .seconds(5))
        payment.debtorAccount = payer
        payment.creditorAccount = purchase.payee.token
        return (payment, walletIdentity)
    }
}
