import DequeModule
import SuanpanGatewayModel
import Synchronization

/// Lets each caller do one piece of work at a time, and only a few callers at once. So work that needs much memory
/// waits before it takes any.
final class Turns: Sendable {
    private struct State {
        /// A caller is here while it has the turn, or waits for it.
        var waiting: [Caller: Deque<CheckedContinuation<Void, Never>>] = [:]
        /// The callers that wait and do not work, the next one first.
        var order: Deque<Caller> = []
        var working = 0
    }

    private static let longestWait = Duration.seconds(10)
    private let state = Mutex(State())
    private let mostCallers: Int

    init(mostCallers: Int = 8) { self.mostCallers = mostCallers }

    /// At 1, a further caller must wait.
    var fill: Double { Double(state.withLock { $0.working }) / Double(mostCallers) }

    /// - Throws: `tooManyRequests` if the turn comes late.
    func run<Reply>(for caller: Caller, _ work: () async throws -> Reply) async throws -> Reply {
        let end = ContinuousClock.now + Self.longestWait
        await withCheckedContinuation { continuation in
            change { state in
                if state.waiting[caller] == nil { state.order.append(caller) }
                state.waiting[caller, default: []].append(continuation)
            }
        }
        defer {
            change { state in
                state.working -= 1
                if state.waiting[caller]?.isEmpty == true {
                    state.waiting[caller] = nil
                } else {
                    state.order.append(caller)
                }
            }
        }
        guard .now < end else {
            throw Problem(.tooManyRequests, "too many such requests wait: send this one again later")
        }
        return try await work()
    }

    private func change(_ body: (inout State) -> Void) {
        let next = state.withLock { state -> CheckedContinuation<Void, Never>? in
            body(&state)
            guard state.working < mostCallers, let caller = state.order.popFirst() else { return nil }
            state.working += 1
            return state.waiting[caller]?.popFirst()
        }
        next?.resume()
    }
}
