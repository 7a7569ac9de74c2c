import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSettlement
import SuanpanWire
import SuanpanWorkspace

/// The status of the windows: what the directory has decided, and how far each shard is.
package struct WindowStatusPoll: Sendable {
    package enum State: String, Encodable, Sendable {
        case open
        /// The window is cut off. Some shards still wait for credits.
        case closing
        /// All sums are final.
        case closed
        case settled
    }

    package let directory: WindowReply
    /// Each shard's reply; `nil` = there was none.
    private let statuses: [(shard: ShardID, reply: ReportReply?)]

    package init(_ client: SuanpanClient) async throws {
        directory = try await client.windows(nil)
        statuses = try await client.windowStatuses()
    }

    package func state(of window: WindowID) -> State {
        if window >= directory.windows.open { return .open }
        if window <= directory.windows.settled { return .settled }
        return waits(for: window).isEmpty ? .closed : .closing
    }

    /// The shards that have not closed the window yet. Those without a leader come first, because others wait for them.
    package func waits(for window: WindowID) -> [SettlementError.Wait] {
        let silent = statuses.filter { $0.reply == nil }
        let late = statuses.filter { status in status.reply.map { $0.closed < window } ?? false }
        return (silent + late).map { SettlementError.Wait(shard: $0.shard, waitsFor: $0.reply?.waitsFor) }
    }

    /// A few words, for a table.
    package func text(of window: WindowID) -> String {
        let state = state(of: window)
        guard state == .closing else { return state.rawValue }
        let waits = waits(for: window)
        let silent = waits.filter { $0.waitsFor == nil }.map(\.shard)
        if !silent.isEmpty { return "closing: no leader in \(silent.named)" }
        let missing = Set(waits.flatMap { $0.waitsFor ?? [] }).sorted()
        return "closing: waits for \(missing.isEmpty ? waits.map(\.shard).named : "credits of \(missing.named)")"
    }
}

extension SuanpanClient {
    /// Cuts off the open window, as an operator. Returns it, and the window that is open now.
    ///
    /// - Throws: `notSettled` if too many windows wait for their settlement.
    package func cutOff() async throws -> (window: WindowID, open: WindowID) {
        let before = try await windows()
        let window = before.open
        let waiting = before.open.rawValue - before.settled.rawValue - 1
        let reply = try await windows(.cutOff(window.next))
        guard reply.result != .backlog else {
            throw Failure(
                .notSettled,
                "window \(window) stays open, because \(waiting) windows are not settled yet: "
                    + "'suanpan settle' settles them")
        }
        // Somebody else may have cut off this window in the same moment.
        return (window, reply.windows.open)
    }

    /// Joins the reports of all shards for a window.
    ///
    /// - Throws: `SettlementError.notClosed` if a shard has not closed the window yet.
    package func settlement(of window: WindowID) async throws -> Settlement {
        var reports: [ReportReply] = []
        for shard in clearingShards { reports.append(try await report(of: shard, window: window)) }
        return try Settlement(window, reports: reports, cluster: topology.cluster)
    }

    /// Like `Settlement.precedesLoss`, without reading the reports.
    package func precedesLoss(_ window: WindowID) async throws -> Bool {
        for shard in clearingShards where try await window <= report(of: shard, window: .zero).epochWindow {
            return true
        }
        return false
    }

    /// Throws an error if the window was not cut off yet.
    package func requireCutOff(_ window: WindowID) async throws {
        let open = try await windows().open
        guard window >= open else { return }
        throw Failure(
            .windowOpen,
            window == open
                ? "window \(window) is still open: 'suanpan window cut-off' ends it"
                : "there is no window \(window) yet: the open one is \(open)")
    }
}
