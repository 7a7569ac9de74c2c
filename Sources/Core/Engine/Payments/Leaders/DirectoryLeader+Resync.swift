import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// How far a leader of the directory is with the resync. The next leader begins anew.
struct ResyncProgress {
    var pages = DirectoryResync()
    /// The next page. After the last shard there is none.
    var wanted = ResyncRequest()
    var due = MonotonicTime(0)
    /// The changes that are not logged yet; `nil` = some pages are missing.
    var changes: ArraySlice<DirectoryChange>?
}

/// Begins an epoch in the directory: DirectoryResync.swift in `Ledger` says why.
extension DirectoryLeader {
    func continueResync() {
        guard group.isReady else { return }
        guard var changes = resync.changes else { return requestPage() }
        guard waiting.isEmpty, !replicas.isDiskFull, group.mayPropose(in: context) else { return }
        var builder = EntryBuilder()
        let next = Array(changes.prefix(DirectoryChangeRequest.changesAtOnce))
        changes.removeFirst(next.count)
        // One invalid change would cancel all others. A calendar may be out of reach now, or the blocks too many.
        let invalid = Set(ledger.errors(in: next).map(\.change))
        let valid = next.indices.filter { !invalid.contains($0) }.map { next[$0] }
        guard next.isEmpty || !valid.isEmpty else { return resync.changes = changes }
        let isAdded =
            next.isEmpty ? builder.add(resync.pages.begins) : builder.add(DirectoryChangeRequest(changes: valid))
        precondition(isAdded, "an empty entry has room for the changes of a resync")
        if log(&builder, reply: .nobody) { resync.changes = changes }
    }

    /// Later versions may be those of a deposed leader, and a shard may have other changes with the same numbers.
    private func certainVersion() -> DirectoryVersion {
        context.map.losses.filter { $0.shard.isDirectory && $0.epoch > ledger.epoch }
            .reduce(ledger.lastKeptVersion) { min($0, DirectoryVersion($1.certain.rawValue)) }
    }

    private func requestPage() {
        if context.map.isDown(resync.wanted.shard) { return turnToNextShard() }
        guard now >= resync.due, let node = links.leaders[resync.wanted.shard]?.node else { return }
        resync.due = now + .milliseconds(200)
        resync.wanted.after = certainVersion()
        if node == me.node {
            if let page = replicas.resyncPage(for: resync.wanted) { receive(page) }
            return
        }
        links.sendFrame(.resyncRequest, to: node) { resync.wanted.encode(into: &$0) }
    }

    func receive(_ page: ResyncPage) {
        guard group.isReady, page.shard == resync.wanted.shard, page.position == resync.wanted.position
        else { return }
        resync.pages.add(page)
        resync.due = now
        guard !page.hasMore else { return resync.wanted.position += page.records.count }
        turnToNextShard()
    }

    private func turnToNextShard() {
        resync.wanted = ResyncRequest(shard: resync.wanted.shard.next)
        guard !replicas.groups.isClearing(resync.wanted.shard) else { return }
        let changes = resync.pages.changes(for: ledger, after: certainVersion())
        resync.changes = changes[...]
        if !changes.isEmpty { context.emit(.directoryResynced, ["changes": "\(changes.count)"]) }
    }
}
