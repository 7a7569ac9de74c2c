import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Synchronization

/// Writes the notifications of subscribers to a journal. An audit compares it with the log.
///
/// A line `{"lostAfter":TIME,"shard":3,"subscriber":1}` takes back the earlier lines of this subscriber and shard that
/// have a later ledger time.
package final class FeedJournal: Sendable {
    private struct State {
        let file: LineFile
        var format = JournalFormat()
        var lines: UInt64 = 0
    }
    private let state: Mutex<State>

    package init(path: String) throws { state = Mutex(State(file: try LineFile(path: path))) }

    /// The number of lines so far.
    package var lines: UInt64 { state.withLock { $0.lines } }

    /// - Parameters:
    ///   - subscriber: a number for each subscription.
    ///   - participants: those whom the subscription covers.
    package func receive(_ part: NotificationBatch, at subscriber: Int = 0, for participants: ParticipantSet) {
        state.withLock { state in
            func write(_ format: inout JournalFormat, to buffer: inout WireWriter) {
                if let time = part.lostAfter?.rawValue {
                    let line = "{\"lostAfter\":\(time),\"shard\":\(part.shard),\"subscriber\":\(subscriber)}\n"
                    Array(line.utf8).withUnsafeBytes { buffer.raw($0) }
                }
                for line in part.lines {
                    format.append(
                        line.payment.id, .decided(line.decision), shard: part.shard, roles: line.role(of: participants),
                        subscriber: subscriber, to: &buffer)
                }
            }
            write(&state.format, to: &state.file.buffer)
            state.file.lineEnded()
            state.lines += UInt64(part.lines.count)
        }
    }

    /// Writes the remaining lines and closes the file. Call it after the end of the subscriptions.
    package func finish() throws { try state.withLock { try $0.file.finish() } }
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
