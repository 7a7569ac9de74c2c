import SuanpanClearingModel

extension UnsafeRawBufferPointer {
    /// The whole number that these digits are; `nil` = something else, or more than 19 digits.
    var wholeNumber: UInt64? {
        guard !isEmpty, count < 20 else { return nil }
        var number: UInt64 = 0
        for byte in self {
            let digit = byte &- UInt8(ascii: "0")
            guard digit < 10 else { return nil }
            number = number * 10 + UInt64(digit)
        }
        return number
    }

    /// The minor units of an amount with exactly so many decimals, as `Money.minorUnits` reads it, but without a
    /// String. `nil` = something else, or more than 19 digits.
    func minorUnits(places: Int) -> UInt64? {
        if places == 0 { return wholeNumber }
        let point = count - places - 1
        guard point > 0, count <= 20, self[point] == UInt8(ascii: "."),
            let whole = UnsafeRawBufferPointer(rebasing: self[..<point]).wholeNumber,
            let fraction = UnsafeRawBufferPointer(rebasing: self[(point + 1)...]).wholeNumber
        else { return nil }
        return (0..<places).reduce(whole) { units, _ in units * 10 } + fraction
    }

    /// Whether these bytes are this lower-case word, ignoring case.
    func isWord(_ word: String) -> Bool {
        count == word.utf8.count && zip(self, word.utf8).allSatisfy { byte, letter in byte | 32 == letter }
    }
}

/// Reads the text form of transaction ids. Most ids have the same business day as the one before, so the last day is
/// kept.
struct IDReader {
    /// No date has this number.
    private var date = UInt64.max
    private var day = BusinessDay.none

    /// `nil` if the bytes are no id with a sequence. A number with a leading zero, or from 2⁴⁷, is a text reference.
    mutating func id(_ bytes: UnsafeRawBufferPointer) -> TransactionID? {
        var rest = bytes
        guard let debtor = Self.part(&rest).flatMap({ UInt32(exactly: $0) }),
            let instructing = Self.part(&rest).flatMap({ UInt32(exactly: $0) }), let date = Self.part(&rest),
            let sequence = rest.wholeNumber, sequence < 1 << 47, rest.count == 1 || rest[0] != UInt8(ascii: "0")
        else { return nil }
        if date != self.date {
            let year = Int(date / 10_000)
            let month = Int(date / 100 % 100)
            let day = Int(date % 100)
            guard let known = BusinessDay(year: year, month: month, day: day) else { return nil }
            self.date = date
            self.day = known
        }
        return TransactionID(
            debtor: ParticipantID(debtor), instructing: ParticipantID(instructing), day: day, sequence: sequence)
    }

    /// Takes the number before the next hyphen, and the hyphen.
    private static func part(_ rest: inout UnsafeRawBufferPointer) -> UInt64? {
        guard let hyphen = rest.firstIndex(of: UInt8(ascii: "-")) else { return nil }
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[(hyphen + 1)...]) }
        return UnsafeRawBufferPointer(rebasing: rest[..<hyphen]).wholeNumber
    }
}
