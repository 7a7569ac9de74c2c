import DequeModule
import Dispatch
import Synchronization

/// For whom a task uses a store. Tenants take turns, so one with a thousand waiting calls delays another by one call.
package enum Tenant {
    /// The tenant of the current task; 0 = the process itself.
    @TaskLocal package static var current: UInt64 = 0
}

/// Runs blocking work on a thread of its own, one piece after the other. Only that thread touches the state.
/// The calls of each `Tenant` keep their order.
package final class Worker<State: AnyObject>: @unchecked Sendable {
    /// A disk may hang for ever. No caller waits longer than this.
    private static var seconds: Int { 8 }
    private static var timeout: StoreError { StoreError("the store has not replied within \(seconds) s") }

    private let state: State
    private let queue = DispatchQueue(label: "store")
    private let waiting = Mutex(Queues())
    /// The deadlines of recent calls, the oldest first, each with the action that times the call out.
    private let timeouts = Mutex<Deque<(end: DispatchTime, fire: @Sendable () -> Void)>>([])
    private let failed = Atomic(0)

    private struct Queues {
        typealias Piece = @Sendable (State) -> Void

        /// Work that runs before the waiting work of any tenant.
        var started: Deque<Piece> = []
        private var pieces: [UInt64: Deque<Piece>] = [:]
        /// The tenants with waiting work, the next one first.
        private var turns: Deque<UInt64> = []

        /// Returns whether the tenant has room for it.
        mutating func add(_ piece: @escaping Piece, for tenant: UInt64) -> Bool {
            guard pieces[tenant]?.count ?? 0 < 20_000 else { return false }
            if pieces[tenant] == nil { turns.append(tenant) }
            pieces[tenant, default: []].append(piece)
            return true
        }

        mutating func next() -> Piece? {
            if let piece = started.popFirst() { return piece }
            guard let tenant = turns.popFirst() else { return nil }
            defer { if pieces[tenant]?.isEmpty == true { pieces[tenant] = nil } else { turns.append(tenant) } }
            return pieces[tenant]?.popFirst()
        }
    }

    /// A caller, whom either the work or the timeout resumes.
    private final class Caller<Reply: Sendable>: Sendable {
        let continuation: Mutex<CheckedContinuation<Reply, any Error>?>
        init(_ continuation: CheckedContinuation<Reply, any Error>) { self.continuation = Mutex(continuation) }
        func resume(_ result: Result<Reply, any Error>) { continuation.withLock { $0.take() }?.resume(with: result) }
    }

    package init(_ state: State) { self.state = state }

    package var failures: Int { failed.load(ordering: .relaxed) }

    /// Queues work for which nobody waits. It runs before each later call.
    package func start(_ work: @escaping @Sendable (State) -> Void) {
        waiting.withLock { $0.started.append(work) }
        runNext()
    }

    private func runNext() { queue.async { self.waiting.withLock { $0.next() }?(self.state) } }

    /// One timer serves all calls, because a timer for each would wake two more threads for each payment.
    private func watch() {
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(250)) { [self] in
            let now = DispatchTime.now()
            let (due, hasMore) = timeouts.withLock { timeouts in
                let due = Array(timeouts.prefix { $0.end <= now })
                timeouts.removeFirst(due.count)
                return (due, !timeouts.isEmpty)
            }
            for timeout in due { timeout.fire() }
            if hasMore { watch() }
        }
    }

    /// Cancelling the task does not end the call.
    package func run<Reply: Sendable>(_ work: @escaping @Sendable (State) throws -> Reply) async throws -> Reply {
        var hasFailed = true
        defer { if hasFailed { failed.add(1, ordering: .relaxed) } }
        let tenant = Tenant.current
        let reply: Reply = try await withCheckedThrowingContinuation { continuation in
            let caller = Caller(continuation)
            let end = DispatchTime.now() + .seconds(Self.seconds)
            let isFirst = timeouts.withLock { timeouts in
                timeouts.append((end, { caller.resume(.failure(Self.timeout)) }))
                return timeouts.count == 1
            }
            if isFirst { watch() }
            let piece: Queues.Piece = { state in if .now() < end { caller.resume(Result { try work(state) }) } }
            guard waiting.withLock({ $0.add(piece, for: tenant) }) else {
                return caller.resume(.failure(StoreError("too many calls wait for the store")))
            }
            runNext()
        }
        hasFailed = false
        return reply
    }
}
