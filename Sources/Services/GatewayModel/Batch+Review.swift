import SuanpanClearingModel
import SuanpanText

extension Batch {
    /// What is known of an id that may have been used.
    package struct Trace: Sendable {
        /// With the status `notFound` or `expired`, it has no outcome. `nil` = not queried yet.
        package var decision: Decision?
        package var record: Instruction?
        /// If there is no record: the messages that a gateway has stored, and so may have submitted.
        package var messages: [Message] = []

        package init(decision: Decision? = nil, record: Instruction? = nil) {
            self.decision = decision
            self.record = record
        }
    }

    /// The debtor's earlier ids, by their sequences and days.
    package typealias History = [UInt64: [BusinessDay: Trace]]

    /// What an upload would do. It is the response to a preview.
    package struct Review: Sendable {
        /// All mistakes of the file, in its order.
        package var mistakes: [FileError]
        /// A warning for each row that may have been paid under another id.
        package var repeats: [FileError] = []
        /// For each row, the decision that it has got in an earlier upload.
        package var decisions: [Decision?] = []
    }

    /// The sequences to look up for one attempt, after those of the earlier attempts. An attempt above the row's own
    /// can only follow one that has left a trace.
    package func sequences(ofAttempt attempt: Int, after history: History) -> [UInt64] {
        rows.filter { attempt <= $0.attempt || history[sequence($0, attempt - 1)] != nil }.map { sequence($0, attempt) }
    }

    /// - Parameter open: the open days, from before the history was read. So no closed day has got a payment since.
    package func review(_ history: History, open: ClosedRange<BusinessDay>) -> Review {
        var review = Review(mistakes: mistakes)
        for row in rows {
            let own = history[row.id.sequence]?[row.id.day]
            review.decisions.append(own?.record == nil ? nil : own?.decision)
            if let record = own?.record {
                guard record.kind != .queryOrVoid, !row.submission.isRetry(of: record) else { continue }
                let reason =
                    PaymentView(record, own?.decision, message: nil).status == .rejected
                    ? "it was rejected on this date with other details: write \(row.attempt + 1) as 'attempt'"
                    : "this reference was paid on this date with other details: a new payment needs its own reference"
                review.mistakes.append(row.referenceField.error(reason, name: "reference"))
            } else if !open.contains(row.id.day) {
                let reason =
                    "the row has no known outcome, and its date is not open: use \(open.upperBound.compactText)"
                review.mistakes.append(row.dateField.error(reason, name: "date"))
            } else if row.attempt > 1, history[sequence(row, row.attempt - 1)] == nil {
                // A later upload would not look beyond the gap, and so pay again without a warning.
                let reason = "attempt \(row.attempt - 1) of this reference is unknown: lower or empty the 'attempt'"
                review.mistakes.append(row.referenceField.error(reason, name: "reference"))
            } else if let reason = repetition(row, history, open) {
                review.repeats.append(row.referenceField.error(reason, name: "reference"))
            }
        }
        review.mistakes.sort { ($0.line, $0.column ?? 0) < ($1.line, $1.column ?? 0) }
        return review
    }

    /// Why the row may have been paid under another date, or in another attempt.
    private func repetition(_ row: Row, _ history: History, _ open: ClosedRange<BusinessDay>) -> String? {
        let new = row.submission.record
        for attempt in Self.attempts {
            guard let traces = history[sequence(row, attempt)] else {
                if attempt < row.attempt { continue } else { break }
            }
            for (day, trace) in traces.sorted(by: { $0.key > $1.key }) where (day, attempt) != (row.id.day, row.attempt)
            {
                var same: String { "the same reference, account and amount" }
                var other: String { id(row.reference, attempt: attempt, day: day).description }
                if let old = trace.record {
                    if PaymentView(old, trace.decision, message: nil).status != .rejected, old.amount == new.amount,
                        old.creditor == new.creditor, old.creditorAccount == new.creditorAccount
                    {
                        return "\(same) were \(trace.decision?.outcome == .accepted ? "paid" : "sent") as \(other)"
                    }
                } else if day >= open.lowerBound || trace.decision?.status != .notFound,
                    trace.messages.contains(where: { pays($0, like: new) })
                {
                    return "\(same) may have been sent as \(other), whose outcome is unknown"
                }
            }
        }
        return nil
    }

    private func pays(_ message: Message, like record: Instruction) -> Bool {
        message.amount == record.amount && message.creditor?.participant == record.creditor
            && key.token(of: message.creditor?.account ?? "", at: record.creditor) == record.creditorAccount
    }

    private func sequence(_ row: Row, _ attempt: Int) -> UInt64 {
        attempt == row.attempt ? row.id.sequence : id(row.reference, attempt: attempt, day: .none).transaction.sequence
    }
}
