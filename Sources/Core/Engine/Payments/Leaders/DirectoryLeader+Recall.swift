import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// How far a leader of the directory is with the recall. The next leader begins anew.
struct Recalling {
    var recall = Recall()
    /// The next page. After the last shard there is none.
    var wanted = RecallRequest()
    var due = MonotonicTime(0)
    /// The changes that are not logged yet; `nil` = some pages are missing.
    var changes: ArraySlice<DirectoryChange>?
}

/// Begins an epoch in the directory: Recall.swift in `Ledger` says why.
extension DirectoryLeader {
    func recall() {
        guard group.isReady else { return }
        guard var changes = recalling.changes else { return requestPage() }
        guard waiting.isEmpty, !replicas.isDiskFull, group.mayPropose(in: context) else { return }
        var builder = EntryBuilder()
        let next = Array(changes.prefix(DirectoryChangeRequest.changesAtOnce))
        changes.removeFirst(next.count)
        // One invalid change would cancel all others. A calendar may be out of reach now, or the blocks too many.
        let invalid = Set(ledger.errors(in: next).map(\.change))
        let valid = next.indices.filter { !invalid.contains($0) }.map { next[$0] }
        guard next.isEmpty || !valid.isEmpty else { return recalling.changes = changes }
        let isAdded =
            next.isEmpty ? builder.add(recalling.recall.begins) : builder.add(DirectoryChangeRequest(changes: valid))
        precondition(isAdded, "an empty entry has room for the recalled changes")
        if log(&builder, reply: .nobody) { recalling.changes = changes }
    }

    /// Later versions may be those of a deposed leader, and a shard may have other changes with the same numbers.
    private func certainVersion() -> DirectoryVersion {
        context.map.losses.filter { $0.shard.isDirectory && $0.epoch > ledger.epoch }
            .reduce(ledger.lastKeptVersion) { min($0, DirectoryVersion($1.certain.rawValue)) }
    }

    private func requestPage() {
        if context.map.isDown(recalling.wanted.shard) { return turnToNextShard() }
        guard now >= recalling.due, let node = links.leaders[recalling.wanted.shard]?.node else { return }
        recalling.due = now + .milliseconds(200)
        recalling.wanted.after = certainVersion()
        if node == me.node {
            if let page = replicas.recallPage(for: recalling.wanted) { receive(page) }
            return
        }
        links.sendFrame(.recallRequest, to: node) { recalling.wanted.encode(into: &$0) }
    }

    func receive(_ page: RecallPage) {
        guard group.isReady, page.shard == recalling.wanted.shard, page.position == recalling.wanted.position
        else { return }
        recalling.recall.add(page)
        recalling.due = now
        guard !page.hasMore else { return recalling.wanted.position += page.records.count }
        turnToNextShard()
    }

    private func turnToNextShard() {
        recalling.wanted = RecallRequest(shard: recalling.wanted.shard.next)
        guard !replicas.groups.isClearing(recalling.wanted.shard) else { return }
        let changes = recalling.recall.changes(for: ledger, after: certainVersion())
        recalling.changes = changes[...]
        if !changes.isEmpty { context.emit(.directoryRecalled, ["changes": "\(changes.count)"]) }
    }
}
