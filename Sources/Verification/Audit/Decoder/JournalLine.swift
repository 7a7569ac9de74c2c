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
    private let answers: [String: JournalLine.Answer]
    /// The last date that was read, as digits and as a day.
    private var dateDigits: UInt64 = 0
    private var dateDay: UInt16 = 0

    init() {
        var answers = Outcome.allCases.map { ($0.name, JournalLine.Answer.decided($0.rawValue)) }
        answers += [("unknown", .unknown), ("idConflict", .decided(nil)), ("other", .refused)]
        answers += RefusalCode.allCases.map { ($0.name, .refused) }
        self.answers = Dictionary(answers) { first, _ in first }
    }

    /// `nil` if this is not a line of a journal.
    mutating func parse(_ bytes: UnsafeRawBufferPointer) -> JournalLine? {
        var text = TextReader(bytes)
        var line = JournalLine()
        // One bit for each key that a line must have.
        var seen: UInt8 = 0
        guard text.take("{") else { return nil }
        repeat {
            guard text.take("\"") else { return nil }
            if text.takeKey("id") {
                guard let id = id(&text) else { return nil }
                line.id = id
                seen |= 1
            } else if text.takeKey("outcome") {
                guard text.take("\""), let answer = answer(&text) else { return nil }
                line.answer = answer
                seen |= 2
            } else if text.takeKey("shard") {
                guard let shard = text.number() else { return nil }
                line.shard = shard
                seen |= 4
            } else if text.takeKey("index") {
                guard let index = text.number() else { return nil }
                line.index = index
                seen |= 8
            } else if text.takeKey("slot") {
                guard let slot = text.number() else { return nil }
                line.slot = slot
                seen |= 16
            } else if text.takeKey("window") {
                guard let window = text.number() else { return nil }
                line.window = window
                seen |= 32
            } else if text.takeKey("ledgerTime") {
                guard let ledgerTime = text.number() else { return nil }
                line.ledgerTime = ledgerTime
                seen |= 64
            } else if text.takeKey("roles") {
                guard let roles = text.number() else { return nil }
                line.roles = UInt8(clamping: roles)
            } else if text.takeKey("lostAfter") {
                guard let time = text.number() else { return nil }
                line.lostAfter = time
                seen |= 128
            } else if text.takeKey("subscriber") {
                guard let subscriber = text.number() else { return nil }
                line.subscriber = subscriber
            } else {
                guard text.restOfString() != nil, text.take(":"), text.skipValue() else { return nil }
            }
        } while text.take(",")
        return text.take("}") && text.isAtEnd() && (seen == 0x7F || seen == 0x84) ? line : nil
    }

    private func answer(_ text: inout TextReader) -> JournalLine.Answer? {
        if text.takeExactly("accepted\"") { return .decided(Outcome.accepted.rawValue) }
        guard let name = text.restOfString() else { return nil }
        return answers[String(decoding: name, as: UTF8.self)]
    }

    /// Reads `"DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE"`.
    private mutating func id(_ text: inout TextReader) -> IDWords? {
        guard text.take("\""), let debtor = text.digits(), debtor <= UInt32.max, text.takeExactly("-"),
            let instructing = text.digits(), instructing <= UInt32.max, text.takeExactly("-")
        else { return nil }
        let start = text.offset
        guard let date = text.digits(), text.offset - start == 8, text.takeExactly("-"), let sequence = text.digits(),
            sequence <= TransactionID.maximumSequence, text.takeExactly("\"")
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

/// Reads the parts of a line of JSON one after the other. A `take` moves on only if it finds what it is asked for.
private struct TextReader {
    private let bytes: UnsafeRawBufferPointer
    private(set) var offset = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// 0 at the end.
    private var next: UInt8 { offset < bytes.count ? bytes[offset] : 0 }

    @inline(__always)
    private mutating func skipSpace() {
        while next == 0x20 || next == 0x09 || next == 0x0D { offset += 1 }
    }

    mutating func isAtEnd() -> Bool {
        skipSpace()
        return offset == bytes.count
    }

    @inline(__always)
    mutating func takeExactly(_ text: StaticString) -> Bool {
        guard bytes.has(text, at: offset) else { return false }
        offset &+= text.utf8CodeUnitCount
        return true
    }

    /// White space may come before the text.
    @inline(__always)
    mutating func take(_ text: StaticString) -> Bool {
        if takeExactly(text) { return true }
        skipSpace()
        return takeExactly(text)
    }

    /// Takes a key after its opening quotation mark, and the colon.
    @inline(__always)
    mutating func takeKey(_ name: StaticString) -> Bool {
        var rest = self
        guard rest.takeExactly(name), rest.takeExactly("\""), rest.take(":") else { return false }
        self = rest
        return true
    }

    /// The bytes of a string after its opening quotation mark. `nil` if it has an escape, or no end.
    mutating func restOfString() -> UnsafeRawBufferPointer? {
        let start = offset
        while offset < bytes.count, next != UInt8(ascii: "\""), next != UInt8(ascii: "\\") { offset += 1 }
        return takeExactly("\"") ? bytes.slice(start, offset - 1 - start) : nil
    }

    mutating func skipValue() -> Bool {
        if take("\"") { return restOfString() != nil }
        while offset < bytes.count, next != UInt8(ascii: ","), next != UInt8(ascii: "}") { offset += 1 }
        return true
    }

    @inline(__always)
    mutating func number() -> UInt64? {
        skipSpace()
        return digits()
    }

    /// Reads digits up to the first other byte. `nil` if there are none, or if the number is too large.
    @inline(__always)
    mutating func digits() -> UInt64? {
        let start = offset
        var end = start
        var value: UInt64 = 0
        while end < bytes.count, bytes[end] &- 0x30 < 10 {
            value = value &* 10 &+ UInt64(bytes[end] &- 0x30)
            end &+= 1
        }
        offset = end
        // A number of up to 19 digits cannot overflow.
        return (1...19).contains(end - start) ? value : Self.checkedNumber(bytes.slice(start, end - start))
    }

    @inline(never)
    private static func checkedNumber(_ digits: UnsafeRawBufferPointer) -> UInt64? {
        UInt64(String(decoding: digits, as: UTF8.self))
    }
}
