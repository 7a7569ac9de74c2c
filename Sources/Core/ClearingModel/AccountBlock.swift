/// An authority's order that an account may not pay, may not be paid, or both. Every shard enforces it.
///
/// A refund is exempt from its payer's block, so that stolen money can go back, unless it is unverified. A payment that
/// is reserved already may still be accepted. While one account may not pay, each payment of its participant must name
/// the payer's account. While one may not be paid, each refund to its participant must name the payee's.
public struct AccountBlock: Hashable, Sendable {
    /// What the account may not do. The wire and the log contain the raw values.
    public enum Scope: UInt8, Sendable, CaseIterable {
        /// Nothing. A change with this scope lifts the account's block.
        case lifted = 0
        case paying = 1
        case receiving = 2
        case both = 3

        public var stopsPaying: Bool { self == .paying || self == .both }
        public var stopsReceiving: Bool { self == .receiving || self == .both }
    }

    /// The participant that keeps the account. A sponsor's block does not cover its indirect participants.
    public var participant: ParticipantID
    /// The account's token, as payments have it. It is never 0, which means that a payment names no account.
    public var account: UInt64
    public var scope: Scope

    public init(participant: ParticipantID, account: UInt64, scope: Scope) {
        self.participant = participant
        self.account = account
        self.scope = scope
    }
}
