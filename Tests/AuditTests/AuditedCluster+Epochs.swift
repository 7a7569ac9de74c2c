import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire

// Losses and epochs.
extension AuditedCluster {
    /// Does what `admin recover` and the new leaders do.
    ///
    /// - Parameter kept: the last entry that is left of each lost shard.
    func beginEpoch(keeping kept: [Int: LogIndex] = [:], resyncs: Bool = true) throws {
        term = Term.start(of: term.epoch.next).next
        for (shard, index) in kept.sorted(by: { $0.key < $1.key }) { try goBack(shard, to: index) }
        enterEpoch(resyncs: resyncs)
    }

    /// All shards log their first entry of the term's epoch. Then the directory resyncs from them.
    func enterEpoch(resyncs: Bool = true) {
        for shard in 1...shardCount { commit(shard) { _ in } }
        guard resyncs else { return }
        var resync = DirectoryResync()
        for ledger in ledgers { resync.add(ledger.resyncPage(after: directoryLedger.lastKeptVersion, from: 0)) }
        let changes = resync.changes(for: directoryLedger, after: directoryLedger.lastKeptVersion)
        if !changes.isEmpty { commitDirectory(changes) }
        commitDirectory { $0.add(resync.begins) }
        for shard in 1...shardCount { sendDirectory(shard) }
    }

    /// Changes a net debit cap and a block. Some shards fetch that.
    func changeDirectory() {
        var one = directoryLedger.participant(people[Int(random.below(UInt64(people.count)))].id)!.record
        one.netDebitCap += 1
        let scope: AccountBlock.Scope = random.below(3) == 0 ? .lifted : .both
        let block = AccountBlock(participant: people[0].id, account: 1 + random.below(6), scope: scope)
        commitDirectory([.participant(one), .block(block)])
        for shard in 1...shardCount where random.below(3) > 0 { sendDirectory(shard) }
    }
}
