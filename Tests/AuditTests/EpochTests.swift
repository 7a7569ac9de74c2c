import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// An epoch explains what a loss leaves behind. Without one, the same is a problem.
struct EpochTests {
    /// Compares the whole states of all ledgers with the audit's model.
    private func expectSameStates(_ cluster: AuditedCluster, sourceLocation: SourceLocation = #_sourceLocation) throws {
        cluster.settle()
        let (replay, logs) = try cluster.replayed()
        #expect(replay.problem == nil, sourceLocation: sourceLocation)
        #expect(replay.imbalance() == nil, sourceLocation: sourceLocation)
        for shard in 1...cluster.shardCount {
            let state = cluster.ledger(shard).encodeState()
            let difference = withExtendedLifetime(state) {
                replay.fault(inState: state.bytes, of: ShardID(UInt16(shard)))
            }
            #expect(difference == nil, sourceLocation: sourceLocation)
        }
        // The replay reads the payloads again.
        withExtendedLifetime(logs) {}
    }

    private func net(of participant: ParticipantID, in cluster: AuditedCluster) throws -> Int128 {
        cluster.settle()
        let (replay, logs) = try cluster.replayed()
        let position = replay.position(of: participant, in: cluster.topology.slots.home(of: participant))
        withExtendedLifetime(logs) {}
        return try #require(position).net
    }

    private func bank(of shard: Int, _ cluster: AuditedCluster) -> ParticipantID {
        cluster.population.banks.map(\.participant).first {
            cluster.topology.slots.home(of: $0) == ShardID(UInt16(shard))
        }!
    }

