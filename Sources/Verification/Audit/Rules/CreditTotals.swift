import SuanpanClearingModel

/// What a shard has paid to each participant of another shard since the beginning, or what it has credited from there.
struct CreditTotals: Equatable, CustomStringConvertible {
    private var totals: [UInt32: CreditRow] = [:]

    var description: String { "\(rows())" }

    /// The total of a participant. Its window is 0.
    subscript(participant: UInt32) -> CreditRow {
        get { totals[participant] ?? CreditRow(participant: participant, window: .zero, amount: 0, payments: 0) }
        set { totals[participant] = newValue.amount == 0 && newValue.payments == 0 ? nil : newValue }
    }

    mutating func add(_ line: CreditRow) {
        var total = self[line.participant]
        total.amount += line.amount
        // A forged batch may have any number.
        total.payments &+= line.payments
        self[line.participant] = total
    }

    mutating func remove(_ line: CreditRow) {
        var total = self[line.participant]
        // A damaged state may have any totals.
        total.amount -= min(total.amount, line.amount)
        total.payments -= min(total.payments, line.payments)
        self[line.participant] = total
    }

    /// The totals of all participants after this one, in ascending order.
    func rows(after participant: UInt32 = 0) -> [CreditRow] {
        totals.values.filter { $0.participant > participant }.sorted { $0.participant < $1.participant }
    }
}

extension ByteReader {
    /// Reads a count and that many totals.
    mutating func creditTotals() throws(DecodeError) -> CreditTotals {
        var totals = CreditTotals()
        for _ in 0..<(try count("totals of credits", atMost: Limits.maximumParticipants)) {
            let participant: UInt32 = try take()
            let payments: UInt64 = try take()
            totals.add(
                CreditRow(
                    participant: participant, window: .zero, amount: try money("a total"), payments: payments))
        }
        return totals
    }
}

extension WindowTotals {
    /// Changes the credits by the difference of two totals. If there is not enough to take, the rest becomes a debit.
    mutating func correct(from old: CreditRow, to new: CreditRow) {
        if new.amount >= old.amount {
            credits += new.amount - old.amount
        } else {
            let taken = min(old.amount - new.amount, credits)
            credits -= taken
            debits += old.amount - new.amount - taken
        }
        if new.payments >= old.payments {
            creditCount &+= new.payments - old.payments
        } else {
            creditCount -= min(old.payments - new.payments, creditCount)
        }
    }
}
