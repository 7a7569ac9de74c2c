import SuanpanClearingModel
import SuanpanGatewayStore
import SuanpanWire
import Synchronization

/// The authorisation requests to the members that have not ended, as far as this gateway knows. It decides nothing: the
/// response to a request that has ended gets the payment's outcome from the ledger.
final class OpenRequests: Sendable {
    private struct Request {
        let line: PaymentNotification
        let knownSince: ContinuousClock.Instant
        /// When a poll has last got it; `nil` = none has.
        var shownAt: ContinuousClock.Instant?
    }

    /// By the authoriser.
    private let all = Mutex<[ParticipantID: [TransactionID: Request]]>([:])
    private let polls = Polls()

    /// Adds the requests to these participants among the lines of a feed, and removes those that a line ends.
    func note(_ lines: [PaymentNotification], for participants: Set<ParticipantID>) {
        let now = ContinuousClock.now
        var asked: Set<ParticipantID> = []
        all.withLock { all in
            for line in lines {
                guard let authoriser = line.payment.authoriser else { continue }
                if line.decision.outcome != .reserved {
                    all[authoriser]?[line.payment.id] = nil
                } else if participants.contains(authoriser) {
                    all[authoriser, default: [:]][line.payment.id] = Request(line: line, knownSince: now)
                    asked.insert(authoriser)
                }
            }
        }
        polls.wake(asked)
    }

    func remove(_ records: [Instruction]) {
        all.withLock { all in for record in records { all[record.authoriser ?? .none]?[record.id] = nil } }
    }

    /// Returns when the participant has an open request, the time is over, or the task is cancelled.
    func awaitRequest(to party: ParticipantID, for time: Duration) async {
        _ = await polls.wait(for: party, atMost: time, until: { $0 }) { all.withLock { $0[party]?.isEmpty == false } }
    }

    /// First those that no poll has got, and then those that were shown longest ago. So requests that wait for their
    /// customers hide no new one, however many they are.
    func requests(to party: ParticipantID) -> [PaymentNotification] {
        let never = ContinuousClock.now - .seconds(86_400)
        return all.withLock { Array($0[party, default: [:]].values) }
            .sorted { ($0.shownAt ?? never, $0.knownSince) < ($1.shownAt ?? never, $1.knownSince) }.map(\.line)
    }

    func markAsShown(_ lines: [PaymentNotification], to party: ParticipantID) {
        let now = ContinuousClock.now
        all.withLock { all in for line in lines { all[party]?[line.payment.id]?.shownAt = now } }
    }

    func request(_ id: TransactionID, toAnyOf parties: [ParticipantID]) -> PaymentNotification? {
        all.withLock { all in parties.lazy.compactMap { [all] in all[$0]?[id]?.line }.first }
    }

    func ids(to party: ParticipantID, where isWanted: (Instruction) -> Bool) -> [TransactionID] {
        all.withLock { $0[party, default: [:]].compactMap { isWanted($1.line.payment) ? $0 : nil } }
    }

    /// By the authoriser.
    func requests(knownBefore time: ContinuousClock.Instant) -> [ParticipantID: [Instruction]] {
        all.withLock { $0.mapValues { $0.values.filter { $0.knownSince < time }.map(\.line.payment) } }
    }
}
