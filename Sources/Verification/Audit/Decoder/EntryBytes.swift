import SuanpanClearingModel

/// The first 64 bytes of a data entry's payload (docs/reference/entries.md, "Header").
struct EntryHead {
    static let size = 64
    static let recordSize = 128

    var version: ClusterVersion
    var records: Int
    var ledgerTime: UInt64
    var firstOrdinal: UInt64
    var isFlush: Bool
    /// The records are booked in the open window.
    var windows: WindowState
    /// In microseconds. All running timeouts move by as much.
    var timeShift: Int64
    /// Ledgers treat the final slots and the rows below this ordinal as absent, unless a fact names them.
    var horizon: UInt64
    /// Ascending by record, and at most one for each.
    var facts: [FactBytes] = []
    var sections: [(type: UInt16, body: UnsafeRawBufferPointer)] = []

    /// Checks the header against the length of the payload and against all limits.
    init(_ payload: UnsafeRawBufferPointer) throws(DecodeError) {
        guard payload.count >= Self.size else { throw DecodeError("\(payload.count) bytes are too short for an entry") }
        version = ClusterVersion(field: payload.little(0, UInt16.self))
        if let error = version.error(in: "the entry") { throw DecodeError("\(error)") }
        guard payload.little(2, UInt16.self) == 128 else {
            throw DecodeError("records of \(payload.little(2, UInt16.self)) bytes")
        }
        records = Int(payload.little(4, UInt32.self))
        guard records <= Limits.maximumRecords else { throw DecodeError("\(records) records") }
        ledgerTime = payload.little(8)
        firstOrdinal = payload.little(16)
        guard firstOrdinal <= 1 << 48 - UInt64(records) else { throw DecodeError("ordinal \(firstOrdinal)") }
        let sectionBytes = Int(payload.little(24, UInt32.self))
        let flags: UInt32 = payload.little(28)
        guard flags <= 1 else { throw DecodeError("unknown flags \(flags)") }
        isFlush = flags == 1
        windows = WindowState(open: WindowID(payload.little(36)), settled: WindowID(payload.little(40)))
        guard windows.isPossible else {
            throw DecodeError("window \(windows.open) is open, and window \(windows.settled) is settled")
        }
        timeShift = Int64(bitPattern: payload.little(48))
        horizon = payload.little(56)
        guard horizon <= firstOrdinal else { throw DecodeError("horizon \(horizon) above ordinal \(firstOrdinal)") }
        let start = Self.size + records * Self.recordSize
        let factBytes = Int(payload.little(44, UInt32.self)) * FactBytes.size
        guard sectionBytes <= Limits.maximumSectionBytes, start + sectionBytes + factBytes == payload.count else {
            throw DecodeError(
                "\(records) records, \(sectionBytes) section bytes and \(factBytes) fact bytes do not match the length "
                    + "of \(payload.count) bytes")
        }
        var reader = ByteReader(payload.slice(start, sectionBytes))
        while reader.left > 0 {
            let type: UInt16 = try reader.take()
            try reader.zero(UInt16.self, "a section's reserved field")
            let length = try reader.count("a section's length", atMost: Limits.maximumSectionBytes)
            sections.append((type, try reader.take(length, "a section")))
        }
        let sectionCount = Int(payload.little(32, UInt32.self))
        guard sections.count == sectionCount else {
            throw DecodeError("\(sections.count) sections where the header says \(sectionCount)")
        }
        reader = ByteReader(payload.slice(start + sectionBytes, factBytes))
        while reader.left > 0 {
            let fact = try FactBytes(&reader, horizon: horizon)
            guard fact.record < records, fact.record > facts.last?.record ?? -1 else {
                throw DecodeError("a fact for record \(fact.record) is out of order")
            }
            facts.append(fact)
        }
    }
}

/// The position in a credit stream: the last batch.
struct StreamCursor: Equatable {
    /// The epoch (24 bits), and the number of the batch in it (40 bits).
    var number: UInt64 = 0
    var sourceIndex: UInt64 = 0
    var sourceTerm: UInt64 = 0
    var hash: UInt64 = 0
}

