// A spreadsheet takes a reference or an account of digits for a number, and saves it without its leading zeros.

extension String {
    package var isDigits: Bool { !isEmpty && utf8.allSatisfy { (0x30...0x39).contains($0) } }

    /// As a spreadsheet saves it. A text that is no number stays.
    package var withoutLeadingZeros: String { isDigits ? String(dropLast().drop { $0 == "0" } + suffix(1)) : self }

    package func withLeadingZeros(length: Int) -> String { String(repeating: "0", count: length - count) + self }

    /// This account with each number of leading zeros, from none up to the 34 characters of the longest IBAN. It is
    /// empty if the account has a letter. Punctuation does not count, as in an account's token.
    package var zeroSpellings: [String] {
        let number = filter { $0.isLetter || $0.isNumber }.withoutLeadingZeros
        return number.isDigits ? (number.count...Swift.max(number.count, 34)).map(number.withLeadingZeros) : []
    }
}
