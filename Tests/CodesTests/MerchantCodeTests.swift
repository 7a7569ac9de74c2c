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

func billLink(_ name: String) -> MerchantCode.BillLink {
    MerchantCode.BillLink(name: BillName(name)!, token: "512c00000000002a0123456789abcdef")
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
        let code = MerchantCode(merchant: bakery.id, currency: yuan, amount: 1_999, bill: billLink("INV-1"))
        let text = try code.text(for: bakery)
        let fields = [
            "000201", "010212", "26630015example.suanpan010450010232512c00000000002a0123456789abcdef", "52045462",
            "5303156", "540519.99", "5802CN", "5913Corner Bakery", "6008Hangzhou", "62090105INV-1",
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

    @Test func onlyADynamicCodeWithATokenNamesABill() throws {
        let tokenless = "26270015example.suanpan01045001530315662090105INV-1"
        #expect(try MerchantCode(sealed("000201010211" + tokenless)).bill == nil)
        #expect(fault(sealed("000201010212" + tokenless)) == .unregistered)
        let text = try MerchantCode(merchant: bakery.id, currency: yuan, bill: billLink("INV-1")).text(for: bakery)
        for (old, new) in [("010212", "010211"), ("010212", ""), ("62090105INV-1", "")] {
            #expect(fault(sealed(String(text.dropLast(8)).replacing(old, with: new))) == .differsFromBill)
        }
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
            merchant: MerchantID(.max), currency: yuan, bill: billLink(String(repeating: "9", count: 25)))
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

    @Test func eachNameIsAnotherBill() {
        let names = ["42", "042", "INV-1", "inv-1"].compactMap(BillName.init)
        #expect(Set(names.map { $0.id(at: bakery.acquirer, on: day) }).count == 4)
        #expect(["", " 1", "***", "单", String(repeating: "9", count: 26)].compactMap(BillName.init).isEmpty)
    }

    /// One checksum in sixteen begins with a zero.
    @Test func everyChecksumHasFourDigits() throws {
        let texts = try (UInt64(100)...999).map { bill in
            try MerchantCode(merchant: bakery.id, currency: yuan, bill: billLink("\(bill)")).text(for: bakery)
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
        let shop = "00020101021126270015example.suanpan01045001"
        #expect(fault(sealed("\(shop)5303156")) == nil)
        let codes: [(text: String, fault: CodeError)] = [
            ("\(shop)27270015example.suanpan010466665303156", .severalMerchants), (shop, .noCurrency),
            ("\(shop)5303999", .noCurrency), ("0002015303156", .noMerchant),
            ("00020126270015example.suanpan0104shop5303156", .noMerchant),
            ("00020126270015example.suanpan0104+5015303156", .noMerchant),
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
    @Test(arguments: ["26270015example.suanpan01045001", "29160012D15600000000"])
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
        #expect(fault(sealed("00020126270015example.suanpan01045001530315654041.00\(field)")) == .fee)
    }

    /// One wallet would read the first field, and another wallet the last one.
    @Test func aFieldThatIsThereTwice() {
        let shop = "00020101021126270015example.suanpan01045001"
        #expect(fault(sealed("\(shop)530315654041.005406100.00")) == .repeatedField(54))
        #expect(fault(sealed("\(shop)53031565303840")) == .repeatedField(53))
        #expect(fault(sealed("\(shop)26270015example.suanpan010466665303156")) == .repeatedField(26))
        #expect(fault(sealed("00020126350015example.suanpan01045001010466665303156")) == .repeatedField(1))
    }

    /// 100.50 is an amount in yuan. Yen have no decimal places.
    @Test func theAmountFitsTheCurrency() throws {
        let shop = "00020101021126270015example.suanpan01045001"
        let yen = try #require(CurrencyCode(number: 392))
        #expect(try MerchantCode(sealed("\(shop)53031565406100.50")).amount == 10_050)
        #expect(try MerchantCode(sealed("\(shop)53033925403100")).amount == 100)
        #expect(fault(sealed("\(shop)53033925406100.50")) == .noAmount("100.50", in: yen))
        #expect(fault(sealed("\(shop)53031565407100.505")) == .noAmount("100.505", in: yuan))
    }

    /// The specification has such fields for other purposes, and later versions may have more.
    @Test func fieldsThatNobodyKnows() throws {
        let text = "00020101021126270015example.suanpan0104500153031565802CN8003new9904even"
        #expect(try MerchantCode(sealed(text)) == MerchantCode(merchant: bakery.id, currency: yuan))
    }

    /// The payer reads this at the till. Scanning again helps only if the checksum is wrong.
    @Test func everyFaultSaysWhatToDo() {
        let faults: [CodeError] = [
            .link, .wrongChecksum, .endsEarly, .unreadable, .noNumber("x5"), .emptyField(59), .fieldLength(60, 1...15),
            .fieldLength(53, 3...3), .repeatedField(1), .noCurrency, .noAmount("0", in: yuan), .noMerchant,
            .severalMerchants, .otherWallets, .fee, .wrongLength, .wrongDigit, .unknownWallet(prefix: "16"),
            .unregistered, .differsFromBill,
        ]
        let steps = ["scan it again", "ask the merchant", "tell the merchant", "must use another wallet"]
        for text in faults.map(\.description) { #expect(steps.contains { text.contains($0) }, "\(text)") }
        #expect(CodeError.repeatedField(1).description.contains("field 01 twice"))
    }
}
