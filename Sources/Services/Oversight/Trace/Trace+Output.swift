import SuanpanClearingModel
import SuanpanText

extension Trace {
    package var summary: String {
        let banks = Set(accounts.map(\.participant)).count
        return "\(money(amount)) went to \(accounts.count.counted("account")) at \(banks.counted("participant")), in "
            + payments.count.counted("payment") + (refunded > 0 ? "; \(money(refunded)) was refunded" : "")
    }

    package var coverage: String {
        isProvisional
            ? "provisional: read until \(readUntil.iso), in a window that is not complete"
            : "the archive was read until \(readUntil.iso)"
    }

    /// Why the trace may lack something.
    package var warnings: [String] {
        gaps.map { "gap in the archive: \($0)" } + silentShards.map(\.silence)
            + (isCutShort ? ["the trace was cut short: raise --payments, or --minimum"] : [])
            + (endsEarly ? ["the archive ends before --within does: money may have moved on since"] : [])
    }

    private static let limitColumns = ["caveats", "readUntil", "gaps"]

    /// The last fields of a CSV row: what a person should know before acting on it.
    private func limits(of one: Account) -> [String] {
        let caveats = [
            ("may be a victim", mayBeVictim(one)), ("not followed", !one.isFollowed), ("cut short", isCutShort),
            ("archive ends", endsEarly), ("provisional", isProvisional),
        ]
        return [caveats.filter(\.1).map(\.0).joined(separator: " + "), readUntil.iso, gaps.field]
    }

    /// Whether the account has made one of the stolen payments. An accomplice can do that too, so it stays a suspect.
    package func mayBeVictim(_ one: Account) -> Bool {
        payments.prefix { $0.hop == 0 }.contains { $0.payer == one.place }
    }

    /// The accounts to block: those that have passed money on or may have some left. Merchants only on request.
    package var suspects: [Account] {
        accounts.filter { $0.account != .none && ($0.passedOn > 0 || $0.mayBeLeft > 0) }
            .filter { suspectsMerchants || $0.role != .merchant }
    }

    /// The suspects as CSV, for `suanpan oversight block import`.
    package var suspectsCSV: String {
        let header = ["participant", "accountToken", "role", "currency", "mayBeLeftMinorUnits"]
        var csv = CSVWriter(header + Self.limitColumns)
        for one in suspects {
            let row = ["\(one.participant)", one.account.rawValue, one.role.rawValue, currency, "\(one.mayBeLeft)"]
            csv.append(row + limits(of: one))
        }
        return csv.text
    }

    /// The body of the gateway's `PUT /v1/recalls/{id}`.
    package struct Recall: Encodable, Sendable {
        package let original, amount, currency: String
        package let to: ParticipantID
        /// ISO 20022's code for a fraudulent origin.
        let reason = "FRAD"
    }

    /// A recall for the stolen part of each payment that is not refunded yet, and the participant that may send it.
    /// The last payment comes first, because a relay can return only what has come back to it.
    package var recalls: [(sender: ParticipantID, recall: Recall)] {
        let refunds = Dictionary(grouping: payments, by: \.refundOf)
        return payments.sorted { ($0.time, $0.hop) < ($1.time, $1.hop) }.reversed().compactMap { step in
            let rest = refunds[step.id, default: []].reduce(step.traced) { $0 - $1.amount }
            guard rest > 0, step.kind != "refund" else { return nil }
            return (step.debtor, Recall(original: step.id, amount: "\(rest)", currency: currency, to: step.creditor))
        }
    }

    /// Payments that are called refunds, and do not take the money back where it came from. No refund can be recalled.
    package var strayRefunds: [Step] { payments.filter { $0.kind == "refund" && $0.refundOf == nil } }

    /// For each participant that the money has reached, CSV with the payments of its own accounts. It names no account
    /// of anybody else, and no payment to which the participant is not a party.
    package var extracts: [ParticipantID: String] {
        let header = [
            "accountToken", "role", "mayBeLeftMinorUnits", "payment", "time", "direction", "counterparty", "currency",
            "amountMinorUnits", "tracedMinorUnits",
        ]
        let credits = Dictionary(grouping: payments.filter { !$0.isReturn }, by: \.payee)
        let debits = Dictionary(grouping: payments.filter { $0.hop > 0 }, by: \.payer)
        var files: [ParticipantID: CSVWriter] = [:]
        for one in accounts {
            let steps = credits[one.place, default: []] + debits[one.place, default: []]
            for step in steps.sorted(by: { $0.time < $1.time }) {
                let isCredit = step.payee == one.place
                let row = [
                    one.account.rawValue, one.role.rawValue, "\(one.mayBeLeft)", step.id, step.time.iso,
                    isCredit ? "credit" : "debit", "\(isCredit ? step.debtor : step.creditor)", currency,
                    "\(step.amount)", "\(step.traced)",
                ]
                files[one.participant, default: CSVWriter(header + Self.limitColumns)].append(
                    row + limits(of: one))
            }
        }
        return files.mapValues(\.text)
    }
}

extension WallTime {
    package var iso: String { "\(date)T\(timeOfDay)Z" }
}

extension ShardID {
    package var silence: String { "shard \(self) ends earlier than the others: it is idle, or its export is behind" }
}

extension [Gap] {
    /// For the last column of a CSV file, so that each row says what it may lack. Empty = there is no gap.
    var field: String { map { $0.first == $0.last ? "\($0.first)" : "\($0.first)-\($0.last)" }.joined(separator: " ") }
}
