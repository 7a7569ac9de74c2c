import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanISO20022
import SuanpanProducts

/// Finds the payment that a pacs.002, pacs.004, pacs.028 or camt.056 means. They seldom have its agents and its date.
///
/// A payer chooses all references but the MsgId of the gateway, and may copy those of another bank. So only payments
/// count that the ledger has shown to the caller, and of them only those that the message can mean.
extension ISO20022Requests {
    /// At most this many payments are looked up for one transaction. With more, the caller must say more about the
    /// original.
    static let mostCandidates = 1_000
    /// For so many milliseconds after a request, a response may mean it: twice the longest authorisation timeout.
    private static let responseSpan: UInt64 = 1_200_000

    /// - Throws: `MessageError` unless exactly one of the caller's payments fits. So does the next function.
    func original(of enquiry: StatusEnquiry, _ call: Call) async throws -> PaymentView {
        let stated = enquiry.original
        let days = today.before(2)...messageDays.upperBound
        var found = try await payments(fitting: stated, call, days: days, mayBeOwn: enquiry.isQuery) { record, party in
            guard enquiry.isQuery else { return record.authorisedBy == .creditor && record.creditor == party }
            // A bank whose own payment was lost must not get the status of another bank's with the same TxId.
            return record.id.instructing == party || stated.payment != nil || stated.identification.uetr != nil
                || stated.identification.transaction == record.id.clearingReference
        }
        if enquiry.isQuery {
            // A sender may try a rejected UETR again on another date. Then its last try counts.
            if stated.identification.uetr != nil, Set(found.map(\.record.id.instructing)).count == 1 {
                found.prefer { $0.status != .rejected }
            }
        } else {
            // A response may come late, or twice. So it can mean any recent request, however that has ended: a guess
            // could decide another payment, or reply ACSP for one that has failed.
            let since = context.clock().milliseconds - Self.responseSpan
            let recent = found.filter { !$0.isFinal || $0.decision?.ledgerTime.milliseconds ?? 0 > since }
            let mayBeOld = stated.payment != nil || stated.day != nil || stated.identification.uetr != nil
            if !recent.isEmpty || !mayBeOld { found = recent }
        }
        let payment = try Self.only(found, stated)
        return await lookups.described(payment, for: call.parties.first(where: payment.isVisible) ?? .none)
    }

    func original(of refund: PaymentReturn, _ call: Call) async throws -> PaymentView {
        var found = try await payments(fitting: refund.original, call, days: messageDays, mayBeOwn: false) {
            record, party in
            record.creditor == party && RefundRefusal(record) == nil
        }
        found.removeAll { $0.status != .accepted }
        found.prefer { $0.record.amount >= refund.amount.units }
        // A retry means what its first try has meant, whatever has come since.
        for payee in Set(found.map(\.record.creditor)) where found.count > 1 {
            let id = PaymentID(sender: payee, day: refund.day, isoReference: refund.reference).transaction
            let first = try await call.member(payee).client.payment(id)?.instruction
            found.prefer { $0.record.id == first?.refund?.original }
        }
        return try Self.only(found, refund.original)
    }

    /// The payment of the caller that a camt.056 means.
    func recalled(by reference: OriginalReference, _ call: Call) async throws -> PaymentView {
        let found = try await payments(fitting: reference, call, days: messageDays, mayBeOwn: true) { record, party in
            record.id.debtor == party && RefundRefusal(record) == nil
        }
        return try Self.only(found.filter { $0.status == .accepted }, reference)
    }

    /// The recall with this id, if one of the caller's participants has received it.
    func receivedRecall(_ id: TransactionID, by agent: Agent?, _ call: Call, at path: String) async throws
        -> NoticeView?
    {
        for party in try await senders(named: agent, call, at: path) {
            do {
                let request = try await notices.notice(PaymentID(id), to: party)
                if request.content.subject == .recall { return request }
            } catch let problem as Problem where problem.code == .notFound {}
        }
        return nil
    }

    private static func only(_ found: [PaymentView], _ reference: OriginalReference) throws -> PaymentView {
        guard found.count <= 1 else { throw reference.ambiguity }
        guard let payment = found.first else {
            throw MessageError(.originalUnknown, "no payment of yours is known that fits", at: reference.path)
        }
        return payment
    }

    /// - Parameters:
    ///   - days: where to look for the TxId of a transfer to the caller that has a UETR too, unless a date is stated.
    ///   - mayBeOwn: whether the caller may mean a payment that it has sent. Then such a one comes before all others.
    ///   - qualifies: whether a party may mean this payment.
    private func payments(
        fitting reference: OriginalReference, _ call: Call, days: ClosedRange<BusinessDay>, mayBeOwn: Bool,
        qualifies: (Instruction, ParticipantID) -> Bool
    ) async throws -> [PaymentView] {
        // An agent that is no participant may be the network itself.
        var named: Set<ParticipantID> = []
        let agents = reference.receiver == nil ? nil : try await agentCache.agents(of: self)
        if let receiver = reference.receiver, let agents { named = agents.participants(receiver) }
        var found: [TransactionID: PaymentView] = [:]
        for party in try await senders(of: reference, call) {
            // A sponsored bank may send all its messages to its sponsor, whoever the other party is.
            let others = party.sponsor.map(named.contains) == true ? [] : named
            var ids = try await candidates(
                for: reference, of: party, paidBy: others, on: reference.day.map { $0...$0 } ?? days, mayBeOwn: mayBeOwn
            )
            ids.removeAll { reference.day ?? $0.day != $0.day }
            if mayBeOwn { ids.prefer { $0.instructing == party } }
            ids.removeAll { $0.debtor != party && !others.isEmpty && !others.contains($0.debtor) }
            guard ids.count <= call.lookUpsOfTransaction else { throw reference.ambiguity }
            for id in ids {
                guard let payment = try await lookups.payment(id, of: party, with: call.member(party).client) else {
                    continue
                }
                let other = party == id.debtor ? payment.record.creditor : id.debtor
                // The party's own pacs.008 may have gone through the creditor's sponsor.
                var isThroughSponsor: Bool {
                    guard party == id.debtor, let sponsor = other.sponsor, others.contains(sponsor),
                        let instructed = payment.details.instructedAgent
                    else { return false }
                    return agents?.participants(instructed).contains(sponsor) == true
                }
                guard others.isEmpty || others.contains(other) || other == .none || isThroughSponsor else { continue }
                guard qualifies(payment.record, party), reference.fits(payment), let decision = payment.decision else {
                    continue
                }
                // A thousand messages would take much memory, and the reply needs none.
                found[id] = PaymentView(payment.record, decision, withoutMessage: payment.id)
            }
        }
        return Array(found.values)
    }

