import SuanpanClearingModel
import SuanpanClient
import Synchronization

/// What injected faults excuse: the timeouts of a bank that was stopped, and a shard whose quorum was taken away.
/// Whoever knows the faults writes it, from any thread, and a running load reads it once a millisecond.
package final class Excuses: Sendable {
    struct State: Equatable {
        /// `nil` stands for all banks.
        var banks: Set<ParticipantID?> = []
        var shardsWithoutQuorum: Set<ShardID> = []

        @inline(__always)
        func touches(_ bank: ParticipantID?) -> Bool {
            !banks.isEmpty && bank != nil && (banks.contains(nil) || banks.contains(bank))
        }
    }

    /// A bank that is back must subscribe again, and stays offline until it has responded to a probe.
    private static let bankReturn = MonotonicTime.Span.seconds(3)

    private let state = Mutex(State())
    private let stoppedAt = Mutex<[ParticipantID?: MonotonicTime]>([:])

    package init() {}

    var current: State { state.withLock { $0 } }

    /// Call this whenever a fault begins or ends, and a few times a second.
    ///
    /// - Parameter stoppedBanks: the banks that faults stop now; `nil` stands for all banks.
    package func update(stoppedBanks: [ParticipantID?], shardsWithoutQuorum: Set<ShardID> = []) {
        let now = Clocks.monotonic()
        let banks = stoppedAt.withLock { times in
            for bank in stoppedBanks { times[bank] = now }
            return Set(times.filter { now - $0.value < Self.bankReturn }.keys)
        }
        state.withLock { $0 = State(banks: banks, shardsWithoutQuorum: shardsWithoutQuorum) }
    }
}
