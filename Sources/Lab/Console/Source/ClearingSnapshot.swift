import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanSettlement
import SuanpanWire

/// The settlement windows and the largest net positions. All amounts are minor units, each with its currency.
package struct ClearingSnapshot: Sendable {
    private static let shownWindows: UInt32 = 6
    private static let shownParticipants = 5

    /// The open window, and the last ones. The newest comes first. A state is a text for people, such as `settled`.
    package var windows: [(id: WindowID, state: String)] = []
    /// For each closed window, one row for each currency.
    package var totals: [WindowID: [SettlementRow]] = [:]
    /// The largest net positions of the last closed or settled window.
    package var nets: [NetPosition] = []
    /// The window of `nets`.
    package var netWindow = WindowID.zero
    /// The participants' names. They are untrusted input.
    package var names: [ParticipantID: String] = [:]
    /// The version of the directory that `names` come from.
    private var version: DirectoryVersion?
    private var cluster: ClusterID?

    package init() {}

    /// The next snapshot. The totals of a closed window never change, so the shards are queried for them only once.
    func updated(with client: SuanpanClient) async throws -> ClearingSnapshot {
        var next = cluster == client.topology.cluster ? self : ClearingSnapshot()
        next.cluster = client.topology.cluster
        try await next.pollWindows(client)
        try await next.pollDirectory(client)
        return next
    }

    private mutating func pollWindows(_ client: SuanpanClient) async throws {
        let status = try await WindowStatusPoll(client)
        let open = status.directory.windows.open.rawValue
        let ids = (0..<min(open, Self.shownWindows)).map { WindowID(open - $0) }
        windows = ids.map { ($0, status.text(of: $0)) }
        let closed = ids.filter { [.closed, .settled].contains(status.state(of: $0)) }
        totals = totals.filter { closed.contains($0.key) }
        // Each poll queries one more window, the newest first. So no poll takes long.
        guard let id = closed.first(where: { totals[$0] == nil }), let settlement = try? await client.settlement(of: id)
        else { return }
        totals[id] = settlement.sums.filter { $0.debitCount > 0 || $0.due > 0 }
        guard id == closed.first else { return }
        nets = settlement.positions.extremes(count: Self.shownParticipants)
        netWindow = id
    }

    private mutating func pollDirectory(_ client: SuanpanClient) async throws {
        let newest = try await client.cluster().groups.map(\.directoryVersion).max()
        guard newest != version else { return }
        names = Dictionary(try await client.profiles().map { ($0.participant, $0.name) }) { $1 }
        version = newest
    }
}

extension [NetPosition] {
    /// In each currency, the `count` lowest and the `count` highest positions. Ascending by currency and amount.
    package func extremes(count: Int) -> [NetPosition] {
        filter { $0.net != 0 }.byCurrency(\.currency).flatMap { group -> [NetPosition] in
            let sorted = group.sorted { $0.net < $1.net }
            return Array(sorted.prefix(count) + sorted.dropFirst(count).suffix(count))
        }
    }
}

extension Array {
    /// One group for each currency, ascending. Amounts can be compared only within a group.
    func byCurrency(_ currency: (Element) -> UInt16) -> [[Element]] {
        Dictionary(grouping: self, by: currency).sorted { $0.key < $1.key }.map(\.value)
    }
}
