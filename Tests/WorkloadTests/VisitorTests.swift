import SuanpanClearingModel
import SuanpanWorkload
import Testing

@Suite("Payments from abroad in a load")
struct VisitorTests {
    private static let wallet = ParticipantID(3_003)
    private static let network = ParticipantID(3_006)

    /// The payments from abroad in ten seconds of a load.
    private func payments(rate: UInt64, hasWallet: Bool = true, hasCards: Bool = true) throws -> [Instruction] {
        var abroad = LoadAbroad()
        abroad.wallet = LoadAbroad.Wallet(
            Self.wallet, currency: 978, receiver: ParticipantID(3_004), provider: ParticipantID(3_005),
            price: { $0 / 7 + 1 })
        if hasCards { abroad.cardNetwork = Self.network }
        let identities = GeneratorTests.everybody + (hasWallet ? [[Self.wallet]] : [])
        var generator = try GeneratorTests.generator(identities, mix: .clearing)
        var visitors = Visitors(abroad, identities: identities, seed: 1)
        return (1...10_000 as ClosedRange<UInt64>).compactMap { time in
            let next = visitors.next(offered: time * rate / 1_000, at: time * 1_000_000, from: &generator)
            if let next { #expect(identities[next.identity] == [next.payment.id.instructing]) }
            return next?.payment
        }
    }

    @Test("they are one in 2,000, and at most 40 a second", arguments: [(1_000, 5), (20_000, 100), (1_000_000, 400)])
    func share(rate: UInt64, count: Int) throws { #expect(try payments(rate: rate).count == count) }

    @Test("a wallet pays the quoted price, and the card network authorises what its cards pay")
    func records() throws {
        let all = try payments(rate: 20_000)
        #expect(all.allSatisfy { $0.error == nil && $0.digest == (0, 0, 0, 0) && $0.creditorAccount != 0 })
        let cards = all.filter { $0.authoriser == Self.network }
        #expect(cards.count == 50 && cards.allSatisfy { $0.merchant != 0 && $0.creditor == $0.id.instructing })
        for payment in all where payment.authoriser != Self.network {
            let order = try #require(payment.order)
            #expect(payment.amount == order.amount / 7 + 1 && payment.currency == 978)
            #expect(payment.id.debtor == Self.wallet && payment.authoriser == ParticipantID(3_004))
            #expect(order.provider == ParticipantID(3_005) && order.payee.rawValue <= 16)
        }
    }

    @Test("without the wallet's certificate and a card network, there are none")
    func none() throws { #expect(try payments(rate: 20_000, hasWallet: false, hasCards: false).isEmpty) }
}
