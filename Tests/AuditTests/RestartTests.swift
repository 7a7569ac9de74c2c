import Audit
import ClearingModel
import Ledger
import TestKit
import Testing
import Wire

/// Credits that start again, with and without a loss. The audit notes it, and finds no problem.
struct RestartTests {
    /// Compares the whole states of all ledgers with the audit's model.
    private func expectSameStates(_ cluster: AuditedCluster, sourceLocation: SourceLocation = #_sourceLocation) throws {
        cluster.settle()
        let (replay, logs) = try cluster.replayed()
        #expect(replay.problem == nil && replay.imbalance() == nil, sourceLocation: sourceLocation)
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

    // MARK: - Nothing was lost

    @Test(arguments: UInt64(1)...6)
    func healthyStreamsStartAgain(seed: UInt64) throws {
        let cluster = AuditedCluster(seed: seed, participants: 40, rounds: 5)
        for turn in 1...30 {
            if turn % 4 == 0 { cluster.cutOff() }
            if turn % 5 == 0 { cluster.settleWindow() }
            if turn % 3 == 0 { cluster.restartCredits(of: 1 + turn / 3 % 3) }
            cluster.round(records: 12, withCash: true)
        }
        try expectSameStates(cluster)
        for shard in 1...3 { cluster.checkpointEverywhere(shard, on: [0]) }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted) && report.checkpointsCompared == 3)
        #expect(report.imbalance == 0 && report.missing == 0)
        #expect(report.notes.contains { $0.hasSuffix("the credits to shard 2 start again, restart 1") })
    }

    /// The money is on its way while the destination has not heard any totals.
    @Test func aRestartThatIsNotFinished() throws {
        let cluster = AuditedCluster(seed: 7, rounds: 5)
        cluster.restartCredits(from: 1, to: 2)
        try expectSameStates(cluster)
        let payments = cluster.records(1, 30)
        cluster.commit(1, flush: true) { for payment in payments { $0.append(payment) } }
        try expectSameStates(cluster)
        #expect(cluster.expect(.valid).imbalance == 0)
    }

    @Test func aReplayThatStartsAfterARestart() {
        let cluster = AuditedCluster(seed: 8, rounds: 60)
        cluster.restartCredits(of: 1)
        cluster.expire()
        cluster.journal = []
        cluster.restartCredits(of: 2)
        for _ in 0..<10 { cluster.round() }
        let report = cluster.expect(.valid)
        #expect(report.imbalance == 0 && report.notes.contains { $0.contains("past their retention") })
    }

    // MARK: - A shard has lost entries

    @Test(arguments: UInt64(1)...4)
    func aShardThatWentBack(seed: UInt64) throws {
        let cluster = AuditedCluster(seed: seed, rounds: 10)
        let index = cluster.indexes[1]
        for _ in 0..<5 { cluster.round() }
        try cluster.goBack(1, to: index)
        cluster.journal = []
        // Shard 1 closes another batch under a number that shard 2 knows.
        let payments = cluster.records(1, 30)
        cluster.commit(1, flush: true) { for payment in payments { $0.append(payment) } }
        let batch = try #require(cluster.ledger(1).unconfirmedBatches(to: ShardID(2)).last)
        cluster.commit(2) { builder in
            let added = builder.add(batch)
            precondition(added)
        }
        cluster.cutOff()
        for _ in 0..<5 { cluster.round() }
        let halted = cluster.expect(.invalid)
        for text in ["credits from shard 1 halts", "credits to shard 3 halts", "which applied only"] {
            #expect(halted.problems.contains { $0.contains(text) }, "'\(text)' in \(halted.text)")
        }

        cluster.restartCredits(of: 1)
        for _ in 0..<5 { cluster.round() }
        cluster.rest()
        try expectSameStates(cluster)
        #expect(cluster.isClosed(WindowID(1)))
        let report = cluster.expect(.valid)
        #expect(report.imbalance == 0)
        #expect(report.notes.contains { $0.contains("restart 1 of the credits from shard 1 corrects") })
    }

    /// Only a restart of the halted stream helps.
    @Test func aStreamThatIsStillHalted() throws {
        let cluster = AuditedCluster(seed: 9, rounds: 10)
        let index = cluster.indexes[1]
        for _ in 0..<5 { cluster.round() }
        try cluster.goBack(1, to: index)
        cluster.journal = []
        for _ in 0..<3 { cluster.round() }
        for source in 2...3 { cluster.restartCredits(from: source, to: 1) }
        cluster.restartCredits(from: 1, to: 2)
        cluster.rest()
        let report = cluster.expect(.invalid)
        #expect(report.problems.contains { $0.contains("the stream of credits to shard 3 halts") }, "\(report.text)")
        #expect(!report.problems.contains { $0.contains("shard 2") }, "\(report.text)")
    }

    @Test func aLostPaymentIsTakenBack() throws {
        let cluster = AuditedCluster(seed: 10, rounds: 5)
        cluster.rest()
        let (debtor, creditor) = (bank(of: 1, cluster), bank(of: 2, cluster))
        let before = try net(of: creditor, in: cluster)
        let index = cluster.indexes[1]
        let payment = cluster.payment(from: debtor, to: creditor, 777)
        #expect(cluster.commit(1) { $0.append(payment) }[0].outcome == .accepted)
        cluster.rest()
        #expect(try net(of: creditor, in: cluster) == before + 777)

        try cluster.goBack(1, to: index)
        cluster.restartCredits(of: 1)
        cluster.rest()
        #expect(try net(of: creditor, in: cluster) == before)
        let report = cluster.expect(.valid)
        #expect(
            report.notes.contains { $0.hasSuffix("corrects window 1: 0 minor units added, 777 taken back") },
            "\(report.text)")
    }

    @Test func aPaymentThatTheCreditorsShardLostIsAddedAgain() throws {
        let cluster = AuditedCluster(seed: 11, rounds: 5)
        cluster.rest()
        let (debtor, creditor) = (bank(of: 1, cluster), bank(of: 2, cluster))
        let before = try net(of: creditor, in: cluster)
        let index = cluster.indexes[2]
        let payment = cluster.payment(from: debtor, to: creditor, 777)
        #expect(cluster.commit(1) { $0.append(payment) }[0].outcome == .accepted)
        cluster.rest()

        try cluster.goBack(2, to: index)
        cluster.rest()
        #expect(try net(of: creditor, in: cluster) == before)
        cluster.restartCredits(of: 2)
        cluster.rest()
        #expect(try net(of: creditor, in: cluster) == before + 777)
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.contains("777 minor units added, 0 taken back") }, "\(report.text)")
    }
}
