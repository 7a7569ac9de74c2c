import SuanpanClearingModel
import SuanpanCodes
import SuanpanText
import Testing

/// Codes that are damaged or forged at random. The parser never stops the process, and whatever it accepts has one
/// meaning: written and read again, it is the same code.
struct RandomCodeTests {
    private static let count = 3_000
    private static let yuan = CurrencyCode(number: 156)!
    /// Digits of other scripts, and an accent, which joins the character before it.
    private static let foreign: [Unicode.Scalar] = ["\u{663}", "\u{FF15}", "\u{301}"]
    /// The code of a bill, without its checksum.
    private static let bill = String(code(merchant: 5_001, amount: 1_999, bill: "INV-1").dropLast(8))

    private static func code(merchant: UInt64, amount: UInt64?, bill: String?) -> String {
        let code = MerchantCode(
            merchant: MerchantID(merchant), currency: yuan, amount: amount, bill: bill.map(billLink))
        return (try? code.text(for: shop(code.merchant))) ?? ""
    }

    private static func shop(_ id: MerchantID) -> Merchant {
        Merchant(
            id: id, acquirer: ParticipantID(2), account: 9, category: 5_462, name: "Café Zoë", city: "杭州",
            country: "CN", latinName: "Zoe", latinCity: "Hangzhou")
    }

    /// Returns whether the text is a code.
    private static func isRead(_ text: String) throws -> Bool {
        guard let code = try? Code(text) else { return false }
        switch code {
        case .merchant(let code):
            let again = try MerchantCode(code.text(for: shop(code.merchant)))
            #expect(again.merchant == code.merchant && again.currency == code.currency, "\(text)")
            #expect(again.amount == code.amount && again.bill == code.bill, "\(text)")
        case .payer(let code): #expect(try PayerCode(code.text) == code, "\(text)")
        // Nobody can pay it.
        case .foreign: return false
        }
        return true
    }

    /// Changes, removes or repeats a few characters.
    private static func mutated(_ text: String, _ random: inout SeededRandom) -> String {
        var characters = Array(text.unicodeScalars)
        for _ in 0...random.below(3) {
            let index = Int(random.below(UInt64(characters.count)))
            let end = min(index + 1 + Int(random.below(30)), characters.count)
            switch random.below(5) {
            case 0: characters[index] = Unicode.Scalar(UInt8(random.below(128)))
            case 1: characters[index] = Unicode.Scalar(UInt8(48 + random.below(10)))
            case 2: characters[index] = foreign[Int(random.below(3))]
            case 3: characters.insert(contentsOf: characters[index..<end], at: index)
            default: characters.replaceSubrange(index..<end, with: ["0"])
            }
        }
        return String(String.UnicodeScalarView(characters))
    }

    @Test func damagedCodesOfMerchants() throws {
        var random = SeededRandom(seed: 1)
        var read = 0
        for _ in 0..<Self.count {
            let text = Self.mutated(Self.bill, &random)
            _ = try Self.isRead(text)
            // With the right checksum, the parser goes on to the fields.
            if try Self.isRead(sealed(text)) { read += 1 }
        }
        #expect(read > 10 && read < Self.count / 2)
    }

    @Test func damagedCodesOfPayers() throws {
        var random = SeededRandom(seed: 2)
        for _ in 0..<Self.count {
            let code = PayerCode(prefix: "\(10 + random.below(90))", using: &random)
            #expect(try Self.isRead(code.text))
            _ = try Self.isRead(Self.mutated(code.text, &random))
            // The check digit finds every wrong digit.
            var digits = code.text.utf8.map { $0 - 48 }
            let index = Int(random.below(UInt64(digits.count)))
            digits[index] = (digits[index] + 1 + UInt8(random.below(9))) % 10
            let wrong = digits.map { "\($0)" }.joined()
            #expect((try? Code(wrong)) == nil, "\(wrong)")
        }
    }

    @Test func randomBytes() throws {
        var random = SeededRandom(seed: 3)
        for _ in 0..<Self.count {
            let bytes = (0..<random.below(100)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            let text = String(decoding: bytes, as: UTF8.self)
            for text in [text, sealed(text)] { #expect(try !Self.isRead(text), "\(text)") }
        }
    }

    /// The checksum finds every change of one character, also in the checksum itself.
    @Test func oneChangedCharacter() {
        let code = Array(Self.code(merchant: 5_001, amount: 1_999, bill: "INV-1").utf8)
        for index in code.indices {
            for byte in UInt8(0x20)...0x7E where byte != code[index] {
                // The checksum may have small letters.
                if index >= code.count - 4, byte == code[index] + 32 { continue }
                var changed = code
                changed[index] = byte
                let text = String(decoding: changed, as: UTF8.self)
                #expect((try? Code(text)) == nil, "\(text)")
            }
        }
    }
}
