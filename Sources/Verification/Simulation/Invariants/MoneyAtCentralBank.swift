import SuanpanClearingModel

/// Compares the books of the central bank with the committed logs.
struct MoneyAtCentralBank: Invariant {
    static let rule =
        "the central bank has for each direct participant what this one has prefunded, and what was settled of it and "
        + "of those that it sponsors"
    private(set) var tally = Tally()

    /// - Parameters:
    ///   - underWay: what an order changes that the ledger has perhaps decided, and the central bank does not know.
    ///   - ledger: prefunded + settled.
    mutating func compare(_ owner: ParticipantID, _ balance: Int128, underWay: Int128, ledger: Int128) -> String? {
        tally.checks += 1
        if balance == ledger || balance + underWay == ledger { return nil }
        let order = underWay == 0 ? "" : ", and \(underWay) under way"
        return "participant \(owner) has \(balance) at the central bank\(order); by the ledger it must be \(ledger)"
    }
}
