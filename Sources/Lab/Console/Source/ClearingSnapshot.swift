import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanSettlement
import SuanpanWire

/// The settlement windows and the largest participants. All amounts are minor units, each with its currency.
package struct ClearingSnapshot: Sendable {
    private static let shownWindows: UInt32 = 6
    private static let shownParticipants = 5

    /// The open window, and the last ones. The newest comes first. A state is a text for people, such as `settled`.
    package var windows: [(id: WindowID, state: String)] = []
    /// For each closed window, one row for each currency.
    package var totals: [WindowID: [SettlementRow]] = [:]
    /// The largest net positions of the last closed window.
    package var nets: [NetPosition] = []
    /// The positions of the largest payers.
    package var positions: [PositionReply] = []
    /// The participants' names. They are untrusted input.
    package var names: [ParticipantID: String] = [:]
    /// In each currency, the direct participants that have paid most in the last closed window.
    private var payers: [UInt16: [ParticipantID]] = [:]
    /// In each currency, those with the highest net debit caps. They stand in while a currency has no payers.
    private var largest: [UInt16: [ParticipantID]] = [:]
    /// The version of the directory that `names` and `largest` come from.
    private var version: DirectoryVersion?
    private var cluster: ClusterID?

    package init() {}

    /// The next snapshot. The totals of a closed window never change, so the shards are queried for them only once.
    func updated(with client: SuanpanClient) async throws -> ClearingSnapshot {
        var next = cluster == client.topology.cluster ? self : ClearingSnapshot()
        next.cluster = client.topology.cluster
        try await next.pollWindows(client)
        try await next.pollDirectory(client)
        await next.pollPositions(client)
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
        let direct = settlement.rows.filter { $0.participant.sponsor == nil && $0.debits > 0 }
        payers = Dictionary(grouping: direct, by: \.currency).mapValues { rows in
            rows.sorted { $0.debits > $1.debits }.prefix(Self.shownParticipants).map(\.participant)
        }
    }

    private mutating func pollDirectory(_ client: SuanpanClient) async throws {
        let newest = try await client.cluster().groups.map(\.directoryVersion).max()
        guard newest != version else { return }
        names = Dictionary(try await client.profiles().map { ($0.participant, $0.name) }) { $1 }
        let direct = try await client.allParticipants().filter { $0.id.sponsor == nil && $0.kind != .settlementAgent }
        largest = Dictionary(grouping: direct, by: \.currency).mapValues { group in
            group.sorted { $0.netDebitCap > $1.netDebitCap }.prefix(Self.shownParticipants).map(\.id)
        }
        version = newest
    }

    private mutating func pollPositions(_ client: SuanpanClient) async {
        let requests = largest.merging(payers) { $1 }.values.joined().map { PositionRequest(participant: $0) }
        // A shard without a leader hides only its own participants.
        positions = await client.send(all: requests, within: .seconds(1)).compactMap { try? $0.get() }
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
