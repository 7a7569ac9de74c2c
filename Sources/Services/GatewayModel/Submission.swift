import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

/// What the gateway makes of a request to pay: a message for its store, and a record for the cluster.
package struct Submission: Sendable {
    package let record: Instruction
    package let shared: SharedMessage
    /// The message in its canonical form, and its digest.
    package let bytes: [UInt8]
    package let digest: Digest
    /// Why the gateway does not send it. An objection hides no outcome: an earlier try may have been decided.
    package var objection: Problem?
    /// The sequences under which the same order may have been sent with another id. Empty if it is certainly new.
    package var orderSequences: [UInt64] = []
    /// The stored messages with such ids that are known to stand for other orders, or to have failed.
    package var harmlessMessages: Set<Digest> = []

    package var message: Message { shared.value }
    package var id: PaymentID { shared.value.id }

    /// Completes the record with the tokens of the message's accounts, the id's check value, and the digest.
    ///
    /// - Parameter alias: a second reference, by which the inbox of the creditor finds the payment.
    /// - Throws: `tooLarge` if the message has more than 16 KB; `invalid` if nodes would refuse the record.
    package init(_ record: Instruction, _ message: Message, key: AccountKey, alias: String? = nil) throws {
        precondition(record.id == message.id.transaction && record.amount == message.amount, "another's message")
        var message = message
        message.salt = String(key.token(of: message.id.description, at: .none))
        bytes = message.bytes
        digest = Digest(of: bytes)
        guard bytes.count <= Message.maximumBytes else {
            throw Problem(.tooLarge, "the message of a payment has at most \(Message.maximumBytes.grouped) bytes")
        }
        var record = record
        if let account = message.debtor?.account { record.debtorAccount = key.token(of: account, at: record.id.debtor) }
        if let account = message.creditor?.account {
            record.creditorAccount = key.token(of: account, at: record.creditor)
        }
        if record.order == nil { record.reference = message.id.check ?? 0 }
        if let alias { record.reference = UInt64(PaymentID.alias(alias)) << 32 | record.reference & 0xFFFF_FFFF }
        record.messageDigest = digest
        // A node would refuse all records that are sent together with this one.
        guard record.error == nil else {
            throw Problem(.invalid, record.productFieldError ?? "the fields of the payment contradict each other")
        }
        self.record = record
        shared = SharedMessage(message, tokens: AccountTokens(of: record))
        // A number is a counter that begins anew each day. Bills, resumptions and refunds have rules of their own.
        let isOrder = record.kind?.isPayment == true && message.original == nil
        if message.id.check != nil, isOrder, message.bill == nil, message.resumes == nil {
            orderSequences = [record.id.sequence]
        }
    }

    /// The same, but without the search for a duplicate if the sender has confirmed that the order is new.
    package consuming func confirmedAsNew(_ isConfirmed: Bool) -> Submission {
        if isConfirmed { orderSequences = [] }
        return self
    }

    /// Whether an earlier try of the same request has made this record.
    ///
    /// The two may differ in what the request does not say: a merchant may have changed its account or acquirer since,
    /// and one gateway may know the original of a refund that another has forgotten.
    package func isRetry(of earlier: Instruction) -> Bool {
        earlier.messageDigest == digest && earlier.kind == record.kind && earlier.amount == record.amount
            && earlier.currency == record.currency && earlier.authorisedBy == record.authorisedBy
            && earlier.bill == record.bill
            && (record.order != nil || earlier.merchant == record.merchant && earlier.product == record.product)
            && (record.kind == .sign || earlier.agreement == record.agreement)
    }
}
