import SuanpanClearingModel

/// An operation on the settlement windows. It takes effect when the directory has committed it.
///
/// 16 bytes: a tag (16), an epoch (16), a window (32), and the digest or the seconds (64).
public enum WindowOperation: Hashable, Sendable {
    /// Opens this window. It must be the one after the open window.
    case cutOff(WindowID)
    /// A cut-off that the difference after a loss needs. Only it may use the windows up to `Limits.windowsAfterLoss`.
    case cutOffDifference(WindowID)
    /// The central bank has booked this window. It must be the one after the last settled window, and not open.
    ///
    /// `digest` names what was booked: it is a hash of the reports of all shards (docs/reference/entries.md, "Hashes").
    /// `epoch` is that of these reports. The first settlement of an epoch after a loss may skip windows: it is the
    /// difference, and settles all windows up to this one.
    case settled(WindowID, digest: UInt64, epoch: Epoch = .zero)
    /// The leader of the directory cuts off by itself: at midnight of the calendar, and then every so many seconds.
    /// 0 = only by hand.
    case schedule(seconds: UInt32)
}

extension WindowOperation: WireValue {
    public func encode(into writer: inout WireWriter) {
        let (tag, epoch, window, value): (UInt16, Epoch, WindowID, UInt64) =
            switch self {
            case .cutOff(let window): (1, .zero, window, 0)
            case .settled(let window, let digest, let epoch): (2, epoch, window, digest)
            case .schedule(let seconds): (3, .zero, .zero, UInt64(seconds))
            case .cutOffDifference(let window): (4, .zero, window, 0)
            }
        writer.u16(tag)
        writer.id(epoch)
        writer.id(window)
        writer.u64(value)
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        let tag = try reader.u16()
        let epoch: Epoch = try reader.id()
        let window: WindowID = try reader.id()
        let value = try reader.u64()
        switch (tag, epoch) {
        case (1, .zero) where window > .zero && value == 0: self = .cutOff(window)
        case (2, _) where window > .zero: self = .settled(window, digest: value, epoch: epoch)
        case (3, .zero) where window == .zero && value <= 86_400: self = .schedule(seconds: UInt32(value))
        case (4, .zero) where window > .zero && value == 0: self = .cutOffDifference(window)
        default: throw .invalid(field: "window operation", value: UInt64(tag))
        }
    }
}

/// Queries the state of the windows at the directory's leader, and applies `operation` if it is not `nil`. Every reply
/// is linearizable, also one that turns the operation down.
public struct WindowRequest: Request, Hashable {
    public typealias Reply = WindowReply
    public static let frameType = FrameType.window

    public var operation: WindowOperation?
    public init(_ operation: WindowOperation? = nil) { self.operation = operation }

    public var senders: Senders {
        switch operation {
        case nil: .anybody
        case .settled: .operatorsAndSettlementAgents
        case .cutOff, .cutOffDifference, .schedule: .operators
        }
    }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(.directory) }

    public static let blank = WindowRequest()
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        var hasOperation = operation != nil
        try coder.field(&hasOperation, "window operation")
        guard hasOperation else { return operation = nil }
        var value = operation ?? .schedule(seconds: 0)
        try coder.field(&value)
        operation = value
    }
}

/// The windows, as the directory has decided them. The directory replies to an operation after it is committed.
public struct WindowReply: ClientMessage, Hashable {
    public static let frameType = FrameType.windowReply

    public enum Result: UInt8, Sendable, CaseIterable {
        /// The operation was applied, now or earlier. Or there was none.
        case done = 0
        /// The operation is not the next step. `windows` has the current state.
        case notNext = 1
        /// Too many windows wait for their settlement. Settle the oldest one first.
        case backlog = 2
        /// The window was settled with another digest.
        case otherDigest = 3
        /// The reports are of another epoch than the directory's. Begin anew.
        case otherEpoch = 4
    }

    public var result: Result
    public var windows: WindowState
    /// The digest of the window that was settled last; 0 = none.
    public var digest: UInt64
    public var scheduleSeconds: UInt32
    /// The ledger time of the last cut-off; 0 = there was none.
    public var cutOffAt: WallTime
    /// The directory's epoch, and that of the last settlement. While they differ, the next settlement is a difference.
    public var epoch = Epoch.zero
    public var settledEpoch = Epoch.zero
    /// `EpochID.random` of `epoch`. The ledger does not know it, so the node adds it.
    public var epochRandom: UInt64 = 0

    public var epochID: EpochID { EpochID(epoch, random: epochRandom) }

    /// The same reply, with the id that its epoch has in this map.
    public func named(by map: ClusterMap) -> WindowReply {
        var reply = self
        if map.epoch == epoch { reply.epochRandom = map.lineage.newest.random }
        return reply
    }

    public init(
        _ result: Result, windows: WindowState, digest: UInt64, scheduleSeconds: UInt32, cutOffAt: WallTime
    ) {
        self.result = result
        self.windows = windows
        self.digest = digest
        self.scheduleSeconds = scheduleSeconds
        self.cutOffAt = cutOffAt
    }

