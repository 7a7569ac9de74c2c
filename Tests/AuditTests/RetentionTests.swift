import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire
import Testing

/// Logs whose oldest segments are past their retention: the replay starts from a checkpoint.
struct RetentionTests {
    private func cluster(seed: UInt64, rounds: Int = 60) -> AuditedCluster {
        AuditedCluster(seed: seed, rounds: rounds)
    }

    @Test(arguments: UInt64(1)...3)
    func theReplayStartsFromACheckpoint(seed: UInt64) {
        let cluster = cluster(seed: seed)
        cluster.expire()
        let journalled = cluster.journal.count
        let accepted = cluster.accepted
        for _ in 0..<30 { cluster.round() }
        let all = cluster.audit()
        #expect(all.notes.contains { $0.contains("past their retention") }, "\(all.text)")
        #expect(all.problemCount == 0 && all.imbalance == 0, "\(all.text)")
        #expect(all.payments < UInt64(cluster.accepted) && all.payments >= UInt64(cluster.accepted - accepted))
        // Decisions before the start are not there to be compared.
        #expect(all.verdict == .unknown && all.uncheckedCount == 1, "\(all.text)")
        cluster.journal.removeFirst(journalled)
        let recent = cluster.expect(.valid)
        #expect(recent.acknowledged == UInt64(cluster.journal.count) && recent.checkpointsCompared >= 3)
    }

    @Test func anIDThatWasDecidedBeforeTheStartStaysDecided() {
        let cluster = cluster(seed: 7)
        let records = cluster.records(1, 30)
        let decisions = cluster.commit(1) { for record in records { $0.append(record) } }
        let at = decisions.firstIndex { $0.outcome == .accepted }!
        cluster.expire()
        cluster.journal = []
        let again = cluster.commit(1) { $0.append(records[at]) }[0]
        #expect(again.status == .needsDuplicateCheck)
        #expect(cluster.audit().verdict == .valid)
        cluster.journal(
            records[at],
            Decision(
                outcome: .accepted, status: .decided, slot: 0, window: WindowID(1),
                index: cluster.indexes[1], shard: ShardID(1), ledgerTime: cluster.wall))
        let report = cluster.audit()
        #expect(report.verdict == .invalid && report.duplicated == 1, "\(report.text)")
    }

    @Test func forgedCreditsAreFoundAfterALaterStart() {
        let cluster = cluster(seed: 8)
        cluster.expire()
        cluster.journal = []
        cluster.commit(1) { cluster.addCredits(1, &$0) }
        let forged = cluster.forgedBatch(
            from: 2, to: 1, cluster.ledger(2).unconfirmedBatches(to: ShardID(1)).last!.lines)
        cluster.forge(1) { $0.add(forged) }
        let report = cluster.audit()
        #expect(report.verdict == .invalid && report.imbalance > 0, "\(report.text)")
    }

    @Test func withoutACheckpointNothingCanBeSaid() {
        let cluster = cluster(seed: 9)
        cluster.expire()
        for node in cluster.nodes {
            for case .checkpoint(let shard, let index) in node.disk.names where shard == ShardID(2) {
                node.disk.delete(.checkpoint(shard, index))
            }
        }
        cluster.journal = []
        let report = cluster.expect(.unknown)
        #expect(report.unchecked.contains { $0.contains("shard 2") }, "\(report.text)")
    }

