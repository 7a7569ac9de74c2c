import SuanpanClearingModel

/// Compares each new payment with the operators' changes. It knows nothing of the rows and pages in which blocks reach
/// a ledger and its model.
struct BlocksHold: Invariant {
    static let rule =
        "a block stops every new payment of its account but a refund, from the version that sets it to the one that "
        + "lifts it, and stops no other"
    private(set) var tally = Tally()

    /// - Parameter changes: those that the shard knew when it decided the record; `nil` = that is not certain.
    mutating func decided(_ record: Instruction, _ outcome: Outcome, changes: [AccountBlock]?) -> String? {
        guard record.act == .payment, record.kind?.isPayment == true,
            [.accepted, .reserved, .blockedByAuthority].contains(outcome)
        else { return nil }
        guard let changes else {
            tally.unknown += 1
            return nil
        }
        if !changes.isEmpty { tally.checks += 1 }
        func scope(_ participant: ParticipantID, _ account: UInt64) -> AccountBlock.Scope {
            changes.last { $0.participant == participant && $0.account == account }?.scope ?? .lifted
        }
        let payer = scope(record.id.debtor, record.debtorAccount)
        let payee = scope(record.creditor, record.creditorAccount)
        let isStopped =
            record.kind != .refund && ([.paying, .both].contains(payer) || [.receiving, .both].contains(payee))
        if isStopped == (outcome == .blockedByAuthority) { return nil }
        return "\(record.id) is \(outcome.name), but the payer's block is \(payer), and the payee's \(payee)"
    }
}
