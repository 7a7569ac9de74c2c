import SuanpanClearingModel
import SuanpanWire

/// What the directory has decided about the settlement windows.
struct WindowBook: WireStruct {
    private(set) var windows = WindowState.first
    /// The digest of the window that was settled last; 0 = none was.
    private(set) var digest: UInt64 = 0
    /// How often the leader cuts off by itself; 0 = never.
    private(set) var scheduleSeconds: UInt32 = 0
    /// The ledger time of the last cut-off; 0 = there was none.
    private(set) var cutOffAt = WallTime.zero
    /// The epoch that the directory has begun, and that of the last settlement.
    private(set) var epoch = Epoch.zero
    private(set) var settledEpoch = Epoch.zero

    static let blank = WindowBook()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&windows.open)
        try coder.field(&windows.settled)
        try coder.check(windows.isPossible, "open window", windows.open.rawValue)
        try coder.field(&digest)
        try coder.field(&scheduleSeconds)
        try coder.check(scheduleSeconds <= 86_400, "seconds between cut-offs", scheduleSeconds)
        try coder.field(&epoch)
        try coder.field(&settledEpoch)
        try coder.field(&cutOffAt)
    }

    private var unsettled: Int { Int(windows.open.rawValue - windows.settled.rawValue) }

    /// - Parameter known: the newest windows that any shard has.
    mutating func begin(_ epoch: Epoch, _ known: WindowState) {
        if known.settled > windows.settled { digest = 0 }
        windows.raise(to: known)
        self.epoch = epoch
    }

    /// The result that an operation would have now.
    func result(of operation: WindowOperation) -> WindowReply.Result {
        switch operation {
        case .cutOff(let window), .cutOffDifference(let window):
            if window <= windows.open { return .done }
            guard window == windows.open.next else { return .notNext }
            let isDifference = settledEpoch < epoch && operation == .cutOffDifference(window)
            let most = isDifference ? Limits.windowsAfterLoss : Limits.unsettledWindows
            return unsettled < most ? .done : .backlog
        case .settled(let window, let digest, let epoch):
            guard epoch == self.epoch else { return .otherEpoch }
            if settledEpoch < epoch { return windows.settled < window && window < windows.open ? .done : .notNext }
            if window == windows.settled { return digest == self.digest ? .done : .otherDigest }
            // The digests of earlier windows are not kept. So nobody can say whether this operation repeats one of
            // them.
            return window == windows.settled.next && window < windows.open ? .done : .notNext
        case .schedule: return .done
        }
    }

    /// Applies an operation, if it is the next step.
    mutating func apply(_ operation: WindowOperation, at time: WallTime) -> WindowReply.Result {
        let result = result(of: operation)
        guard result == .done else { return result }
        switch operation {
        case .cutOff(let window), .cutOffDifference(let window):
            guard window > windows.open else { break }
            windows.open = window
            cutOffAt = time
        case .settled(let window, let new, _) where window > windows.settled:
            windows.settled = window
            digest = new
            settledEpoch = epoch
        case .schedule(let seconds): scheduleSeconds = seconds
        case .settled: break
        }
        return result
    }

    func reply(_ result: WindowReply.Result) -> WindowReply {
        var reply = WindowReply(
            result, windows: windows, digest: digest, scheduleSeconds: scheduleSeconds, cutOffAt: cutOffAt)
        reply.epoch = epoch
        reply.settledEpoch = settledEpoch
        return reply
    }

    /// The scheduled cut-off: a multiple of its seconds since midnight has passed since the last one.
    func dueCutOff(at wall: WallTime, _ calendar: ClearingCalendar) -> WindowOperation? {
        guard scheduleSeconds > 0, unsettled < Limits.unsettledWindows else { return nil }
        let sinceMidnight = wall.rawValue - calendar.start(of: calendar.day(at: wall)).rawValue
        let sinceDue = sinceMidnight % (UInt64(scheduleSeconds) * 1_000_000)
        return cutOffAt.rawValue < wall.rawValue - sinceDue ? .cutOff(windows.open.next) : nil
    }
}

extension DirectoryLedger {
    package var windows: WindowState { book.windows }
    /// The digest of the last settled window; 0 = none is settled.
    package var windowDigest: UInt64 { book.digest }
    /// How often the leader cuts off by itself; 0 = only operators do.
    package var scheduleSeconds: UInt32 { book.scheduleSeconds }
    /// The ledger time of the last cut-off; 0 = there was none.
    package var cutOffAt: WallTime { book.cutOffAt }

    /// The result that an operation would have now. Changes nothing.
    package func reply(to operation: WindowOperation?) -> WindowReply.Result {
        operation.map { book.result(of: $0) } ?? .done
    }

    /// The state of the windows, as a reply with this result.
    package func windowReply(_ result: WindowReply.Result) -> WindowReply { book.reply(result) }

    /// The scheduled cut-off at this time; `nil` = none is due, or the backlog is full.
    package func dueCutOff(at wall: WallTime) -> WindowOperation? { book.dueCutOff(at: wall, calendar) }
}
