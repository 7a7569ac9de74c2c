import Dispatch
import Synchronization

/// Runs blocking work on a thread of its own, one piece after the other. Only that thread touches the state.
package final class Worker<State: AnyObject>: @unchecked Sendable {
    /// A disk may hang for ever. No caller waits longer than this.
    private static var seconds: Int { 8 }

    private let state: State
    private let queue = DispatchQueue(label: "store")
    private let waiting = Atomic(0)
    private let failed = Atomic(0)

    /// A caller, whom either the work or the timeout resumes.
    private final class Caller<Reply: Sendable>: Sendable {
        let continuation: Mutex<CheckedContinuation<Reply, any Error>?>
        init(_ continuation: CheckedContinuation<Reply, any Error>) { self.continuation = Mutex(continuation) }
        func resume(_ result: Result<Reply, any Error>) { continuation.withLock { $0.take() }?.resume(with: result) }
    }

    package init(_ state: State) { self.state = state }

    package var failures: Int { failed.load(ordering: .relaxed) }

    /// Queues work for which nobody waits.
    package func start(_ work: @escaping @Sendable (State) -> Void) { queue.async { work(self.state) } }

    /// Cancelling the task does not end the call.
    package func run<Reply: Sendable>(_ work: @escaping @Sendable (State) throws -> Reply) async throws -> Reply {
        var hasFailed = true
        defer { if hasFailed { failed.add(1, ordering: .relaxed) } }
        guard waiting.load(ordering: .relaxed) < 20_000 else { throw StoreError("too many calls wait for the store") }
        waiting.add(1, ordering: .relaxed)
        let reply: Reply = try await withCheckedThrowingContinuation { continuation in
            let caller = Caller(continuation)
            let end = DispatchTime.now() + .seconds(Self.seconds)
            DispatchQueue.global().asyncAfter(deadline: end) {
                caller.resume(.failure(StoreError("the store has not replied within \(Self.seconds) s")))
            }
            queue.async {
                self.waiting.subtract(1, ordering: .relaxed)
                if .now() < end { caller.resume(Result { try work(self.state) }) }
            }
        }
        hasFailed = false
        return reply
    }
}
