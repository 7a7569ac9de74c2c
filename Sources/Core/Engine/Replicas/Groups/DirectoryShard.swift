import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft

/// This node's replica of the directory.
final class DirectoryShard {
    /// The group sets it as soon as it is initialised itself.
    unowned var owner: Group?
    var group: Group { owner! }
    private(set) var ledger: DirectoryLedger
    /// The results of the commands in the last applied entry.
    private(set) var replies: [DirectoryReply] = []
    /// When this replica has applied the last cut-off. If that was before its start: when it first led.
    var cutOffAppliedAt: MonotonicTime?

    init(ledger: DirectoryLedger) {
        self.ledger = ledger
    }

    func install(_ restored: DirectoryLedger) {
        ledger = restored
        cutOffAppliedAt = nil
    }

    func apply(_ entry: RaftEntry, in context: NodeContext) {
        let refusedSecrets = ledger.refusedSecrets
        let cutOffAt = ledger.cutOffAt
        ledger.apply(entry.payload.bytes, index: entry.index, term: entry.term, replies: &replies)
        if ledger.cutOffAt != cutOffAt { cutOffAppliedAt = context.now }
        if ledger.refusedSecrets > refusedSecrets {
            context.emit(.secretRefused, of: group.shard, ["index": "\(entry.index)", "action": "suanpan audit"])
        }
    }
}

/// What the directory and the shards fetch from each other.
extension Replicas {
    /// The changes of this node's directory after a version; `nil` if it has none to give.
    func directoryUpdate(after cursor: DirectoryVersion) -> DirectoryUpdate? {
        servedDirectory?.update(after: cursor, maxBytes: Limits.maximumSectionBytes / 2)
    }

    /// `nil` unless this node leads the shard and has begun the epoch. Then the shard has applied every update of
    /// earlier epochs that it ever will.
    func resyncPage(for request: ResyncRequest) -> ResyncPage? {
        guard let shard = groups[request.shard]?.clearing, shard.isReady, shard.ledger.epoch == context.map.epoch
        else { return nil }
        return shard.ledger.resyncPage(after: request.after, from: request.position)
    }
}
