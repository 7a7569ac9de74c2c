import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanWire
import Synchronization

/// A notice takes the way of a payment: its message goes to the store, and then its record to the cluster.
final class Notices: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let refunds: Refunds
    private let noticeQuota = Mutex(NoticeQuota())

    init(context: GatewayContext, lookups: Lookups, submitter: Submitter, refunds: Refunds) {
        self.context = context
        self.lookups = lookups
        self.submitter = submitter
        self.refunds = refunds
    }

    /// `PUT /v1/recalls/{id}`
    func recall(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let sender = id.transaction.instructing
        let client = try call.member(sender).client
        let order = try call.body(RecallOrder.self)
        guard [order.original.transaction.debtor, order.original.transaction.instructing].contains(sender) else {
            throw Problem(.forbidden, "only the debtor or the instructing participant of a payment recalls it")
        }
        let known = try await refunds.original(order.original, of: sender, isPayee: false, with: client)
        return try await HTTPResponse(send(notice: order.submission(id, of: known, key: key), wait: wait))
    }

    /// `PUT /v1/refusals/{id}`
    func refuseRequest(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let sender = id.transaction.instructing
        _ = try call.member(sender)
        let order = try call.body(RefusalOrder.self)
        guard var refusal = try await NoticeOrder(refusing: notice(order.answers, to: sender)) else {
            throw Problem(pointer: "#/answers", "only a recall or a payer's code is refused")
        }
        refusal.content.reason = order.reason
        refusal.text = order.text
        return try await HTTPResponse(send(notice: refusal.submission(id, key: key), wait: wait))
    }

    /// Sends a notice. The caller has checked that its caller may act for the sender.
    func send(notice submission: Submission, wait: Duration) async throws -> NoticeView {
        var submission = submission
        // As an objection, a used-up quota still lets a retry learn its outcome.
        if submission.objection == nil { submission.objection = chargeQuota(for: submission.message) }
        guard let view = try await NoticeView(submitter.submit(submission, wait: wait)) else {
            preconditionFailure("the result of a submission has its message")
        }
        return view
    }

    /// Counts the message of a notice before it is stored. Returns why it must not be stored.
    func chargeQuota(for message: Message) -> Problem? {
        guard let subject = message.notice?.subject else { return nil }
        let sender = message.id.transaction.instructing
        let recipient = message.creditor?.participant ?? .none
        if noticeQuota.withLock({ $0.take(subject, from: sender, to: recipient, now: .now) }) { return nil }
        return Problem(
            .tooManyRequests,
            "you may send participant \(recipient) \(NoticeQuota.limit(of: subject)) such notices a minute: send "
                + "this one again later")
    }

    /// A notice that a member has received.
    ///
    /// - Throws: `notFound` if neither the cluster nor the inbox has it.
    func notice(_ id: PaymentID, to party: ParticipantID) async throws -> NoticeView {
        guard let client = members[party]?.client,
            let line = try await lookups.payment(id.transaction, of: party, with: client),
            line.record.creditor == party,
            id.names(line.record), let view = NoticeView(line), view.status == .sent
        else { throw Problem(.notFound, "participant \(party) has received no notice with this id") }
        return view
    }
}

/// Counts the notices of one minute. Each recipient counts by itself, so the refusals that a flood of requests
/// provokes do not use up those for other participants.
package struct NoticeQuota {
    private struct Key: Hashable {
        let subject: Notice.Subject
        let sender, recipient: ParticipantID
    }

    /// The instant that stands for ledger time 0.
    private let origin = ContinuousClock.now
    private var since = ContinuousClock.now
    private var counts: [Key: Int] = [:]

    package init() {}

    /// Each purchase at a till may need a payer's code. The other notices are rare.
    static func limit(of subject: Notice.Subject) -> Int {
        subject == .payerCode || subject == .payerCodeRefusal ? 60_000 : 1_000
    }

    /// Counts a notice by its shard's ledger time, because a feed reads a backlog of hours in seconds.
    mutating func take(logged line: PaymentNotification) -> Bool {
        guard let notice = line.payment.notice else { return false }
        let time = origin + Duration.milliseconds(line.decision.ledgerTime.milliseconds)
        return take(notice.subject, from: line.payment.id.instructing, to: notice.recipient, now: time)
    }

    /// Returns whether one more may be sent.
    package mutating func take(
        _ subject: Notice.Subject, from sender: ParticipantID, to recipient: ParticipantID, now: ContinuousClock.Instant
    ) -> Bool {
        if since + .seconds(60) <= now {
            since = now
            counts = [:]
        }
        let key = Key(subject: subject, sender: sender, recipient: recipient)
        counts[key, default: 0] += 1
        return counts[key, default: 0] <= Self.limit(of: subject)
    }
}
