import SuanpanClearingModel
import SuanpanText
import Testing

struct MoneyTests {
    private static let currencies = (UInt16(1)...999).compactMap { CurrencyCode(number: $0) }

    private func parse(_ text: String, _ letters: String) throws -> UInt64 {
        try Money.minorUnits(text, in: try #require(CurrencyCode(letters: letters)), range: 1...1_000_000_000)
    }

    @Test func eachCurrencyHasItsOwnDecimals() {
        #expect("\(Money(992_019_588, currency: 156))" == "CNY 9,920,195.88")
        #expect("\(Money(5_200, currency: 392))" == "JPY 5,200")
        #expect("\(Money(5_200, currency: 414))" == "KWD 5.200")
        #expect(
            [0, 7, -5, -520_005].map { Money($0, currency: 978).number } == ["0.00", "0.07", "-0.05", "-5,200.05"])
        #expect(Money(-520_005, currency: 978).decimal == "-5200.05")
    }

    @Test func theLargestNumbersAreExact() {
        #expect(Money(Int128.min, currency: 156).number == "-1,701,411,834,604,692,317,316,873,037,158,841,057.28")
        #expect(Money(UInt128.max, currency: 392).decimal == "\(UInt128.max)")
    }

    @Test func amountsStandToTheRightAndIdsDoNot() {
        let table = Table(rows: [["17-1-20261123-42", "1,2,3", "-5,200.00"], ["2-1-20261123-1", "1", "0.07"]])
        #expect(table.text == "17-1-20261123-42  1,2,3  -5,200.00\n2-1-20261123-1    1           0.07\n")
    }

    @Test func anUnknownCurrencyNamesItsUnit() {
        let money = Money(5_200, currency: 1)
        #expect("\(money)" == "5,200 minor units of currency 1")
        #expect(money.number == "5,200 minor units" && money.decimal == "5200 minor units")
        #expect(Money.letters(1) == "1" && Money.letters(156) == "CNY")
    }

    @Test func everyCurrencyMakesTheRoundTrip() throws {
        #expect(Set(Self.currencies.map(\.places)) == [0, 2, 3])
        var random = SeededRandom(seed: 1)
        for currency in Self.currencies {
            for units in [0, 1, UInt64.max] + (0..<40).map({ _ in random.next() >> random.below(64) }) {
                let money = Money(units, currency: currency.number)
                #expect(try Money.minorUnits(money.decimal, in: currency) == units, "\(money)")
                #expect(money.number.filter { $0 != "," } == money.decimal)
                #expect("\(money)" == "\(currency.letters) \(money.number)")
            }
        }
    }

    /// Otherwise minor units could be taken for major units.
    @Test func noOtherNumberOfDecimalsIsRead() {
        for currency in Self.currencies {
            for (places, text) in ["52", "52.5", "52.50", "52.500", "52.5000"].enumerated() {
                let units = try? Money.minorUnits(text, in: currency)
                #expect((units != nil) == (places == currency.places), "\(currency.letters) \(text)")
            }
        }
    }

    @Test func amountsThatAreRead() throws {
        #expect(try [parse("52.00", "CNY"), parse("5200", "JPY"), parse("5.200", "KWD")] == [5_200, 5_200, 5_200])
    }

    @Test(arguments: [
        ("5200", "CNY", "CNY has 2 decimals: write 5200.00 for CNY 5,200.00, or 52.00 for 5200 minor units"),
        ("1", "KWD", "KWD has 3 decimals: write 1.000 for KWD 1.000, or 0.001 for 1 minor unit"),
        ("52.5", "CNY", "CNY has 2 decimals: write 52.50"),
        ("52.001", "CNY", "CNY has 2 decimals: write the amount as in 5200.00"),
        ("52.00", "JPY", "JPY has no decimals: write the amount as in 5200"),
        ("0", "CNY", "out of range: give CNY 0.01 to CNY 10,000,000.00"),
        ("10000000.01", "CNY", "out of range"), ("18446744073709551616", "JPY", "out of range"),
        (String(repeating: "9", count: 60), "CNY", "out of range"),
        ("-52.00", "CNY", "an amount has no sign"), ("+52.00", "CNY", "an amount has no sign"),
        ("5,200.00", "CNY", "an amount has no commas"), ("52,00", "EUR", "an amount has no commas"),
        ("", "CNY", "not an amount of CNY"), (".50", "CNY", "not an amount"), ("52.", "JPY", "not an amount"),
        ("1.2.3", "CNY", "not an amount"), ("1e3", "JPY", "not an amount"), ("５２.００", "CNY", "not an amount"),
    ])
    func amountsThatAreRefused(text: String, letters: String, says: String) {
        let error = #expect(throws: MoneyError.self) { try parse(text, letters) }
        #expect(error?.description.hasPrefix(says) == true, "\(String(describing: error))")
    }
}
