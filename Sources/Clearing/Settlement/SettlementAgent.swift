import ClearingModel
import Wire

/// Settles closed windows, one after the other. It names the next step. Its driver does the step, and brings the reply.
///
/// ```
///   directory: windows ──▶ each shard: report ──▶ central bank ──▶ directory: defaults ──▶ directory: settled
/// ```
/// Each step is harmless when repeated, and the agent stores nothing. So it may die between any two steps, and several
/// agents may run at once.
package struct SettlementAgent: Sendable {
    package enum Step: Hashable, Sendable {
        /// Query the windows at the directory, or tell it that one is settled.
        case windows(WindowOperation?)
        case report(ReportRequest)
        /// Submit the net positions to the central bank.
        case book(Settlement)
        /// Send these changes to the directory, as an operator. They declare defaults.
        case change([DirectoryChange])
        case position(ParticipantID)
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
        case settled(Settlement, CentralBank.Booking)
    }

    package enum Obstacle: Hashable, Sendable {
        case notClosed(SettlementError.Wait)
        /// The central bank has not replied. It may have booked the window.
        case centralBank
        /// This shard does not know of a default yet.
        case lagging(ShardID)
    }

    /// What the agent has learnt about the next window. Reports and bookings never change, so it outlasts a failure.
    private struct Work {
        let window: WindowID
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
    private var work: Work?
    /// Whether the agent has to query the windows before it goes on.
    private var isStale = true

    /// - Parameter shards: the number of clearing shards.
    package init(cluster: ClusterID, shards: Int) {
        self.cluster = cluster
        self.shards = shards
    }

    package var step: Step {
        guard !isStale, let work else { return .windows(nil) }
        guard let settlement = work.settlement else {
            let after = work.reports.last.flatMap { $0.hasMore ? $0.rows.last?.participant : nil }
            let shard = ShardID(UInt16(work.reports.count + (after == nil ? 1 : 0)))
            return .report(ReportRequest(shard: shard, window: work.window, after: after ?? .none))
        }
        guard work.booking != nil else { return .book(settlement) }
        // The settlement lets a participant pay again. So its shard must know of a default first.
        guard let first = work.defaulters.first else {
            return .windows(.settled(work.window, digest: settlement.digest))
        }
        return work.version == nil ? .change(work.defaulters.map { .defaulted($0, true) }) : .position(first)
    }

    // MARK: - Replies to the present step

    /// The step has failed, or its reply was lost. Another agent may have gone on meanwhile.
    package mutating func receivedNothing() { isStale = true }

    package mutating func received(_ reply: WindowReply) throws(SettlementError) -> Progress {
        if step != .windows(nil), let settlement = work?.settlement, let booking = work?.booking {
            work = nil
            guard reply.result != .otherDigest else { throw .otherDigest(settlement.window, settlement.digestText) }
            return reply.windows.settled >= settlement.window ? .settled(settlement, booking) : .advanced
        }
        isStale = false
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
        guard case .report(let request) = step, var new = work else { preconditionFailure("no report was requested") }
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
            new.settlement = try Settlement(new.window, reports: new.reports, cluster: cluster)
        }
        work = new
        return .advanced
    }

    /// - Parameter booking: `nil` = the central bank has not replied.
    package mutating func received(_ booking: CentralBank.Booking?) -> Progress {
        guard case .book(let settlement) = step else { preconditionFailure("nothing was submitted") }
        #if SUANPAN_MUTATIONS
            if Mutation.active == .settleWithoutBooking, booking == nil {
                return received(CentralBank.Booking(window: 0, digest: "", time: 0, inDefault: []))
            }
        #endif
        work?.booking = booking
        work?.defaulters = booking?.inDefault.map { ParticipantID($0) } ?? []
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
        guard case .position(let participant) = step, let version = work?.version, let settlement = work?.settlement
        else { preconditionFailure("no position was requested") }
        guard position.directoryVersion >= version else { return .waiting(settlement.window, .lagging(position.shard)) }
        work?.defaulters.removeFirst()
        return settlement.positions.first { $0.participant == participant }.map { .defaulted($0) } ?? .advanced
    }
}