extension StreamCursor {
    var epoch: Epoch { name.epoch }
    /// Whether it stands before the first batch of its epoch.
    var isStart: Bool { name.count == 0 }
    /// The number for messages.
    var name: BatchNumber { BatchNumber(number) }

    init(_ reader: inout ByteReader) throws(DecodeError) {
        number = try reader.take()
        sourceIndex = try reader.take()
        sourceTerm = try reader.take()
        hash = try reader.take()
    }
}

/// What one participant of another shard gets in one window: a line of a credit batch, or a credit that is still open.
/// In window 0 it is a total: what the participant got in all windows.
struct CreditRow: Equatable {
    var participant: UInt32
    var window: WindowID
    var amount: UInt128
    var payments: UInt64

    mutating func takeAll() -> CreditRow {
        defer {
            amount = 0
            payments = 0
        }
        return self
    }

    /// Takes out what one line of a batch has room for.
    mutating func takeLine() -> CreditRow {
        var line = self
        let most = UInt128(UInt64.max)
        if amount > most {
            line.amount = most
            line.payments = 1
        }
        amount -= line.amount
        payments -= line.payments
        return line
    }
}

/// A decoded credit batch.
struct BatchBytes {
    static let maximumLines = 2_728

    var source: Int
    var destination: Int
    var version: ClusterVersion
    var cursor: StreamCursor
    var directoryVersion: UInt64
    var previousHash: UInt64
    /// The window of all rows. In a batch of totals it is 0.
    var window: WindowID
    /// No credits of this window or of earlier windows follow. A batch of totals has `notifiedThrough` in its place.
    var completeThrough: WindowID
    var rows: [CreditRow]

    var isTotals: Bool { window == .zero }
    /// The batch carries the totals of the participants up to this one.
    var notifiedThrough: UInt32 { completeThrough.rawValue }

    init(_ body: UnsafeRawBufferPointer, key: SipKey) throws(DecodeError) {
        var reader = ByteReader(body)
        source = Int(try reader.take(UInt16.self))
        destination = Int(try reader.take(UInt16.self))
        let lines = Int(try reader.take(UInt16.self))
        version = ClusterVersion(field: try reader.take(UInt16.self))
        guard lines <= Self.maximumLines, version.isKnown else {
            throw DecodeError("a batch of version \(version) with \(lines) lines")
        }
        cursor = StreamCursor(
            number: try reader.take(), sourceIndex: try reader.take(), sourceTerm: try reader.take(),
            hash: key.hash(body))
        directoryVersion = try reader.take()
        previousHash = try reader.take()
        window = try reader.window()
        completeThrough = try reader.window()
        guard !cursor.isStart, source != destination else {
            throw DecodeError("batch \(cursor.name) from \(source) to \(destination)")
        }
        rows = []
        rows.reserveCapacity(lines)
        for _ in 0..<lines {
            let row = try reader.line(in: window)
            guard row.participant > 0, row.payments > 0 else {
                throw DecodeError("a credit line without participant or payment")
            }
            if let before = rows.last, before.participant >= row.participant {
                throw DecodeError("credit lines out of order at participant \(row.participant)")
            }
            rows.append(row)
        }
        try reader.end("a credit batch")
    }

    /// The bytes of a batch that the source closes, as little-endian words.
    static func encode(
        source: Int, destination: Int, cursor: StreamCursor, directoryVersion: UInt64, previousHash: UInt64,
        window: WindowID, completeThrough: WindowID, rows: [CreditRow], version: ClusterVersion
    ) -> [UInt64] {
        let shards = UInt64(source) | UInt64(destination) << 16
        let head = shards | UInt64(rows.count) << 32 | UInt64(version.rawValue) << 48
        let windows = UInt64(window.rawValue) | UInt64(completeThrough.rawValue) << 32
        var words = [
            head, cursor.number, cursor.sourceIndex, cursor.sourceTerm, directoryVersion, previousHash, windows,
        ]
        words.reserveCapacity(words.count + 3 * rows.count)
        for row in rows {
            // Only a total can have an upper half.
            words.append(UInt64(row.participant) | UInt64(truncatingIfNeeded: row.amount >> 64) << 32)
            words.append(UInt64(truncatingIfNeeded: row.amount))
            words.append(row.payments)
        }
        return words.map(\.littleEndian)
    }
}
