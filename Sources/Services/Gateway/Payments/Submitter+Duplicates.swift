import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanProducts

/// A payer that builds its id again after midnight sends the same order under another date. The ledger would pay both.
///
/// ```
///  store the message unless it has rivals ──▶ stored: send it
///             ▲                │ rivals
///             └── all harmless ┴──▶ one is the same order, and has not failed: possibleDuplicate
/// ```
/// A refused try stores nothing. So a stored message has passed this check, and its retries are always sent.
extension Submitter {
    /// Syncs the messages of the submissions that have no objection, or gives them one as possible duplicates.
    /// All have the same sender, shard and day.
    func storeMessages(of submissions: inout [Submission]) async throws {
        var waiting = submissions.indices.filter { submissions[$0].objection == nil }
        let days = reader.topology.days(keptBeside: submissions[0].record.id.day, at: context.clock())
        while !waiting.isEmpty {
            let rivals = try await messages.put(
                waiting.map { (submissions[$0].name, submissions[$0].bytes) },
                unless: waiting.map { submissions[$0].search(on: days) })
            let held = rivals.sorted { $0.key < $1.key }.map { (position: waiting[$0.key], rivals: $0.value) }
            if held.isEmpty { return }
            let judged = try await judging(held.map { (submissions[$0.position], $0.rivals) })
            for (one, submission) in zip(held, judged) { submissions[one.position] = submission }
            waiting = held.map(\.position).filter { submissions[$0].objection == nil }
        }
    }

    /// Gives each submission an objection, or lets it pass its rivals.
    private func judging(_ held: [(submission: Submission, rivals: [MessageKey])]) async throws -> [Submission] {
        var stored = try await messages.get(held.flatMap { [$0.submission.name] + $0.rivals })[...]
        var submissions = held.map(\.submission)
        var suspects: [(position: Int, id: PaymentID)] = []
        for (position, (submission, rivals)) in held.enumerated() {
            let isRetry = stored.removeFirst() != nil
            for rival in rivals {
                let message = stored.removeFirst().flatMap { try? Message(json: $0) }
                submissions[position].harmlessMessages.insert(rival.digest)
                guard !isRetry, message?.mayOrder(submission.record) != false else { continue }
                suspects.append((position, message?.id ?? PaymentID(rival.id)))
            }
        }
        guard let sender = suspects.first?.id.transaction.instructing else { return submissions }
        do {
            let client = members[sender]?.client ?? reader
            let earlier = try await client.standing(among: suspects.map(\.id.transaction))
            for (position, id) in suspects {
                guard let status = earlier[id.transaction],
                    status?.instruction?.isSameOrder(as: submissions[position].record) != false
                else { continue }
                submissions[position].objection = .duplicate(of: id, status)
            }
        } catch {
            for (position, _) in suspects { submissions[position].objection = Problem(error) }
        }
        return submissions
    }
}

extension Submission {
    fileprivate func search(on days: ClosedRange<BusinessDay>) -> RivalSearch? {
        orderSequences.isEmpty ? nil : RivalSearch(days: days, sequences: orderSequences, harmless: harmlessMessages)
    }
}

extension Problem {
    /// - Parameter status: `nil` = the first id has no outcome yet.
    fileprivate static func duplicate(of first: PaymentID, _ status: PaymentStatus?) -> Problem {
        let record = status?.instruction ?? .queryOrVoid(first.transaction)
        let payment = PaymentView(record, status?.decision, withoutMessage: first)
        return Problem(
            .possibleDuplicate,
            "the same reference, creditor and amount were sent as \(first), which is \(payment.status): retry under "
                + "that id. If this is a new order, add confirmNew=true to the query, or take another reference",
            payment: payment)
    }
}
