import Glibc
import NIOPosix
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import Synchronization

/// Writes lines to a file on its own thread. The event loop only fills a buffer, so it never waits for the file.
final class LineFile: Sendable {
    /// A caller collects about so many bytes for each `append`.
    static let chunkBytes = 1 << 20
    private static let maximumQueuedBytes = 256 << 20

    let path: String
    private let descriptor: Int32
    private let writer = NIOThreadPool(numberOfThreads: 1)
    /// The number of bytes that wait for the writing thread.
    private let queued = Atomic<Int>(0)
    /// The `errno` of a failed write; 0 = none has failed.
    private let failure = Atomic<Int32>(0)

    init(path: String) throws(Failure) {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .file(path: path, action: "write", code: errno) }
        writer.start()
    }

    /// Passes the bytes of `buffer` to the writing thread, and gives `buffer` new memory. Waits if the disk is far
    /// behind, so no line is ever lost.
    func append(_ buffer: inout WireWriter) {
        guard buffer.count > 0 else { return }
        append(buffer.take())
        buffer.reserve(Self.chunkBytes + Self.chunkBytes / 2)
    }

    func append(_ lines: String) { append(Array(lines.utf8)) }

    private func append(_ bytes: [UInt8]) {
        while queued.load(ordering: .relaxed) > Self.maximumQueuedBytes { usleep(1_000) }
        queued.add(bytes.count, ordering: .relaxed)
        writer.submit { [self] _ in
            write(bytes)
            // This starts the write-back. Otherwise the kernel writes half a minute of lines at once, and the nodes on
            // the same disk wait a second for their syncs.
            posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
            queued.subtract(bytes.count, ordering: .releasing)
        }
    }

    private func write(_ bytes: [UInt8]) {
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return failure.store(errno, ordering: .relaxed) }
            rest = rest.dropFirst(count)
        }
    }

    /// Waits until everything is written, and closes the file. Do not call this on the event loop.
    func finish() throws(Failure) {
        // Shut the pool down only when all is written, because it may run waiting writes in the wrong order.
        while queued.load(ordering: .acquiring) > 0 { usleep(200) }
        try? writer.syncShutdownGracefully()
        close(descriptor)
        let code = failure.load(ordering: .relaxed)
        if code != 0 { throw .file(path: path, action: "write", code: code) }
    }
}

/// Keeps the journal in memory. The event loop fills it, and the thread that waited for the load writes it.
final class KeptJournal {
    private struct End {
        var id: TransactionID
        var result: RecordResult
        var times: PaymentTimes = PaymentTimes()
    }

    private static let chunkCount = 16_384
    private var full: [[End]] = []
    private var open: [End] = []
    /// Empty chunks. Their memory is already reserved, so that the load does not have to wait for memory.
    private var spare: [[End]] = []

    /// - Parameter payments: the expected number of payments. There may be more.
    init(payments: Int) {
        spare = (0..<payments / Self.chunkCount + 1).map { _ in
            var chunk = [End](repeating: End(id: .none, result: .unknown), count: Self.chunkCount)
            chunk.removeAll(keepingCapacity: true)
            return chunk
        }
    }

    @inline(__always)
    func append(_ id: TransactionID, _ result: RecordResult, _ times: PaymentTimes) {
        if open.count == Self.chunkCount { next() }
        open.append(End(id: id, result: result, times: times))
    }

    private func next() {
        full.append(open)
        open = spare.popLast() ?? []
        open.reserveCapacity(Self.chunkCount)
    }

    /// Writes everything to the file, and frees the memory step by step.
    func write(to file: LineFile, slots: SlotMap) {
        var format = JournalFormat()
        var lines = WireWriter()
        full.append(open)
        open = []
        spare = []
        for index in full.indices {
            for end in full[index] {
                format.append(end.id, end.result, shard: slots.route(end.id), times: end.times, to: &lines)
                if lines.count >= LineFile.chunkBytes { file.append(&lines) }
            }
            full[index] = []
        }
        file.append(&lines)
        full = []
    }
}

/// Writes journal lines: `{"id", "outcome", "shard", "index", "slot", "window", "ledgerTime"}`.
///
/// `outcome` is the name of the decision, `unknown`, `idConflict`, or the name of a refusal. A refusal means that
/// nothing was decided. Without a decision, the fields after `shard` are 0. A duplicate has those of the original.
///
/// A payment of a load also has its `PaymentTimes`, without the steps that did not happen.
///
/// A payment that a subscriber was notified of also has the field `roles`: what its participants are in the payment.
/// All but the first subscriber add their number, as `subscriber`.
struct JournalFormat {
    /// The longest line has about 330 bytes. Pieces are copied with their unused rest.
    private static let lineRoom = 512

    /// A part of a line that many lines have in common.
    private struct Piece {
        private(set) var bytes = SIMD64<UInt8>()
        private(set) var count = 0

        init(_ text: String = "") {
            for byte in text.utf8 {
                bytes[count] = byte
                count += 1
            }
        }

        init(_ write: (inout Line) -> Void) {
            withUnsafeTemporaryAllocation(byteCount: lineRoom, alignment: 8) { memory in
                var line = Line(memory: memory)
                write(&line)
                precondition(line.count <= bytes.scalarCount, "a piece has up to 64 bytes")
                bytes = memory.loadUnaligned(as: SIMD64<UInt8>.self)
                count = line.count
            }
        }
    }

