import SuanpanClearingModel
import SuanpanCodes
import Testing

/// Codes that payers show: 24 digits, which only their wallet can connect with an account.
struct PayerCodeTests {
    private static let text = "103740922185006364715298"

    private func fault(_ text: String) -> CodeError? {
        do throws(CodeError) {
            _ = try PayerCode(text)
            return nil
        } catch { return error }
    }

    @Test func aCodeOfEachWallet() throws {
        var random = SeededRandom(seed: 1)
        for prefix in ["10", "25", "99"] {
            let code = PayerCode(prefix: prefix, using: &random)
            #expect(code.text.utf8.count == 24 && code.text.hasPrefix(prefix) && code.prefix == prefix)
            #expect(try Code(code.text) == .payer(code))
        }
        #expect(try PayerCode(Self.text).text == Self.text)
    }

    /// If some digits were the same in all codes, or followed from other codes, it would be easier to guess a code.
    @Test func allDigitsAreRandom() {
        var random = SeededRandom(seed: 2)
        let codes = (0..<1_000).map { _ in Array(PayerCode(prefix: "10", using: &random).text) }
        for index in 2..<24 { #expect(Set(codes.map { $0[index] }).count == 10, "digit \(index)") }
        #expect(Set(codes).count == codes.count)
    }

    @Test func everyWrongDigitIsFound() {
        let digits = Array(Self.text)
        for index in digits.indices {
            for digit in "0123456789" where digit != digits[index] {
                var changed = digits
                changed[index] = digit
                #expect(fault(String(changed)) == .wrongDigit)
            }
        }
    }

    @Test(arguments: [
        "", "1", "10374092218500636471529", "10374092218500636471529\u{FF18}", "1037409221850063647152+8",
    ])
    func otherTexts(text: String) { #expect(fault(text) == .wrongLength) }
}