    @Test func aReplicaThatCameBackWithASnapshotIsOneOfThree() {
        let cluster = cluster(seed: 10)
        cluster.replace(2)
        for _ in 0..<20 { cluster.round() }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted) && report.nodesRead == 3)
    }

    /// What a backfill writes on a node that came back with snapshots: everything that another node has, below its
    /// log's start.
    private func backfill(_ cluster: AuditedCluster, _ at: Int, from other: Int) {
        cluster.settle()
        for shard in 1...cluster.shardCount {
            let id = ShardID(UInt16(shard))
            for gap in cluster.nodes[at].log.missing(of: id, from: LogIndex(1)) {
                let entries = cluster.nodes[other].readAll(id, from: gap.from, through: gap.through)!
                cluster.nodes[at].log.appendRepair(entries, shard: id)
                cluster.settle()
            }
            #expect(cluster.nodes[at].log.missing(of: id, from: LogIndex(1)).isEmpty)
        }
    }

    @Test func backfilledEntriesCountAsAnyOthers() {
        let cluster = cluster(seed: 11)
        cluster.replace(2)
        for _ in 0..<10 { cluster.round() }
        backfill(cluster, 2, from: 0)
        for _ in 0..<10 { cluster.round() }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted))
        // One that both others have damaged is read from the backfilled copy, in the next generation too.
        #expect(cluster.nodes[2].recover() != nil)
        let id = TransactionID(String(cluster.journal[5].split(separator: "\"")[3]))!
        for at in 0..<2 { #expect(cluster.nodes[at].disk.flip(id)) }
        let alone = cluster.audit()
        #expect(alone.verdict == .valid && alone.payments == UInt64(cluster.accepted), "\(alone.text)")
    }

    @Test func backfilledEntriesFromBeforeTheOldestSegmentAreNoContradiction() {
        let cluster = cluster(seed: 12)
        cluster.replace(2)
        for _ in 0..<40 { cluster.round() }
        backfill(cluster, 2, from: 0)
        // Retention takes the segments in which the node's log began; the backfilled entries stand in later ones.
        cluster.expire()
        cluster.journal = []
        for _ in 0..<10 { cluster.round() }
        cluster.expect(.valid)
    }

    /// Found as seed 260: an entry that took the place of a void one was said to contradict the log.
    @Test func whatATruncationVoidsMayStandInASegmentThatIsGone() {
        let cluster = cluster(seed: 14)
        let shard = ShardID(2)
        let stray = cluster.stray(on: 0, shard)
        // The next segment opens with the void entry as the log's last one.
        let segment = cluster.nodes[0].log.lastAddress.segment
        while cluster.nodes[0].log.lastAddress.segment == segment {
            let records = cluster.records(1, 30)
            cluster.commit(1) { for record in records { $0.append(record) } }
            cluster.settle()
        }
        cluster.term = Term(2)
        cluster.nodes[0].log.appendTruncate(shard: shard, from: stray.index, term: Term(2))
        cluster.noop(shard)
        for _ in 0..<10 { cluster.round() }
        cluster.expire()
        cluster.journal = []
        for _ in 0..<10 { cluster.round() }
        cluster.expect(.valid)
    }

    @Test func aBackfilledEntryThatDiffersIsFound() {
        let cluster = cluster(seed: 13)
        cluster.replace(2)
        cluster.settle()
        let entry = cluster.nodes[0].readAll(ShardID(1), from: LogIndex(5), through: LogIndex(5))![0]
        let other = RaftEntry(
            index: entry.index, term: entry.term, kind: .data, payload: Slab(Array(entry.payload.bytes) + [0]))
        cluster.nodes[2].log.appendRepair([other], shard: ShardID(1))
        cluster.settle()
        let report = cluster.expect(.invalid)
        #expect(report.problems.contains { $0.contains("entry 5") }, "\(report.text)")
    }
}

extension AuditedCluster {
    /// Makes checkpoints of everything on every node, with some work between them, and deletes the segments below.
    func expire() {
        for _ in 0..<3 {
            // One shard after the other: their replays start at different moments.
            for shard in 0...shardCount {
                checkpointEverywhere(shard)
                for _ in 0..<12 { round() }
            }
        }
        for node in nodes { node.expire((0...shardCount).map { (ShardID(UInt16($0)), indexes[$0]) }) }
    }

    func checkpointEverywhere(_ shard: Int, on chosen: [Int]? = nil) {
        // A checkpoint needs a new index, also where nothing happened.
        if shard == 0 { append(.noop, .empty, shard: 0, to: chosen) }
        settle()
        let content = shard == 0 ? directoryLedger.encodeCheckpoint() : ledger(shard).encodeCheckpoint()
        for node in chosen ?? Array(nodes.indices) {
            nodes[node].checkpoint(
                ShardID(UInt16(shard)), index: indexes[shard], term: term, content, membership: membership)
        }
    }
}
