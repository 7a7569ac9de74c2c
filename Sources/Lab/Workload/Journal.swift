import Glibc
import NIOPosix
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanText
import SuanpanWire
import Synchronization

/// Writes lines to a file on its own thread. The event loop only appends to a buffer, so it never waits for the file.
final class LineFile {
    private static let chunkBytes = 1 << 20
    private static let maximumQueuedBytes = 256 << 20

    /// Shared between the event loop and the writing thread.
    private final class Shared: Sendable {
        let queued = Atomic<Int>(0)
        let failure = Atomic<Int32>(0)
    }

    let path: String
    var buffer: [UInt8] = []
    private let descriptor: Int32
    private let writer = NIOThreadPool(numberOfThreads: 1)
    private let shared = Shared()

    init(path: String) throws(Failure) {
        self.path = path
        descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw .file(path: path, action: "write", code: errno) }
        buffer.reserveCapacity(Self.chunkBytes + 4_096)
        writer.start()
    }

    /// Passes a full buffer to the writing thread. Waits if the disk is far behind, so no line is ever lost.
    @inline(__always)
    func lineEnded() {
        if buffer.count >= Self.chunkBytes { handOver() }
    }

    private func handOver() {
        guard !buffer.isEmpty else { return }
        while shared.queued.load(ordering: .relaxed) > Self.maximumQueuedBytes { usleep(1_000) }
        let bytes = buffer
        buffer = []
        buffer.reserveCapacity(Self.chunkBytes + 4_096)
        shared.queued.add(bytes.count, ordering: .relaxed)
        let shared = shared
        let descriptor = descriptor
        writer.submit { _ in
            Self.write(bytes, to: descriptor, shared)
            // This starts the write-back. Otherwise the kernel writes half a minute of lines at once, and the nodes on
            // the same disk wait a second for their syncs.
            posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
            shared.queued.subtract(bytes.count, ordering: .releasing)
        }
    }

    private static func write(_ bytes: [UInt8], to descriptor: Int32, _ shared: Shared) {
        bytes.withUnsafeBytes { bytes in
            var rest = bytes
            while !rest.isEmpty {
                let count = Glibc.write(descriptor, rest.baseAddress, rest.count)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { return shared.failure.store(errno, ordering: .relaxed) }
                rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            }
        }
    }

    /// Writes the remaining lines and closes the file. Do not call this on the event loop.
    func finish() throws(Failure) {
        handOver()
        // Shut the pool down only when all is written, because it may run waiting writes in the wrong order.
        while shared.queued.load(ordering: .acquiring) > 0 { usleep(200) }
        try? writer.syncShutdownGracefully()
        close(descriptor)
        let code = shared.failure.load(ordering: .relaxed)
        if code != 0 { throw .file(path: path, action: "write", code: code) }
    }
}

/// Keeps the journal in memory. The event loop fills it, and the thread that waited for the load writes it.
final class KeptJournal {
    private struct End {
        var id: TransactionID
        var result: RecordResult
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
    func append(_ id: TransactionID, _ result: RecordResult) {
        if open.count == Self.chunkCount { next() }
        open.append(End(id: id, result: result))
    }

    private func next() {
        full.append(open)
        open = spare.popLast() ?? []
        open.reserveCapacity(Self.chunkCount)
    }

    /// Writes everything to the file, and frees the memory step by step.
    func write(to file: LineFile, slots: SlotMap) {
        var format = JournalFormat()
        full.append(open)
        open = []
        spare = []
        for index in full.indices {
            for end in full[index] {
                format.append(end.id, end.result, shard: slots.route(end.id), to: &file.buffer)
                file.lineEnded()
            }
            full[index] = []
        }
        full = []
    }
}

/// Writes journal lines: `{"id", "outcome", "shard", "index", "slot", "window", "ledgerTime"}`.
///
/// `outcome` is the name of the decision, `unknown`, `idConflict`, or the name of a refusal. A refusal means that
/// nothing was decided. Without a decision, the fields after `shard` are 0. A duplicate has those of the original.
///
/// A payment that a subscriber was notified of also has the field `roles`: what its participants are in the payment.
/// All but the first subscriber add their number, as `subscriber`.
struct JournalFormat {
    /// The business day of the last id, and its part of an id.
    private var day: (value: BusinessDay?, text: [UInt8]) = (nil, [])
    private let outcomes = (0...UInt8.max).map { Array((Outcome(rawValue: $0)?.name ?? "other").utf8) }
    private let refusals = (0...UInt8.max).map { Array((RefusalCode(rawValue: $0)?.name ?? "other").utf8) }
    private let unknown = Array("unknown".utf8)
    private let conflict = Array("idConflict".utf8)

    mutating func append(
        _ id: TransactionID, _ result: RecordResult, shard: ShardID, roles: FeedFilter? = nil, subscriber: Int = 0,
        to bytes: inout [UInt8]
    ) {
        if id.day != day.value { day = (id.day, Array("-\(id.day.compactText)".utf8)) }
        let (name, decision): ([UInt8], Decision?) =
            switch result {
            case .decided(let decision): (outcomes[Int(decision.outcomeCode)], decision)
            case .conflict(let decision): (conflict, decision)
            case .refused(let code): (refusals[Int(code.rawValue)], nil)
            case .unknown, .expired: (unknown, nil)
            }
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 512) { memory in
            var line = Line(memory: memory)
            line.add("{\"id\":\"", id.debtor.rawValue)
            line.add("-", id.instructing.rawValue)
            day.text.withUnsafeBufferPointer { line.add($0) }
            line.add("-", id.sequence)
            line.add("\",\"outcome\":\"")
            name.withUnsafeBufferPointer { line.add($0) }
            line.add("\",\"shard\":", (decision?.shard ?? shard).rawValue)
            line.add(",\"index\":", decision?.index ?? 0)
            line.add(",\"slot\":", decision?.slot ?? 0)
            line.add(",\"window\":", decision?.window.rawValue ?? 0)
            line.add(",\"ledgerTime\":", decision?.ledgerTime.rawValue ?? 0)
            if let roles { line.add(",\"roles\":", roles.rawValue) }
            if subscriber > 0 { line.add(",\"subscriber\":", subscriber) }
            line.add("}\n")
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: memory[..<line.count]))
        }
    }

    /// A line on the stack. Appending each piece to an array took 5% of the CPU time of a whole chaos run.
    private struct Line {
        let memory: UnsafeMutableBufferPointer<UInt8>
        var count = 0

        @inline(__always)
        mutating func add(_ text: UnsafeBufferPointer<UInt8>) {
            precondition(count + text.count + 20 <= memory.count, "a text and a number must fit the line")
            (memory.baseAddress! + count).update(from: text.baseAddress!, count: text.count)
            count += text.count
        }

        @inline(__always)
        mutating func add(_ text: StaticString) {
            add(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
        }

        @inline(__always)
        mutating func add(_ text: StaticString, _ number: some BinaryInteger) {
            add(text)
            var rest = UInt64(number)
            var first = count
            repeat {
                memory[count] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
                rest = rest / 10
                count += 1
            } while rest > 0
            var last = count - 1
            while first < last {
                memory.swapAt(first, last)
                first += 1
                last -= 1
            }
        }
    }
}
