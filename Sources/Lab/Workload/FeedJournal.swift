import Glibc
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import Synchronization

/// Writes the notifications of subscribers to a journal. An audit compares it with the log.
///
/// A line `{"lostAfter":TIME,"shard":3,"subscriber":1}` takes back the earlier lines of this subscriber and shard that
/// have a later ledger time.
///
/// During a run, the notifications go to a temporary file in binary, with about 20 bytes each. `finish` turns them
/// into text. So the journal takes little CPU time from the nodes that it is to check.
package final class FeedJournal: Sendable {
    /// Precedes the notifications of one log entry in the temporary file. With `count` 0, it is a `lostAfter` line.
    private struct Head: BitwiseCopyable {
        let subscriber: Int
        var count = 0
        /// The ledger time of the entry, or the one after which notifications are lost.
        let time: UInt64
        var index: UInt64 = 0
        var window: UInt32 = 0
        let shard: UInt16
    }

    /// What the text needs of a notification, besides its `Head`.
    private struct Item {
        static var size: Int { MemoryLayout<Item>.size }

        let id: TransactionID
        let slot: UInt16
        let outcomeCode: UInt8
        let roles: FeedFilter
    }

    private struct State {
        /// The temporary file has no name. `nil` after `finish`.
        var temporary: (writer: LineFile, reader: UnsafeMutablePointer<FILE>)?
        /// What the temporary file has not got yet.
        var buffer = WireWriter()
        var lines: UInt64 = 0
    }

    private let path: String
    private let state: Mutex<State>

    package init(path: String) throws {
        self.path = path
        let writer = try LineFile(path: path)
        guard let reader = fopen(path, "re") else { throw Failure.file(path: path, action: "read", code: errno) }
        unlink(path)
        state = Mutex(State(temporary: (writer, reader)))
    }

    /// The number of lines so far.
    package var lines: UInt64 { state.withLock { $0.lines } }

    /// - Parameters:
    ///   - subscriber: a number for each subscription.
    ///   - participants: those whom the subscription covers.
    package func receive(_ part: NotificationBatch, at subscriber: Int = 0, for participants: ParticipantSet) {
        state.withLock { state in
            guard let file = state.temporary?.writer else { return }
            if let time = part.lostAfter {
                state.buffer.value(Head(subscriber: subscriber, time: time.rawValue, shard: part.shard.rawValue))
            }
            part.lines.forEachEntry { entry, lines in
                state.buffer.value(
                    Head(
                        subscriber: subscriber, count: lines.count, time: entry.ledgerTime.rawValue, index: entry.index,
                        window: entry.window.rawValue, shard: entry.shard.rawValue))
                state.buffer.append(atMost: lines.count * Item.size) { memory in
                    for (position, line) in lines.enumerated() {
                        let item = Item(
                            id: line.payment.id, slot: line.decision.slot, outcomeCode: line.decision.outcomeCode,
                            roles: line.role(of: participants))
                        memory.storeBytes(of: item, toByteOffset: position * Item.size, as: Item.self)
                    }
                    return memory.count
                }
            }
            state.lines += UInt64(part.lines.count)
            if state.buffer.count >= LineFile.chunkBytes { file.append(&state.buffer) }
        }
    }

    /// Writes the journal. Later notifications and later calls are ignored.
    ///
    /// - Parameter progress: gets the part that is written, from 0 to 1.
    package func finish(progress: (Double) -> Void = { _ in }) throws {
        guard let (writer, reader) = state.withLock({ $0.temporary.take() }) else { return }
        defer { fclose(reader) }
        state.withLock { writer.append(&$0.buffer) }
        try writer.finish()
        let file = try LineFile(path: path)
        var format = JournalFormat()
        var text = WireWriter()
        var written = 0
        func read(_ count: Int) -> [UInt8]? {
            let bytes = [UInt8](unsafeUninitializedCapacity: count) { $1 = fread($0.baseAddress, 1, count, reader) }
            return bytes.count == count ? bytes : nil
        }
        while let head = read(MemoryLayout<Head>.size)?.withUnsafeBytes({ $0.loadUnaligned(as: Head.self) }),
            let items = read(head.count * Item.size)
        {
            items.withUnsafeBytes { Self.write(head, $0, &format, to: &text) }
            written += head.count
            guard text.count >= LineFile.chunkBytes else { continue }
            file.append(&text)
            progress(Double(written) / Double(lines))
        }
        let readError = ferror(reader) == 0 ? nil : errno
        file.append(&text)
        try file.finish()
        if let readError { throw Failure.file(path: path, action: "read", code: readError) }
    }

    private static func write(
        _ head: Head, _ items: UnsafeRawBufferPointer, _ format: inout JournalFormat, to text: inout WireWriter
    ) {
        guard head.count > 0 else {
            let line = "{\"lostAfter\":\(head.time),\"shard\":\(head.shard),\"subscriber\":\(head.subscriber)}\n"
            return Array(line.utf8).withUnsafeBytes { text.raw($0) }
        }
        var decision = Decision(
            outcome: .accepted, status: .decided, slot: 0, window: WindowID(head.window), index: LogIndex(head.index),
            shard: ShardID(head.shard), ledgerTime: WallTime(head.time))
        for position in 0..<head.count {
            let item = items.loadUnaligned(fromByteOffset: position * Item.size, as: Item.self)
            decision.slot = item.slot
            decision.outcomeCode = item.outcomeCode
            format.append(
                item.id, .decided(decision), shard: decision.shard, roles: item.roles, subscriber: head.subscriber,
                to: &text)
        }
    }
}

extension [PaymentNotification] {
    /// Calls `body` for each run of lines from one log entry, with the decision of its first line. The decisions of a
    /// run have the same shard, index, window and ledger time.
    func forEachEntry(_ body: (Decision, ArraySlice<PaymentNotification>) -> Void) {
        var rest = self[...]
        while let first = rest.first?.decision {
            let lines = rest.prefix {
                ($0.decision.shard, $0.decision.index, $0.decision.window, $0.decision.ledgerTime)
                    == (first.shard, first.index, first.window, first.ledgerTime)
            }
            body(first, lines)
            rest = rest[lines.endIndex...]
        }
    }
}

extension PaymentNotification {
    /// What these participants are in the payment. Only the instructing participant is notified of a rejected one.
    @inline(__always)
    package func role(of participants: ParticipantSet) -> FeedFilter {
        var role: FeedFilter = []
        if participants.contains(payment.id.instructing) { role.insert(.instructed) }
        guard decision.outcomeCode == Outcome.accepted.rawValue else { return role }
        if participants.contains(payment.id.debtor) { role.insert(.debits) }
        if participants.contains(payment.creditor) { role.insert(.credits) }
        return role
    }
}