    public static let blank = WindowReply(
        .done, windows: .first, digest: 0, scheduleSeconds: 0, cutOffAt: .zero)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&result, "window result")
        try coder.zeros(3, "window padding")
        try coder.field(&windows.open)
        try coder.field(&windows.settled)
        try coder.field(&digest)
        try coder.field(&scheduleSeconds)
        try coder.field(&cutOffAt)
        try coder.field(&epoch)
        try coder.field(&settledEpoch)
        try coder.field(&epochRandom)
    }
}

/// The multilateral net position of one participant in one closed window. 72 bytes.
public struct SettlementRow: WireStruct, Hashable {
    public var participant: ParticipantID
    public var currency: UInt16
    public var debits: UInt128
    public var credits: UInt128
    /// Numbers of payments.
    public var debitCount: UInt64
    public var creditCount: UInt64
    /// What the central bank must collect, because the participant's balance there does not cover its position. Only a
    /// direct participant has it, also for those that it sponsors.
    public var due: UInt128

    public init(
        participant: ParticipantID, currency: UInt16, debits: UInt128 = 0, credits: UInt128 = 0,
        debitCount: UInt64 = 0, creditCount: UInt64 = 0, due: UInt128 = 0
    ) {
        self.participant = participant
        self.currency = currency
        self.debits = debits
        self.credits = credits
        self.debitCount = debitCount
        self.creditCount = creditCount
        self.due = due
    }

    public var net: Int128 { Int128(credits) - Int128(debits) }

    public static let blank = SettlementRow(participant: .none, currency: 0)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&currency)
        try coder.zeros(2, "settlement row padding")
        try coder.field(&debits)
        try coder.field(&credits)
        try coder.field(&debitCount)
        try coder.field(&creditCount)
        try coder.field(&due)
    }
}

/// Requests a shard's report of a closed window from its leader.
///
/// Operators, regulators and settlement agents get all rows. Other participants get their own rows, and those of
/// participants that they sponsor.
public struct ReportRequest: Request, Hashable {
    public typealias Reply = ReportReply
    public static let hasLargeReply = true
    public static let frameType = FrameType.report

    public var shard: ShardID
    /// 0 = no report, only the shard's window state.
    public var window: WindowID
    /// Rows up to this participant were on earlier pages; 0 = the first page.
    public var after: ParticipantID
    /// Whether the rows are the sums of all windows up to this one. Such a row has only a net position, as debits or as
    /// credits, and a due. A shard has them only from the last window on that it has settled.
    public var isCumulative: Bool

    public init(shard: ShardID, window: WindowID, after: ParticipantID = .none, isCumulative: Bool = false) {
        self.isCumulative = isCumulative
        self.shard = shard
        self.window = window
        self.after = after
    }

    public var senders: Senders { .anybody }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(shard) }

    public static let blank = ReportRequest(shard: .directory, window: .zero)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&isCumulative, "cumulative report")
        try coder.zeros(1, "report padding")
        try coder.field(&window)
        try coder.field(&after)
    }
}

public struct ReportReply: ClientMessage, Hashable {
    public static let frameType = FrameType.reportReply
    /// 8,192 rows have 576 KiB.
    public static let maximumRows = 8_192

    public enum Result: UInt8, Sendable, CaseIterable {
        case found = 0
        /// The window is not closed on this shard. `waitsFor` says why.
        case notClosed = 1
        /// The shard no longer keeps the report.
        case forgotten = 2
    }

    public var result: Result
    /// True if further rows follow: request the page after the last participant.
    public var hasMore: Bool
    public var shard: ShardID
    /// The shard's window state: the windows in the header of its last entry, and the last window that it has closed.
    public var windows: WindowState
    public var closed: WindowID
    /// The ordinal of the shard's next record. All outcomes of closed windows come before it. Only operators and
    /// regulators get it; others get 0.
    public var next = Ordinal(0)
    /// The shard's epoch, and the window that was open when it began; 0 in epoch 0. The corrections after a loss are in
    /// windows up to the highest such one of all shards.
    public var epoch = Epoch.zero
    public var epochWindow = WindowID.zero
    /// The shards whose credits are missing, so that the first window that is not closed cannot close.
    public var waitsFor: [ShardID]
    /// The hash of the whole report, also if this is only a page of it.
    public var hash: UInt64
    public var rows: [SettlementRow]
    /// True while any shard has two histories. Acknowledged payments may be missing, so do not settle.
    public var hasFork = false

    public init(
        _ result: Result, shard: ShardID, windows: WindowState, closed: WindowID, waitsFor: [ShardID] = [],
        hash: UInt64 = 0, rows: [SettlementRow] = [], hasMore: Bool = false
    ) {
        self.result = result
        self.hasMore = hasMore
        self.shard = shard
        self.windows = windows
        self.closed = closed
        self.waitsFor = waitsFor
        self.hash = hash
        self.rows = rows
    }

    public static let blank = ReportReply(.found, shard: .directory, windows: .first, closed: .zero)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&result, "report result")
        try coder.field(&hasMore, "report continues")
        try coder.field(&shard)
        try coder.field(&windows.open)
        try coder.field(&windows.settled)
        try coder.field(&closed)
        try coder.field(&next)
        try coder.field(&epoch)
        try coder.field(&epochWindow)
        try coder.ids(&waitsFor, "missing shards", atMost: Limits.maximumShards)
        try coder.field(&hash)
        try coder.list(&rows, "settlement rows", atMost: Self.maximumRows)
        try coder.field(&hasFork, "flag of a fork")
    }
}
