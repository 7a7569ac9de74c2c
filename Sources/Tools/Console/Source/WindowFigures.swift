import ClearingModel
import LocalCluster
import Settlement
import SuanpanClient
import Wire

/// The settlement windows for the console. The totals of a closed window never change, so the shards are queried for
/// them only once.
actor WindowFigures {
    private static let shownWindows: UInt32 = 6
    private static let shownParticipants = 5

    /// What the console shows of a closed window.
    private struct Closed: Sendable {
        var totals: [SettlementRow]
        var nets: [NetPosition]
        /// In each currency, the direct participants that have paid most.
        var payers: [ParticipantID]

        init(_ settlement: Settlement) {
            totals = settlement.sums.filter { $0.debitCount > 0 || $0.due > 0 }
            let shown = WindowFigures.shownParticipants
            nets = settlement.positions.extremes(count: shown)
            let direct = settlement.rows.filter { $0.participant.sponsor == nil && $0.debits > 0 }
            payers = direct.byCurrency(\.currency).flatMap { rows in
                rows.sorted { $0.debits > $1.debits }.prefix(shown).map(\.participant)
            }
        }
    }

    private var closed: [WindowID: Closed] = [:]
    /// An empty name = the participant has none.
    private var cachedNames: (expiry: ContinuousClock.Instant, names: [UInt32: String]) = (.now, [:])

    func snapshot(_ client: SuanpanClient) async throws -> ClearingSnapshot {
        let status = try await WindowStatusPoll(client)
        let open = status.directory.windows.open.rawValue
        let first = open - min(open, Self.shownWindows) + 1
        let windows = (first...open).reversed().map { WindowID($0) }
        let done = windows.filter { [.closed, .settled].contains(status.state(of: $0)) }
        closed = closed.filter { done.contains($0.key) }
        // Each poll queries one more window, the newest first. So no poll takes long.
        if let next = done.first(where: { closed[$0] == nil }), let settlement = try? await client.settlement(of: next)
        {
            closed[next] = Closed(settlement)
        }
        var snapshot = ClearingSnapshot()
        snapshot.windows = windows.map { id in
            ClearingSnapshot.Window(number: id.rawValue, state: status.text(of: id), totals: closed[id]?.totals)
        }
        let last = done.compactMap { closed[$0] }.first
        snapshot.nets = last?.nets ?? []
        // Before the first window closes, the pinned participants are known to be large.
        let pinned = client.topology.slots.pins.prefix(Self.shownParticipants).map(\.participant)
        snapshot.liquidity = await Self.liquidity(of: last?.payers ?? pinned, client)
        let shown = snapshot.nets.map(\.participant.rawValue) + snapshot.liquidity.map(\.participant)
        snapshot.names = await names(of: shown, client)
        return snapshot
    }

    /// A name can change, so the cache lasts only a minute. Without a reply from the directory, the ids have to do.
    private func names(of participants: [UInt32], _ client: SuanpanClient) async -> [UInt32: String] {
        var cache = cachedNames
        if cache.expiry <= .now { cache = (.now + .seconds(60), [:]) }
        for id in participants where cache.names[id] == nil {
            do { cache.names[id] = try await client.profile(of: ParticipantID(id))?.name ?? "" } catch { break }
        }
        cachedNames = cache
        return cache.names.filter { !$0.value.isEmpty }
    }

    private static func liquidity(
        of participants: [ParticipantID], _ client: SuanpanClient
    ) async -> [ClearingSnapshot.Liquidity] {
        var all: [ClearingSnapshot.Liquidity] = []
        for participant in participants {
            // If one shard does not reply, the others may not either.
            guard let reply = try? await client.position(of: participant) else { break }
            guard reply.status != nil else { continue }
            all.append(
                ClearingSnapshot.Liquidity(
                    participant: participant.rawValue, currency: reply.currency, available: reply.available,
                    opening: reply.settled + reply.prefunded + Int128(reply.netDebitCap)))
        }
        return all
    }
}
