import SuanpanClearingModel
import Synchronization

/// The requests that wait for news about their participants.
package final class Polls: Sendable {
    private let waiting = Mutex<[ParticipantID: [Int: AsyncStream<Void>.Continuation]]>([:])
    private let lastNumber = Atomic(0)
    private let count: Atomic<Int> = Atomic(0)

    package init() {}

    var isAnyWaiting: Bool { count.load(ordering: .sequentiallyConsistent) > 0 }

    package func wake(_ concerned: Set<ParticipantID>) {
        for poll in waiting.withLock({ waiting in concerned.compactMap { waiting[$0]?.values } }).joined() {
            poll.yield()
        }
    }

    /// Reads again after each wake-up, until the value is enough, the time is over, or the task is cancelled.
    package func wait<Value>(
        for participant: ParticipantID, atMost time: Duration, until isEnough: (Value) -> Bool,
        read: () async throws -> Value
    ) async rethrows -> Value {
        guard time > .zero else { return try await read() }
        // The poll is registered before the first read, so no news falls between them.
        let (news, poll) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let number = lastNumber.add(1, ordering: .relaxed).newValue
        waiting.withLock { $0[participant, default: [:]][number] = poll }
        count.add(1, ordering: .sequentiallyConsistent)
        defer {
            waiting.withLock { $0[participant]?[number] = nil }
            count.subtract(1, ordering: .sequentiallyConsistent)
        }
        if case let value = try await read(), isEnough(value) { return value }
        let timer = Task {
            try? await Task.sleep(for: time)
            poll.finish()
        }
        defer { timer.cancel() }
        for await _ in news { if case let value = try await read(), isEnough(value) { return value } }
        return try await read()
    }
}
