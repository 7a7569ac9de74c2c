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
        rows.flatMap { row in
            spellings(of: row).filter { attempt <= row.attempt || history[sequence(row, $0, attempt - 1)] != nil }
                .map { sequence(row, $0, attempt) }
        }
    }

    /// The sequences under which another upload may be sending this row just now.
    package func orderSequences(of row: Row) -> [UInt64] {
        spellings(of: row).flatMap { spelling in
            Self.attempts.prefix(row.attempt + 1).map { sequence(row, spelling, $0) }
        }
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
            } else if !row.spoilt.isEmpty {
                review.mistakes += row.spoilt
            } else if !open.contains(row.id.day) {
                let reason =
                    "the row has no known outcome, and its date is not open: use \(open.upperBound.compactText)"
                review.mistakes.append(row.dateField.error(reason, name: "date"))
            } else if row.attempt > 1, history[sequence(row, row.reference, row.attempt - 1)] == nil {
                // A later upload would not look beyond the gap, and so pay again without a warning.
                let reason = "attempt \(row.attempt - 1) of this reference is unknown: lower or empty the 'attempt'"
                review.mistakes.append(row.referenceField.error(reason, name: "reference"))
            } else if let reason = spellings(of: row).lazy.compactMap({ repetition(row, as: $0, history, open) }).first
            {
                review.repeats.append(row.referenceField.error(reason, name: "reference"))
            }
        }
        review.mistakes.sort { ($0.line, $0.column ?? 0) < ($1.line, $1.column ?? 0) }
        return review
    }

    /// The references of the first numbered rows with each number of leading zeros: their lengths, by their sequences.
    package var sampleLengths: [UInt64: Int] {
        let padded = rows.lazy.filter(\.isNumbered).prefix(10).flatMap { $0.reference.zeroSpellings.dropFirst() }
        return Dictionary(padded.map { (id($0, attempt: 1, day: .none).transaction.sequence, $0.count) }) { $1 }
    }

    /// The row's reference, and what it was before a spreadsheet has removed its leading zeros, or will be after that.
    private func spellings(of row: Row) -> [String] {
        guard row.isNumbered else { return [row.reference] }
        let number = row.reference.withoutLeadingZeros
        let others = [number] + paddedLengths.sorted().filter { $0 > number.count }.map(number.withLeadingZeros)
        return [row.reference] + others.filter { $0 != row.reference }
    }

    /// Why the row may have been paid under another date, in another attempt, or in another spelling.
    private func repetition(_ row: Row, as spelling: String, _ history: History, _ open: ClosedRange<BusinessDay>)
        -> String?
    {
        let new = row.submission.record
        // Numbers may begin anew in each file, so only the account tells their orders apart.
        var comparesAccounts: Bool { spelling != row.reference || id(spelling, attempt: 1, day: .none).check == nil }
        var same: String { "the same reference, \(comparesAccounts ? "account" : "bank") and amount" }
        func isAccount(_ token: UInt64) -> Bool { !comparesAccounts || self.isAccount(token, of: row) }
        for attempt in Self.attempts {
            guard let traces = history[sequence(row, spelling, attempt)] else {
                if attempt < row.attempt { continue } else { break }
            }
            for (day, trace) in traces.sorted(by: { $0.key > $1.key })
            where (day, spelling, attempt) != (row.id.day, row.reference, row.attempt) {
                var other: String { id(spelling, attempt: attempt, day: day).description }
                if let old = trace.record {
                    if PaymentView(old, trace.decision, message: nil).status != .rejected, old.amount == new.amount,
                        old.creditor == new.creditor, isAccount(old.creditorAccount)
                    {
                        return "\(same) were \(trace.decision?.outcome == .accepted ? "paid" : "sent") as \(other)"
                    }
                } else if day >= open.lowerBound || trace.decision?.status != .notFound,
                    trace.messages.contains(where: {
                        $0.mayOrder(new) && isAccount(key.token(of: $0.creditor?.account ?? "", at: new.creditor))
                    })
                {
                    return "\(same) may have been sent as \(other), whose outcome is unknown"
                }
            }
        }
        return nil
    }

    /// Whether the token is that of the row's account, with any number of leading zeros.
    private func isAccount(_ token: UInt64, of row: Row) -> Bool {
        let (record, account) = (row.submission.record, row.submission.message.creditor?.account ?? "")
        return token == record.creditorAccount
            || account.zeroSpellings.contains { key.token(of: $0, at: record.creditor) == token }
    }

    private func sequence(_ row: Row, _ spelling: String, _ attempt: Int) -> UInt64 {
        (spelling, attempt) == (row.reference, row.attempt)
            ? row.id.sequence : id(spelling, attempt: attempt, day: .none).transaction.sequence
    }
}
