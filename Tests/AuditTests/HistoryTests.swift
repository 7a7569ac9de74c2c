import SuanpanAudit
import SuanpanClearingModel
import Testing

/// Disks whose logs contradict each other: it is said in one line, and the history that answers clients counts.
struct HistoryTests {
    private func expectSplit(
        _ report: AuditReport, _ text: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(report.verdict == .invalid, "\(report.text)", sourceLocation: sourceLocation)
        // One line for each shard and the directory, before all other problems.
        for (at, name) in ["directory", "shard 1", "shard 2", "shard 3"].enumerated() {
            let line = report.problems.count > at ? report.problems[at] : ""
            #expect(
                line.hasPrefix("\(name): \(text)"), "'\(name): \(text)' in \(report.text)",
                sourceLocation: sourceLocation)
        }
        #expect(
            report.problems.dropFirst(4).allSatisfy { $0.contains("is lost") }, "\(report.text)",
            sourceLocation: sourceLocation)
    }

    @Test(arguments: UInt64(1)...3)
    func twoLostDisksThatWentOnByThemselves(seed: UInt64) {
        let fork = Fork(seed: seed)
        // The log of node 1 is the longest, and its commit hint the highest.
        fork.extendBothHistories(old: 20, new: 8)
        let all = fork.allLines
        fork.new.journal = all
        let report = fork.new.audit()
        expectSplit(report, "nodes 2 and 3 agree, node 1 diverges since entry 2. ")
        #expect(report.payments == UInt64(fork.new.accepted) && report.imbalance == 0)
        #expect(report.acknowledged == UInt64(all.count))
        #expect(report.missing == UInt64(fork.oldLines.count))
        #expect(report.lost.count == fork.oldLines.count)
        #expect(zip(report.lost, fork.oldLines).allSatisfy { $1.contains("\"\($0)\"") })
        let lost = report.problems.dropFirst(4)
        #expect(!lost.isEmpty && lost.allSatisfy { $0.contains("in the log of node 1") }, "\(report.text)")
    }

    @Test func historiesThatPartLater() {
        let fork = Fork(after: 10)
        let next = fork.new.indexes[2].next
        fork.extendBothHistories()
        fork.new.journal = fork.allLines
        let report = fork.new.expect(.invalid)
        #expect(
            report.problems.contains {
                $0.hasPrefix("shard 2: nodes 2 and 3 agree, node 1 diverges since entry \(next). ")
            }, "\(report.text)")
        // Nothing happened in the directory, so nobody contradicts anybody there.
        #expect(!report.problems.contains { $0.hasPrefix("directory") }, "\(report.text)")
        #expect(report.payments == UInt64(fork.new.accepted) && report.missing == UInt64(fork.oldLines.count))
    }

    /// The lonely node has the highest term, the longest log and the highest hint, and counts for nothing.
    @Test func oneNodeThatWentOnAlone() {
        let fork = Fork(kept: [0, 1], after: 5)
        fork.extendBothHistories(old: 5, new: 20)
        let new = fork.newLines
        fork.new.journal = fork.allLines
        let report = fork.new.expect(.invalid)
        #expect(
            report.problems[0].hasPrefix("shard 1: nodes 1 and 2 agree, node 3 diverges since entry"),
            "\(report.text)")
        #expect(report.payments == UInt64(fork.old.accepted))
        #expect(report.missing == UInt64(new.count))
        let lost = report.problems.dropFirst(3)
        #expect(!lost.isEmpty && lost.allSatisfy { $0.contains("in the log of node 3") }, "\(report.text)")
    }

    /// The new leader has not written down yet what is committed.
    @Test func aMajorityThatGaveNoHintYet() {
        let fork = Fork()
        for _ in 0..<10 { fork.old.round() }
        fork.old.hint(fork.kept)
        for _ in 0..<5 { fork.new.round(to: fork.others) }
        let report = fork.new.audit()
        expectSplit(report, "nodes 2 and 3 agree, node 1 diverges since entry 2. ")
        #expect(report.payments == UInt64(fork.new.accepted) && report.missing == 0)
    }

    @Test func withoutAMajorityNobodyKnowsWhichHistoryCounts() {
        let fork = Fork(after: 5)
        fork.extendBothHistories()
        fork.new.journal = fork.allLines
        let report = fork.new.expect(.invalid, without: [2])
        #expect(
            report.problems[0].hasPrefix(
                "shard 1: no history is on a quorum: node 2 continues, node 1 diverges since entry"),
            "\(report.text)")
        #expect(
            report.unchecked.contains { $0.hasPrefix("shard 1: only 1 of 3 voters' logs could be read") },
            "\(report.text)")
        // Which of the decisions are lost nobody can say.
        #expect(report.missing == 0 && report.uncheckedCount >= fork.oldLines.count, "\(report.text)")
    }

    @Test func largerGroupsAreNamedByTheirSides() {
        let two = Fork(nodes: 5, kept: [1, 3], after: 3)
        two.extendBothHistories()
        let report = two.new.audit()
        #expect(
            report.problems.first?.hasPrefix(
                "shard 1: nodes 1, 3 and 5 agree, nodes 2 and 4 diverge since entry") == true,
            "\(report.text)")
        #expect(report.payments == UInt64(two.new.accepted))
    }

    @Test func threeHistories() {
        let fork = Fork(nodes: 5, kept: [0], after: 3)
        fork.extendBothHistories()
        let third = Fork(nodes: 5, kept: [0], after: 2)
        third.extendBothHistories()
        fork.new.nodes[1] = third.new.nodes[1]
        let report = fork.new.audit(journal: false)
        let line = report.problems.first ?? ""
        #expect(line.hasPrefix("shard 1: nodes 3, 4 and 5 agree, node "), "\(report.text)")
        #expect(line.contains("node 1 diverges since") && line.contains("node 2 diverges since"), "\(line)")
        #expect(report.payments == UInt64(fork.new.accepted))
    }

    // MARK: - Checkpoints and snapshots

    @Test func checkpointsOfTheOtherHistoryProveNothing() {
        let fork = Fork(after: 5)
        fork.extendBothHistories(old: 20)
        for shard in 0...3 { fork.old.checkpointEverywhere(shard, on: fork.kept) }
        fork.new.checkpointEverywhere(2, on: fork.others)
        fork.new.journal = []
        let report = fork.new.audit()
        // The fourth one: the directory had one entry more on node 1.
        #expect(report.problemCount == 4 && report.uncheckedCount == 0, "\(report.text)")
        #expect(report.payments == UInt64(fork.new.accepted))
        // The directory's logs are the same, and its checkpoint is the one of node 1.
        #expect(report.checkpointsCompared == 2, "\(report.text)")
    }

    @Test func theOtherHistoryHoldsBackNoRetention() {
        let fork = Fork(after: 5)
        fork.extendBothHistories(old: 5, new: 60)
        for _ in 0..<3 {
            for shard in 0...3 {
                fork.new.checkpointEverywhere(shard, on: fork.others)
                for _ in 0..<12 { fork.new.round(to: fork.others) }
            }
        }
        for node in fork.others {
            fork.new.nodes[node].expire((0...3).map { (ShardID(UInt16($0)), fork.new.indexes[$0]) })
        }
        fork.new.journal = []
        for _ in 0..<5 { fork.new.round(to: fork.others) }
        let report = fork.new.audit()
        #expect(report.uncheckedCount == 0 && report.missing == 0, "\(report.text)")
        #expect(report.acknowledged == UInt64(fork.new.journal.count))
    }

    // MARK: - Living clusters and memberships

    private final class Box: @unchecked Sendable {
        let fork: Fork
        init(_ fork: Fork) { self.fork = fork }
    }

    @Test(arguments: UInt64(1)...3)
    func aClusterThatWorksWhileItIsRead(seed: UInt64) {
        let fork = Fork(seed: seed)
        fork.extendBothHistories()
        let box = Box(fork)
        let report = fork.new.audit { text, _ in
            guard text.hasPrefix("node") else { return }
            for _ in 0..<7 { box.fork.new.round(to: box.fork.others) }
            box.fork.new.hint(box.fork.others)
        }
        expectSplit(report, "nodes 2 and 3 agree, node 1 diverges since entry 2. ")
        #expect(report.uncheckedCount == 0 && report.missing == 0 && report.imbalance == 0, "\(report.text)")
    }
}

