import SuanpanClearingModel
import SuanpanCodes
import SuanpanText
import Testing

/// Closes the text of a merchant's code with the checksum that belongs to it: CRC-16, bit by bit.
func sealed(_ text: String) -> String {
    let text = text + "6304"
    var sum = 0xFFFF
    for byte in text.utf8 {
        for bit in (0..<8).reversed() {
            let isOdd = (sum >> 15 & 1) != (Int(byte) >> bit & 1)
            sum = (sum << 1 & 0xFFFF) ^ (isOdd ? 0x1021 : 0)
        }
    }
    return text + sum.zeroPadded(4, radix: 16).uppercased()
}

/// Codes that merchants show: their text, and what is wrong with others.
struct MerchantCodeTests {
    private let bakery = Merchant(
        id: MerchantID(5_001), acquirer: ParticipantID(2), account: 9, category: 5_462, name: "Corner Bakery",
        city: "Hangzhou")
    private let yuan = CurrencyCode(number: 156)!

    private let day = BusinessDay(compactText: "20261123")!

    private func fault(_ text: String) -> CodeError? {
        do throws(CodeError) {
            _ = try MerchantCode(text)
            return nil
        } catch { return error }
    }

    @Test func aBill() throws {
        let code = MerchantCode(merchant: bakery.id, currency: yuan, amount: 1_999, bill: "INV-1", day: day)
        let text = try code.text(for: bakery)
        let fields = [
            "000201", "010212", "26270015example.wallet101045001", "27270015example.wallet201045001",
            "28270015example.wallet301045001", "52045462", "5303156", "540519.99", "5802CN", "5913Corner Bakery",
            "6008Hangzhou", "62440105INV-150310015example.suanpan010820261123",
        ]
        #expect(text == sealed(fields.joined()))
        #expect(try MerchantCode(text) == code)
    }

    @Test func aStickerForAllPurchases() throws {
        let code = MerchantCode(merchant: bakery.id, currency: yuan)
        let text = try code.text(for: bakery)
        #expect(text.hasPrefix("000201010211"))
        #expect(try MerchantCode(text) == code)
    }

    /// Without the number of a bill, two purchases at the same price have the same code.
    @Test func onlyACodeWithABillIsForOnePurchase() throws {
        for (bill, start) in [(nil, "000201010211"), ("7", "000201010212")] as [(String?, String)] {
            let text = try MerchantCode(merchant: bakery.id, currency: yuan, amount: 500, bill: bill).text(for: bakery)
            #expect(text.hasPrefix(start))
            #expect(try MerchantCode(text).isForOnePurchase == (bill != nil))
        }
        // The program of another merchant writes words in the place of the number.
        let words = "00020101021226270015example.wallet101045001530315662090505table"
        let code = try MerchantCode(sealed(words))
        #expect(code.isForOnePurchase && code.bill == "table")
    }

    @Test(arguments: [
        (
            "老王面包店", "杭州", "CN",
            "5802CN5922Lao Wang Mian Bao Dian6009Hang Zhou64210002ZH0105老王面包店0202杭州"
        ),
        ("Café Zoë", "Besançon", "FR", "5802FR5908Cafe Zoe6008Besancon64300002FR0108Café Zoë0208Besançon"),
        ("🥐", "Wien", "AT", "5802AT5908Merchant6004Wien64190002DE0101🥐0204Wien"),
    ])
    func aNameInOtherLettersIsKept(name: String, city: String, country: String, fields: String) throws {
        var shop = bakery
        (shop.name, shop.city, shop.country) = (name, city, country)
        let code = MerchantCode(merchant: shop.id, currency: yuan)
        #expect(try code.text(for: shop).dropLast(8).suffix(fields.count) == fields)
        #expect(try MerchantCode(code.text(for: shop)) == code)
        (shop.latinName, shop.latinCity) = ("Wang's", "HZ")
        #expect(try code.text(for: shop).contains("5906Wang's6002HZ64"))
    }

    @Test func theLongestTextsFit() throws {
        var shop = bakery
        (shop.name, shop.city) = (String(repeating: "é", count: 30), String(repeating: "杭", count: 10))
        let code = MerchantCode(
            merchant: MerchantID(.max), currency: yuan, bill: String(repeating: "9", count: 25), day: day)
        #expect(try MerchantCode(code.text(for: shop)) == code)
    }

