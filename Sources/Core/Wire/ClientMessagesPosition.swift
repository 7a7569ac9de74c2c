import SuanpanClearingModel

/// Queries a participant's position at the leader of its home shard. The leader replies after it has confirmed that it
/// leads.
public struct PositionRequest: Request, Hashable {
    public typealias Reply = PositionReply
    public static let frameType = FrameType.position

    public var participant: ParticipantID
    public init(participant: ParticipantID) { self.participant = participant }

    public var senders: Senders { .overseersAndParticipant(participant) }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(slots.home(of: participant)) }

    public static let blank = PositionRequest(participant: .none)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) { try coder.field(&participant) }
}

/// A participant's debits and credits in one window that is not settled, in minor units of its currency.
public struct PositionRow: WireStruct, Hashable {
    public var window: WindowID
    public var postedDebits: Int128
    public var postedCredits: Int128

    public init(window: WindowID, postedDebits: Int128, postedCredits: Int128) {
        self.window = window
        self.postedDebits = postedDebits
        self.postedCredits = postedCredits
    }

    public static let blank = PositionRow(window: .zero, postedDebits: 0, postedCredits: 0)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&window)
        try coder.field(&postedDebits)
        try coder.field(&postedCredits)
    }
}

/// The position of a participant on its home shard, after the log entry `applied`.
///
/// `available = Σ posted credits + settled + prefunded + netDebitCap − Σ posted debits − reserved`. If the participant
/// sponsors others, `available` also contains their credits, debits and settled amounts.
public struct PositionReply: ClientMessage, Hashable {
    public static let frameType = FrameType.positionReply
    public static let maximumRows = 1_024

    public var participant: ParticipantID
    public var shard: ShardID
    /// `nil` = the shard does not know the participant. Then all amounts are 0.
    public var status: ParticipantStatus?
    public var isInDefault = false
    /// See `Participant.hasStandIn`.
    public var hasStandIn = false
    public var currency: UInt16
    public var applied: LogIndex
    public var directoryVersion: DirectoryVersion
    /// The participant's net amounts in all settled windows, and what the central bank has collected for them.
    public var settled: Int128
    /// Deposits less withdrawals.
    public var prefunded: Int128
    public var netDebitCap: UInt64
    public var reserved: Int128
    public var available: Int128
    /// The unsettled windows, ascending. A closed window is left out if the participant has no payments in it.
    public var rows: [PositionRow]

    public init(
        participant: ParticipantID, shard: ShardID, status: ParticipantStatus?, currency: UInt16, applied: LogIndex,
        directoryVersion: DirectoryVersion, settled: Int128 = 0, prefunded: Int128 = 0, netDebitCap: UInt64,
        reserved: Int128 = 0, available: Int128, rows: [PositionRow]
    ) {
        self.participant = participant
        self.shard = shard
        self.status = status
        self.currency = currency
        self.applied = applied
        self.directoryVersion = directoryVersion
        self.settled = settled
        self.prefunded = prefunded
        self.netDebitCap = netDebitCap
        self.reserved = reserved
        self.available = available
        self.rows = rows
    }

    public static let blank = PositionReply(
        participant: .none, shard: .directory, status: nil, currency: 0, applied: .zero, directoryVersion: .zero,
        netDebitCap: 0, available: 0, rows: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&shard)
        var code = status?.rawValue ?? 0
        try coder.field(&code)
        status = ParticipantStatus(rawValue: code)
        try coder.check(status != nil || code == 0, "participant status", code)
        try coder.participantFlags(isInDefault: &isInDefault, hasStandIn: &hasStandIn)
        try coder.field(&currency)
        try coder.zeros(2, "position padding")
        try coder.field(&applied)
        try coder.field(&directoryVersion)
        try coder.field(&settled)
        try coder.field(&prefunded)
        try coder.field(&netDebitCap)
        try coder.field(&reserved)
        try coder.field(&available)
        try coder.list(&rows, "position rows", atMost: Self.maximumRows)
    }
}