/// Unsafe recovery: one replica continues because the others are permanently lost.
struct RecoveredTests {
    private func cluster() -> AuditedCluster {
        let cluster = AuditedCluster(seed: 31, rounds: 10)
        cluster.hint()
        return cluster
    }

    private func expectValid(_ cluster: AuditedCluster, sourceLocation: SourceLocation = #_sourceLocation) {
        let report = cluster.expect(.valid, sourceLocation: sourceLocation)
        #expect(report.payments == UInt64(cluster.accepted), sourceLocation: sourceLocation)
        #expect(report.acknowledged == UInt64(cluster.journal.count), sourceLocation: sourceLocation)
    }

    @Test func nothingIsMissingWhereTheSurvivorHadEverything() {
        let cluster = cluster()
        // An entry that the lost leader wrote alone, in a term of which the survivor never heard.
        cluster.term = Term(9)
        cluster.stray(on: 1, ShardID(2))
        cluster.term = Term(1)
        cluster.recover(on: 0)
        expectValid(cluster)
        for _ in 0..<10 { cluster.round(to: [0]) }
        expectValid(cluster)
        cluster.hint([0])
        expectValid(cluster)
        cluster.rejoin(2, present: [0, 2])
        for _ in 0..<10 { cluster.round(to: [0, 2]) }
        expectValid(cluster)
        cluster.rejoin(1, present: [0, 1, 2])
        for _ in 0..<10 { cluster.round() }
        cluster.hint()
        expectValid(cluster)
    }

