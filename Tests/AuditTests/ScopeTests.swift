import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import Testing

/// Audits of one day, and of one shard.
final class ScopeTests {
    private let cluster = AuditedCluster(seed: 42, rounds: 4)
    private let first: BusinessDay
    private var openings = [[LogIndex]](repeating: [], count: 4)

    init() { first = cluster.day }

    /// Opens the next day after a checkpoint, closes the day before, and works.
    private func nextDay() {
        let (old, new) = (cluster.day, cluster.day.next)
        for shard in 1...cluster.shardCount {
            cluster.writeRuns(shard)
            cluster.checkpointEverywhere(shard)
            cluster.commit(shard) { _ = $0.add(Marker.openDay(new)) }
            for node in cluster.nodes {
                node.log.keepCheckpoints(of: ShardID(UInt16(shard)), before: openings[shard] + [cluster.indexes[shard]])
            }
            openings[shard].append(cluster.indexes[shard])
        }
        cluster.round()
        for shard in 1...cluster.shardCount { cluster.commit(shard) { _ = $0.add(Marker.closeDay(old)) } }
        cluster.day = new
        for _ in 0..<4 { cluster.round() }
    }

    private func audit(_ day: BusinessDay?, shard: UInt16? = nil) -> AuditReport {
        cluster.audit(journal: false, scope: AuditScope(day: day, shard: shard.map { ShardID($0) }))
    }

    @Test func aDayIsReplayedFromItsCheckpointUntilItHasClosed() {
        for _ in 0..<3 { nextDay() }
        let (all, day) = (audit(nil), audit(first.next))
        #expect(all.verdict == .valid && all.records == 19 * 60 && all.leftOut.isEmpty, "\(all.text)")
        #expect(day.verdict == .valid && day.records == 6 * 60 && !day.balances.isEmpty, "\(day.text)")
        #expect(day.text.contains("left out, and not checked: 3") && day.runsChecked > 0, "\(day.text)")
        #expect(audit(first).records == 5 * 60)
        #expect(audit(cluster.day).text.contains("is still open"))
        #expect(audit(cluster.day.next).verdict == .unknown)
    }

    @Test func onlyTheScopeIsJudged() {
        nextDay()
        let records = cluster.records(2, 5)
        cluster.commit(2) { for record in records { $0.append(record) } }
        cluster.passHorizon(2)
        cluster.editFacts = { $0 = [] }
        cluster.commit(2) { for record in records { $0.append(record) } }
        #expect(audit(first).verdict == .valid && audit(first.next).verdict == .invalid)
        #expect(audit(first.next, shard: 2).verdict == .invalid)
        let other = audit(first.next, shard: 1)
        #expect(other.verdict == .valid && other.shards.count == 2, "\(other.text)")
        #expect(other.text.contains("all shards but shard 1"))
    }
}
