import ClearingModel

/// Goes through the lines of a CSV file in place, and makes no text of a field. So ten million lines take a second.
///
/// The separator is a comma. If the first line has semicolons and no comma, as some programs write it, it is a
/// semicolon. Empty lines are left out.
struct CSVLines {
    private static let quote = UInt8(ascii: "\"")

    let bytes: UnsafeRawBufferPointer
    /// The number of the present line, from 1.
    private(set) var number = 0
    /// The fields of the present line, as ranges of `bytes`.
    private(set) var fields: [Range<Int>] = []
    private let separator: UInt8
    private var next: Int

    init(_ bytes: UnsafeRawBufferPointer) {
        self.bytes = bytes
        // Excel begins a file with a byte order mark.
        let start = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
        next = start
        let (comma, semicolon) = (UInt8(ascii: ","), UInt8(ascii: ";"))
        let first = bytes[start...].prefix { $0 != UInt8(ascii: "\n") }
        separator = first.contains(semicolon) && !first.contains(comma) ? semicolon : comma
    }

    /// Goes to the next line. Returns `false` at the end of the file.
    mutating func advance() -> Bool {
        while next < bytes.count {
            number += 1
            fields.removeAll(keepingCapacity: true)
            var (start, index, isQuoted) = (next, next, false)
            while index < bytes.count, bytes[index] != UInt8(ascii: "\n") {
                if bytes[index] == Self.quote {
                    isQuoted.toggle()
                } else if bytes[index] == separator, !isQuoted {
                    fields.append(start..<index)
                    start = index + 1
                }
                index += 1
            }
            next = index + 1
            fields.append(start..<index)
            if fields.contains(where: { !trimmed($0).isEmpty }) { return true }
        }
        return false
    }

    /// The bytes of a field of the present line, without the spaces and quotes around them.
    func field(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[trimmed(fields[index])])
    }

    func text(_ index: Int) -> String { String(decoding: field(index), as: UTF8.self) }

    private func trimmed(_ field: Range<Int>) -> Range<Int> {
        var (start, end) = (field.lowerBound, field.upperBound)
        // A carriage return before the end of the line counts as a space.
        func isAround(_ byte: UInt8) -> Bool { byte <= 32 || byte == Self.quote }
        while start < end, isAround(bytes[start]) { start += 1 }
        while start < end, isAround(bytes[end - 1]) { end -= 1 }
        return start..<end
    }
}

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

    /// `nil` if the bytes are no id.
    mutating func id(_ bytes: UnsafeRawBufferPointer) -> TransactionID? {
        var rest = bytes
        guard let debtor = Self.part(&rest).flatMap({ UInt32(exactly: $0) }),
            let instructing = Self.part(&rest).flatMap({ UInt32(exactly: $0) }), let date = Self.part(&rest),
            let sequence = rest.wholeNumber, sequence <= TransactionID.maximumSequence
        else { return nil }
        if date != self.date {
            let (year, month, day) = (Int(date / 10_000), Int(date / 100 % 100), Int(date % 100))
            guard let known = BusinessDay(year: year, month: month, day: day) else { return nil }
            (self.date, self.day) = (date, known)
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
