import SuanpanClearingModel
import Synchronization

/// Counts the authorisation requests that each bank gets from a caller's open HTTP requests, in any format. So
/// parallel requests with many items give the bank as much time as one long request would.
final class AskedBanks: Sendable {
    /// The requests of one HTTP request.
    struct Turn {
        fileprivate let caller: Caller
        fileprivate let own: [ParticipantID: Int]
        /// With those of the caller's other open requests.
        fileprivate var all: [ParticipantID: Int] = [:]

        /// The timeout of each of the bank's requests: its usual second, and 30 ms for each other request. `zero`
        /// leaves it at the bank's own response timeout. A retry in another request is the same payment, because the
        /// timeout is no part of the message or of the record's body.
        func timeout(of bank: ParticipantID?) -> Duration {
            guard let bank, let count = all[bank], count > 1 else { return .zero }
            return .seconds(1) + .milliseconds(30 * (count - 1))
        }
    }

    private let open = Mutex<[Caller: [ParticipantID: Int]]>([:])

    /// A single payment neither counts nor waits longer: somebody may stand at a till for it.
    ///
    /// - Parameter banks: for each item, whom it asks; `nil` = nobody.
    func begin(asking banks: [ParticipantID?], for caller: Caller) -> Turn {
        var own: [ParticipantID: Int] = [:]
        for case let bank? in banks where banks.count > 1 { own[bank, default: 0] += 1 }
        var turn = Turn(caller: caller, own: own)
        if own.isEmpty { return turn }
        turn.all = open.withLock { open in
            open[caller, default: [:]].merge(own, uniquingKeysWith: +)
            return open[caller] ?? [:]
        }
        return turn
    }

    func end(_ turn: Turn) {
        if turn.own.isEmpty { return }
        open.withLock { $0[turn.caller] = $0[turn.caller]?.merging(turn.own, uniquingKeysWith: -).filter { $1 > 0 } }
    }
}
