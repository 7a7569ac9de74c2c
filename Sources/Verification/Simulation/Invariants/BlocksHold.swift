import SuanpanClearingModel

/// Compares each new payment with the operators' changes. It knows nothing of the rows and pages in which blocks reach
/// a ledger and its model.
struct BlocksHold: Invariant {
    static let rule =
        "a block stops every new payment that is or may be of its account but a verified refund from it, from the "
        + "version that sets it to the one that lifts it, and stops no other"
    private(set) var tally = Tally()

    /// - Parameter changes: the blocks that the shard knew when it decided the record; `nil` = that is not certain.
    mutating func decided(
        _ record: Instruction, _ outcome: Outcome, changes: [AccountBlock]?, in version: ClusterVersion
    ) -> String? {
        guard record.act == .payment, record.kind?.isPayment == true,
            [.accepted, .reserved, .blockedByAuthority, .accountMissing].contains(outcome)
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
        func scopes(at participant: ParticipantID) -> [AccountBlock.Scope] {
            (1...WorldParameters.accounts).map { scope(participant, $0) }
        }
        let isRefund = record.kind == .refund
        let hidesPayer = record.debtorAccount == 0 && scopes(at: record.id.debtor).contains(where: \.stopsPaying)
        let hidesPayee =
            isRefund && record.creditorAccount == 0 && scopes(at: record.creditor).contains(where: \.stopsReceiving)
        let isVerified = isRefund && !record.isUnverifiedRefund
        let expected: [Outcome] =
            if isVerified, version == .first {
                [.accepted, .reserved]
            } else if payer.stopsPaying && !isVerified || payee.stopsReceiving {
                [.blockedByAuthority]
            } else {
                hidesPayer && !isVerified || hidesPayee ? [.accountMissing] : [.accepted, .reserved]
            }
        if expected.contains(outcome) { return nil }
        return "\(record.id) is \(outcome.name), but the payer's block is \(payer), and the payee's \(payee)"
    }
}
