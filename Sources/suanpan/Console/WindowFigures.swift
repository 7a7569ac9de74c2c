import ClearingModel
import ClientConnection
import Console
import Settlement
import Synchronization
import Wire

/// The settlement windows for the console. The sums of a closed window never change, so the shards are asked for them
/// only once.
final class WindowFigures: Sendable {
    private static let shownWindows: UInt32 = 6
    private static let shownParticipants = 5

    /// What the console shows of a closed window.
    private struct Closed: Sendable {
        var payments: UInt64
        /// `nil` = the window has payments in several currencies.
        var amount: UInt128?
        var due: UInt128?
        var nets: [ClearingSnapshot.Net]
        /// The direct participants that have paid most.
        var payers: [ParticipantID]

        init(_ settlement: Settlement) {
            let sums = settlement.sums
            payments = sums.reduce(0) { $0 + $1.debitCount }
            amount = sums.count > 1 ? nil : sums.first?.debits ?? 0
            due = sums.count > 1 ? nil : sums.first?.due ?? 0
            let shown = WindowFigures.shownParticipants
            let positions = settlement.positions.filter { $0.net != 0 }.sorted { $0.net < $1.net }
            let extremes = positions.prefix(shown) + positions.dropFirst(shown).suffix(shown)
            nets = extremes.map { ClearingSnapshot.Net(participant: $0.participant.rawValue, amount: $0.net) }
            let direct = settlement.rows.filter { $0.participant.sponsor == nil }
            payers = direct.sorted { $0.debits > $1.debits }.prefix(shown).map(\.participant)
        }
    }

    /// Of one cluster. The directory may have another one later.
    private let closed = Mutex<[ClusterID: [WindowID: Closed]]>([:])

    func look(_ client: SuanpanClient) throws -> ClearingSnapshot {
        let survey = try WindowStatusPoll(client)
        let open = survey.directory.windows.open.rawValue
        let first = open - min(open, Self.shownWindows) + 1
        let windows = (first...open).reversed().map { WindowID($0) }
        let done = windows.filter { [.closed, .settled].contains(survey.state(of: $0)) }
        let known = figures(of: done, client)
        var look = ClearingSnapshot()
        look.windows = windows.map { id in
            var window = ClearingSnapshot.Window(number: id.rawValue, state: survey.text(of: id))
            window.payments = known[id]?.payments
            window.amount = known[id]?.amount
            window.due = known[id]?.due
            return window
        }
        let last = done.compactMap { known[$0] }.first
        look.nets = last?.nets ?? []
        // Before the first window closes, the pinned participants are known to be large.
        let pinned = client.topology.slots.pins.prefix(Self.shownParticipants).map(\.participant)
        look.rooms = Self.rooms(of: last?.payers ?? pinned, client)
        return look
    }

    /// Asks for one more window at each look, the newest first. So no look takes long.
    private func figures(of windows: [WindowID], _ client: SuanpanClient) -> [WindowID: Closed] {
        let cluster = client.topology.cluster
        var known = (closed.withLock { $0[cluster] } ?? [:]).filter { windows.contains($0.key) }
        if let next = windows.first(where: { known[$0] == nil }), let settlement = try? client.settlement(of: next) {
            known[next] = Closed(settlement)
        }
        let new = known
        closed.withLock { $0 = [cluster: new] }
        return new
    }

    /// How much these participants can still pay.
    private static func rooms(of participants: [ParticipantID], _ client: SuanpanClient) -> [ClearingSnapshot.Room] {
        var rooms: [ClearingSnapshot.Room] = []
        for participant in participants {
            // If one shard does not answer, the others may not either.
            guard let reply = try? client.position(of: participant) else { break }
            rooms.append(
                ClearingSnapshot.Room(
                    participant: participant.rawValue, available: reply.available,
                    whole: reply.settled + reply.prefunded + Int128(reply.netDebitCap)))
        }
        return rooms
    }
}
