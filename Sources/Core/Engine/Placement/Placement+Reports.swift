import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Tells the peers what this node has, and collects what they have.
extension Placement {
    /// Bytes that a kept record takes in the log, with its share of the headers. And those of a replica's memtables.
    private static let recordBytes: UInt64 = 136
    private static let replicaBytes: UInt64 = 16 << 20

    /// The newest map, and the reports of this node and of its connected peers.
    var census: Census {
        let reports = (links.peers.compactMap(\.report) + [report]).sorted { $0.replica < $1.replica }
        return Census(map: context.newestMap, reports: reports, dead: deadNodes)
    }

    /// The nodes that have been away too long. Only the directory's leader names any, and a new leader counts anew.
    var deadNodes: [NodeID] {
        guard let group = replicas.groups[.directory], group.isReady, let since = group.leaderSince else { return [] }
        return links.peers.filter { now - max($0.aliveAt, since) >= context.map.deadAfter }.map(\.node)
    }

    func sendReports() {
        for peer in links.peers
        where peer.isConnected || links.peers.contains(where: { $0.heartbeat?.hasLink(to: peer.node) ?? false }) {
            peer.aliveAt = now
        }
        for shard in replicas.groups.clearing { shard.load.note(shard.ledger.nextOrdinal, now: now) }
        var writer = WireWriter()
        report.encode(into: &writer)
        for peer in links.peers {
            links.offerFrame(.nodeReport, to: peer.node) { frame in writer.withBytes { frame.raw($0) } }
        }
    }

    func receive(_ report: NodeReport, from replica: ReplicaID) {
        guard report.replica == replica, let peer = links.peer(replica.node) else { return }
        peer.report = report
        peer.mapNumber = max(peer.mapNumber, report.mapNumber)
        links.tellMap(to: peer)
    }

    private var report: NodeReport {
        var report = NodeReport(
            replica: me, mapNumber: context.map.number, replicas: replicas.groups.all.map(report(of:)))
        report.freeDiskBytes = replicas.isDiskFull ? 0 : replicas.freeBytes ?? .max
        report.freeMemoryBytes = freeMemoryBytes ?? .max
        return report
    }

    func report(of group: Group) -> ReplicaReport {
        var report = ReplicaReport(shard: group.shard)
        report.applied = group.applied
        if let shard = group.clearing, !group.lacksState {
            let ledger = shard.ledger
            let runs = [shard.idRuns, shard.refundRuns]
            let records = ledger.nextOrdinal.rawValue - ledger.firstKept(.ids).rawValue
            report.diskBytes = runs.reduce(records * Self.recordBytes) { $0 + $1.diskBytes }
            report.memoryBytes = runs.reduce(Self.replicaBytes) { $0 + UInt64($1.filterBytes) }
            report.recordsPerSecond = UInt32(min(shard.load.perSecond, Double(UInt32.max)))
            report.missingEntries = UInt64(replicas.missingEntries(of: shard).reduce(0) { $0 + $1.count })
            let lacksEntries = report.missingEntries > 0 && !shard.hasTriedBackfill
            report.missingRunRecords = shard.missingRunRecords
            let lacksRuns =
                report.missingRunRecords > 0
                && (runs.contains(where: \.hasUntriedRuns) || !replicas.peersWithAllRuns(of: group).isEmpty)
            if lacksEntries || lacksRuns { report.progress = .copying }
        }
        if !replicas.wants(group.shard) || !group.raft.fence.isEmpty || group.raft.halted != nil
            || !replicas.isLogBegun(of: group)
        {
            report.progress = .unfit
        }
        guard group.isReady else { return report }
        let newest = group.raft.membership
        let committed = group.raft.committedMembership
        report.leadsIn = group.raft.term
        report.voters = newest.voters.filter(committed.isVoter)
        let members = newest.members + committed.members.filter { !newest.contains($0) }
        report.others = members.filter { !report.voters.contains($0) }
        return report
    }
}
