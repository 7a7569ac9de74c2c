import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText

/// An amount on the command line, as in `52.00`. Its value depends on the currency, which may be known only later.
struct MoneyOption: ExpressibleByArgument {
    let text: String

    init(argument: String) { text = argument }

    var defaultValueDescription: String { text }

    /// - Parameters:
    ///   - currency: the ISO 4217 number.
    ///   - flag: the option's name, for the error.
    ///   - range: the default is what a payment can have.
    func minorUnits(
        in currency: UInt16, flag: String = "--amount", range: ClosedRange<UInt64> = 1...Limits.maximumAmount
    ) throws(Failure) -> UInt64 {
        guard let code = CurrencyCode(number: currency) else {
            throw Failure.usage("\(flag) \(text): ISO 4217 has no currency \(currency), so its decimals are unknown")
        }
        do {
            return try Money.minorUnits(text, in: code, range: range)
        } catch {
            throw Failure.usage("\(flag) \(text): \(error)")
        }
    }
}

/// A currency on the command line: its code from ISO 4217, as in `CNY` or `156`.
struct CurrencyOption: ExpressibleByArgument {
    let code: CurrencyCode

    init?(argument: String) {
        guard let code = CurrencyCode(text: argument) else { return nil }
        self.code = code
    }

    var number: UInt16 { code.number }
    var defaultValueDescription: String { code.letters }

    /// Throws an error if the user has named another currency than the only possible one.
    ///
    /// - Parameter owner: what has this currency, as in `participant 17`.
    func require(_ currency: UInt16, of owner: String, flag: String = "--currency") throws(Failure) {
        guard number != currency else { return }
        throw Failure.usage(
            "\(flag) \(code.letters): \(owner) has the currency \(Money.letters(currency)): correct the amount and "
                + "the currency")
    }
}
