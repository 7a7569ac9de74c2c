import SuanpanAudit
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogTestKit
import SuanpanRaft
import Testing

/// A disk as a follower of its log sees it.
private final class Files: DataFiles {
    private let disk: MemoryDisk
    init(_ disk: MemoryDisk) { self.disk = disk }

    var names: [String] { disk.names.map(\.description) }
    func contents(of name: String) -> UnsafeRawBufferPointer? { FileName(name).flatMap(disk.contents) }
}

/// Damage, restarts, truncations and nodes that are not there.
struct DamageTests {
    private func cluster(rounds: Int = 15, seed: UInt64 = 9, segmentBytes: Int = 256 << 10) -> AuditedCluster {
        AuditedCluster(seed: seed, segmentBytes: segmentBytes, rounds: rounds)
    }

    private func id(_ line: String) -> TransactionID { TransactionID(String(line.split(separator: "\"")[3]))! }

    private func flip(_ cluster: AuditedCluster, nodes: [Int]) {
        cluster.settle()
        let id = id(cluster.journal[5])
        for node in nodes { #expect(cluster.nodes[node].disk.flip(id)) }
    }

    @Test(arguments: [0, 1, 2])
    func aFlippedBitOnOneReplicaIsTakenFromAnother(node: Int) {
        let cluster = cluster()
        flip(cluster, nodes: [node])
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.contains("damaged") && $0.contains("node \(node + 1)") }, "\(report.text)")
        #expect(report.payments == UInt64(cluster.accepted))
    }

    @Test func repairedDamageIsToldAsRepaired() {
        let cluster = cluster(rounds: 3, segmentBytes: 1 << 20)
        flip(cluster, nodes: [0])
        #expect(cluster.nodes[0].recover() != nil)
        let damaged = cluster.expect(.valid)
        #expect(damaged.notes.contains { $0.hasSuffix("is damaged") }, "\(damaged.text)")
        for shard in (0...cluster.shardCount).map({ ShardID(UInt16($0)) }) {
            for hole in cluster.nodes[0].log.holes(of: shard) {
                let entries = cluster.nodes[1].readAll(shard, from: hole.from, through: hole.through)!
                cluster.nodes[0].log.appendRepair(entries, shard: shard)
                cluster.settle()
            }
        }
        let repaired = cluster.expect(.valid)
        #expect(repaired.notes.contains { $0.hasSuffix("is damaged; repaired since") }, "\(repaired.text)")
        #expect(repaired.text.hasSuffix("\nverdict: valid\n"))
    }

    @Test func aFlippedBitOnEveryReplicaCannotBeJudged() {
        let cluster = cluster()
        flip(cluster, nodes: [0, 1, 2])
        let report = cluster.expect(.unknown)
        #expect(report.missing == 0)
        #expect(report.unchecked.contains { $0.contains("cannot be read anywhere") }, "\(report.text)")
    }

    @Test func aMinorityThatIsGoneIsNoProblem() {
        let cluster = cluster()
        let report = cluster.expect(.valid, without: [1])
        #expect(report.nodesRead == 2)
    }

    @Test func aMajorityThatIsGoneCannotBeJudged() {
        let cluster = cluster()
        let report = cluster.expect(.unknown, without: [0, 2])
        #expect(report.unchecked.contains { $0.contains("no quorum") }, "\(report.text)")
    }

    @Test func nothingAtAllCannotBeJudged() {
        #expect(cluster(rounds: 1).audit(without: [0, 1, 2]).verdict == .unknown)
    }

    @Test func aDirectoryOfAnotherNodeIsLeftOut() {
        let cluster = cluster()
        cluster.settle()
        cluster.save()
        let directories = [NodeID(1): cluster.path(of: 0), NodeID(2): cluster.path(of: 0)]
        let report = Auditor.run(topology: cluster.topology, directories: directories)
        #expect(report.verdict == .unknown)
        #expect(report.notes.contains { $0.contains("belongs to node 1") })
    }

    @Test(arguments: [41, 200, 4_090])
    func aFlippedBitInTheLastWriteIsNoted(offset: Int) {
        let cluster = cluster(rounds: 3, segmentBytes: 1 << 20)
        cluster.settle()
        let last = cluster.nodes[0].disk.anatomy().batches.last!
        cluster.nodes[0].disk.flip(.segment(1), at: last.offset + (offset > 4_000 ? last.length - 6 : offset))
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.hasPrefix("node 1") && $0.contains("offset") }, "\(report.text)")
    }

    /// Release 0.1.0 may have torn a write over the remains of another.
    @Test(arguments: [false, true])
    func restartsTornTailsAndNewLivesAreNoProblem(isFirstRelease: Bool) {
        let cluster = cluster()
        for turn in 0..<6 {
            cluster.settle()
            let node = turn % 3
            // Half of the last group never reached the disk, and was not acknowledged by anyone.
            let lost = cluster.nodes[node].log.lastAddress
            cluster.nodes[node].log.appendHardState(
                HardState(term: cluster.term, vote: nil, commit: .zero), shard: ShardID(1))
            cluster.nodes[node].settle()
            // First the group's header, then its record's.
            let torn = isFirstRelease ? turn < 3 ? 100..<150 : 200..<250 : 0..<512
            cluster.nodes[node].disk.edit(.segment(lost.segment)) {
                for at in torn { $0[lost.offset + at] = isFirstRelease ? 0xEE : 0 }
            }
            if isFirstRelease { cluster.nodes[node].disk.markAsFirstRelease() }
            let dead = cluster.audit()
            #expect(dead.verdict == .valid && dead.noteCount == 0, "\(dead.text)")
            #expect(cluster.nodes[node].recover() != nil)
            for _ in 0..<4 { cluster.round() }
        }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted))
    }

    /// Found as seed 9816: the entries in front of the next generation's log start were taken for those behind it.
    @Test func aLostStartOfTheLogMovesNoEntry() {
        let cluster = cluster(rounds: 3, segmentBytes: 1 << 20)
        cluster.settle()
        cluster.nodes[0].disk.edit(.segment(1)) { bytes in
            var at = 4_096
            for _ in 0..<2 {
                let length = Int(bytes[at + 64]) | Int(bytes[at + 65]) << 8 | Int(bytes[at + 66]) << 16
                for place in at..<at + length { bytes[place] = 0 }
                at += length
            }
        }
        let follower = LogFollower(replica: cluster.nodes[0].log.me, cluster: cluster.topology.cluster, shardCount: 3)
        follower.restart(from: Files(cluster.nodes[0].disk), isIntact: false)
        let place = cluster.nodes[0].log.lastAddress
        #expect(cluster.nodes[0].recover() != nil)
        let bytes = Array(cluster.nodes[0].disk.bytes(.segment(1))[place.offset...])
        // The group that opens the generation, as it is written: its head, then the payloads.
        func word(_ at: Int) -> Int { (0..<4).reduce(0) { $0 | Int(bytes[at + $1]) << (8 * $1) } }
        let payloads = (0..<word(68)).map { word(192 + 64 * $0 + 4) }.filter { $0 > 0 }
        bytes.withUnsafeBytes { raw in
            var at = word(64) - payloads.reduce(0, +)
            var parts = [UnsafeRawBufferPointer(rebasing: raw[..<at])]
            for length in payloads {
                parts.append(UnsafeRawBufferPointer(rebasing: raw[at..<at + length]))
                at += length
            }
            #expect(follower.wrote(segment: 1, offset: UInt64(place.offset), parts) { _, _ in } == nil)
        }
        follower.synced(segment: 1)
        for shard in 1...3 { #expect(follower.last(of: ShardID(UInt16(shard))) == cluster.indexes[shard]) }
    }

    @Test func truncatedEntriesDoNotCount() {
        let cluster = cluster()
        let before = cluster.indexes[2]
        cluster.stray(on: 0, ShardID(2))
        #expect(cluster.audit().verdict == .valid)
        cluster.term = Term(2)
        cluster.nodes[0].log.appendTruncate(shard: ShardID(2), from: before.next, term: Term(2))
        cluster.noop(ShardID(2))
        for _ in 0..<5 { cluster.round() }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted))
    }

    /// The truncation and two of the entries that came instead stood in the groups that are gone: what they voided is
    /// still there.
    @Test func entriesWhoseTruncationIsLostAreNoContradiction() {
        let cluster = cluster(rounds: 3, segmentBytes: 1 << 20)
        let (stray, groups) = cluster.replaceStray(ShardID(2))
        #expect(!groups.isEmpty)
        for _ in 0..<5 { cluster.round() }
        let zeros = repeatElement(UInt8(0), count: groups.count)
        cluster.nodes[0].disk.overwrite(.segment(1), at: groups.lowerBound, with: zeros)
        let report = cluster.audit()
        #expect(report.problemCount == 0 && report.verdict == .valid, "\(report.text)")
        let follower = LogFollower(replica: cluster.nodes[0].log.me, cluster: cluster.topology.cluster, shardCount: 3)
        follower.restart(from: Files(cluster.nodes[0].disk), isIntact: false)
        #expect(follower.entry(of: ShardID(2), at: stray) == nil)
    }

    /// Found as seed 4098961168086. The hint and the checkpoint speak of the entry that replaced the stray one.
    @Test(arguments: [false, true])
    func aHintBehindALostTruncation(hasCheckpoint: Bool) {
        let cluster = cluster(rounds: 3, segmentBytes: 1 << 20)
        let (shard, node) = (ShardID(2), cluster.nodes[0])
        let (stray, groups) = cluster.replaceStray(shard)
        node.log.appendHardState(HardState(term: cluster.term, vote: nil, commit: stray), shard: shard)
        cluster.settle()
        if hasCheckpoint { cluster.checkpointEverywhere(2, on: [0]) }
        node.disk.overwrite(.segment(1), at: groups.lowerBound, with: repeatElement(UInt8(0), count: groups.count))
        cluster.expect(.valid)
        let follower = LogFollower(replica: node.log.me, cluster: cluster.topology.cluster, shardCount: 3)
        follower.restart(from: Files(node.disk), isIntact: false)
        #expect(follower.entry(of: shard, at: stray)?.term == Term(1))
        #expect(follower.vote(of: shard).term == cluster.term)
        #expect(follower.vote(of: shard).hint < stray)
        // The next opening names an end of the log, and must not bring the hint back.
        #expect(node.recover() != nil)
        cluster.expect(.valid)
    }

    @Test func aDamagedGroupHeaderInASealedSegmentHidesNothing() {
        let cluster = cluster(rounds: 60)
        cluster.settle()
        #expect(cluster.nodes[0].disk.segmentNumbers.count > 2)
        for node in 0..<3 { cluster.nodes[node].disk.edit(.segment(1)) { $0[8_192 + 50] ^= 1 } }
        let report = cluster.expect(.valid)
        #expect(report.noteCount >= 3)
    }

    @Test func aDamagedTableIsReadAround() {
        let cluster = cluster(rounds: 60)
        cluster.settle()
        for node in 0..<3 { cluster.nodes[node].disk.edit(.segment(1)) { $0[$0.count - 100] ^= 1 } }
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.contains("table") })
    }

    @Test func aMissingSegmentOnOneNode() {
        let cluster = cluster(rounds: 60)
        cluster.settle()
        cluster.nodes[2].disk.delete(.segment(2))
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.contains("are missing") })
    }
}
