import SuanpanBackup
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanMeters
import SuanpanWire
import SuanpanWorkspace
import Synchronization

/// Drives a `BackupFollower` with the nodes of a workspace, and serves its metrics.
package final class BackupService: Sendable {
    fileprivate struct Status {
        var lag = MonotonicTime.Span.zero
        /// The lag grows from here on, also while a write hangs.
        var at = Clocks.monotonic()
        var writtenBytes: UInt64 = 0
    }

    fileprivate static var meters: [Meter<Status>] {
        [
            Meter("suanpan_backup_lag_seconds", "A restore from this backup would lose what was decided in this time.")
            {
                ($0.lag + (Clocks.monotonic() - $0.at)).milliseconds / 1_000
            },
            Meter("suanpan_backup_written_bytes_total", "Bytes of log files that the backup has written.") {
                $0.writtenBytes
            },
        ]
    }

    private let workspace: Workspace
    private let target: String
    private let status = Mutex(Status())

    package init(_ workspace: Workspace, target: String) {
        self.workspace = workspace
        self.target = target
    }

    /// The page `/metrics`.
    package var metrics: MetricsText {
        var page = MetricsText()
        page.add(Self.meters, of: status.withLock { $0 })
        return page
    }

    /// Runs until it is cancelled.
    ///
    /// - Parameters:
    ///   - report: gets a line when the backup has become current, and for each new problem.
    ///   - started: is called when the certificates and the backup's directory have proved usable.
    package func run(report: (String) -> Void, started: () -> Void = {}) async throws {
        // On a machine of its own, the folder has only this file and some certificates.
        guard FileStore.exists(workspace.topologyFile) else { throw Failure.noCluster(workspace: workspace.root) }
        let known = try Failure.configuring { try TopologyFile.topology(path: workspace.topologyFile) }
        let files = BackupDirectory(target)
        let probe = try NodeProbe(workspace, as: "backup", of: known.cluster)
        try FileStore.makeDirectory(target, mode: 0o700)
        let follower = try BackupFollower(
            files, cluster: known.cluster, nodes: known.nodes, seed: .random(in: 0 ... .max), now: Clocks.monotonic())
        // Only now is it known that this program may change the files.
        try files.prepare()
        started()
        follower.place = files.place
        defer { follower.flush() }
        var (reported, refusal): (String?, String?)
        // The address of the file may be right, as behind NAT, or that of the map. Each failure changes to the other.
        var usesMap: [NodeID: Bool] = [:]
        typealias Answer = (call: BackupFollower.Call, usedMap: Bool, reply: Result<BackupReply, Failure>)
        try await withThrowingTaskGroup(of: Answer?.self) { group in
            group.addTask { nil }
            while let event = try await group.next() {
                try Task.checkCancellation()
                if let (call, usedMap, reply) = event {
                    if case .failure = reply { usesMap[call.node.id] = !usedMap }
                    if case .failure(let error) = reply, error.code == .nodeRefused { refusal = error.message }
                    follower.heard(call, try? reply.get())
                } else {
                    // The tick tries the disk anew.
                    let earlier = follower.problem
                    if let earlier, case .otherVersion = earlier { throw earlier }
                    follower.tick()
                    if case let lost = follower.takeLostFiles(), let first = lost.first {
                        let more = lost.count > 1 ? " and \(lost.count - 1) more" : ""
                        report("the backup is incomplete. It fetches again what is missing or damaged: \(first)\(more)")
                        reported = nil
                    }
                    let problem = (earlier ?? follower.problem).map {
                        "the backup falls behind: \(refusal ?? $0.description)"
                    }
                    let state = problem ?? (follower.ends == nil ? nil : "the backup in \(target) is current")
                    if let state, state != reported { report(state) }
                    reported = state ?? reported
                    refusal = nil
                    group.addTask {
                        try await Task.sleep(for: .seconds(1))
                        return nil
                    }
                }
                let now = Clocks.monotonic()
                let current = Status(lag: follower.lag(now: now), at: now, writtenBytes: follower.writtenBytes)
                status.withLock { $0 = current }
                for call in follower.calls(now: now) {
                    let isMapped = usesMap[call.node.id] ?? false
                    let node = isMapped ? call.node : known.node(call.node.id) ?? call.node
                    group.addTask { (call, isMapped, await probe.call(call.request, to: node)) }
                }
            }
        }
    }
}

extension Metric {
    package static var backup: [Metric] { BackupService.meters.map(\.metric) }
}
