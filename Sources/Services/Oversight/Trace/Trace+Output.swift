import SuanpanClearingModel
import SuanpanText

extension Trace {
    package var summary: String {
        let banks = Set(accounts.map(\.participant)).count
        return "\(money(amount)) went to \(accounts.count.counted("account")) at \(banks.counted("participant")), in "
            + payments.count.counted("payment") + (refunded > 0 ? "; \(money(refunded)) was refunded" : "")
    }

    package var coverage: String { "the archive is complete until \(completeUntil.iso)" }

    /// Why the trace may lack something.
    package var warnings: [String] {
        gaps.map { "gap in the archive: \($0)" }
            + (isCutShort ? ["the trace was cut short: raise --payments, or --minimum"] : [])
            + (endsEarly ? ["the archive ends before --within does: money may have moved on since"] : [])
    }

    private static let limitColumns = ["caveats", "completeUntil", "gaps"]

    /// The last fields of a CSV row: why the account may have less left than the row says.
    private func limits(of holder: Holder) -> [String] {
        let caveats = [("not followed", !holder.isFollowed), ("cut short", isCutShort), ("archive ends", endsEarly)]
        return [caveats.filter(\.1).map(\.0).joined(separator: " + "), completeUntil.iso, gaps.field]
    }

    /// The accounts that may have something left, the most first, as CSV for `suanpan oversight block`.
    package var holdersCSV: String {
        var csv = CSVWriter(["participant", "accountToken", "currency", "mayBeLeftMinorUnits"] + Self.limitColumns)
        for one in accounts.sorted(by: { $0.mayBeLeft > $1.mayBeLeft }) where one.mayBeLeft > 0 && one.account != .none
        {
            csv.append(["\(one.participant)", one.account.hexadecimal, currency, "\(one.mayBeLeft)"] + limits(of: one))
        }
        return csv.text
    }

    /// For each participant that the money has reached, CSV with the payments of its own accounts. It names no account
    /// of anybody else, and no payment to which the participant is not a party.
    package var notices: [ParticipantID: String] {
        let header = [
            "accountToken", "mayBeLeftMinorUnits", "payment", "time", "direction", "counterparty", "currency",
            "amountMinorUnits", "tracedMinorUnits",
        ]
        let credits = Dictionary(grouping: payments.filter { !$0.isReturn }, by: \.payee)
        let debits = Dictionary(grouping: payments.filter { $0.hop > 0 }, by: \.payer)
        var files: [ParticipantID: CSVWriter] = [:]
        for holder in accounts {
            let steps = credits[holder.place, default: []] + debits[holder.place, default: []]
            for step in steps.sorted(by: { $0.time < $1.time }) {
                let isCredit = step.payee == holder.place
                let row = [
                    holder.account.hexadecimal, "\(holder.mayBeLeft)", step.id, step.time.iso,
                    isCredit ? "credit" : "debit", "\(isCredit ? step.debtor : step.creditor)", currency,
                    "\(step.amount)", "\(step.traced)",
                ]
                files[holder.participant, default: CSVWriter(header + Self.limitColumns)].append(
                    row + limits(of: holder))
            }
        }
        return files.mapValues(\.text)
    }
}

extension WallTime {
    var iso: String { "\(date)T\(timeOfDay)Z" }
}

extension [Gap] {
    /// For the last column of a CSV file, so that each row says what it may lack. Empty = there is no gap.
    var field: String { map { $0.first == $0.last ? "\($0.first)" : "\($0.first)-\($0.last)" }.joined(separator: " ") }
}
