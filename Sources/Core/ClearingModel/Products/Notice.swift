/// Something that one participant tells another. It is logged once, and moves no money.
///
/// A request and its answer are two notices. The ledger keeps no state for them, and proves only who has sent them.
public struct Notice: Hashable, Sendable {
    /// What a notice says. The wire and the log contain the raw values.
    public enum Subject: UInt16, Sendable, CaseIterable {
        /// A till has scanned a payer's code, and asks the wallet to pay a bill.
        case payerCode = 1
        case payerCodeRefusal = 2
        /// The payer's side asks the payee to refund a payment.
        case recall = 3
        case recallRefusal = 4
        /// An agreement has ended. This needs no answer.
        case agreementEnd = 5

        /// The subject of the notice that refuses this one; `nil` = it is no request.
        public var refusal: Subject? {
            switch self {
            case .payerCode: .payerCodeRefusal
            case .recall: .recallRefusal
            case .payerCodeRefusal, .recallRefusal, .agreementEnd: nil
            }
        }
    }

    public let subject: Subject
    public let recipient: ParticipantID
    /// The payment or signing that it concerns. A recall and its refusal always name one.
    public let about: TransactionID?
    /// The number of the agreement that it concerns; 0 = none.
    public let agreement: UInt64

    public init(_ subject: Subject, to recipient: ParticipantID, about: TransactionID? = nil, agreement: UInt64 = 0) {
        self.subject = subject
        self.recipient = recipient
        self.about = about
        self.agreement = agreement
    }

    /// The payment whose refund this notice requests or refuses.
    public var recalled: TransactionID? { subject == .recall || subject == .recallRefusal ? about : nil }

    func error(in record: Instruction) -> String? {
        let sender = record.id.instructing
        guard record.id.isOfPayment, record.id.debtor == sender else {
            return "the id of a notice has its sender as debtor and as instructing participant, and no highest bit"
        }
        var bare = Instruction.notice(self, id: record.id, amount: record.amount, currency: record.currency)
        bare.reference = record.reference
        bare.digest = record.digest
        guard record == bare, about?.isOfPayment != false, record.amount <= Limits.maximumAmount else {
            return "a notice has no flag, acceptBy, timeout, account or merchant, and its related id and amount must "
                + "be possible in a payment"
        }
        let payerSide = [about?.debtor, about?.instructing]
        if subject == .recall, !payerSide.contains(sender) {
            return "only the debtor or the instructing participant of a payment recalls it"
        }
        if subject == .recallRefusal, !payerSide.contains(recipient) {
            return "the refusal of a recall goes to the debtor or the instructing participant of the payment"
        }
        return nil
    }
}

extension Instruction {
    /// A notice. Once it is `noted`, its recipient gets it through a subscription with the filter `notices`.
    ///
    /// - Parameters:
    ///   - notice: what it says. Any text belongs into a message, whose digest the record has.
    ///   - id: a new id of the day on which it is sent. The sender is its debtor and its instructing participant.
    ///   - amount: what it asks for, in minor units.
    ///   - currency: the numeric code of ISO 4217.
    public static func notice(
        _ notice: Notice, id: TransactionID, amount: UInt64 = 0, currency: UInt16 = 0
    ) -> Instruction {
        var record = Instruction(id: id, kind: .notice, amount: amount, currency: currency, creditor: notice.recipient)
        record.relatedID = notice.about ?? .none
        record.purpose = notice.subject.rawValue
        record.agreement = notice.agreement
        return record
    }

    /// What this notice says. `nil` = the record is not a notice, or this version does not know its subject.
    public var notice: Notice? {
        guard kind == .notice, let subject = Notice.Subject(rawValue: purpose) else { return nil }
        return Notice(subject, to: creditor, about: relatedID == .none ? nil : relatedID, agreement: agreement)
    }
}
