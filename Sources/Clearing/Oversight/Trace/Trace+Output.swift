import ClearingModel
import Text

extension Trace {
    package var summary: String {
        let banks = Set(accounts.map(\.participant)).count
        return "\(money(amount)) went to \(accounts.count.counted("account")) at \(banks.counted("participant")), in "
            + payments.count.counted("payment") + (refunded > 0 ? "; \(money(refunded)) was refunded" : "")
    }

    /// Why the trace may lack something.
    package var warnings: [String] {
        gaps.map { "gap in the archive: \($0)" }
            + (isCutShort ? ["the trace was cut short: raise --payments, or --minimum"] : [])
    }

    /// The accounts that may have something left, the most first, as CSV for `suanpan oversight block`.
    package var holdersCSV: String {
        var csv = CSVWriter(["participant", "accountToken", "currency", "mayBeLeftMinorUnits", "gaps"])
        for one in accounts.sorted(by: { $0.mayBeLeft > $1.mayBeLeft }) where one.mayBeLeft > 0 && one.account != .none
        {
            csv.append(["\(one.participant)", one.account.hexadecimal, currency, "\(one.mayBeLeft)", gaps.field])
        }
        return csv.text
    }

    /// For each participant that the money has reached, CSV with the payments of its own accounts. It names no account
    /// of anybody else, and no payment to which the participant is not a party.
    package var notices: [ParticipantID: String] {
        let header = [
            "accountToken", "mayBeLeftMinorUnits", "payment", "time", "direction", "counterparty", "currency",
            "amountMinorUnits", "tracedMinorUnits", "gaps",
        ]
        let credits = Dictionary(grouping: payments.filter { !$0.isReturn }, by: \.payee)
        let debits = Dictionary(grouping: payments.filter { $0.hop > 0 }, by: \.payer)
        var files: [ParticipantID: CSVWriter] = [:]
        for holder in accounts {
            let steps = credits[holder.place, default: []] + debits[holder.place, default: []]
            for step in steps.sorted(by: { $0.time < $1.time }) {
                let isCredit = step.payee == holder.place
                files[holder.participant, default: CSVWriter(header)].append([
                    holder.account.hexadecimal, "\(holder.mayBeLeft)", step.id,
                    "\(step.time.date)T\(step.time.timeOfDay)Z",
                    isCredit ? "credit" : "debit", "\(isCredit ? step.debtor : step.creditor)", currency,
                    "\(step.amount)", "\(step.traced)", gaps.field,
                ])
            }
        }
        return files.mapValues(\.text)
    }
}

extension [Gap] {
    /// For the last column of a CSV file, so that each row says what it may lack. Empty = there is no gap.
    var field: String { map { $0.first == $0.last ? "\($0.first)" : "\($0.first)-\($0.last)" }.joined(separator: " ") }
}
