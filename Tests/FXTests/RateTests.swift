import Foundation
import SuanpanClearingModel
import SuanpanFX
import SuanpanText
import Synchronization
import Testing

@Suite struct RateTests {
    private static let header = RateTable.columns.joined(separator: ",") + "\n"
    private static let nine = "2026-11-23T09:00:00Z,EUR,CNY,100,775,300,200.00,5000.00\n"
    private static let ten = "2026-11-23T10:00:00Z,EUR,CNY,100,800,300,200.00,5000.00\n"
    private let eur: UInt16 = 978
    private let cny: UInt16 = 156

    @Test func aResavedFileIsTheCleanOne() throws {
        let ruling = "2026-11-23T10:00:00Z,EUR,CNY,void,2026-11-23T09:00:00Z,,,\n"
        let resaved = """
            2026-11-23 09:00:00+00:00,eur,CNY,100,775,300,200,5000.0
            #2026-11-23T09:30:00Z,EUR,CNY,100,777,300,200,5000
            2026-11-23T10:00:00Z,eur,cny,Void,2026-11-23 09:00:00+00:00,,,

            """
        let clean = try RateTable(csv: Array((Self.header + Self.nine + ruling).utf8))
        #expect(try RateTable(csv: Array(("\u{FEFF}Rates\n" + Self.header + resaved).utf8)).csv == clean.csv)
    }

    private func table(_ lines: String) throws(FileError) -> RateTable {
        try RateTable(csv: Array((Self.header + lines).utf8))
    }

    /// Of 23 November 2026.
    private func time(_ hour: UInt64, _ minute: UInt64 = 0, micros: Int64 = 0) -> WallTime {
        WallTime(rawValue: UInt64(Int64((1_795_392_000 + hour * 3_600 + minute * 60) * 1_000_000) + micros))
    }

    /// From, to, numerator, denominator, basis points and amount; then price and fee as Python's `fractions` has them:
    /// `x = Fraction(amount, 10**to) * Fraction(n, d) * 10**from; price = ceil(x * (1 + Fraction(points, 10000)))`.
    private static let python = """
        JPY KRW 6694 8521 1 23 19 0
        JPY KRW 6219 3690 300 488171 847430 24683
        JPY KRW 126519072535 111032436125 1 851076504468 969880347590 96978337
        JPY CNY 8417 4965 10000 76 3 1
        JPY CNY 6637 5344 300 1234022 15786 460
        JPY CNY 925873193340 779819147216 35 558826827020 6658129522 23222175
        JPY BHD 1148 9644 1 35 1 0
        JPY BHD 5168 1765 300 587259 1772 52
        JPY BHD 423386630550 624397523541 10000 210096440449 284921131 142460565
        EUR KRW 3090 2131 300 96 14338 417
        EUR KRW 4063 807 1 7320991 3686265298 368590
        EUR KRW 8883648229 815625892119 300 712625475716 799464010357 23285359525
        EUR CNY 1034 4458 1 1 1 0
        EUR CNY 7132 4488 35 8786238 14011313 48868
        EUR CNY 73900975843 666920989306 300 878519852423 100268517105 2920442246
        EUR BHD 7990 1072 300 63 49 2
        EUR BHD 4914 6573 10000 5069167 757946 378973
        EUR BHD 969717439837 597970771997 1 276241116513 44801958292 4479748
        KWD KRW 2158 2169 35 10 9985 35
        KWD KRW 7236 6488 300 7440194 8546911390 248939166
        KWD KRW 8397157730 987944414472 35 46351510160 395349383440 1378896704
        KWD CNY 4731 6959 10000 1 14 7
        KWD CNY 4265 3630 10000 2973619 69875951 34937975
        KWD CNY 786539894892 339309997883 1 24723749164 573167894010 57311058
        KWD BHD 5234 6639 1 37 30 0
        KWD BHD 7421 7319 35 1242275 1263997 4409
        KWD BHD 843303063211 887950542249 35 54538241565 51977263271 181285921
        """

    @Test func pricesEqualThoseOfPython() throws {
        for words in Self.python.split(separator: "\n").map({ $0.split(separator: " ").map(String.init) }) {
            let numbers = words.dropFirst(2).compactMap { UInt64($0) }
            let rate = Rate(
                validFrom: .zero, from: CurrencyCode(letters: words[0])!, to: CurrencyCode(letters: words[1])!,
                numerator: numbers[0], denominator: numbers[1], fee: numbers[2])
            let quote = try rate.quote(numbers[3], at: .zero)
            #expect([quote.price, quote.fee] == [numbers[4], numbers[5]], "\(words)")
        }
    }