    /// The lost disks come back, with their commit hints and their checkpoints.
    @Test func anEpochExplainsWhatTheSurvivorLacked() {
        let fork = Fork(kept: [0, 1], after: 5)
        for _ in 0..<5 { fork.old.round() }
        fork.old.hint(fork.kept)
        fork.old.checkpointEverywhere(1, on: fork.kept)
        fork.new.wait(1_000_000)
        fork.new.term = .start(of: Epoch(1))
        fork.new.recover(on: 2)
        fork.new.awake = [2]
        fork.new.enterEpoch()
        for _ in 0..<10 { fork.new.round() }
        fork.new.journal = fork.allLines
        let report = fork.new.expect(.valid)
        #expect(report.notes.contains { $0.hasPrefix("shard 1: the log of node 2 ends before epoch 1") })
        #expect(report.payments == UInt64(fork.new.accepted) && report.missing == UInt64(fork.oldLines.count))
    }

    @Test func withoutAnEpochWhatTheSurvivorLackedIsAProblem() {
        // Nodes 1 and 2 decided five rounds that node 3 never got.
        let fork = Fork(kept: [0, 1], after: 5)
        for _ in 0..<5 { fork.old.round() }
        fork.old.hint(fork.kept)
        fork.new.recover(on: 2)
        for _ in 0..<10 { fork.new.round(to: [2]) }
        fork.new.journal = fork.allLines
        let report = fork.new.expect(.invalid)
        #expect(
            report.problems[0].hasPrefix("directory: ") == false
                && report.problems[0].hasPrefix(
                    "shard 1: node 3 continues, nodes 1 and 2 diverge since entry"),
            "\(report.text)")
        #expect(report.payments == UInt64(fork.new.accepted) && report.missing == UInt64(fork.oldLines.count))
    }
}

/// Logs that differ, or seem to, and contradict nobody.
struct OneHistoryTests {
    private func cluster(segmentBytes: Int = 256 << 10) -> AuditedCluster {
        let cluster = AuditedCluster(seed: 41, segmentBytes: segmentBytes, rounds: 5)
        cluster.hint()
        return cluster
    }

    /// An old leader is down since it wrote an entry that nobody got; the others went on without it.
    @Test func aTailThatALaterLeaderReplaced() {
        let cluster = cluster()
        for shard in 1...3 { cluster.stray(on: 0, ShardID(UInt16(shard))) }
        cluster.isHeldBack = { node, _ in node == 0 }
        cluster.term = Term(2)
        for _ in 0..<5 { cluster.round() }
        for hinted in [false, true] {
            if hinted { cluster.hint([1, 2]) }
            let report = cluster.expect(.valid)
            #expect(report.payments == UInt64(cluster.accepted))
        }
    }

    /// The disk lost the truncation of an entry and all that came in its place, and then wrote a commit hint.
    @Test func aHintBehindALostTruncation() {
        let cluster = cluster(segmentBytes: 1 << 20)
        let groups = cluster.replaceStray(ShardID(2)).groups
        cluster.hint()
        cluster.hint()
        let zeros = repeatElement(UInt8(0), count: groups.count)
        cluster.nodes[0].disk.overwrite(.segment(1), at: groups.lowerBound, with: zeros)
        cluster.expect(.valid)
    }
}
