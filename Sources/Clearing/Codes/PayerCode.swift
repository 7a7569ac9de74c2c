/// A consumer-presented QR code: a token that a payer shows at the till, for one purchase. It has 24 digits: whose
/// wallet it is (2), random digits (21), and a check digit.
///
///     10 374092218500636471529 8
///
/// Only the wallet that has issued a code knows whose it is, and pays with no other codes. So nobody can learn an
/// account from a code, or make a code for the account of somebody else.
package struct PayerCode: Hashable, Sendable {
    /// All digits.
    package let text: String

    /// The directory knows whose wallets have this prefix.
    package var prefix: String { String(text.prefix(2)) }

    static let length = 24

    /// A new code.
    ///
    /// - Parameter random: a cryptographically secure generator.
    package init(prefix: String, using random: inout some RandomNumberGenerator) {
        var digits = prefix
        while digits.utf8.count < Self.length - 1 { digits += "\(Int.random(in: 0...9, using: &random))" }
        text = digits + "\(Self.checkDigit(digits))"
    }

    /// Reads a code. Only its wallet knows whether it was issued.
    package init(_ text: String) throws(CodeError) {
        guard text.isDigits, text.utf8.count == Self.length else { throw .wrongLength }
        guard "\(Self.checkDigit(text.dropLast()))" == text.suffix(1) else { throw .wrongDigit }
        self.text = text
    }

    /// Luhn's check digit, as on bank cards. It detects every wrong digit, and almost every transposition of two
    /// neighbours.
    private static func checkDigit(_ digits: some StringProtocol) -> Int {
        var sum = 0
        for (index, digit) in digits.utf8.reversed().enumerated() {
            let value = Int(digit) - 48
            // Every second digit counts twice, the last one first. 14 counts as 1 + 4.
            sum += index % 2 == 0 ? value * 2 / 10 + value * 2 % 10 : value
        }
        return (10 - sum % 10) % 10
    }
}
