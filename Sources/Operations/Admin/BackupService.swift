import SuanpanBackup
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanMeters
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
        try await follow(isAnnounced: true, report: report, started: started) { _, _ in false }
    }

    /// Makes a backup for one use. The nodes are not told of it, because they would go on expecting it to be current.
    ///
    /// - Parameters:
    ///   - commits: the entry that the backup must reach in each shard, by the shard's number.
    ///   - progress: gets the bytes of the backup and the part of the entries that it has. An error ends the backup.
    package func copy(through commits: [UInt64], progress: (UInt64, Double) throws -> Void) async throws {
        let patience = Duration.seconds(60)
        var grown = (bytes: 0, entries: UInt64.zero, at: ContinuousClock.now)
        var measured = ContinuousClock.now
        try await follow(isAnnounced: false, report: { _ in }, started: {}) { follower, refusal in
            let entries = zip(follower.fetched, commits).reduce(0) { $0 + min($1.0.rawValue, $1.1) }
            if follower.ends != nil, entries == commits.reduce(0, +) { return true }
            if case .disk(let why) = follower.problem { throw Failure(.file, "a backup has failed: \(why)") }
            if let refusal, follower.problem != nil { throw Failure(.nodeRefused, "a backup is refused: \(refusal)") }
            guard measured + .milliseconds(200) <= .now else { return false }
            measured = .now
            let sizes = (FileStore.names(target) ?? []).compactMap {
                FileStore.stamp("\(target)/\($0)").dropFirst().first
            }
            let bytes = sizes.reduce(0, +)
            try progress(UInt64(bytes), Double(entries) / Double(max(commits.reduce(0, +), 1)))
            // Other shards may go on with small entries while one is stuck.
            if entries > grown.entries || bytes > grown.bytes + 16 << 20 { grown = (bytes, entries, .now) }
            guard grown.at + patience <= .now else { return false }
            throw Failure(.backup, "a backup makes no progress: \(follower.problem?.description ?? "it is incomplete")")
        }
    }

    /// - Parameter isDone: is asked after each step, with the last refusal of a node.
    private func follow(
        isAnnounced: Bool, report: (String) -> Void, started: () -> Void,
        until isDone: (BackupFollower, String?) throws -> Bool
    ) async throws {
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
        if isAnnounced { follower.place = files.place }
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
                if try isDone(follower, refusal) { return group.cancelAll() }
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
