import SuanpanClearingModel
import SuanpanWire

/// Adds up the accepted payments of each window, and compares the sums with the reports.
struct ClosedWindows: Invariant {
    static let rule = "nothing is credited in a closed window: its reports have all payments that were accepted in it"
    private(set) var tally = Tally()
    /// From window 1 on, over all shards and currencies.
    private var sums: [UInt128] = []

    /// The payments are counted again after a loss.
    mutating func forget() { sums = [] }

    /// A committed record was accepted. It may be a payment, or the bank's approval to one.
    ///
    /// - Parameter closed: the last window that every shard has closed.
    mutating func accepted(_ payment: Instruction, in window: WindowID, closed: WindowID) -> String? {
        guard payment.kind?.isPayment == true else { return nil }
        if window <= closed { return "\(payment.id) is accepted in window \(window), which every shard has closed" }
        while sums.count < Int(window.rawValue) { sums.append(0) }
        sums[Int(window.rawValue) - 1] += UInt128(payment.amount)
        return nil
    }

    /// The last shard has closed a window. `rows` are those of all shards.
    mutating func closed(_ window: WindowID, _ rows: [SettlementRow]) -> String? {
        tally.checks += 1
        let place = Int(window.rawValue) - 1
        let paid = place < sums.count ? sums[place] : 0
        let (debits, credits) = rows.reduce((UInt128(0), UInt128(0))) { ($0.0 + $1.debits, $0.1 + $1.credits) }
        if debits == credits, debits == paid { return nil }
        return "window \(window): payments of \(paid) were accepted, the reports have debits of \(debits) and credits "
            + "of \(credits)"
    }
}
