import NIOHTTP1
import SuanpanClearingModel
import SuanpanEngine
import SuanpanHTTP
import SuanpanMeters
import SuanpanText
import SuanpanWire

/// The pages of the admin port, and of the metrics address.
extension ClearingNode {
    func page(_ page: NodePage, isPublic: Bool) -> HTTPResponse {
        switch page {
        case .metrics: isPublic ? recentMetrics() : metricsPage()
        case .status: HTTPResponse(JSON.text(status()) + "\n", type: "application/json")
        case .healthz: health()
        }
    }

    private func metricsPage() -> HTTPResponse { HTTPResponse(metrics().text, type: MetricsText.contentType) }

    /// Makes `/metrics` at most once a second. Anybody may reach the metrics address, and the page takes time that
    /// payments need.
    private func recentMetrics() -> HTTPResponse {
        let now = clock.monotonic
        if let last = publicMetrics, now - last.madeAt < .seconds(1) { return last.page }
        let page = metricsPage()
        publicMetrics = (page, now)
        return page
    }

    /// `ok`, or a line for each reason why this node is not ready.
    private func health() -> HTTPResponse {
        let lines = engine.unreadiness.map { "\($0)\n" }
        return lines.isEmpty ? HTTPResponse("ok\n") : HTTPResponse(lines.joined(), status: .serviceUnavailable)
    }

    func status() -> NodeStatus {
        var status = NodeStatus(cluster: cluster, replica: replica, groups: engine.groupStatuses())
        status.ready = engine.isRunning
        status.mapNumber = engine.map.number
        status.versions = NodeStatus.Versions(
            highest: .highest, required: engine.map.requiredVersion, active: engine.map.activeVersion)
        status.lineage = engine.map.lineage
        status.incarnations = engine.map.incarnations.reduce(into: [Int: Incarnation]()) {
            $0[Int($1.node.rawValue)] = $1.incarnation
        }
        status.splits = engine.splits
        status.peers = peers.map(\.id).filter { engine.isConnected(to: $0) }.map(\.rawValue)
        status.slowPeers = engine.slowPeers
        status.clientTrouble = engine.clientTrouble
        status.slowSyncMs = engine.slowSync?.milliseconds
        status.damagedRecords = engine.metrics.damagedRecords
        for index in status.shards.indices {
            let shard = ShardID(status.shards[index].id)
            status.shards[index].notVoting = engine.notVoting(shard)
            status.shards[index].clusterVersion = engine.clusterVersion(of: shard)
            status.shards[index].windows = engine.windowStatus(of: shard)
            status.shards[index].failoverMs = engine.failoverTime(of: shard)?.milliseconds
            status.shards[index].handOver = engine.handOver(of: shard)
            status.shards[index].runningHash = engine.runningHash(of: shard).map { String($0, radix: 16) }
            status.shards[index].position = engine.position(of: shard)
            if engine.isBehindBackup(shard) { status.shards[index].isBehindBackup = true }
            if !engine.isInSync(shard) { status.shards[index].isCatchingUp = true }
            if engine.isStalled(shard) { status.shards[index].isStalled = true }
            let missing = engine.missingRunRecords(of: shard)
            if missing > 0 { status.shards[index].missingRunRecords = missing }
            let blockers = engine.blockers(of: shard)
            if !blockers.isEmpty { status.shards[index].blockers = blockers }
        }
        status.repairedEntries = engine.metrics.repairedEntries
        status.missingEntries = engine.missingEntries.map { .init(shard: $0.shard, entries: $0.entries) }
        status.backfilledEntries = engine.metrics.backfilledEntries
        status.clock = engine.clock
        status.clockJumpSeconds = engine.clockJumpSeconds
        status.accepted = engine.distributions.outcomes[Int(Outcome.accepted.rawValue)]
        status.freeBytes = engine.freeBytes
        status.speed = NodeStatus.Speed(
            commits: .init(engine.distributions.commitTime), syncs: .init(diskStatistics.syncTime),
            queued: engine.queuedRecords,
            links: engine.roundTrips.map { .init(peer: $0.node.rawValue, roundTripMs: $0.span.milliseconds) })
        status.certificates = ports.certificateReloads
        status.scrub = engine.scrubber.progress
        status.backup = engine.backup
        status.faults = faultStatus
        return status
    }
}
