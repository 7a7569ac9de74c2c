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
/// During a run, the notifications go to a temporary file as they are in memory, which takes a third of the bytes.
/// `finish` turns them into text. So the journal takes little CPU time from the nodes that it is to check.
package final class FeedJournal: Sendable {
    /// Precedes the notifications of a batch in the temporary file.
    private struct Head: BitwiseCopyable {
        let subscriber: Int
        let count: Int
        /// A ledger time; the largest number if nothing was lost.
        let lostAfter: UInt64
        let shard: UInt16
    }

    /// What the text needs of a notification.
    private struct Item {
        static var size: Int { MemoryLayout<Item>.size }

        let id: TransactionID
        let decision: Decision
        let roles: FeedFilter
    }

    private struct State {
        /// The temporary file has no name. `nil` after `finish`.
        var temporary: (writer: LineFile, reader: UnsafeMutablePointer<FILE>)?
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
            let lostAfter = part.lostAfter?.rawValue ?? .max
            let count = part.lines.count
            file.write { buffer in
                buffer.value(
                    Head(subscriber: subscriber, count: count, lostAfter: lostAfter, shard: part.shard.rawValue))
                buffer.append(atMost: count * Item.size) { memory in
                    for (position, line) in part.lines.enumerated() {
                        let item = Item(
                            id: line.payment.id, decision: line.decision, roles: line.role(of: participants))
                        memory.storeBytes(of: item, toByteOffset: position * Item.size, as: Item.self)
                    }
                    return memory.count
                }
            }
            state.lines += UInt64(part.lines.count)
        }
    }

    /// Writes the journal. Later notifications and later calls are ignored.
    package func finish() throws {
        guard let (writer, reader) = state.withLock({ $0.temporary.take() }) else { return }
        defer { fclose(reader) }
        try writer.finish()
        let file = try LineFile(path: path)
        var format = JournalFormat()
        func read(_ count: Int) -> [UInt8]? {
            let bytes = [UInt8](unsafeUninitializedCapacity: count) { $1 = fread($0.baseAddress, 1, count, reader) }
            return bytes.count == count ? bytes : nil
        }
        while let head = read(MemoryLayout<Head>.size)?.withUnsafeBytes({ $0.loadUnaligned(as: Head.self) }),
            let items = read(head.count * Item.size)
        {
            file.write { text in items.withUnsafeBytes { Self.write(head, $0, &format, to: &text) } }
        }
        let readError = ferror(reader) == 0 ? nil : errno
        try file.finish()
        if let readError { throw Failure.file(path: path, action: "read", code: readError) }
    }

    private static func write(
        _ head: Head, _ items: UnsafeRawBufferPointer, _ format: inout JournalFormat, to text: inout WireWriter
    ) {
        if head.lostAfter != .max {
            let line = "{\"lostAfter\":\(head.lostAfter),\"shard\":\(head.shard),\"subscriber\":\(head.subscriber)}\n"
            Array(line.utf8).withUnsafeBytes { text.raw($0) }
        }
        for position in 0..<head.count {
            let item = items.loadUnaligned(fromByteOffset: position * Item.size, as: Item.self)
            format.append(
                item.id, .decided(item.decision), shard: ShardID(head.shard), roles: item.roles,
                subscriber: head.subscriber, to: &text)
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
