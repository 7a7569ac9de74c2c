import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Checkpoint files: durable or not there at all, which of them stay, and what the log makes of them.
@Suite struct CheckpointTests {
    private func slab(_ text: String, repeated count: Int = 1) -> Slab {
        Slab(Array(String(repeating: text, count: count).utf8))
    }

    private func withEntries(_ count: UInt64) throws -> LogHarness {
        let harness = LogHarness.fresh()
        for i in 1...count { harness.log.append([sample(i, 1)], shard: one) }
        harness.settle()
        return harness
    }

    private func write(_ index: UInt64, _ harness: LogHarness, term: UInt64 = 1) {
        harness.checkpoint(
            one, index: LogIndex(index), term: Term(term),
            CheckpointContent(
                state: slab("state \(index) ", repeated: 900), index: [slab("in"), slab("dex \(index)")]))
    }

    private func receive(_ index: UInt64, _ harness: LogHarness, term: UInt64) {
        harness.snapshot(one, index: LogIndex(index), term: Term(term), state: Array(repeating: 7, count: 900))
    }

    private func files(_ harness: LogHarness) -> [UInt64] {
        harness.disk.names.compactMap { if case .checkpoint(one, let index) = $0 { index.rawValue } else { nil } }
    }

    private func load(_ harness: LogHarness) -> LoadedCheckpoint? {
        harness.log.loadCheckpoint(shard: one, ops: &harness.ops, events: &harness.events)
        harness.settle()
        for case .checkpointLoaded(one, let loaded) in harness.events { return loaded }
        return nil
    }

    private func text(_ slab: Slab) -> String { String(decoding: Array(slab.bytes), as: UTF8.self) }

    @Test func theTwoNewestStayAndTheNewestIsRestored() throws {
        let harness = try withEntries(40)
        for index in [10, 20, 30] as [UInt64] { write(index, harness) }
        #expect(harness.events.contains { if case .checkpointDurable(one, LogIndex(30)) = $0 { true } else { false } })
        #expect(files(harness) == [20, 30])
        let recovered = try harness.recovered(one)
        #expect(recovered.checkpoints.map(\.index) == [30, 20].map { LogIndex($0) })
        #expect(recovered.raft.hardState.commit == LogIndex(30), "a checkpoint holds committed entries only")
        let loaded = try #require(load(harness))
        #expect(text(loaded.state).hasPrefix("state 30") && text(loaded.index) == "index 30")
        #expect(loaded.info.membership == LogHarness.membership && !loaded.info.isSnapshot)
    }

    @Test func theLastCheckpointBeforeAKeptDayStays() throws {
        let harness = try withEntries(70)
        for index in [10, 20] as [UInt64] { write(index, harness) }
        // Days opened with the entries 20 and 35. The checkpoint 20 already contains the first of them.
        #expect(harness.log.keepCheckpoints(of: one, before: [LogIndex(20), LogIndex(35)]) == LogIndex(11))
        for index in [30, 40, 50, 60] as [UInt64] { write(index, harness) }
        #expect(files(harness) == [10, 30, 50, 60])
        #expect(harness.log.keepCheckpoints(of: one, before: [LogIndex(35)]) == LogIndex(31))
        write(70, harness)
        #expect(files(harness) == [30, 60, 70])
    }

    @Test(arguments: [4_096 + 77, -3])
    func aDamagedSectionFallsBackToTheOneBefore(position: Int) throws {
        let harness = try withEntries(40)
        for index in [20, 30] as [UInt64] { write(index, harness) }
        harness.disk.flip(.checkpoint(one, LogIndex(30)), at: position)
        harness.recover()
        harness.events = []
        let loaded = try #require(load(harness))
        #expect(loaded.info.index == LogIndex(20) && text(loaded.index) == "index 20")
        #expect(harness.events.contains { if case .checkpointDamaged(one, LogIndex(30)) = $0 { true } else { false } })
        // What nobody can restore from must not stand in the way of a leader's snapshot.
        #expect(harness.log.checkpoints(of: one).map(\.index) == [LogIndex(20)])
    }

    @Test func aDamagedHeaderIsReported() throws {
        let harness = try withEntries(40)
        for index in [10, 20] as [UInt64] { write(index, harness) }
        harness.disk.flip(.checkpoint(one, LogIndex(20)), at: 40)
        let recovered = harness.recover()?.first { $0.shard == one }
        #expect(recovered?.checkpoints.map(\.index) == [LogIndex(10)])
        #expect(harness.events.contains { if case .checkpointDamaged(one, LogIndex(20)) = $0 { true } else { false } })
    }

