import SuanpanClearingModel

/// An amount with its currency, as people read and type it: `CNY 9,920,195.88`.
///
/// The ledger, the protocol and JSON have minor units instead.
package struct Money: Hashable, Sendable, CustomStringConvertible {
    /// The ISO 4217 number.
    package let currency: UInt16
    private let magnitude: UInt128
    private let isNegative: Bool

    package init(_ minorUnits: some BinaryInteger, currency: UInt16) {
        self.currency = currency
        magnitude = UInt128(minorUnits.magnitude)
        isNegative = minorUnits < 0
    }

    /// `CNY -5,200.00`. In a currency that ISO 4217 does not have: `-520,000 minor units of currency 1`.
    package var description: String { code.map { "\($0.letters) \(number)" } ?? "\(number) of currency \(currency)" }

    /// `-5,200.00`, for a column next to a currency column.
    package var number: String { text { $0.grouped } }

    /// `-5200.00`, for options and files.
    package var decimal: String { text { "\($0)" } }

    /// `CNY`, for a currency column. A currency that ISO 4217 does not have keeps its number.
    package static func letters(_ currency: UInt16) -> String {
        CurrencyCode(number: currency)?.letters ?? "\(currency)"
    }

    private var code: CurrencyCode? { CurrencyCode(number: currency) }

    private func text(_ digits: (UInt128) -> String) -> String {
        let sign = isNegative ? "-" : ""
        // Nobody knows where the decimal point of an unknown currency is, so the text names the unit.
        guard let places = code?.places else { return "\(sign)\(digits(magnitude)) minor units" }
        return sign + DecimalAmount.text(magnitude, places: places, digits: digits)
    }
}

extension Money {
    /// Reads an amount that somebody has typed, and returns its minor units.
    ///
    /// The text needs exactly the currency's decimals. So `5200` is no amount of CNY: it could mean 52.00 too.
    package static func minorUnits(
        _ text: String, in currency: CurrencyCode, range: ClosedRange<UInt64> = 0...UInt64.max
    ) throws(MoneyError) -> UInt64 {
        func error(_ kind: MoneyError.Kind) -> MoneyError { MoneyError(kind: kind, currency: currency) }
        if text.hasPrefix("-") || text.hasPrefix("+") { throw error(.signed) }
        if text.contains(where: { ",_' ".contains($0) }) { throw error(.separators) }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0.isASCII && $0.isNumber } }) else {
            throw error(.notANumber)
        }
        let places = parts.count == 2 ? parts[1].count : 0
        guard places <= currency.places else { throw error(.tooManyDecimals) }
        guard let units = DecimalAmount.units(text, places: currency.places) else { throw error(.outOfRange(range)) }
        if places == 0, currency.places > 0, units > 0 {
            throw error(.ambiguous(units / DecimalAmount.scale(currency.places)))
        }
        guard let exact = UInt64(exactly: units), range.contains(exact) else { throw error(.outOfRange(range)) }
        guard places == currency.places else { throw error(.tooFewDecimals(exact)) }
        return exact
    }
}

/// Why a text is no amount. The caller adds the text and where it stands.
package struct MoneyError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        case notANumber
        case signed
        case separators
        /// `1.234` with three decimals, in a file that may have decimal commas.
        case thousands
        /// A whole number, which could count major or minor units.
        case ambiguous(UInt128)
        /// The amount has too few decimals. The payload is the minor units that were probably meant.
        case tooFewDecimals(UInt64)
        case tooManyDecimals
        case outOfRange(ClosedRange<UInt64>)
    }

    package let kind: Kind
    package let currency: CurrencyCode

    package var description: String {
        let scale = DecimalAmount.scale(currency.places)
        let example = "as in \(money(5_200 * scale).decimal)"
        let decimals = "\(currency.letters) has \(currency.places == 0 ? "no" : "\(currency.places)") decimals"
        switch kind {
        case .notANumber: return "not an amount of \(currency.letters): write a number, \(example)"
        case .signed: return "an amount has no sign: write a positive number, \(example)"
        case .separators: return "an amount has no commas or other separators: write it \(example)"
        case .thousands: return "this could be thousands or decimals: save the file with commas and decimal points"
        case .ambiguous(let number):
            let major = money(number * scale)
            return "\(decimals): write \(major.decimal) for \(major), or \(money(number).decimal) for \(number) minor "
                + (number == 1 ? "unit" : "units")
        case .tooFewDecimals(let units): return "\(decimals): write \(money(units).decimal)"
        case .tooManyDecimals: return "\(decimals): write the amount \(example)"
        case .outOfRange(let range):
            return "out of range: give \(money(range.lowerBound)) to \(money(range.upperBound))"
        }
    }

    private func money(_ minorUnits: some BinaryInteger) -> Money { Money(minorUnits, currency: currency.number) }
}

extension Instruction {
    /// The amount, for people.
    package var money: Money { Money(amount, currency: currency) }
}

extension ExchangeDebt: CustomStringConvertible {
    public var description: String {
        "participant \(debtor) owes \(Money(amount, currency: currency)) to participant \(creditor)"
    }
}