    /// The caller's participants among whose payments the original is.
    func senders(of reference: OriginalReference, _ call: Call) async throws -> [ParticipantID] {
        try await senders(named: reference.sender, call, at: reference.path)
    }

    private func senders(named sender: Agent?, _ call: Call, at path: String) async throws -> [ParticipantID] {
        guard let sender else {
            if call.parties.count == 1 { return call.parties }
            throw MessageError(.missingElement, "give InstgAgt or Assgnr: you act for several participants", at: path)
        }
        let agents = try await agentCache.agents(of: self) { !$0.participants(sender).isEmpty }
        return try call.senders(sender, in: nil, agents, at: path)
    }

    /// The ids of the party's payments that may have the reference.
    ///
    /// - Parameter debtors: of the payments to the party; empty = any.
    private func candidates(
        for reference: OriginalReference, of party: ParticipantID, paidBy debtors: Set<ParticipantID>,
        on days: ClosedRange<BusinessDay>, mayBeOwn: Bool
    ) async throws -> [TransactionID] {
        let stated = reference.identification
        guard reference.payment == nil, let key = stated.key else { return reference.payment.map { [$0] } ?? [] }
        let sequence = Self.sequence(of: key)
        var ids = try await inbox.lines(of: party, sequences: [sequence]).map(\.payment.id)
        ids += [stated.transaction.flatMap { TransactionID(clearingReference: $0) }].compactMap { $0 }
        // A bank that polls for its requests may respond before the inbox has them.
        let alias = stated.uetr == nil ? UInt64(PaymentID.alias(key)) : nil
        if !mayBeOwn {
            ids += authorisations.open.ids(to: party) { $0.id.sequence == sequence || $0.reference >> 32 == alias }
        }
        if mayBeOwn {
            // The store has what the party has sent, even before its outcome.
            let names = SenderNames(party)
            let prefix = stated.uetr.map(names.name(ofUETR:)) ?? names.prefix(ofTxId: key, in: reference.messageID)
            let own = try await messages.values(under: prefix, limit: Self.mostCandidates)
            guard own.count < Self.mostCandidates else { throw reference.ambiguity }
            ids += own.compactMap(TransactionID.init(value:))
        } else if stated.uetr == nil {
            for debtor in debtors.isEmpty ? [nil] : debtors.map(Optional.some) {
                // A payment has two events: its reservation, and its end.
                let limit = 2 * Self.mostCandidates
                let lines = try await inbox.lines(
                    of: party, alias: PaymentID.alias(key), days: days, debtor: debtor, limit: limit)
                guard lines.count < limit else { throw reference.ambiguity }
                ids += lines.map(\.payment.id)
            }
        }
        return Array(Set(ids))
    }

    private static func sequence(of reference: String) -> UInt64 {
        PaymentID(sender: ParticipantID(1), day: .none, isoReference: reference).transaction.sequence
    }
}

extension Array {
    /// Keeps only the elements that pass the test, unless none does.
    fileprivate mutating func prefer(_ isPreferred: (Element) -> Bool) {
        if contains(where: isPreferred) { self = filter(isPreferred) }
    }
}

extension OriginalReference {
    fileprivate var ambiguity: MessageError {
        let advice = "give the OrgnlMsgId that you got, or InstdAgt and the date"
        return MessageError(.ambiguousOriginal, "several of your payments fit: \(advice)", at: path)
    }

    /// Whether nothing that it states contradicts the payment.
    fileprivate func fits(_ payment: PaymentView) -> Bool {
        let record = payment.record
        let id = payment.record.id
        func isReference(_ text: String) -> Bool {
            let named = PaymentID(debtor: id.debtor, instructing: id.instructing, day: id.day, isoReference: text)
            return named.transaction == id && named.names(record, message: payment.message)
        }
        guard day ?? id.day == id.day else { return false }
        // The record of a cancelled id has no other field.
        if record.kind != .queryOrVoid {
            let type = MessageType(of: record)
            guard record.kind?.isPayment == true, definition?.hasPrefix(type.name) ?? true,
                amount.map({ $0.units == record.amount && $0.currency.number == record.currency }) ?? true
            else { return false }
        }
        let own = payment.reported?.identification
        if let stated = identification.endToEnd, stated != "NOTPROVIDED", record.kind != .refund, payment.message != nil
        {
            guard stated == own?.endToEnd.map({ String($0.prefix(35)) }) else { return false }
        }
        if let uetr = identification.uetr { return isReference(uetr) || self.payment == id && own?.uetr == nil }
        guard let stated = identification.transaction else { return true }
        return stated == own?.transaction || stated == id.clearingReference || isReference(stated)
    }
}
