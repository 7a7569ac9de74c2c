import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanDigests
import SuanpanVerdicts

/// The payments of a user's program, from a subscription to the cluster. So it does not matter whether the program
/// uses a gateway or the library.
struct ProgramLedger {
    /// Whether the program has sent a payment or a response.
    private(set) var hasActivity = false
    /// Whether it has answered an authorisation request, and whether it has approved a credit.
    private(set) var hasAnswered = false
    private(set) var hasApproved = false
    private(set) var cursor: FeedCursor
    private var entries: [TransactionID: (shard: ShardID, payment: ProgramRecord.Payment)] = [:]
    /// As in `ProgramRecord`.
    private let participants: [ParticipantID]

    init(of participants: [ParticipantID], from cursor: FeedCursor) {
        self.participants = participants
        self.cursor = cursor
    }

    var payments: [ProgramRecord.Payment] { entries.values.map(\.payment).sorted { $0.time < $1.time } }

    mutating func add(_ batch: EventBatch, _ clock: any RunClock) {
        cursor = batch.cursor
        if let lost = batch.lostAfter {
            for (id, entry) in entries where entry.shard == batch.shard && entry.payment.time > clock.seconds(at: lost)
            {
                entries[id]?.payment.wasLost = true
            }
        }
        for event in batch.events {
            let record = event.payment
            guard let outcome = event.decision.outcome, outcome.isKept, record.kind != .notice else { continue }
            let earlier = entries[record.id]?.payment
            var payment = ProgramRecord.Payment(
                id: "\(record.id)", instructing: record.id.instructing, creditor: record.creditor, outcome: outcome,
                time: clock.seconds(at: event.decision.ledgerTime))
            payment.amount = record.amount
            payment.isRefund = record.kind == .refund
            payment.hasMessage = record.messageDigest != nil
            payment.movesMoney = record.kind?.isPayment == true && record.amount > 0
            payment.wasLost = earlier?.wasLost ?? false
            if record.authoriser == participants[0] {
                payment.requested = outcome == .reserved ? payment.time : earlier?.requested
                payment.isAnswered = record.act == .accept || record.act == .reject
            }
            entries[record.id] = (batch.shard, payment)
            if payment.isAnswered { hasAnswered = true }
            if payment.isApproved, payment.creditor == participants[0] { hasApproved = true }
            if payment.isAnswered || participants.contains(payment.instructing) { hasActivity = true }
        }
    }
}
