import ClearingModel

/// A client resumes a failed payment only if a note has named the new payment.
struct PaidOnce: Invariant {
    static let rule = "a purchase is paid once, whoever resumes it at which bank"
    private(set) var tally = Tally()
    /// The first payment for the same purchase, for each payment that a note has named.
    private var purchases: [TransactionID: TransactionID] = [:]
    /// The accepted payment for each purchase, by its first payment.
    private var paid: [TransactionID: TransactionID] = [:]

    /// The log has taken a note.
    mutating func noted(_ note: Resumption) {
        purchases[note.successor] = purchases[note.failed] ?? note.failed
    }

    mutating func accepted(_ payment: TransactionID) -> String? {
        let purchase = purchases[payment]
        if purchase != nil { tally.checks += 1 }
        return paid.updateValue(payment, forKey: purchase ?? payment).map {
            "\(payment) is accepted for the same purchase as \($0)"
        }
    }
}
