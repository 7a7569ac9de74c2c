import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Serves linearizable reads of payments, positions and the directory. A reply always includes everything that was
/// committed before the read arrived. So each read waits for two things: a quorum must confirm that this replica still
/// leads, and the replica must apply all entries up to the commit index of that moment. Reads write nothing to the log.
final class Queries: NodePart {
    enum Want {
        /// If it has a time, the reply is held until then, or until the first id is no longer reserved.
        case query([TransactionID], holdUntil: MonotonicTime?)
        case fetch(TransactionID, secret: UInt64)
        case position(ParticipantID)
        /// Only the certainty that this replica has applied everything that the shard has decided. This is the only
        /// read of the directory.
        case barrier(then: (Connection) -> Void)

        var count: Int { if case .query(let ids, _) = self { ids.count } else { 1 } }
    }

    private struct Read {
        var want: Want
        var request: PendingRequest
    }

    /// A confirmed query that waits for the end of a reservation.
    private struct HeldQuery {
        var ids: [TransactionID]
        var request: PendingRequest
        var account: Account
        var until: MonotonicTime
    }

    /// The ids that are being looked up.
    private(set) var ids = Shares(limit: Limits.maximumReads)
    /// For each shard, by their token: the reads that wait until a quorum confirms that this replica still leads.
    private var unconfirmed: [[UInt64: Read]]
    /// For each shard: the reads that then wait until a commit index is applied. These indexes ascend.
    private var confirmed: [Deque<(index: LogIndex, read: Read)>]
    /// The held queries of each shard. All are looked at after each apply, so their number is bounded. A query beyond
    /// its sender's share is served at once.
    private var held: [[HeldQuery]]
    private var holds = Shares(limit: 2_048)

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let duplicateCheck: DuplicateCheck

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ duplicateCheck: DuplicateCheck) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.duplicateCheck = duplicateCheck
        confirmed = Array(repeating: [], count: replicas.groups.shardCount)
        unconfirmed = Array(repeating: [:], count: replicas.groups.shardCount)
        held = Array(repeating: [], count: replicas.groups.shardCount)
    }

    // MARK: Requests

    func query(_ query: Query, bytes: Int, _ reply: ReplyAddress, _ connection: Connection) {
        guard replicas.groups.isClearing(query.shard) else {
            return replicas.refuse(reply, shard: query.shard, .wrongShard)
        }
        for (slot, id) in query.ids.enumerated() {
            // Another shard would say that it does not know the payment, and the payer could pay again.
            let home = context.configuration.topology.slots.route(id)
            guard home == query.shard else {
                return replicas.refuse(
                    reply, shard: query.shard, .wrongShard, record: slot, message: "the id belongs to shard \(home)")
            }
        }
        let end = query.waits ? now + Query.longestWait : nil
        read(.query(query.ids, holdUntil: end), of: query.shard, bytes: bytes, reply, connection)
    }

    /// Accepts a read. The read counts towards its connection's limits until it is served, because each id of a query
    /// may require a read from the disk.
    func read(
        _ want: Want, of shard: ShardID, bytes: Int, _ reply: ReplyAddress, _ connection: Connection
    ) {
        guard let group = replicas.groups[shard], group.isReady else {
            return replicas.refuse(reply, shard: shard, .notLeader)
        }
        let account = connection.account
        let request = PendingRequest(reply: reply, count: want.count, bytes: bytes, account: account)
        let hasOwnRoom = account == .operators && ids[account] + request.count <= Limits.maximumRecords
        guard hasOwnRoom || ids.hasRoom(for: request.count, of: account),
            connection.pendingRequests < Limits.connectionWindowRequests,
            connection.pendingBytes + request.bytes <= Limits.connectionWindowBytes
        else { return replicas.refuse(reply, shard: shard, .overloaded) }
        ids.add(request.count, to: account)
        connection.pendingRequests += 1
        connection.pendingBytes += request.bytes
        let token = context.token()
        unconfirmed[Int(shard.rawValue)][token] = Read(want: want, request: request)
        replicas.raft(of: group) { $0.read(token: token, now: now, &$1) }
    }

    // MARK: Replies

    /// A quorum has confirmed that this replica still leads. `index` is the commit index that this read must wait for.
    /// Only this read is served here: one round confirms thousands of reads, and each of them gets its own call.
    func confirmed(_ token: UInt64, at index: LogIndex, _ group: Group) {
        let slot = Int(group.shard.rawValue)
        guard let read = unconfirmed[slot].removeValue(forKey: token) else { return }
        if index <= group.applied { serve(read, group) } else { confirmed[slot].append((index, read)) }
    }

    /// Serves the reads whose index is applied now.
    func serve(_ group: Group) {
        let slot = Int(group.shard.rawValue)
        if !held[slot].isEmpty { serveHeld(group) }
        while let index = confirmed[slot].first?.index, index <= group.applied {
            serve(confirmed[slot].removeFirst().read, group)
        }
    }

    func tick() {
        guard holds.used > 0 else { return }
        for group in replicas.groups.all { serveHeld(group) }
    }

    /// Serves the held queries whose reservation has ended, or whose time is over.
    private func serveHeld(_ group: Group) {
        guard let shard = group.clearing else { return }
        for query in takeHeld(group, where: { $0.until <= now || !shard.ledger.isReserved($0.ids[0]) }) {
            duplicateCheck.start(check(query.ids, for: .query, shard, query.request))
        }
    }

    private func takeHeld(_ group: Group, where isDue: (HeldQuery) -> Bool) -> [HeldQuery] {
        let slot = Int(group.shard.rawValue)
        let first = held[slot].partition(by: isDue)
        let due = Array(held[slot][first...])
        held[slot].removeLast(due.count)
        for query in due { holds.add(-1, to: query.account) }
        return due
    }

    private func serve(_ read: Read, _ group: Group) {
        let slot = Int(group.shard.rawValue)
        switch (read.want, group.clearing) {
        case (.query(let ids, let until), let shard?):
            guard let until, now < until, let account = read.request.account, holds.hasRoom(for: 1, of: account),
                shard.ledger.isReserved(ids[0])
            else { return duplicateCheck.start(check(ids, for: .query, shard, read.request)) }
            holds.add(1, to: account)
            held[slot].append(HeldQuery(ids: ids, request: read.request, account: account, until: until))
        case (.fetch(let id, let secret), let shard?):
            let check = check([id], for: .fetch, shard, read.request)
            check.secret = secret
            check.isOfStranger = links.connections[read.request.reply.connection]?.authority.maySee(id) == false
            duplicateCheck.start(check)
        case (.position(let participant), let shard?):
            end(read.request)
            links.send(shard.ledger.position(of: participant), to: read.request.reply)
        case (.barrier(let then), _):
            end(read.request)
            guard let connection = links.connections[read.request.reply.connection] else { return }
            then(connection)
        // The directory has no payments and no positions.
        case (_, nil): refuse(read.request, group)
        }
    }

    private func check(
        _ ids: [TransactionID], for kind: PendingCheck.Kind, _ shard: ClearingShard, _ request: PendingRequest
    ) -> PendingCheck {
        let unknown = Decision(
            outcome: .unsupported, status: .notFound, slot: 0, window: shard.ledger.windowState.open, index: .zero,
            shard: shard.shard, ledgerTime: .zero)
        let check = PendingCheck(
            request, shard: shard, kind: kind, decisions: Array(repeating: unknown, count: ids.count))
        check.unlocated = ids.enumerated().map { ($0, .queryOrVoid($1)) }
        check.ended = { [unowned self] in releaseIDs(of: request) }
        return check
    }

    /// The read no longer counts towards the limits of its connection and of this node.
    private func end(_ request: PendingRequest) {
        releaseIDs(of: request)
        links.release(request)
    }

    private func releaseIDs(of request: PendingRequest) {
        if let account = request.account { ids.add(-request.count, to: account) }
    }

    // MARK: Failures

    /// This replica no longer leads. The client must retry at the next leader.
    func fail(_ token: UInt64, _ group: Group) {
        guard let read = unconfirmed[Int(group.shard.rawValue)].removeValue(forKey: token) else { return }
        refuse(read.request, group)
    }

    func failAll(_ group: Group) {
        let slot = Int(group.shard.rawValue)
        while let (_, read) = confirmed[slot].popFirst() { refuse(read.request, group) }
        for token in unconfirmed[slot].keys.sorted() { fail(token, group) }
        for query in takeHeld(group, where: { _ in true }) { refuse(query.request, group) }
    }

    private func refuse(_ request: PendingRequest, _ group: Group) {
        end(request)
        replicas.refuse(request.reply, shard: group.shard, .notLeader)
    }
}