    private func expect(
        _ texts: [String], among found: [String], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        for text in texts { #expect(found.contains { $0.contains(text) }, "\(text)", sourceLocation: sourceLocation) }
    }

    /// Cuts off, and settles all windows that are closed then.
    private func settleAll(_ cluster: AuditedCluster) {
        cluster.cutOff()
        cluster.rest()
        for _ in 0..<cluster.directoryLedger.windows.open.rawValue { cluster.settleWindow() }
        cluster.rest()
    }

    /// Any shards and the directory go back, also to the time before earlier epochs.
    @Test(arguments: UInt64(1)...12)
    func randomLosses(seed: UInt64) throws {
        let cluster = AuditedCluster(seed: seed, participants: 40, rounds: 2)
        var random = SeededRandom(seed: seed)
        let first = cluster.indexes
        for _ in 0..<5 {
            for _ in 0..<random.below(14) {
                if random.below(3) == 0 { cluster.cutOff() }
                if random.below(2) == 0 { cluster.settleWindow() }
                if random.below(3) == 0 { cluster.changeDirectory() }
                cluster.round(records: 6, withCash: true)
            }
            var kept: [Int: LogIndex] = [:]
            for shard in 0...3 where random.below(3) == 0 {
                let last = cluster.indexes[shard].rawValue
                kept[shard] = LogIndex(max(first[shard].rawValue, last - min(last, random.below(16))))
            }
            try cluster.beginEpoch(keeping: kept)
            try expectSameStates(cluster)
        }
        settleAll(cluster)
        try expectSameStates(cluster)
        for shard in 1...3 { cluster.checkpointEverywhere(shard, on: [0]) }
        let report = cluster.expect(.valid)
        #expect(report.epoch == Epoch(5) && report.settledWindow.next == report.openWindow)
        #expect(report.checkpointsCompared == 3 && report.imbalance == 0)
    }

    /// The money is on its way while the totals have not arrived, and the directory has not resynced.
    @Test func anEpochThatIsNotFinished() throws {
        let cluster = AuditedCluster(seed: 7, rounds: 5)
        let kept = cluster.indexes
        cluster.cutOff()
        for _ in 0..<3 { cluster.changeDirectory() }
        for _ in 0..<4 { cluster.round() }
        cluster.term = .start(of: Epoch(1))
        for shard in 0...1 { try cluster.goBack(shard, to: kept[shard]) }
        for shard in 1...3 {
            let payments = cluster.records(shard, 30)
            cluster.commit(shard, flush: true) { for payment in payments { $0.append(payment) } }
            try expectSameStates(cluster)
            #expect(cluster.expect(.valid).imbalance == 0)
        }
    }

    /// Two windows are uneven, and the checkpoints have the report of neither, of one, or of both.
    @Test(arguments: [0, 127, 128])
    func aReplayThatStartsAfterALoss(laterWindows: Int) throws {
        let cluster = AuditedCluster(seed: 8, participants: 20, rounds: 5)
        let index = cluster.indexes[1]
        cluster.round()
        settleAll(cluster)
        try cluster.beginEpoch(keeping: [1: index])
        settleAll(cluster)
        for _ in 0..<laterWindows {
            cluster.cutOff()
            for _ in 0..<3 { cluster.round(records: 0) }
            cluster.settleWindow()
        }
        cluster.expire()
        cluster.journal = []
        #expect(cluster.expect(.valid).notes.contains { $0.contains("past their retention") })
        // The difference needs the sums since the beginning.
        try cluster.beginEpoch()
        cluster.round()
        settleAll(cluster)
        #expect(cluster.expect(.valid).imbalance == 0)
    }

    @Test func aShardThatWentBackNeedsAnEpoch() throws {
        let cluster = AuditedCluster(seed: 1, rounds: 10)
        let index = cluster.indexes[1]
        for _ in 0..<5 { cluster.round() }
        try cluster.goBack(1, to: index)
        cluster.journal = []
        // Shard 1 closes another batch under a number that shard 2 knows.
        let payments = cluster.records(1, 30)
        cluster.commit(1, flush: true) { for payment in payments { $0.append(payment) } }
        let batch = try #require(cluster.ledger(1).unconfirmedBatches(to: ShardID(2)).last)
        cluster.commit(2) { _ = $0.add(batch) }
        cluster.cutOff()
        for _ in 0..<5 { cluster.round() }
        let halts = ["credits from shard 1 halts", "credits to shard 3 halts"]
        expect(halts + ["which applied only"], among: cluster.expect(.invalid).problems)

        try cluster.beginEpoch()
        cluster.rest()
        try expectSameStates(cluster)
        #expect(cluster.isClosed(WindowID(1)))
        expect(halts, among: cluster.expect(.valid).notes)
    }

    @Test func aDirectoryThatWentBackNeedsAnEpoch() throws {
        let cluster = AuditedCluster(seed: 2, rounds: 3)
        let index = cluster.indexes[0]
        cluster.cutOff()
        cluster.changeDirectory()
        cluster.sendDirectory(1)
        cluster.round()
        try cluster.goBack(0, to: index)
        expect(["the directory's log goes only to", "has only decided"], among: cluster.expect(.invalid).problems)
        try cluster.beginEpoch()
        cluster.expect(.valid)

        // It explains nothing that comes after it.
        cluster.forge(1, windows: WindowState(open: WindowID(3), settled: .zero)) { _ in true }
        expect(["has only decided"], among: cluster.expect(.invalid).problems)
    }

    /// Shard 2 has closed the payment's window, and the central bank has booked it.
    @Test(arguments: [1, 2])
    func aSettledPaymentIsLost(by shard: Int) throws {
        let cluster = AuditedCluster(seed: 10, rounds: 5)
        cluster.rest()
        let (debtor, creditor) = (bank(of: 1, cluster), bank(of: 2, cluster))
        let before = try net(of: creditor, in: cluster)
        let index = cluster.indexes[shard]
        let payment = cluster.payment(from: debtor, to: creditor, 777)
        cluster.journal(payment, cluster.decide(payment))
        settleAll(cluster)

        try cluster.beginEpoch(keeping: [shard: index])
        settleAll(cluster)
        let rows = try #require(cluster.ledger(2).cumulativeReport(through: WindowID(2))).rows
        #expect(rows.first { $0.participant == creditor }?.net == before + (shard == 1 ? 0 : 777))
        let report = cluster.expect(.valid)
        let totals = shard == 1 ? "added CNY 0.00 and took back CNY 7.77" : "added CNY 7.77 and took back CNY 0.00"
        expect(["epoch 1: shard 1 goes on at", totals, "windows 1 to 2 are checked together"], among: report.notes)
        #expect(report.lost == (shard == 1 ? [payment.id] : []) && report.settledWindow == WindowID(2))
    }

    @Test func aDifferenceWithAnotherDigest() throws {
        let cluster = AuditedCluster(seed: 11, rounds: 3)
        cluster.cutOff()
        try cluster.beginEpoch()
        cluster.cutOff()
        cluster.rest()
        cluster.order(.settled(WindowID(2), digest: cluster.digest(of: WindowID(2)), epoch: Epoch(1)))
        expect(
            ["the difference of epoch 1 through window 2 was settled with"], among: cluster.expect(.invalid).problems)
    }

    @Test func onlyDecisionsFromBeforeAnEpochMayBeLost() throws {
        let cluster = AuditedCluster(seed: 12, rounds: 3)
        let index = cluster.indexes[1]
        var payment = cluster.payment(from: bank(of: 1, cluster), to: bank(of: 2, cluster), 777)
        for _ in 0..<2 { cluster.commit(1) { _ in } }
        let lost = cluster.decide(payment)
        cluster.journal(payment, lost)
        try cluster.beginEpoch(keeping: [1: index], resyncs: false)
        // The repeat has the same position, and another outcome.
        payment.amount = 0
        let repeated = cluster.decide(payment)
        #expect(repeated.index == lost.index && repeated.outcome != lost.outcome)
        cluster.journal(payment, repeated)
        let report = cluster.expect(.valid)
        #expect(report.lost == [payment.id])
        expect(["epoch 1 has lost 1 acknowledged decision"], among: report.notes)

        let later = cluster.payment(from: bank(of: 1, cluster), to: bank(of: 2, cluster), 5)
        cluster.journal(later, cluster.decide(later))
        try cluster.goBack(1, to: cluster.indexes[1].previous)
        expect(["an acknowledged decision is lost"], among: cluster.expect(.invalid).problems)
    }
}
