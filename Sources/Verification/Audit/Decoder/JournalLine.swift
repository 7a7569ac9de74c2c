import SuanpanClearingModel

/// One line of a journal: a payment of a load that has ended, or a subscriber's notification.
struct JournalLine {
    enum Answer {
        /// The log decided this outcome. `nil`: the id was decided earlier with another body, and the position is that
        /// of the earlier decision.
        case decided(UInt8?)
        /// The request was refused before it was logged. This says nothing about the id.
        case refused
        /// There was no reply.
        case unknown
    }

    /// The number of the line in its file, from 1.
    var number = 0
    /// The offset in the file at which the line ends.
    var end = 0
    var id = IDWords()
    var answer = Answer.unknown
    var shard: UInt64 = 0
    var index: UInt64 = 0
    var slot: UInt64 = 0
    var window: UInt64 = 0
    var ledgerTime: UInt64 = 0
    /// The roles in which the subscriber was notified: 1 payer, 2 payee, 4 instructing. `nil` = everybody.
    var roles: UInt8?
    var subscriber: UInt64 = 0
    /// With it, the line is no payment: it takes back the subscriber's earlier lines of the shard after this time.
    var lostAfter: UInt64?

    var place: String { "entry \(index), slot \(slot) of shard \(shard)" }
}

/// Reads the lines of a journal. They are flat JSON objects with keys in any order. Values are numbers, strings without
/// escapes, and `null`. Keys that have no meaning here are ignored.
struct JournalParser {
    private let answers: [(name: [UInt8], answer: JournalLine.Answer)]
    /// The last date that was read, as digits and as a day.
    private var dateDigits: UInt64 = 0
    private var dateDay: UInt16 = 0

    init() {
        var answers = Outcome.allCases.map { ($0.name, JournalLine.Answer.decided($0.rawValue)) }
        answers += [("unknown", .unknown), ("idConflict", .decided(nil)), ("other", .refused)]
        answers += RefusalCode.allCases.map { ($0.name, .refused) }
        self.answers = answers.map { (name: Array($0.0.utf8), answer: $0.1) }
    }

    /// `nil` if this is not a line of a journal.
    mutating func parse(_ line: UnsafeRawBufferPointer) -> JournalLine? {
        var result = JournalLine()
        // One bit for each key.
        var seen: UInt8 = 0
        var at = 0
        let end = line.count
        @inline(__always)
        func skip() { while at < end, line[at] == 0x20 || line[at] == 0x09 || line[at] == 0x0D { at += 1 } }
        @inline(__always)
        func take(_ byte: UInt8) -> Bool {
            skip()
            guard at < end, line[at] == byte else { return false }
            at += 1
            return true
        }
        func string() -> UnsafeRawBufferPointer? {
            guard take(0x22) else { return nil }
            let start = at
            while at < end, line[at] != 0x22 {
                if line[at] == 0x5C { return nil }
                at += 1
            }
            guard at < end else { return nil }
            at += 1
            return line.slice(start, at - 1 - start)
        }
        func number(_ value: inout UInt64, _ bit: UInt8) -> Bool {
            skip()
            guard let found = Self.digits(line, &at) else { return false }
            value = found
            seen |= bit
            return true
        }
        func ignore() -> Bool {
            skip()
            guard at < end else { return false }
            if line[at] == 0x22 { return string() != nil }
            while at < end, line[at] != 0x2C, line[at] != 0x7D { at += 1 }
            return true
        }
        guard take(0x7B) else { return nil }
        repeat {
            guard let key = string(), take(0x3A) else { return nil }
            switch key.count {
            case 2 where key.matches("id"):
                guard let text = string(), let id = id(text) else { return nil }
                result.id = id
                seen |= 1
            case 7 where key.matches("outcome"):
                guard let text = string(), let known = answers.first(where: { $0.name.elementsEqual(text) }) else {
                    return nil
                }
                result.answer = known.answer
                seen |= 2
            case 5 where key.matches("shard"): guard number(&result.shard, 4) else { return nil }
            case 5 where key.matches("index"): guard number(&result.index, 8) else { return nil }
            case 4 where key.matches("slot"): guard number(&result.slot, 16) else { return nil }
            case 6 where key.matches("window"): guard number(&result.window, 32) else { return nil }
            case 10 where key.matches("ledgerTime"): guard number(&result.ledgerTime, 64) else { return nil }
            case 5 where key.matches("roles"):
                var roles: UInt64 = 0
                guard number(&roles, 0) else { return nil }
                result.roles = UInt8(clamping: roles)
            case 10 where key.matches("subscriber"): guard number(&result.subscriber, 0) else { return nil }
            case 9 where key.matches("lostAfter"):
                var time: UInt64 = 0
                guard number(&time, 128) else { return nil }
                result.lostAfter = time
            default: guard ignore() else { return nil }
            }
        } while take(0x2C)
        guard take(0x7D) else { return nil }
        skip()
        return at == end && (seen == 0x7F || seen == 0x84) ? result : nil
    }

    /// Reads digits up to the first other byte. `nil` if there are none, or if the number is too large.
    @inline(__always)
    private static func digits(_ line: UnsafeRawBufferPointer, _ at: inout Int) -> UInt64? {
        let start = at
        var value: UInt64 = 0
        while at < line.count, line[at] &- 0x30 < 10 {
            let (product, a) = value.multipliedReportingOverflow(by: 10)
            let (sum, b) = product.addingReportingOverflow(UInt64(line[at] &- 0x30))
            if a || b { return nil }
            value = sum
            at += 1
        }
        return at > start ? value : nil
    }

    /// Reads `DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE`.
    private mutating func id(_ text: UnsafeRawBufferPointer) -> IDWords? {
        var at = 0
        func dash() -> Bool {
            guard at < text.count, text[at] == 0x2D else { return false }
            at += 1
            return true
        }
        guard let debtor = Self.digits(text, &at), debtor <= UInt32.max, dash(),
            let instructing = Self.digits(text, &at), instructing <= UInt32.max, dash()
        else { return nil }
        let start = at
        guard let date = Self.digits(text, &at), at - start == 8, dash(), let sequence = Self.digits(text, &at),
            at == text.count, sequence <= TransactionID.maximumSequence
        else { return nil }
        if date != dateDigits {
            let year = Int(date / 10_000)
            let month = Int(date / 100 % 100)
            let day = Int(date % 100)
            guard let found = BusinessDay(year: year, month: month, day: day) else { return nil }
            dateDigits = date
            dateDay = found.rawValue
        }
        return IDWords(parties: debtor | instructing << 32, dayAndSequence: UInt64(dateDay) | sequence << 16)
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always)
    fileprivate func matches(_ text: StaticString) -> Bool {
        text.utf8CodeUnitCount == count && (0..<count).allSatisfy { text.utf8Start[$0] == self[$0] }
    }
}
