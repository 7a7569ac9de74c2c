import Glibc
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanWorkspace

/// Keeps the workspace's witness current, and lets nodes go on that the supervisor has started after a silence.
extension Supervisor {
    /// The environment variable with `comparedAfter`. Unlike an option, it does no harm to a node of release 0.1.0.
    static let comparisonVariable = "SUANPAN_COMPARED_AFTER"

    /// For a node: see `EngineConfiguration.comparedAfter`.
    package static var comparedAfterOfParent: WallTime {
        WallTime(getenv(comparisonVariable).flatMap { UInt64(String(cString: $0)) } ?? 0)
    }

    /// The wall clock less the monotonic one, in microseconds. It changes when the wall clock is set.
    private static var clockOffset: Int64 { Int64(Clocks.wall().rawValue) - Int64(Clocks.monotonic().rawValue / 1_000) }

    /// A user starts nodes, and so trusts the clock as it is. If none runs, their disks may have been replaced.
    func noteStartByUser() {
        trustedClockOffset = Self.clockOffset
        if now.runningNodes.isEmpty { comparedAfter = Clocks.wall() }
    }

    /// Ends with its task.
    func watchLogs() async {
        var due = ContinuousClock.now
        while (try? await Task.sleep(for: .milliseconds(250))) != nil {
            guard now.phase == .running, !now.runningNodes.isEmpty, due <= .now else { continue }
            let isClockTrusted = (Self.clockOffset - trustedClockOffset).magnitude <= Limits.largestClockCorrection
            // While no group has a leader, the first one is awaited more closely. `cluster status` reports failures.
            let isLed = await Self.watchLogs(of: workspace, date: isClockTrusted ? .clock : nil)
            if isLed { due = .now + Admin.witnessInterval }
        }
    }

    /// Runs outside the actor, because it asks the supervisor through its socket.
    @discardableResult
    @concurrent static func watchLogs(of workspace: Workspace, date: Admin.DateSource?) async -> Bool {
        (try? await workspace.admin.watchLogs(date: date)) ?? true
    }
}