    /// The power fails after every single operation of a checkpoint: the old one or the new one is there, whole.
    @Test(arguments: 0..<14)
    func aCrashAtAnyStepLeavesTheOldOrTheNewOne(steps: Int) throws {
        for seed in 1...8 {
            let harness = try withEntries(40)
            write(10, harness)
            harness.events = []
            harness.log.writeCheckpoint(
                shard: one, at: SnapshotHead(index: LogIndex(20), term: Term(1), membership: LogHarness.membership),
                content: CheckpointContent(state: slab("state 20 ", repeated: 900), index: [slab("index 20")]),
                ops: &harness.ops)
            for _ in 0..<steps { harness.step() }
            let said = harness.events.contains { if case .checkpointDurable = $0 { true } else { false } }
            var random = SeededRandom(seed: UInt64(seed * 100 + steps))
            harness.disk.losePower(&random)
            harness.recover()
            harness.events = []
            let loaded = try #require(load(harness))
            #expect(loaded.info.index == LogIndex(20) || !said && loaded.info.index == LogIndex(10))
            #expect(text(loaded.state) == String(repeating: "state \(loaded.info.index) ", count: 900))
            #expect(!harness.disk.names.contains(.checkpointTemporary(one)))
        }
    }

    @Test func aFailedWriteLeavesTheOldOne() throws {
        let harness = try withEntries(40)
        write(10, harness)
        harness.disk.fault = { if case .write(.checkpointTemporary, _, _) = $0 { .noSpace } else { nil } }
        harness.events = []
        write(20, harness)
        #expect(
            harness.events.contains { if case .checkpointFailed(one, LogIndex(20), _) = $0 { true } else { false } })
        harness.disk.fault = nil
        #expect(load(harness)?.info.index == LogIndex(10))
        write(21, harness)
        harness.events = []
        #expect(load(harness)?.info.index == LogIndex(21))
    }

    @Test func aCheckpointAboveTheLogReplacesIt() throws {
        let harness = try withEntries(5)
        write(9, harness)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(9) && recovered.raft.lastIndex == LogIndex(9))
        #expect(recovered.raft.membership == LogHarness.membership)
        harness.write { $0.append([sample(10, 1)], shard: one) }
        let again = try harness.recovered(one)
        #expect(again.raft.lastIndex == LogIndex(10) && again.raft.fence.isEmpty)
    }

    @Test func aHoleBelowACheckpointFencesNothing() throws {
        let harness = try withEntries(20)
        write(10, harness)
        harness.closeIdle()
        let record = try #require(harness.disk.anatomy().entry(one, 6))
        harness.disk.flip(.segment(1), at: record.payloadOffset)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.fence.isEmpty)
        #expect(recovered.raft.snapshotIndex == LogIndex(10) && recovered.raft.lastIndex == LogIndex(20))
        let after = harness.readAll(one, from: LogIndex(11), through: LogIndex(20))
        #expect(after == (11...20).map { sample($0, 1) })
        let before = harness.readAll(one, from: LogIndex(1), through: LogIndex(5))
        #expect(before == (1...5).map { sample($0, 1) })
    }

    /// A crash came between a snapshot's checkpoint and the hard state of its term: nobody was promised anything in
    /// that term.
    @Test func aSnapshotOfALaterTermThanTheHardStatesBringsItsTerm() throws {
        let harness = try withEntries(5)
        harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: .zero), shard: one) }
        receive(9, harness, term: 5)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(9) && recovered.raft.hardState.term == Term(5))
        let raft = RaftReplica(
            group: one, me: ReplicaID(1), recovered: recovered.raft, preferred: nil, seed: 1, now: MonotonicTime(1))
        #expect(raft.term == Term(5) && raft.fence.isEmpty)
    }

    /// A snapshot is installed only after a hard state is durable. So the log was lost, and perhaps a vote.
    @Test func aSnapshotOnALogWithoutATermLeavesTheReplicaRecovering() throws {
        let harness = LogHarness.fresh()
        receive(9, harness, term: 5)
        for _ in 1...2 {
            let recovered = try harness.recovered(one)
            #expect(recovered.raft.hardState.term == Term(5) && recovered.raft.fence == .noVote)
        }
    }

    /// The log had these entries when the checkpoint was written. So it has lost its end, and perhaps a vote.
    @Test func anOwnCheckpointAheadOfALostLogDoesNotEnterItsTerm() throws {
        let harness = try withEntries(5)
        harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: .zero), shard: one) }
        write(9, harness, term: 5)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(9) && recovered.raft.hardState.term == Term(1))
        let raft = RaftReplica(
            group: one, me: ReplicaID(1), recovered: recovered.raft, preferred: nil, seed: 1, now: MonotonicTime(1))
        #expect(raft.fence.contains(.noVote))
    }

    /// The log of an old leader, 5 to 10 of term 3 and never committed; 5 is damaged.
    private func uncommittedTail(damaged: [UInt64], checkpoint: UInt64, term: UInt64) throws -> LogHarness {
        let harness = try withEntries(4)
        harness.log.appendHardState(HardState(term: Term(3), vote: nil, commit: LogIndex(4)), shard: one)
        harness.write { $0.append((5...10).map { sample($0, 3) }, shard: one) }
        receive(checkpoint, harness, term: term)
        harness.closeIdle()
        for index in damaged {
            let record = try #require(harness.disk.anatomy().entry(one, index))
            harness.disk.flip(.segment(1), at: record.payloadOffset)
        }
        return harness
    }

    @Test func aSnapshotBehindAHoleReplacesALogThatHasAnotherEntryThere() throws {
        let harness = try uncommittedTail(damaged: [5], checkpoint: 8, term: 5)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(8) && recovered.raft.snapshotTerm == Term(5))
        #expect(recovered.raft.lastIndex == LogIndex(8), "9 and 10 follow another entry 8")
        #expect(harness.readAll(one, from: LogIndex(6), through: LogIndex(7)) == nil, "they never were committed")
        _ = try harness.recovered(one)
        #expect(harness.readAll(one, from: LogIndex(6), through: LogIndex(7)) == nil, "nor since")
        #expect(harness.readAll(one, from: LogIndex(1), through: LogIndex(4)) == (1...4).map { sample($0, 1) })
    }

    /// Whether the snapshot can be read shows only later, and what stands in its place never was committed.
    @Test func aSnapshotThatCannotBeReadReplacesALogThatHasAnotherEntryThere() throws {
        let harness = try uncommittedTail(damaged: [], checkpoint: 8, term: 5)
        harness.disk.flip(.checkpoint(one, LogIndex(8)), at: 4_096 + 77)
        for _ in 0..<2 {
            let recovered = try harness.recovered(one)
            #expect(recovered.raft.snapshotIndex == LogIndex(8) && recovered.raft.snapshotTerm == Term(5))
            #expect(recovered.raft.lastIndex == LogIndex(8))
            #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(5)) == nil)
            #expect(harness.readAll(one, from: LogIndex(1), through: LogIndex(4)) == (1...4).map { sample($0, 1) })
            #expect(load(harness) == nil)
        }
    }

    /// The entry itself cannot be read; what follows names its term.
    @Test func aSnapshotAtTheEndOfAHoleReplacesALogThatHasAnotherEntryThere() throws {
        let harness = try uncommittedTail(damaged: [8], checkpoint: 8, term: 5)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotTerm == Term(5) && recovered.raft.lastIndex == LogIndex(8))
    }

    /// A log that has an entry of term 5 at 8 cannot have one of term 3 behind it.
    @Test func aSnapshotOfALaterTermReplacesALogThoughItEndsInAHole() throws {
        let harness = try uncommittedTail(damaged: [7, 8, 9], checkpoint: 8, term: 5)
        for _ in 0..<2 {
            let recovered = try harness.recovered(one)
            #expect(recovered.raft.snapshotIndex == LogIndex(8) && recovered.raft.snapshotTerm == Term(5))
            #expect(recovered.raft.lastIndex == LogIndex(8) && recovered.holes.isEmpty)
            #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(6)) == nil)
        }
    }

    @Test func aSnapshotThatEndsInAHoleVouchesForNothingInFrontOfIt() throws {
        let harness = try uncommittedTail(damaged: [7, 8, 9], checkpoint: 8, term: 3)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(8) && recovered.raft.lastIndex == LogIndex(10))
        #expect(recovered.holes == [IndexRange(from: LogIndex(9), through: LogIndex(9))])
        #expect(recovered.raft.guessed == [LogIndex(9)..<LogIndex(10)])
        #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(6)) == nil)
        _ = try harness.recovered(one)
        #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(6)) == nil)
    }

    @Test func whatASnapshotAheadOfTheLogDiscardedStaysDiscarded() throws {
        let harness = try uncommittedTail(damaged: [], checkpoint: 30, term: 5)
        for _ in 0..<3 {
            let recovered = try harness.recovered(one)
            #expect(recovered.raft.snapshotIndex == LogIndex(30) && recovered.raft.hardState.commit == LogIndex(30))
            #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(6)) == nil)
            #expect(harness.readAll(one, from: LogIndex(1), through: LogIndex(4)) == (1...4).map { sample($0, 1) })
        }
    }

    @Test func aSnapshotReplacesALogThatDiffers() throws {
        let harness = try withEntries(20)
        receive(30, harness, term: 4)
        harness.log.appendLogStart(shard: one, index: LogIndex(30), term: Term(4), membership: LogHarness.membership)
        harness.write { $0.append([sample(31, 4)], shard: one) }
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(30) && recovered.raft.snapshotTerm == Term(4))
        #expect(recovered.raft.lastIndex == LogIndex(31) && recovered.raft.fence.isEmpty)
    }
}
