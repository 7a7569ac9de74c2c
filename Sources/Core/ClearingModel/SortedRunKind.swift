/// What a sorted run contains.
public enum SortedRunKind: UInt8, CaseIterable, Sendable {
    /// The final slots of the transaction index.
    case ids = 1
    /// The rows that sum the refunds of a payment.
    case refunds = 2
}
