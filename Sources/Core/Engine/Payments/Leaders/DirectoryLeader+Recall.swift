import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Requests a `RecallPage` from a shard's leader.
struct RecallRequest: WireStruct {
    var shard = ShardID(1)
    var after = DirectoryVersion.zero
    var position = 0

    static let blank = RecallRequest()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&after)
        try coder.count(&position, "recalled records", atMost: Int(Int32.max))
    }
}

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
extension DirectoryShard {
    func recall(in engine: Engine) {
        guard group.isReady else { return }
        guard var changes = recalling.changes else { return requestPage(in: engine) }
        guard waiting.isEmpty, !engine.isDiskFull, group.mayPropose(in: engine) else { return }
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
        if log(&builder, reply: .nobody, in: engine) { recalling.changes = changes }
    }

    /// Later versions may be those of a deposed leader, and a shard may have other changes with the same numbers.
    private func certainVersion(in engine: Engine) -> DirectoryVersion {
        engine.map.losses.filter { $0.shard.isDirectory && $0.epoch > ledger.epoch }
            .reduce(ledger.lastKeptVersion) { min($0, DirectoryVersion($1.certain.rawValue)) }
    }

    private func requestPage(in engine: Engine) {
        guard engine.now >= recalling.due, let node = engine.leaders[recalling.wanted.shard]?.node else { return }
        recalling.due = engine.now + .milliseconds(200)
        recalling.wanted.after = certainVersion(in: engine)
        if node == engine.me.node { return engine.receive(recalling.wanted, from: node) }
        engine.sendFrame(.recallRequest, to: node) { recalling.wanted.encode(into: &$0) }
    }

    func receive(_ page: RecallPage, in engine: Engine) {
        guard group.isReady, page.shard == recalling.wanted.shard, page.position == recalling.wanted.position
        else { return }
        recalling.recall.add(page)
        recalling.due = engine.now
        guard !page.hasMore else { return recalling.wanted.position += page.records.count }
        recalling.wanted = RecallRequest(shard: page.shard.next)
        guard !engine.groups.isClearing(page.shard.next) else { return }
        let changes = recalling.recall.changes(for: ledger, after: certainVersion(in: engine))
        recalling.changes = changes[...]
        if !changes.isEmpty { engine.emit(.directoryRecalled, ["changes": "\(changes.count)"]) }
    }
}

extension Engine {
    /// Only a leader replies that has begun the epoch. It has applied every page of earlier epochs that it ever will.
    func receive(_ request: RecallRequest, from node: NodeID) {
        guard let shard = groups[request.shard]?.clearing, shard.isReady, shard.ledger.epoch == map.epoch
        else { return }
        let page = shard.ledger.recallPage(after: request.after, from: request.position)
        guard node == me.node else { return sendFrame(.recallReply, to: node) { page.encode(into: &$0) } }
        directory?.receive(page, in: self)
    }
}
