import SuanpanClearingModel
import SuanpanText

/// One line of `rates.csv`. It is valid until the next line of its currency pair is.
package struct Rate: Hashable, Sendable {
    /// With these limits, no price needs more than 105 bits on its way.
    package static let terms: ClosedRange<UInt64> = 1...1_000_000_000_000
    package static let fees: ClosedRange<UInt64> = 0...10_000

    package var validFrom: WallTime
    /// The payer's currency, and the payee's.
    package var from, to: CurrencyCode
    /// The payer pays `numerator` major units for `denominator` major units of the payee: EUR 100 for CNY 775.
    package var numerator, denominator: UInt64
    /// The fee, in basis points of the full amount.
    package var fee: UInt64
    /// Amounts up to this one have no fee. Both limits are minor units of the payee's currency.
    package var freeUpTo, largest: UInt64

    package init(
        validFrom: WallTime, from: CurrencyCode, to: CurrencyCode, numerator: UInt64, denominator: UInt64,
        fee: UInt64 = 0, freeUpTo: UInt64 = 0, largest: UInt64 = Limits.maximumAmount
    ) {
        precondition(Self.terms ~= numerator && Self.terms ~= denominator && Self.fees ~= fee, "no rate")
        self.validFrom = validFrom
        self.from = from
        self.to = to
        self.numerator = numerator
        self.denominator = denominator
        self.fee = fee
        self.freeUpTo = freeUpTo
        self.largest = min(largest, Limits.maximumAmount)
    }

    /// - Parameter amount: what the payee gets, in minor units.
    package func quote(_ amount: UInt64, at time: WallTime) throws(QuoteError) -> Quote {
        guard amount <= largest else { throw .tooLarge(largest: Money(largest, currency: to.number)) }
        let price = cost(of: amount, fee: amount <= freeUpTo ? 0 : fee)
        guard price <= Limits.maximumAmount else {
            throw .tooLarge(largest: Money(Limits.maximumAmount, currency: from.number))
        }
        return Quote(
            rate: self, amount: amount, price: UInt64(price), fee: UInt64(price - cost(of: amount, fee: 0)),
            expires: WallTime(rawValue: time.rawValue + Quote.lifetime))
    }

    /// Rate and fee are one fraction, so the result is rounded up once.
    private func cost(of amount: UInt64, fee: UInt64) -> UInt128 {
        let above = UInt128(amount) * UInt128(numerator) * DecimalAmount.scale(from.places) * UInt128(10_000 + fee)
        let below = UInt128(denominator) * DecimalAmount.scale(to.places) * 10_000
        return (above + below - 1) / below
    }
}

/// What an amount costs. Nobody stores a quote: the provider computes it again from the rates.
package struct Quote: Hashable, Sendable {
    /// Ten minutes, in microseconds.
    package static let lifetime: UInt64 = 600_000_000

    package let rate: Rate
    /// What the payee gets, in minor units of `rate.to`.
    package let amount: UInt64
    /// What the payer pays, and the fee that is part of it, in minor units of `rate.from`.
    package let price, fee: UInt64
    package let expires: WallTime
}

/// Why an amount has no quote, or why a price is none.
package enum QuoteError: Error, Hashable, Sendable, CustomStringConvertible {
    case noRate(from: UInt16, to: UInt16)
    case tooLarge(largest: Money)
    /// The price was a quote within the last day. Both cases have the price that is right now.
    case expired(now: Money)
    case wrongPrice(now: Money)

    package var description: String {
        switch self {
        case .noRate(let from, let to):
            "the FX provider has no rate from \(Money.letters(from)) to \(Money.letters(to))"
        case .tooLarge(let largest): "an exchange has at most \(largest)"
        case .expired(let now): "this quote has expired: the price is \(now) now"
        case .wrongPrice(let now): "this price was not quoted: the price is \(now)"
        }
    }
}
