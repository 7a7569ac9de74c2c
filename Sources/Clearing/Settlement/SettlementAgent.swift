import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Settles closed windows, one after the other. It names the next step. Its driver does the step, and brings the reply.
///
/// ```
///   directory: windows ──▶ each shard: report ──▶ central bank ──▶ directory: defaults ──▶ directory: settled
/// ```
/// After a loss, it first repairs the transfers (`TransferRepair`), and cuts off. Then it settles one difference in the
/// same way, from the cumulative reports, as soon as an operator has confirmed it.
///
/// Each step is harmless when repeated, and the agent stores nothing. So it may die between any two steps, and several
/// agents may run at once.
package struct SettlementAgent: Sendable {
    package enum Step: Hashable, Sendable {
        /// Query the windows at the directory, tell it that one is settled, or cut one off as an operator.
        case windows(WindowOperation?)
        case report(ReportRequest)
        /// Submit the net positions to the central bank.
        case book(Settlement)
        /// Send these changes to the directory, as an operator. They declare defaults.
        case change([DirectoryChange])
        case position(ParticipantID)
        /// Call `visit` with the books of the central bank. The window is only for messages.
        case visit(WindowID)
        /// Submit these records, and bring the result of each.
        case submit([Instruction])
        /// Tell a shard that its transfers are back, as an operator.
        case reopen(OperateRequest)
    }

    /// What a reply has shown.
    package enum Progress: Hashable, Sendable {
        /// The next step can follow at once.
        case advanced
        /// Every window that was cut off is settled.
        case idle(open: WindowID)
        /// The driver pauses before the next step.
        case waiting(WindowID, Obstacle)
        /// The participant could not pay what was due. Its shard knows of the default now.
        case defaulted(NetPosition)
        /// The driver pauses, unless it sets `confirmed`. Another agent may book it meanwhile.
        case unconfirmed(CentralBank.Difference)
        case settled(Settlement, CentralBank.Booking)
    }

    package enum Obstacle: Hashable, Sendable {
        case notClosed(SettlementError.Wait)
        /// The central bank has not replied. It may have booked the window.
        case centralBank
        /// This shard does not know of a default yet, has not logged the end of its wait, or is in another epoch.
        case lagging(ShardID)
        /// Some shard has two histories, so the reports may lack acknowledged payments.
        case fork
        /// The ledger does not take a deposit or a withdrawal of this participant that it has lost.
        case transfer(ParticipantID, RecordResult)
    }

    /// What the agent has learnt about the next window. It never changes in an epoch, so it outlasts a failure.
    private struct Work {
        let window: WindowID
        var isDifference = false
        var isConfirmed = false
        /// In the order of the shards. The last one may lack pages.
        var reports: [ReportReply] = []
        var settlement: Settlement?
        var booking: CentralBank.Booking?
        /// The participants in default whose shards may not know it yet.
        var defaulters: [ParticipantID] = []
        /// The version of the directory that has these defaults.
        var version: DirectoryVersion?
    }

    private let cluster: ClusterID
    private let shards: Int
    private let slots: SlotMap
    /// After a loss, these shards get their transfers back before the others.
    package var urgent: [ShardID] = []
    /// The digest of a difference that an operator has seen and confirmed.
    package var confirmed: String?
    /// What the directory has said last.
    private var directory = WindowReply.blank
    private var repair: TransferRepair?
    private var work: Work?
    /// Whether the agent has to query the windows before its next step.
    private var isStale = true

    /// - Parameter shards: the number of clearing shards.
    package init(cluster: ClusterID, shards: Int, slots: SlotMap) {
        self.cluster = cluster
        self.shards = shards
        self.slots = slots
    }

    package init(_ topology: ClusterTopology) {
        self.init(cluster: topology.cluster, shards: topology.shardCount, slots: topology.slots)
    }

    /// The shards that may still wait for transfers, as far as the agent has heard of a loss.
    package var unrepaired: [ShardID] { repair?.waiting ?? [] }

    package var step: Step {
        if !isStale, let repair { return repair.step }
        guard !isStale, let work else { return .windows(nil) }
        guard work.window < directory.windows.open else {
            return .windows(.cutOffDifference(directory.windows.open.next))
        }
        guard let settlement = work.settlement else {
            let after = work.reports.last.flatMap { $0.hasMore ? $0.rows.last?.participant : nil }
            let shard = ShardID(UInt16(work.reports.count + (after == nil ? 1 : 0)))
            return .report(
                ReportRequest(shard: shard, window: work.window, after: after ?? .none, isCumulative: work.isDifference)
            )
        }
        if work.isDifference, !work.isConfirmed { return .visit(work.window) }
        guard work.booking != nil else { return .book(settlement) }
        // The settlement lets a participant pay again. So its shard must know of a default first.
        guard let first = work.defaulters.first else {
            return .windows(.settled(work.window, digest: settlement.digest, epoch: settlement.epoch))
        }
        return work.version == nil ? .change(work.defaulters.map { .defaulted($0, true) }) : .position(first)
    }

    // MARK: - Replies to the present step

    /// The step has failed, or its reply was lost. Another agent may have made progress meanwhile.
    package mutating func receivedNothing() {
        isStale = true
        repair?.postpone()
    }

    package mutating func received(_ reply: WindowReply) throws(SettlementError) -> Progress {
        if case .windows(.settled) = step, let settlement = work?.settlement, let booking = work?.booking {
            work = nil
            guard reply.result != .otherDigest else { throw .otherDigest(settlement.window, settlement.digestText) }
            let isSettled = reply.result != .otherEpoch && reply.windows.settled >= settlement.window
            return isSettled ? .settled(settlement, booking) : .advanced
        }
        if reply.epochID != directory.epochID {
            work = nil
            repair = nil
        }
        directory = reply
        isStale = false
        if reply.result == .backlog, let window = work?.window { throw .backlog(window) }
        guard reply.settledEpoch == reply.epoch else {
            let others = (1...UInt16(shards)).map { ShardID($0) }.filter { !urgent.contains($0) }
            if work == nil, repair == nil { repair = TransferRepair(reply, shards: urgent + others, slots: slots) }
            return .advanced
        }
        repair = nil
        let next = reply.windows.settled.next
        if let window = work?.window, window < next, work?.booking != nil {
            // The window is settled already. A participant may have paid since then, so nobody is declared in default
            // again. The last step remains, because it compares the digests.
            work?.defaulters = []
        } else if work?.window != next {
            work = next < reply.windows.open ? Work(window: next) : nil
        }
        return work == nil ? .idle(open: reply.windows.open) : .advanced
    }

    /// - Throws: `SettlementError` if the reports are forgotten or wrong. Then the agent begins the window anew.
    package mutating func received(_ page: ReportReply) throws(SettlementError) -> Progress {
        guard case .report(let request) = step else { preconditionFailure("no report was requested") }
        // A shard forgets the cumulative sums when another agent has already settled further.
        if page.epoch != directory.epoch || request.isCumulative && page.result == .forgotten {
            receivedNothing()
            return .waiting(repair?.window ?? request.window, .lagging(request.shard))
        }
        if page.hasFork { return .waiting(repair?.window ?? request.window, .fork) }
        guard var new = work else {
            repair?.received(page)
            return .advanced
        }
        if page.result == .notClosed {
            return .waiting(new.window, .notClosed(SettlementError.Wait(shard: request.shard, waitsFor: page.waitsFor)))
        }
        work = nil
        guard page.result == .found else { throw .forgotten(new.window) }
        var report = page
        if request.after != .none { report.rows = new.reports.removeLast().rows + page.rows }
        report.hasMore = page.hasMore && !page.rows.isEmpty
        new.reports.append(report)
        if new.reports.count == shards, !report.hasMore {
            new.settlement = try Settlement(
                new.window, reports: new.reports, cluster: cluster, isCumulative: new.isDifference)
        }
        work = new
        return .advanced
    }

    /// Does the step `visit`. If the changed books cannot be stored, the changed agent must be dropped too.
    ///
    /// - Parameter id: the settlement agent.
    package mutating func visit(
        _ bank: inout CentralBank, as id: ParticipantID, on today: BusinessDay, at time: WallTime
    ) throws(CentralBank.Refusal) -> Progress {
        guard case .visit(let window) = step else { preconditionFailure("no visit is due") }
        try bank.follow(directory)
        if let sums = work?.settlement {
            isStale = confirmed != sums.digestText && bank.settledEpoch < sums.epoch
            work?.isConfirmed = !isStale
            return isStale ? .unconfirmed(bank.difference(to: sums)) : .advanced
        }
        if bank.agreed?.epoch != bank.epoch, let obstacle = try repair?.visit(&bank, as: id, on: today, at: time) {
            return .waiting(window, obstacle)
        }
        if let agreed = bank.agreed, agreed.epoch == bank.epoch {
            repair = nil
            work = Work(window: agreed.window, isDifference: true)
        }
        return .advanced
    }

    /// The result of one record of the step `submit`.
    package mutating func received(_ result: RecordResult, of id: TransactionID) { repair?.received(result, of: id) }

    package mutating func received(_ reply: OperateReply) -> Progress {
        guard case .reopen(let request) = step, let window = repair?.window else {
            preconditionFailure("no shard was told to reopen")
        }
        switch reply.result {
        case .done:
            repair?.reopened()
            return .advanced
        case .started: break
        default: receivedNothing()
        }
        return .waiting(window, .lagging(request.operation.shard))
    }

    /// - Parameter booking: `nil` = the central bank has not replied.
    package mutating func received(_ booking: CentralBank.Booking?) -> Progress {
        guard case .book(let settlement) = step else { preconditionFailure("nothing was submitted") }
        work?.booking = booking
        work?.defaulters = booking?.inDefault ?? []
        // The booking may be old. Before it declares a default, the agent makes sure that the window is not settled.
        isStale = booking?.inDefault.isEmpty != true
        return booking == nil ? .waiting(settlement.window, .centralBank) : .advanced
    }

    /// The directory has applied the changes.
    package mutating func received(_ version: DirectoryVersion) -> Progress {
        work?.version = version
        return .advanced
    }

    package mutating func received(_ position: PositionReply) -> Progress {
        if repair != nil {
            repair?.received(position)
            return .advanced
        }
        guard case .position(let participant) = step, let version = work?.version, let settlement = work?.settlement
        else { preconditionFailure("no position was requested") }
        guard position.directoryVersion >= version else { return .waiting(settlement.window, .lagging(position.shard)) }
        work?.defaulters.removeFirst()
        let positions = work?.booking?.difference?.positions ?? settlement.positions
        let own = positions.first { $0.participant == participant }
        return .defaulted(own ?? NetPosition(participant: participant, currency: position.currency, net: 0))
    }
}