    @Test func feesAndLimitsBeginAboveTheirAmounts() throws {
        let rates = try table(Self.nine)
        func quote(_ amount: UInt64) throws -> [UInt64] {
            let quote = try rates.quote(amount: amount, from: eur, to: cny, at: time(9))
            #expect(quote.expires == time(9, 10))
            return [quote.price, quote.fee]
        }
        #expect(try quote(1) == [1, 0] && quote(7_750) == [1_000, 0] && quote(7_751) == [1_001, 0])
        // Rounding before the fee too would make 66,453 of the third price.
        #expect(try quote(20_000) == [2_581, 0] && quote(20_001) == [2_659, 78] && quote(500_000) == [66_452, 1_935])
        #expect(throws: QuoteError.tooLarge(largest: Money(500_000, currency: cny))) { try quote(500_001) }
        #expect(throws: QuoteError.self) { try quote(.max) }
    }

    @Test func theLargestFiguresDoNotOverflow() {
        let rate = Rate(
            validFrom: .zero, from: CurrencyCode(letters: "KWD")!, to: CurrencyCode(letters: "JPY")!,
            numerator: Rate.terms.upperBound, denominator: 1, fee: Rate.fees.upperBound)
        #expect(throws: QuoteError.tooLarge(largest: Money(Limits.maximumAmount, currency: 414))) {
            try rate.quote(Limits.maximumAmount, at: .zero)
        }
    }

    @Test func aQuoteHoldsForTenMinutesAndNoOtherPriceDoes() throws {
        let rates = try table(Self.nine + Self.ten)
        func refusal(_ price: UInt64, at time: WallTime) -> QuoteError? {
            rates.refusal(ofPrice: price, amount: 7_750, from: eur, to: cny, at: time)
        }
        let (old, new) = (Money(1_000, currency: eur), Money(969, currency: eur))
        let last = try rates.quote(amount: 7_750, from: eur, to: cny, at: time(10, micros: -1))
        #expect(last.price == 1_000 && refusal(1_000, at: last.expires) == nil)
        #expect(refusal(1_000, at: time(10, 10)) == .expired(now: new))
        #expect(refusal(969, at: time(10)) == nil && refusal(969, at: time(10, micros: -1)) == .wrongPrice(now: old))
        for price: UInt64 in [0, 968, 970, 999, 1_001] {
            #expect(refusal(price, at: time(10)) == .wrongPrice(now: new))
        }
        #expect(refusal(1_000, at: time(9, micros: -1)) == .noRate(from: eur, to: cny))
        #expect(rates.refusal(ofPrice: 1, amount: 1, from: cny, to: eur, at: time(10)) == .noRate(from: cny, to: eur))
    }

    @Test(
        arguments: [
            ("100,800", "0,800", "numerator"), ("100,800", "100,0", "denominator"),
            ("100,800", "1,7.75", "denominator"),
            (",300,", ",10001,", "feeBasisPoints"), ("200.00", "200.001", "freeUpTo"), ("CNY", "EUR", "to"),
            ("EUR", "XXX", "from"), ("T10", "T24", "validFrom"), ("00Z", "00+08:00", "validFrom"), ("T10", "T09", nil),
        ] as [(String, String, String?)])
    func aWrongFieldIsNamedWithItsLine(old: String, new: String, field: String?) {
        let error = #expect(throws: FileError.self) { try table(Self.nine + Self.ten.replacing(old, with: new)) }
        #expect(error?.line == 3 && error?.field == field)
    }

    @Test func aRestartAcceptsNoRewrittenLine() throws {
        let path = NSTemporaryDirectory() + "/rates-\(UUID()).csv"
        defer { for file in [path, path + ".copy"] { unlink(file) } }
        func ratesAtStart(_ lines: String) throws -> String {
            try (Self.header + lines).write(toFile: path, atomically: true, encoding: .utf8)
            return RateFile(path: path, copy: path + ".copy").table(at: time(11, 0)).csv
        }
        let (first, both) = (Self.header + Self.nine, Self.header + Self.nine + Self.ten)
        #expect(try ratesAtStart(Self.nine) == first)
        #expect(try ratesAtStart(Self.nine.replacing("775", with: "7750")) == first)
        #expect(try ratesAtStart(Self.nine + Self.ten) == both, "a line that came while no gateway ran")
        #expect(try ratesAtStart(Self.nine) == both)
    }

    @Test func aFileMayOnlyGrow() throws {
        let path = NSTemporaryDirectory() + "/rates-\(UUID()).csv"
        defer { unlink(path) }
        let reasons = Mutex<[String]>([])
        let file = RateFile(path: path) { reason in reasons.withLock { $0.append(reason) } }
        func rates(after lines: String, at time: WallTime) throws -> String {
            try (Self.header + lines).write(toFile: path, atomically: true, encoding: .utf8)
            _ = file.table(at: time)
            return file.table(at: time).csv
        }
        #expect(file.table(at: time(9, 30)).rates.isEmpty)
        let first = Self.header + Self.nine
        #expect(try rates(after: Self.nine, at: time(9, 30)) == first)
        #expect(try rates(after: Self.nine.replacing("775", with: "776"), at: time(9, 31)) == first)
        #expect(try rates(after: "", at: time(9, 32)) == first)
        #expect(try rates(after: Self.nine + Self.ten.replacing("10:00", with: "09:20"), at: time(9, 33)) == first)
        #expect(try rates(after: Self.nine + Self.ten, at: time(10, 5)) == first + Self.ten)
        let lines = reasons.withLock { $0 }.map { $0.dropFirst(path.count + 2).prefix(6) }
        #expect(lines == ["line 2", "line 2", "line 3"])

        // A gateway that only looks refuses a late rate too, until the file is mended.
        #expect(file.refusal(at: time(10, 31)) == nil)
        let late = Self.nine + Self.ten + Self.ten.replacing("10:00", with: "10:30")
        #expect(try rates(after: late, at: time(10, 32)) == first + Self.ten)
        #expect(file.refusal(at: time(10, 33))?.contains("line 4") == true)
        _ = try rates(after: Self.nine + Self.ten, at: time(10, 34))
        #expect(file.refusal(at: time(10, 35)) == nil)

        _ = try rates(after: late + "2026-11-23T10:30:00Z,EUR,CNY,void,2026-11-23T10:00:00Z,,,", at: time(10, 36))
        #expect(throws: QuoteError.noRate(from: eur, to: cny), "a void counts beside a wrong line") {
            try file.table(at: time(10, 36)).quote(amount: 1, from: eur, to: cny, at: time(10, 36))
        }
    }

    /// Which of the prices at 775, at 7,750 and at 800 the provider takes.
    private func honoured(_ lines: String, at time: WallTime) throws -> [UInt64] {
        let rates = try table(Self.nine + lines)
        return [1_000, 100, 969].filter {
            rates.refusal(ofPrice: $0, amount: 7_750, from: eur, to: cny, at: time) == nil
        }
    }

    @Test func aJumpWaitsForItsConfirmationAndAVoidEndsItsQuotes() throws {
        func ruling(_ word: String, at time: String) -> String {
            "2026-11-23T\(time):00Z,EUR,CNY,\(word),2026-11-23T10:00:00Z,,,\n"
        }
        let typo = Self.ten.replacing("800", with: "7750")
        let mended = Self.ten.replacing("10:00", with: "10:03")
        #expect(try honoured(typo, at: time(10, 1)) == [1_000])
        #expect(try honoured(typo + mended, at: time(10, 3)) == [1_000, 969])
        let confirmed = typo + ruling("confirm", at: "10:01")
        #expect(try honoured(confirmed, at: time(10)) == [1_000] && honoured(confirmed, at: time(10, 20)) == [100])
        let voided = confirmed + ruling("void", at: "10:02")
        #expect(try honoured(voided, at: time(10, 2, micros: -1)) == [1_000, 100])
        #expect(try honoured(voided, at: time(10, 2)) == [1_000] && honoured(voided, at: time(10, 20)) == [])
        #expect(try honoured(voided + mended, at: time(10, 3)) == [1_000, 969])
        #expect(try honoured(Self.ten + mended + ruling("void", at: "09:59"), at: time(10, 1)) == [1_000])
        try table(Self.nine + voided).check(continues: table(Self.nine + confirmed), usedUntil: time(10, 5))
        #expect(throws: FileError.self) {
            try table(Self.nine + confirmed).check(continues: table(Self.nine + typo), usedUntil: time(10, 5))
        }
        for wrong in [
            ruling("void", at: "10:02"), typo + mended + ruling("confirm", at: "10:04"), "\(Self.ten.dropLast())",
        ] {
            #expect(throws: FileError.self) { try table(Self.nine + wrong) }
        }
    }

    @Test(arguments: [
        ("852,300", true), ("853,300", false), ("698,300", true), ("697,300", false), ("775,3000", false),
    ])
    func tenPercentIsTheLargestStep(terms: String, isInForce: Bool) throws {
        let rates = try table(Self.nine + Self.ten.replacing("800,300", with: terms))
        #expect(try rates.quote(amount: 1, from: eur, to: cny, at: time(11)).rate == rates.rates[isInForce ? 1 : 0])
    }
}
