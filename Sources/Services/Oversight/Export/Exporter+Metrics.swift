import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanMeters
import Synchronization

extension Exporter {
    /// What the exporter has found by comparing the archive with the cluster.
    struct Progress {
        /// The archive has all outcomes from before this moment.
        var currentAt: ContinuousClock.Instant
        var openWindow = WindowID.zero

        /// Begins with the age of the stored cursor, so that an exporter that keeps crashing does not look current.
        init(in folder: ArchiveFolder) {
            let now = Duration.microseconds(Clocks.wall().rawValue)
            currentAt = .now - (now - min(folder.status("cursor")?.changed ?? now, now))
        }
    }

    fileprivate static var meters: [Meter<Exporter>] {
        [
            Meter("suanpan_export_lag_seconds", "The time since the archive was last seen to have all outcomes.") {
                $0.progress.withLock { (ContinuousClock.now - $0.currentAt) / Duration.seconds(1) }
            },
            Meter("suanpan_export_unchecked_windows", "Windows that are cut off, but not yet compared with reports.") {
                max(Int($0.progress.withLock { $0.openWindow }.rawValue) - Int($0.writer.checked.rawValue) - 1, 0)
            },
            Meter("suanpan_export_gaps", "Gaps that the exporter has recorded in the archive.") {
                $0.writer.gaps.count
            },
        ]
    }

    /// The page `/metrics`.
    package var metrics: MetricsText {
        var page = MetricsText()
        page.add(Self.meters, of: self)
        return page
    }

    /// Asks the shards where their logs end, and notes when the archive has got there. A feed that is stuck looks like
    /// an idle cluster, so the feed itself cannot tell the lag.
    func measureLag() async throws {
        var target: (cursor: FeedCursor, time: ContinuousClock.Instant)?
        while true {
            try await Task.sleep(for: .seconds(1))
            if let (cursor, time) = target {
                guard covers(writer.cursor, cursor) else { continue }
                progress.withLock { $0.currentAt = time }
            }
            let time = ContinuousClock.now
            target = try? await (endsOfLogs(), time)
            if let open = try? await client.windows().open { progress.withLock { $0.openWindow = open } }
        }
    }

    private func endsOfLogs() async throws -> FeedCursor {
        var ends = writer.cursor
        for shard in client.clearingShards {
            let status = try await client.report(of: shard, window: .zero)
            ends.set(shard, to: status.next, in: status.epoch)
        }
        return ends
    }
}

extension Metric {
    package static var export: [Metric] { Exporter.meters.map(\.metric) }
}
