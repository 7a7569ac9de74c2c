import SuanpanCards
import SuanpanClearingModel
import Testing

struct CardMessageTests {
    /// pyiso8583 has encoded it.
    private static let sample =
        "02109020000102010000000000000400000000000000520000004204300100003a b0277"

    private static let fields: [CardMessage.Field: String] = [
        .amount: "000000005200", .trace: "000042", .acquirer: "3001", .responseCode: "00", .payment: "a b",
        .token: "77",
    ]

    @Test func bytesAreThoseOfAnotherLibrary() throws {
        let message = CardMessage(.response, Self.fields)
        #expect(try message.encoded() == Array(Self.sample.utf8))
        #expect(try CardMessage(decoding: Array(Self.sample.utf8)) == message)
    }

    @Test(arguments: [
        ("", "the type is cut off"), ("0300" + "0000000000000000", "the type is not supported"),
        ("0200" + "+000000000000000", "the bitmap is malformed"),
        ("0200" + "8000000000000000", "the bitmap is cut off"),
        ("0200" + "4000000000000000" + "164111111111111111", "field 2 is not supported"),
        ("0200" + "1000000000000000" + "-00000005200", "field 4 is malformed"),
        ("0200" + "0000000100000000" + "12411111111111", "field 32 is malformed"),
        ("0200" + "0000000100000000" + "0541", "field 32 is cut off"),
        ("0200" + "0000000000000000" + "1", "bytes follow the last field"),
    ])
    func errorsNameThePlaceAndQuoteNothing(text: String, reason: String) {
        let error = #expect(throws: CardMessage.FormatError.self) { try CardMessage(decoding: Array(text.utf8)) }
        #expect(error?.description == reason)
    }

    @Test func aValueThatDoesNotFitIsNotEncoded() {
        for fields in [[.amount: "1234567890123"], [.trace: "12"], [.payment: "é"]] as [[CardMessage.Field: String]] {
            #expect(throws: CardMessage.FormatError.self) { try CardMessage(.request, fields).encoded() }
        }
    }

    /// Each message survives a round trip. Damaged bytes are refused, or are a message that survives one too.
    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func fuzz(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var (refused, taken) = (0, 0)
        for _ in 0..<100 {
            var message = CardMessage(CardMessage.Kind.allCases.randomElement(using: &random)!)
            for field in CardMessage.Field.allCases where random.below(3) == 0 {
                let format = field.format
                let count = format.prefix == 0 ? format.length : Int.random(in: 0...format.length, using: &random)
                let bytes = (0..<count).map { _ in
                    UInt8.random(in: format.isNumeric ? 48...57 : 32...126, using: &random)
                }
                message[field] = String(decoding: bytes, as: UTF8.self)
            }
            let bytes = try message.encoded()
            #expect(try CardMessage(decoding: bytes) == message)
            for _ in 0..<20 {
                var damaged = bytes
                let (at, byte) = (damaged.indices.randomElement(using: &random)!, UInt8(random.below(256)))
                switch random.below(5) {
                case 0: damaged.remove(at: at)
                case 1: damaged.insert(byte, at: at)
                case 2: damaged.removeLast(damaged.count - at)
                case 3: damaged[at] = byte
                default: damaged[at % 20] = Array("0123456789abcdefF".utf8).randomElement(using: &random)!
                }
                guard let other = try? CardMessage(decoding: damaged) else {
                    refused += 1
                    continue
                }
                taken += 1
                #expect(try CardMessage(decoding: other.encoded()) == other)
            }
        }
        #expect(refused > 1_000 && taken > 50)
    }
}
