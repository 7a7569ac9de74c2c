import Glibc
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanVerdicts
import Synchronization

/// Takes the steps that follow the load. Each may need minutes, so it shows progress, and an interruption ends it.
package final class Checks {
    /// Takes what a step does now, and the part of that which is done, from 0 to 1.
    typealias Progress = @Sendable (String, Double) -> Void

    /// How long the steps may go on after an interruption. That is enough to audit a short run.
    private static let grace = Duration.seconds(2)
    private static let betweenLines = Duration.seconds(3)

    var omitted: [RunRecord.Check] = []
    /// Called many times a second while a step is at work.
    var meanwhile: () async -> Void = {}
    /// Whether a step was left out because its disk was full.
    private(set) var lackedDisk = false
    private let log: Testbed.Log
    private var deadline: ContinuousClock.Instant?

    init(log: @escaping Testbed.Log) { self.log = log }

    private var isOverdue: Bool {
        if deadline == nil, Task.isShuttingDownGracefully { deadline = .now + Self.grace }
        return deadline.map { $0 <= .now } ?? false
    }

    /// Whether the cluster has recovered, which this check needs. If the run gave it no time, the check is omitted.
    func mayPerform(_ check: RunRecord.Check, after run: RunRecord) -> Bool {
        if run.isCutOff { omitted.append(check) }
        return run.lastingOutage == nil && !run.isCutOff
    }

    /// Returns `nil` if the step was left out. Its work is then cancelled, but not awaited: a thread may not notice.
    ///
    /// - Parameter check: what the verdict lacks without this step.
    @discardableResult
    func perform<Value: Sendable>(
        _ activity: String, for check: RunRecord.Check?,
        _ work: @escaping @Sendable (_ progress: @escaping Progress) async throws -> Value
    ) async throws -> Value? {
        do {
            if !isOverdue, let value = try await watch(activity, work) { return value }
        } catch let failure as Failure where failure.systemError == ENOSPC || failure.systemError == EDQUOT {
            lackedDisk = true
        } catch  where Task.isShuttingDownGracefully {
            // The same signal may have ended the nodes.
        }
        if let check { omitted.append(check) }
        return nil
    }

    private func watch<Value: Sendable>(
        _ activity: String, _ work: @escaping @Sendable (_ progress: @escaping Progress) async throws -> Value
    ) async throws -> Value? {
        log(activity)
        let state = Mutex((text: "still at work", isOver: false))
        let task = Task {
            defer { state.withLock { $0.isOver = true } }
            return try await work { text, done in state.withLock { $0.text = "\(text) (\(done.wholePercent))" } }
        }
        defer { task.cancel() }
        let start = ContinuousClock.now
        var shown = start
        while !state.withLock({ $0.isOver }) {
            if isOverdue { return nil }
            try await Task.sleep(for: .milliseconds(20))
            await meanwhile()
            guard shown + Self.betweenLines <= .now else { continue }
            shown = .now
            log("    \((shown - start).components.seconds) s: \(state.withLock { $0.text })")
        }
        return try await task.value
    }
}
