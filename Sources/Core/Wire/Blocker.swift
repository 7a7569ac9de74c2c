/// A condition that blocks clearing or settlement although the replicas of a shard are healthy.
public struct Blocker: Codable, Hashable, Sendable {
    /// The most severe first. The raw value is in JSON, and in the label `reason` of `suanpan_shard_blocked`.
    public enum Kind: String, Codable, CaseIterable, Sendable {
        case copiedBack, clockAheadOfLog, ordinalsUsedUp, rulesAwaited, transfersAwaited, voterAwaited
        case shardLost, forked, rulesUnconfirmed
        case timeoutsStopped, creditsDelayed, windowNotClosing, settlementRefused, daysUnsettled
        case runsMissing, runsBehind
        case ledgerTimeAhead, clockJumpIgnored
        case reservationsFull, ordinalsFull, windowsFull, participantsFull, permissionsFull, merchantsFull, blocksFull

        /// Whether the shard decides no payment at all.
        public var stopsShard: Bool {
            [.clockAheadOfLog, .ordinalsUsedUp, .rulesAwaited, .transfersAwaited, .voterAwaited].contains(self)
        }
    }

    public var kind: Kind
    public var why: String
    /// What to do. A command ends at a semicolon, or at the end.
    public var advice: String

    public init(_ kind: Kind, _ why: String, do advice: String) {
        self.kind = kind
        self.why = why
        self.advice = advice
    }
}
