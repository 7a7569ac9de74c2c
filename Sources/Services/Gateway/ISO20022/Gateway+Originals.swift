import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanISO20022

/// Finds the payment that a pacs.002, pacs.004 or pacs.028 means. They seldom have its agents and its date.
extension Gateway {
    private static let mostCandidates = 40

    /// - Parameter qualifies: whether a party may mean this payment.
    /// - Throws: `MessageError` unless exactly one of the caller's payments fits.
    func find(
        _ reference: OriginalReference, _ call: Call, qualifies: (PaymentView, ParticipantID) -> Bool
    ) async throws -> PaymentView {
        let parties = try await senders(of: reference, call)
        let ambiguous = MessageError(
            .ambiguousOriginal, "several of your payments fit: give the OrgnlMsgId that you got, or the date",
            at: reference.path)
        // An agent that is no participant may be the network itself.
        var others: Set<ParticipantID> = []
        if let receiver = reference.receiver { others = try await agentCache.agents(of: self).participants(receiver) }
        var found: [TransactionID: PaymentView] = [:]
        for party in parties {
            // Only the MsgId spares the search. The payer chooses all other references, and may copy another payment's.
            var ids = Set([reference.payment].compactMap { $0 })
            if ids.isEmpty { ids = try await candidates(for: reference, of: party) }
            guard ids.count <= Self.mostCandidates else { throw ambiguous }
            for id in ids {
                guard let payment = try await payment(id, of: party, with: call.member(party).client) else { continue }
                let other = party == id.debtor ? payment.record.creditor : id.debtor
                guard others.isEmpty || others.contains(other) || other == .none else { continue }
                if qualifies(payment, party), reference.fits(payment) { found[id] = payment }
            }
        }
        guard found.count <= 1 else { throw ambiguous }
        guard let payment = found.values.first else {
            throw MessageError(.originalUnknown, "no payment of yours is known that fits", at: reference.path)
        }
        return payment
    }

    /// The caller's participants among whose payments the original is.
    func senders(of reference: OriginalReference, _ call: Call) async throws -> [ParticipantID] {
        guard let sender = reference.sender else {
            if call.parties.count == 1 { return call.parties }
            throw MessageError(.missingElement, "give InstgAgt: you act for several participants", at: reference.path)
        }
        let agents = try await agentCache.agents(of: self) { !$0.participants(sender).isEmpty }
        return try call.senders(sender, in: nil, agents, at: reference.path)
    }

    /// As the cluster has it now, or as the inbox has it if the cluster has forgotten it.
    private func payment(
        _ id: TransactionID, of party: ParticipantID, with client: SuanpanClient
    ) async throws -> PaymentView? {
        guard id.debtor != .none, id.instructing != .none, !id.isNote else { return nil }
        do {
            return try await payment(PaymentID(id), seenBy: [party], with: [client])
        } catch let error where [.notFound, .expired].contains(Problem(error).code) {
            let lines = try await inbox.lines(of: party, sequences: [id.sequence])
            return try await views(of: lines.filter { $0.payment.id == id && $0.decision.isFinal }).first
        }
    }

    /// The ids of the party's payments that may have one of the references.
    private func candidates(
        for reference: OriginalReference, of party: ParticipantID
    ) async throws -> Set<TransactionID> {
        let stated = reference.identification
        let sequences = [stated.uetr, stated.transaction].compactMap { $0.map(Self.sequence) }
        if sequences.isEmpty { return [] }
        let days = reference.day.map { $0...$0 } ?? messageDays
        var ids = try await inbox.lines(of: party, sequences: sequences).map(\.payment.id)
        ids += [stated.transaction.flatMap { TransactionID(clearingReference: $0) }].compactMap { $0 }
        // The store has what the party has sent, even before its outcome.
        ids += try await messages.keys(debtor: party, instructing: party, days: days, sequences: sequences).map(\.id)
        if stated.uetr == nil {
            let aliases = try await messages.keys(debtor: party, instructing: .none, days: days, sequences: sequences)
            ids += try await messages.get(aliases).compactMap { row in
                row.flatMap { TransactionID(String(decoding: $0, as: UTF8.self)) }
            }
        }
        return Set(ids.filter { days.contains($0.day) })
    }

    /// Lets both parties find a payment by its TxId, if its id is made of its UETR.
    ///
    /// An alias is a row of the store under an id that no payment has: the party, no instructing participant, the day,
    /// and the TxId's sequence. Its body is the payment's id.
    func storeAliases(of transfers: [(CreditTransfer, Submission)]) async throws {
        let days = messageDays
        var rows: [MessageStore.Row] = []
        for (transfer, submission) in transfers where transfer.identification.uetr != nil && days.contains(transfer.day)
        {
            guard let sequence = transfer.identification.transaction.map(Self.sequence) else { continue }
            let (record, body) = (submission.record, Array("\(submission.record.id)".utf8))
            for party in [record.id.debtor, record.creditor] where party != .none {
                let alias = TransactionID(debtor: party, instructing: .none, day: transfer.day, sequence: sequence)
                rows.append((MessageKey(id: alias, digest: Digest(of: body)), body))
            }
        }
        try await messages.put(rows)
    }

    private static func sequence(of reference: String) -> UInt64 {
        PaymentID(sender: ParticipantID(1), day: .none, isoReference: reference).transaction.sequence
    }
}

extension OriginalReference {
    /// Whether nothing that it states contradicts the payment.
    fileprivate func fits(_ payment: PaymentView) -> Bool {
        let (record, id) = (payment.record, payment.record.id)
        func isReference(_ text: String) -> Bool {
            let named = PaymentID(debtor: id.debtor, instructing: id.instructing, day: id.day, isoReference: text)
            return named.transaction == id && named.names(record, message: payment.message)
        }
        guard day ?? id.day == id.day else { return false }
        // The record of a cancelled id has no other field.
        if record.kind != .queryOrVoid {
            let type: MessageType = record.kind == .refund ? .paymentReturn : .creditTransfer
            guard record.kind?.isPayment == true, definition?.hasPrefix(type.name) ?? true,
                amount.map({ $0.units == record.amount && $0.currency.number == record.currency }) ?? true
            else { return false }
        }
        let own = ReportedPayment(payment)?.identification
        if let stated = identification.endToEnd, stated != "NOTPROVIDED", record.kind != .refund, payment.message != nil
        {
            guard stated == own?.endToEnd.map({ String($0.prefix(35)) }) else { return false }
        }
        if let uetr = identification.uetr { return isReference(uetr) || self.payment == id && own?.uetr == nil }
        guard let stated = identification.transaction else { return true }
        return stated == own?.transaction || stated == id.clearingReference || isReference(stated)
    }
}
