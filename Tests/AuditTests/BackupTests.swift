import Glibc
import SuanpanAudit
import SuanpanBackup
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore
import SuanpanTestKit
import SuanpanWire
import Testing

/// The real backup writes the files. The first node's log plays the cluster.
struct BackupTests {
    private let cluster = AuditedCluster(seed: 51, participants: 30, rounds: 4)
    private let files = MemoryBackupFiles()

    /// Starts a backup process, and lets it catch up.
    ///
    /// - Parameters:
    ///   - silent: a shard that does not reply.
    ///   - checkpoint: shard 1 has only this checkpoint, and the entries after it.
    private func backUp(silent: UInt16? = nil, checkpoint: LogIndex = .zero) throws {
        cluster.settle()
        var map = ClusterMap(cluster.topology, bootstrapID: 7)
        map.number = Term.start(of: cluster.term.epoch).next.rawValue
        let now = MonotonicTime(0)
        let follower = try BackupFollower(
            files, cluster: map.topology.cluster, nodes: map.topology.nodes, seed: cluster.random.next(), now: now)
        for _ in 0..<3 {
            while case let calls = follower.calls(now: now), !calls.isEmpty {
                for call in calls {
                    let (request, shard) = (call.request, call.request.shard.rawValue)
                    follower.heard(
                        call, shard == silent ? nil : try reply(request, map, shard == 1 ? checkpoint : .zero))
                }
            }
            follower.tick()
        }
    }

    private func reply(_ request: BackupRequest, _ map: ClusterMap, _ checkpoint: LogIndex) throws -> BackupReply {
        let (shard, node) = (request.shard, cluster.nodes[0])
        let last = cluster.indexes[Int(shard.rawValue)]
        func mark(_ index: LogIndex) -> LogEnd {
            LogEnd(shard, index: index, term: node.log.term(of: shard, at: index) ?? .zero, ledgerTime: .zero)
        }
        var reply = BackupReply(map)
        (reply.applied, reply.isCurrent) = (mark(last), true)
        switch request.part {
        case _ where request.mapNumber < map.number: reply.bytes = map.slab
        case .base:
            let runs = cluster.runs[0, default: [:]].keys.sorted().compactMap { file -> SortedRunName? in
                if case .run(let name) = FileName(file), name.shard == shard { name } else { nil }
            }
            reply.bytes =
                BackupBase(through: mark(last), checkpoint: checkpoint, first: checkpoint.next, runs: runs).slab
        case .run(let name, let offset):
            let bytes = try #require(cluster.runs[0]?[FileName.run(name).description])
            reply.bytes = Slab(Array(bytes.dropFirst(offset).prefix(BackupPart.chunkBytes)))
        case .checkpoint(let index, _): reply.bytes = Slab(node.disk.bytes(.checkpoint(shard, index)))
        case .entries(let index) where checkpoint <= index && index <= last:
            reply.previous = mark(index)
            guard index < last else { break }
            let entries = try #require(node.readAll(shard, from: index.next, through: last))
            reply.term = entries[0].term
            reply.bytes = Piece.bytes(of: entries.prefix(5).prefix { $0.term == entries[0].term })
        default: break
        }
        return reply
    }

    @discardableResult
    private func expect(
        _ verdict: AuditVerdict, _ text: String? = nil, states: [ReportedState] = [],
        sourceLocation: SourceLocation = #_sourceLocation
    ) -> AuditReport {
        let directory = TemporaryDirectory()
        let journal = Array(cluster.journal.map { $0 + "\n" }.joined().utf8)
        for (name, bytes) in files.files.merging(["journal": journal], uniquingKeysWith: { $1 }) {
            let file = open("\(directory.path)/\(name)", O_WRONLY | O_CREAT, 0o600)
            precondition(write(file, bytes, bytes.count) == bytes.count && close(file) == 0)
        }
        let report = withExtendedLifetime(directory) {
            Auditor.run(backup: directory.path, states: states, patience: 0, journal: "\(directory.path)/journal")
        }
        #expect(report.verdict == verdict, "\(report.text)", sourceLocation: sourceLocation)
        if let text { #expect(report.text.contains(text), "\(report.text)", sourceLocation: sourceLocation) }
        return report
    }

    private func settleWindow() {
        cluster.cutOff()
        cluster.rest()
        cluster.settleWindow()
        cluster.round()
    }

    @Test func isComparedWithTheJournalAndTheNodes() throws {
        expect(.unknown, "is no backup")
        settleWindow()
        try backUp()
        func state(_ error: UInt64) -> ReportedState {
            ReportedState(
                cluster: "\(cluster.topology.cluster)", node: NodeID(2), shard: ShardID(1), term: cluster.term,
                applied: cluster.indexes[1], runningHash: cluster.ledger(1).runningHash ^ error)
        }
        let report = expect(.valid, states: [state(0)])
        #expect(report.payments == UInt64(cluster.accepted) && report.replicasCompared == 1)
        #expect(report.balances.map(\.window) == [WindowID(1), WindowID(2)] && report.leftOut.isEmpty)
        expect(.invalid, "node 2 has the running hash", states: [state(1)])
        cluster.round()
        #expect(expect(.unknown, "the backup ends before").missing > 0)
    }

    @Test(arguments: UInt16(0)...1)
    func logsMayEndAtDifferentMoments(behind shard: UInt16) throws {
        try backUp()
        cluster.changeDirectory()
        settleWindow()
        try backUp(silent: shard)
        cluster.journal = []
        #expect(expect(.valid).leftOut.isEmpty == (shard == 0), "only the logs of clearing shards must fit together")
    }

    @Test func onlyTheHistoryWithTheHighestTermCounts() throws {
        let kept = cluster.indexes
        cluster.round()
        try backUp()
        try cluster.beginEpoch(keeping: [1: kept[1]])
        settleWindow()
        try backUp()
        let report = expect(.valid, "epoch 1 has lost")
        #expect(report.shards.map(\.committed) == cluster.indexes && report.settledWindow == WindowID(1))
    }

    @Test func aReplayFromABase() throws {
        let checkpoint = cluster.indexes[1]
        cluster.checkpointEverywhere(1, on: [0])
        cluster.journal = []
        settleWindow()
        try backUp(checkpoint: checkpoint)
        expect(.valid, "the replay starts from")
        for name in files.names() where name.hasPrefix("checkpoint-00001") { files.remove(name) }
        expect(.invalid, "is missing or damaged")
    }

    @Test func aBaseWithSortedRuns() throws {
        cluster.passHorizon(1)
        cluster.writeRuns(1)
        let checkpoint = cluster.indexes[1]
        cluster.checkpointEverywhere(1, on: [0])
        cluster.journal = []
        settleWindow()
        try backUp(checkpoint: checkpoint)
        expect(.valid)
        let run = try #require(files.names().first { $0.hasSuffix(".run") })
        files.remove(run)
        expect(.invalid, run)
    }

    @Test func damagedMissingAndForeignFiles() throws {
        for _ in 0..<3 {
            cluster.round()
            try backUp()
        }
        let (good, name) = (files.files, files.names().filter { $0.hasPrefix("log-") }[1])
        for offset in [50, good[name]!.count - 1] {
            files.files[name]![offset] ^= 1
            expect(.invalid, "\(name) is damaged")
            files.files = good
        }
        files.remove(name)
        expect(.invalid, "A file is missing")
        files.files = good
        var other = ClusterMap(cluster.topology, bootstrapID: 8)
        other.number = 2
        try files.save(other)
        expect(.invalid, "another bootstrap")
    }
}
