/// Which payments a load sends.
package enum LoadMix: String, Codable, Sendable, CaseIterable {
    /// Only payments that the debtor can pay, without duplicates. They need no authorisation.
    case transfers
    /// What a national network does, in its proportions: all kinds of payments, refunds, signings with a first payment,
    /// payments that are sent twice, and status queries. 95% of the payments are accepted. Banks
    /// reject most of the others. Only payouts and refunds need no authorisation by the debtor's bank.
    ///
    /// `LoadConfiguration.payers` adds the purchases that are resumed after a failure. `LoadConfiguration.abroad` adds
    /// the payments of visitors.
    case clearing
}

/// Which payments the debtor's bank authorises before money moves.
package enum LoadAuthorisations: String, Codable, Sendable, CaseIterable {
    /// The payments that the `LoadMix` names.
    case mix
    /// All payments. The debtor of a payout or refund is the institution that sends it, so the institution authorises
    /// it itself.
    case always
    /// None. So there are no signings, which always need it, and no refunds: only the responses of the banks show a
    /// load which payments it can refund.
    case never
}

/// Which participants are paid.
package enum LoadCredits: String, Codable, Sendable, CaseIterable {
    /// The kind of a payment determines its creditor: mostly one of the largest institutions.
    case mix
    /// Any participant on the debtor's own shard. No credit goes to another shard.
    case inside
    /// Any participant on another shard. Every credit goes to another shard.
    case across
}