    @Test func theCountryIsTheMerchants() throws {
        var shop = bakery
        let code = MerchantCode(merchant: shop.id, currency: try #require(CurrencyCode(letters: "EUR")))
        #expect(throws: CodeError.noCountry(shop.id)) { try code.text(for: shop) }
        shop.country = "DE"
        #expect(try code.text(for: shop).contains("5802DE"))
        #expect(Merchant.countries.count == 249)
    }

    @Test(arguments: ["CNY", "JPY", "KWD"], [1, Limits.maximumAmount - 1, Limits.maximumAmount])
    func everyAmountCanBeRead(currency: String, amount: UInt64) throws {
        let code = MerchantCode(
            merchant: bakery.id, currency: try #require(CurrencyCode(letters: currency)), amount: amount)
        #expect(try MerchantCode(code.text(for: bakery)) == code)
    }

    @Test(arguments: ["", "\n", "\r\n"])
    func aChecksumInSmallLettersAndALineEnd(end: String) throws {
        let read = try Code("00020126100006ab.cde5204541153031565802CN5901A6001B6304d8b3" + end)
        guard case .foreign(let code) = read else { return #expect(Bool(false), "not foreign") }
        #expect(code.name == "A" && code.wallets == ["ab.cde"])
        #expect(try Code("103740922185006364715298" + end) == .payer(PayerCode("103740922185006364715298")))
    }

    @Test(arguments: ["https://qr.alipay.com/fkx01234", "wxp://f2f0abc", "upi://pay?pa=shop@bank\n"])
    func aLinkIsNotDamaged(text: String) {
        #expect(fault(text)?.description.contains("a code of another wallet") == true)
    }

    /// All wallets must claim the same bill, whenever and however they scan it.
    @Test func whatIsClaimed() throws {
        func bill(_ text: String, on day: BusinessDay) throws -> Bill? {
            let id = TransactionID(debtor: ParticipantID(17), instructing: ParticipantID(1), day: day, sequence: 1)
            let payment = bakery.payment(id, kind: .qrMerchantPresented, amount: 1, currency: 156, from: 0)
            return try MerchantCode(text).bill(paidBy: payment)
        }
        func code(_ bill: String?) throws -> String {
            try MerchantCode(merchant: bakery.id, currency: yuan, bill: bill, day: day).text(for: bakery)
        }
        #expect(
            try bill(code("42"), on: day.next)
                == Bill(acquirer: bakery.acquirer, merchant: bakery.id, day: day, number: 42))
        #expect(try bill(code(nil), on: day) == nil)
        #expect(try Set(["42", "042", "INV-1", "INV-2"].map { try bill(code($0), on: day) }).count == 4)
        // Another program has made these codes. They are dynamic, and have no bill.
        let nameless = ["1.00", "2.00"].map {
            sealed("00020101021226270015example.wallet10104500153031565404\($0)62070103***")
        }
        let claimed = try #require(try bill(nameless[0], on: day))
        #expect(try claimed == bill(nameless[0].lowercased() + "\n", on: day) && claimed != bill(nameless[1], on: day))
    }

    /// One checksum in sixteen begins with a zero.
    @Test func everyChecksumHasFourDigits() throws {
        let texts = try (UInt64(100)...999).map { bill in
            try MerchantCode(merchant: bakery.id, currency: yuan, bill: "\(bill)").text(for: bakery)
        }
        #expect(Set(texts.map(\.count)).count == 1 && texts.contains { $0.suffix(4).hasPrefix("0") })
        for text in texts { #expect(fault(text) == nil) }
    }

    /// The example of EMVCo's specification is a code of other networks. People can read it, and nobody can pay it.
    @Test func theExampleOfTheSpecification() throws {
        let example = """
            00020101021229300012D156000000000510A93FO3230Q31280012D1560000000103081234567852044111\
            5802CN5914BEST TRANSPORT6007BEIJING64200002ZH0104最佳运输0202北京540523.7253031565502016233030412340603***0708A6\
            0086670902ME91320016A0112233449988770708123456786304A13A
            """
        #expect(fault(example) == .otherWallets)
        guard case .foreign(let code) = try Code(example) else { return #expect(Bool(false), "a code of this network") }
        #expect(code.name == "最佳运输" && code.city == "北京")
        #expect(code.amount == 2_372 && code.currency == yuan)
        #expect(code.wallets == ["D15600000000", "D15600000001"])
        #expect(fault(example.replacing("23.72", with: "23.73")) == .wrongChecksum)
        #expect(fault(String(example.dropLast())) == .wrongChecksum)
    }

    /// Two codes from the real world: one of Cambodia with a city of 16 characters, and one of Brazil.
    @Test func codesOfOtherCountries() throws {
        let cambodian = """
            00020101021252044131153137210116372101160123456789ABCDE6016Banteay Meanchey5913Kuntheas Shop5802KH\
            540510.005303840621201081234567863041FF2
            """
        #expect(fault(cambodian) == .fieldLength(60, 1...15))
        let brazilian = """
            00020126700014br.gov.bcb.pix0136403f6c37-bb1d-48aa-a61c-0f6a205764d80208[Pix.ae]5204000053039865802BR\
            5903Pix6003Pix63042275
            """
        guard case .foreign(let code) = try Code(brazilian) else { return #expect(Bool(false), "not foreign") }
        #expect(code.name == "Pix" && code.city == "Pix" && code.amount == nil && code.currency.letters == "BRL")
        #expect(code.wallets == ["br.gov.bcb.pix"])
    }

    @Test func codesThatNobodyShouldPay() {
        let shop = "00020101021126270015example.wallet101045001"
        #expect(fault(sealed("\(shop)5303156")) == nil)
        let codes: [(text: String, fault: CodeError)] = [
            ("\(shop)27270015example.wallet2010466665303156", .severalMerchants), (shop, .noCurrency),
            ("\(shop)5303999", .noCurrency), ("0002015303156", .noMerchant),
            ("00020126270015example.wallet10104shop5303156", .noMerchant),
            ("00020126270015example.wallet10104+5015303156", .noMerchant),
            ("\(shop)5303+15", .noCurrency), ("\(shop)53040156", .fieldLength(53, 3...3)),
            ("\(shop)5303\u{661}\u{665}\u{666}", .noCurrency),
            ("\(shop)5303156540519,99", .noAmount("19,99", in: yuan)),
            ("\(shop)53031565406+19.99", .noAmount("+19.99", in: yuan)),
            ("\(shop)530315654010", .noAmount("0", in: yuan)),
            ("\(shop)53031565999short", .endsEarly), ("\(shop)53031569908", .endsEarly),
            ("\(shop)530315659x5short", .noNumber("x5")), ("\(shop)530315659+5short", .noNumber("+5")),
            ("\(shop)53031565900", .emptyField(59)),
        ]
        for (text, fault) in codes { #expect(self.fault(sealed(text)) == fault, "\(text)") }
    }

    /// The specification says how long each field may be, for all wallets. So this comes before the wallets.
    @Test(arguments: ["26270015example.wallet101045001", "29160012D15600000000"])
    func fieldsThatAreTooLong(wallet: String) throws {
        let shop = "000201\(wallet)5303156"
        for (id, most) in [(54, 13), (59, 25), (60, 15), (61, 10)] {
            func text(_ count: Int) -> String {
                sealed("\(shop)\(id)\(count.zeroPadded(2))\(String(repeating: "1", count: count))")
            }
            #expect(throws: CodeError.fieldLength(id, 1...most)) { try Code(text(most + 1)) }
            // The largest amount has fewer digits.
            if id != 54 { _ = try Code(text(most)) }
        }
        #expect(fault(sealed("\(shop)5903\u{1B}[2")) == .unreadable)
    }

    /// A wallet of this network would pay less than the merchant wants.
    @Test(arguments: ["550201", "56045.00", "57015"])
    func aTipOrAFee(field: String) {
        #expect(fault(sealed("00020126270015example.wallet101045001530315654041.00\(field)")) == .fee)
    }

    /// One wallet would read the first field, and another wallet the last one.
    @Test func aFieldThatIsThereTwice() {
        let shop = "00020101021126270015example.wallet101045001"
        #expect(fault(sealed("\(shop)530315654041.005406100.00")) == .repeatedField(54))
        #expect(fault(sealed("\(shop)53031565303840")) == .repeatedField(53))
        #expect(fault(sealed("\(shop)26270015example.wallet1010466665303156")) == .repeatedField(26))
        #expect(fault(sealed("00020126350015example.wallet101045001010466665303156")) == .repeatedField(1))
    }

    /// 100.50 is an amount in yuan. Yen have no decimal places.
    @Test func theAmountFitsTheCurrency() throws {
        let shop = "00020101021126270015example.wallet101045001"
        let yen = try #require(CurrencyCode(number: 392))
        #expect(try MerchantCode(sealed("\(shop)53031565406100.50")).amount == 10_050)
        #expect(try MerchantCode(sealed("\(shop)53033925403100")).amount == 100)
        #expect(fault(sealed("\(shop)53033925406100.50")) == .noAmount("100.50", in: yen))
        #expect(fault(sealed("\(shop)53031565407100.505")) == .noAmount("100.505", in: yuan))
    }

    /// The specification has such fields for other purposes, and later versions may have more.
    @Test func fieldsThatNobodyKnows() throws {
        let text = "00020101021126270015example.wallet10104500153031565802CN8003new9904even"
        #expect(try MerchantCode(sealed(text)) == MerchantCode(merchant: bakery.id, currency: yuan))
    }

    /// The payer reads this at the till. Scanning again helps only if the checksum is wrong.
    @Test func everyFaultSaysWhatToDo() {
        let faults: [CodeError] = [
            .link, .wrongChecksum, .endsEarly, .unreadable, .noNumber("x5"), .emptyField(59), .fieldLength(60, 1...15),
            .fieldLength(53, 3...3), .repeatedField(1), .noCurrency, .noAmount("0", in: yuan), .noMerchant,
            .severalMerchants, .otherWallets, .fee, .wrongLength, .wrongDigit, .unknownWallet(prefix: 16),
        ]
        let steps = ["scan it again", "ask the merchant", "tell the merchant", "must use another wallet"]
        for text in faults.map(\.description) { #expect(steps.contains { text.contains($0) }, "\(text)") }
        #expect(CodeError.repeatedField(1).description.contains("field 01 twice"))
    }
}
