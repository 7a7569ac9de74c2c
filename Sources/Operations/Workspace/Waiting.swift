import Foundation
import SuanpanCommandSupport

/// Checks a condition again and again, and returns its first value that is not `nil`. Returns `nil` when the time is
/// over, after at least one check. The time begins again after a standstill of this process (`Standstills`).
///
/// - Throws: `CancellationError`, and what `check` throws.
package func poll<Value>(
    every pause: Duration = .milliseconds(50), for timeout: Duration,
    isolation: isolated (any Actor)? = #isolation, _ check: () async throws -> Value?
) async throws -> Value? {
    let start = ContinuousClock.now
    while true {
        if let value = try await check() { return value }
        if Standstills.hasPassed(timeout, since: start) { return nil }
        try await Task.sleep(for: pause)
    }
}

/// Like `poll`, for a condition without a value. Returns whether it was met in time.
@discardableResult
package func waitUntil(
    every pause: Duration = .milliseconds(50), for timeout: Duration,
    isolation: isolated (any Actor)? = #isolation, _ isMet: () async throws -> Bool
) async throws -> Bool {
    try await poll(every: pause, for: timeout) { try await isMet() ? true : nil } ?? false
}

/// Runs work that blocks on a thread of its own. The threads of tasks are as few as the cores, and must stay free.
package func onThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await withCheckedThrowingContinuation { continuation in
        Thread.detachNewThread { continuation.resume(with: Result { try work() }) }
    }
}

extension Duration {
    /// How long a process may take until it is ready.
    package static let startTimeout = Duration.seconds(30)
}
