import SuanpanClearingModel
import SuanpanWire
import Testing

@Suite struct WitnessTests {
    private func position(_ shard: UInt16 = 1, epoch: Int = 0, index: UInt64, time: UInt64) -> Witness.Position {
        let term = Term.start(of: Epoch(.init(epoch))).next
        return Witness.Position(LogEnd(ShardID(shard), index: LogIndex(index), term: term, ledgerTime: WallTime(time)))
    }

    private var witness: Witness {
        Witness(cluster: ClusterID(high: 1, low: 2), [position(epoch: 1, index: 10, time: 100)])
    }

    @Test func theSameOrALongerLogPasses() {
        let logs = [position(epoch: 1, index: 10, time: 100), position(epoch: 1, index: 11, time: 101)]
        #expect(witness.lacking(in: logs + [position(2, index: 1, time: 1)]).isEmpty)
    }

    @Test func electionsDoNotHideAnOldImage() {
        #expect(witness.lacking(in: [position(epoch: 1, index: 15, time: 99)]) == [ShardID(1)])
    }

    @Test func anImageThatLacksOnlyElectionsPasses() {
        #expect(witness.lacking(in: [position(epoch: 1, index: 8, time: 100)]).isEmpty)
    }

    @Test func onlyALaterEpochOverrules() {
        #expect(witness.lacking(in: [position(epoch: 2, index: 3, time: 30)]).isEmpty)
        #expect(witness.lacking(in: [position(epoch: 0, index: 50, time: 500)]) == [ShardID(1)])
    }

    @Test func anOldImageIsNotNotedAndTheNewestDisksPassAgain() {
        var noted = witness
        noted.note([position(epoch: 1, index: 15, time: 99)])
        #expect(noted == witness)
    }

    @Test func aLogThatWentOnFromAnImageFailsUntilTheNextEpoch() {
        var noted = witness
        let forked = position(epoch: 1, index: 6, time: 200)
        #expect(noted.lacking(in: [forked]) == [ShardID(1)])
        noted.note([forked])
        #expect(noted.lacking(in: [position(epoch: 1, index: 60, time: 300)]) == [ShardID(1)])
        noted.note([position(epoch: 2, index: 61, time: 301)])
        #expect(noted.lacking(in: [position(epoch: 2, index: 62, time: 302)]).isEmpty)
    }
}