    /// What the decisions of one log entry have in common.
    private struct Entry: Equatable {
        var shard: ShardID
        var index: UInt64 = 0
        var window = WindowID.zero
        var ledgerTime = WallTime.zero
    }

    /// The business day of the last id, and its part of an id.
    private var day: (value: BusinessDay?, text: Piece) = (nil, Piece())
    /// The entry of the last line, and its fields before and after the slot.
    private var entry: (value: Entry?, before: Piece, after: Piece) = (nil, Piece(), Piece())
    private let outcomes = (0...UInt8.max).map { Piece(Outcome(rawValue: $0)?.name ?? "other") }
    private let refusals = (0...UInt8.max).map { Piece(RefusalCode(rawValue: $0)?.name ?? "other") }
    private let unknown = Piece("unknown")
    private let conflict = Piece("idConflict")

    mutating func append(
        _ id: TransactionID, _ result: RecordResult, shard: ShardID, roles: FeedFilter? = nil, subscriber: Int = 0,
        times: PaymentTimes? = nil, to writer: inout WireWriter
    ) {
        if id.day != day.value { day = (id.day, Piece("-\(id.day.compactText)-")) }
        let (name, decision): (Piece, Decision?) =
            switch result {
            case .decided(let decision): (outcomes[Int(decision.outcomeCode)], decision)
            case .conflict(let decision): (conflict, decision)
            case .refused(let code): (refusals[Int(code.rawValue)], nil)
            case .unknown, .expired: (unknown, nil)
            }
        let place =
            decision.map { Entry(shard: $0.shard, index: $0.index, window: $0.window, ledgerTime: $0.ledgerTime) }
            ?? Entry(shard: shard)
        if place != entry.value { begin(place) }
        writer.append(atMost: Self.lineRoom) { memory in
            var line = Line(memory: memory)
            line.add("{\"id\":\"")
            line.add(UInt64(id.debtor.rawValue))
            line.add("-")
            line.add(UInt64(id.instructing.rawValue))
            line.add(day.text)
            line.add(id.sequence)
            line.add("\",\"outcome\":\"")
            line.add(name)
            line.add(entry.before)
            line.add(",\"slot\":")
            line.add(UInt64(decision?.slot ?? 0))
            line.add(entry.after)
            if let times {
                line.add(",\"due\":", times.due.rawValue)
                if times.reserved > 0 { line.add(",\"reserved\":", times.reserved) }
                if times.answered > 0 { line.add(",\"answered\":", times.answered) }
                line.add(",\"final\":", times.final)
            }
            if let roles { line.add(",\"roles\":", roles.rawValue) }
            if subscriber > 0 { line.add(",\"subscriber\":", subscriber) }
            line.add("}\n")
            return line.count
        }
    }

    private mutating func begin(_ new: Entry) {
        entry.value = new
        entry.before = Piece {
            $0.add("\",\"shard\":", new.shard.rawValue)
            $0.add(",\"index\":", new.index)
        }
        entry.after = Piece {
            $0.add(",\"window\":", new.window.rawValue)
            $0.add(",\"ledgerTime\":", new.ledgerTime.rawValue)
        }
    }

    /// A line that is written in place. A chaos run writes three or four for each payment.
    private struct Line {
        let memory: UnsafeMutableRawBufferPointer
        var count = 0

        /// Where the next bytes go, if there is room for so many.
        @inline(__always)
        private func end(room: Int) -> UnsafeMutableRawPointer {
            precondition(count + room <= memory.count, "a line fits its room")
            return memory.baseAddress! + count
        }

        @inline(__always)
        mutating func add(_ piece: Piece) {
            end(room: piece.bytes.scalarCount).storeBytes(of: piece.bytes, as: SIMD64<UInt8>.self)
            count += piece.count
        }

        @inline(__always)
        mutating func add(_ text: StaticString) {
            end(room: text.utf8CodeUnitCount).copyMemory(from: text.utf8Start, byteCount: text.utf8CodeUnitCount)
            count += text.utf8CodeUnitCount
        }

        @inline(__always)
        mutating func add(_ text: StaticString, _ number: some BinaryInteger) {
            add(text)
            add(UInt64(number))
        }

        @inline(__always)
        mutating func add(_ number: UInt64) {
            if number < 100_000_000 { add(eightDigits: number, isFirst: true) } else { add(long: number) }
        }

        private mutating func add(long number: UInt64) {
            add(number / 100_000_000)
            add(eightDigits: number % 100_000_000, isFirst: false)
        }

        /// Halves the digits three times, side by side in one word, so that each ends in its own byte. The products
        /// divide by 100 and by 10 (Granlund and Montgomery, PLDI 1994). Only the first digits lose leading zeros.
        @inline(__always)
        private mutating func add(eightDigits number: UInt64, isFirst: Bool) {
            let fours = number / 10_000 | (number % 10_000) << 32
            let hundreds = (fours &* 10_486) >> 20 & 0x0000_007F_0000_007F
            let twos = hundreds | (fours &- hundreds &* 100) << 16
            let tens = (twos &* 103) >> 10 & 0x000F_000F_000F_000F
            let digits = tens | (twos &- tens &* 10) << 8
            let zeros = isFirst ? min(digits.trailingZeroBitCount / 8, 7) : 0
            end(room: 8).storeBytes(of: (digits | 0x3030_3030_3030_3030) &>> (8 * zeros), as: UInt64.self)
            count += 8 - zeros
        }
    }
}
