import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanISO20022

/// The names under which the store binds one sender's references to payment ids. No other sender can make them.
struct SenderNames {
    private let sender: ParticipantID

    init(_ sender: ParticipantID) { self.sender = sender }

    func name(ofUETR uetr: String) -> [UInt8] { digest("UETR", uetr) }

    /// All names with this TxId begin with these bytes.
    ///
    /// - Parameter messageID: `nil` = in any message.
    func prefix(ofTxId transaction: String, in messageID: String?) -> [UInt8] {
        digest("TxId", transaction) + (messageID.map { digest($0) } ?? [])
    }

    /// A TxId may begin anew in each message and on each day. So it counts only together with both.
    func all(of transfer: CreditTransfer, in messageID: String) -> [[UInt8]] {
        let stated = transfer.identification
        let inMessage = stated.transaction.map { prefix(ofTxId: $0, in: messageID) + transfer.day.compactText.utf8 }
        return [stated.uetr.map(name(ofUETR:)), inMessage].compactMap { $0 }
    }

    func name(ofReturn refund: Submission) -> [UInt8] {
        digest("RtrId", refund.id.reference, "\(refund.record.relatedID)")
    }

    /// No text of an XML document has a zero byte.
    private func digest(_ parts: String...) -> [UInt8] {
        Array(Digest(of: Array((["\(sender)"] + parts).joined(separator: "\0").utf8)).bytes.prefix(16))
    }
}

extension TransactionID {
    /// The id as the value of a binding.
    fileprivate var value: [UInt8] { Array(description.utf8) }

    init?(value: [UInt8]) { self.init(String(decoding: value, as: UTF8.self)) }
}

/// The ledger pays an id once. But a bank may send a transaction again with a new date or UETR, and so with a new id.
extension Submitter {
    /// Binds the names of each submission to its id. It gets an objection if another id has one, and may be paid.
    func bound(_ submissions: [Submission], to names: [[[UInt8]]]) async throws -> [Submission] {
        var submissions = submissions
        let ids = submissions.map(\.record.id)
        func object(at position: Int, to other: TransactionID?) {
            let first = other.map { " with the date \($0.day.compactText), as \($0.clearingReference)" } ?? ""
            submissions[position].objection = Problem(
                .possibleDuplicate,
                "it was sent before\(first), and may be paid: send that transaction again, unchanged")
        }
        for (sender, own) in Dictionary(grouping: ids.indices, by: { ids[$0].debtor }) {
            let paid = try await paidOnOtherDays(own.map { submissions[$0] }, by: sender)
            for position in own { if let other = paid[ids[position]] { object(at: position, to: other) } }
            let positions = own.filter { paid[ids[$0]] == nil }
            // An id of a closed day, or of one that is not open yet, must not use up its references.
            let first = own.contains { ids[$0].day < today } ? try await firstOpenDay(of: sender) : .none
            let last = await dayLimit(for: ids).last
            var bindings = positions.map { position in
                var binding = Binding(names[position], to: ids[position].value, day: ids[position].day)
                binding.isProbe = ids[position].day < first || ids[position].day > last
                return binding
            }
            var rivals = try await messages.bind(bindings, for: sender)
            let dead = try await neverAccepted(Set(rivals.joined().compactMap(TransactionID.init(value:))), of: sender)
            if !dead.isEmpty {
                for index in bindings.indices { bindings[index].replaces = rivals[index].filter(dead.contains) }
                rivals = try await messages.bind(bindings, for: sender)
            }
            for (position, others) in zip(positions, rivals) where !others.isEmpty {
                object(at: position, to: TransactionID(value: others[0]))
            }
        }
        return submissions
    }

    /// Frees the names of the submissions that were bound, and then refused as duplicates. They count for nothing.
    func unbindRefused(_ submissions: [Submission], from names: [[[UInt8]]], after results: [PaymentResult]) async {
        let refused = submissions.indices.filter { position in
            guard submissions[position].objection == nil, case .failure(let problem) = results[position] else {
                return false
            }
            return problem.code == .possibleDuplicate
        }
        // A name that stays only refuses another transaction that has it.
        try? await messages.unbind(refused.map { Binding(names[$0], to: submissions[$0].record.id.value, day: .none) })
    }

    /// The inbox also knows a UETR or RtrId that was paid through another route, or before the store was lost.
    private func paidOnOtherDays(_ submissions: [Submission], by sender: ParticipantID) async throws
        -> [TransactionID: TransactionID]
    {
        let unique = submissions.filter { $0.record.kind == .refund || Identification.isUETR($0.id.reference) }
        let lines = try await inbox.lines(of: sender, sequences: unique.map(\.record.id.sequence))
        let own = lines.filter { $0.decision.outcome == .accepted && $0.payment.id.instructing == sender }
        let bySequence = Dictionary(grouping: own.map(\.payment), by: \.id.sequence)
        var paid: [TransactionID: TransactionID] = [:]
        for submission in unique {
            let record = submission.record
            paid[record.id] =
                bySequence[record.id.sequence]?.first {
                    $0.id != record.id && submission.id.names($0) && $0.relatedID == record.relatedID
                }?.id
        }
        return paid
    }

    private func firstOpenDay(of sender: ParticipantID) async throws -> BusinessDay {
        try await openDays(of: reader.topology.slots.home(of: sender))?.lowerBound ?? .none
    }

    /// The ids among `ids` that the ledger has rejected, or whose day has closed without them.
    private func neverAccepted(_ ids: Set<TransactionID>, of sender: ParticipantID) async throws -> Set<[UInt8]> {
        guard !ids.isEmpty, let client = members[sender]?.client else { return [] }
        // The days come first: an id may be accepted between a query and the end of its day.
        let firstOpen = try await firstOpenDay(of: sender)
        var dead: Set<[UInt8]> = []
        for (id, reply) in zip(ids, try await client.query(Array(ids))) {
            let decision = reply.status == .expired ? try await lookups.finalLine(of: id, for: sender)?.decision : reply
            let isRejected = decision?.status == .decided && decision?.isFinal == true && decision?.outcome != .accepted
            if isRejected || reply.status == .notFound && id.day < firstOpen { dead.insert(id.value) }
        }
        return dead
    }
}
