import SuanpanClearingModel
import SuanpanGatewayModel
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

        /// In milliseconds of ledger time. The gateway does not know the bank's own response timeout, and takes the
        /// usual one.
        var deadline: UInt64 {
            let tenths = max(line.payment.timeoutOrReason, Participant.defaultResponseTimeout)
            return line.decision.ledgerTime.milliseconds + 100 * UInt64(tenths)
        }
    }

    private struct Authoriser {
        var requests: [TransactionID: Request] = [:]
        var pageSize = PageSize()

        mutating func remove(_ record: Instruction, at now: ContinuousClock.Instant) {
            guard let shownAt = requests.removeValue(forKey: record.id)?.shownAt, shownAt == pageSize.shownAt,
                record.act == .accept || record.act == .reject
            else { return }
            pageSize.countAnswer(at: now)
        }
    }

    private let all = Mutex<[ParticipantID: Authoriser]>([:])
    private let polls = Polls()

    /// Adds the requests to these participants among the lines of a feed, and removes those that a line ends.
    func note(_ lines: [PaymentNotification], for participants: Set<ParticipantID>) {
        let now = ContinuousClock.now
        var asked: Set<ParticipantID> = []
        all.withLock { all in
            for line in lines {
                guard let party = line.payment.authoriser else { continue }
                if line.decision.outcome != .reserved {
                    all[party]?.remove(line.payment, at: now)
                } else if participants.contains(party) {
                    if all[party]?.requests.isEmpty == true { all[party]?.pageSize.restartIfIdle(at: now) }
                    all[party, default: Authoriser()].requests[line.payment.id] = Request(line: line, knownSince: now)
                    asked.insert(party)
                }
            }
        }
        polls.wake(asked)
    }

    /// - Parameter records: the requests, or the responses that have ended them.
    func remove(_ records: [Instruction]) {
        let now = ContinuousClock.now
        all.withLock { all in for record in records { all[record.authoriser ?? .none]?.remove(record, at: now) } }
    }

    /// Returns when the participant has an open request, the time is over, or the task is cancelled.
    func awaitRequest(to party: ParticipantID, for time: Duration) async {
        _ = await polls.wait(for: party, atMost: time, until: { $0 }) {
            all.withLock { $0[party]?.requests.isEmpty == false }
        }
    }

    /// First the requests that no poll has got, by their deadlines. So neither a bulk nor requests that wait for their
    /// customers hide an urgent one, however many they are.
    ///
    /// Then each page repeats the most urgent of the others, because the bank may have missed them, or its answers may
    /// be lost. If there is room, it also repeats those that were shown longest ago, so that each one comes again.
    func nextPage(for party: ParticipantID) -> [PaymentNotification] {
        let now = ContinuousClock.now
        let (requests, size) = all.withLock { all in
            (all[party].map { Array($0.requests.values) } ?? [], all[party]?.pageSize.beginPage(at: now) ?? 0)
        }
        let deadlines = requests.map(\.deadline)
        let byDeadline = requests.indices.sorted { deadlines[$0] < deadlines[$1] }
        let shown = byDeadline.compactMap { position in requests[position].shownAt.map { (time: $0, at: position) } }
        var page = Array(byDeadline.filter { requests[$0].shownAt == nil }.prefix(size))
        let hasRoom = page.count < size
        let share = max(PageSize.short, (size - page.count) / 2)
        page += shown.prefix(share).map(\.at)
        if hasRoom { page += shown.dropFirst(share).sorted(by: <).prefix(share).map(\.at) }
        return page.prefix(BulkRequest.maximumItems).map { requests[$0].line }
    }

    /// - Parameter lines: a part of the last page.
    func markAsShown(_ lines: [PaymentNotification], to party: ParticipantID) {
        all.withLock { all in
            guard var authoriser = all.removeValue(forKey: party) else { return }
            for line in lines {
                guard let index = authoriser.requests.index(forKey: line.payment.id) else { continue }
                if authoriser.requests.values[index].shownAt == nil { authoriser.pageSize.countNewRequest() }
                authoriser.requests.values[index].shownAt = authoriser.pageSize.shownAt
            }
            all[party] = authoriser
        }
    }

    func request(_ id: TransactionID, toAnyOf parties: [ParticipantID]) -> PaymentNotification? {
        all.withLock { all in parties.lazy.compactMap { [all] in all[$0]?.requests[id]?.line }.first }
    }

    func ids(to party: ParticipantID, where isWanted: (Instruction) -> Bool) -> [TransactionID] {
        all.withLock { $0[party]?.requests.compactMap { isWanted($1.line.payment) ? $0 : nil } ?? [] }
    }

    /// By the authoriser.
    func requests(knownBefore time: ContinuousClock.Instant) -> [ParticipantID: [Instruction]] {
        all.withLock { $0.mapValues { $0.requests.values.filter { $0.knownSince < time }.map(\.line.payment) } }
    }
}
