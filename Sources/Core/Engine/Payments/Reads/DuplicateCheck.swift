import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

/// Makes submissions idempotent: gives the exact status for ids that were decided before. When an entry is applied, the
/// ledger compares only fingerprints of the ids. So the leader reads the original record from the log and compares the
/// complete records. Queries and fetches read their records in the same way.
///
/// ```
///  new check ──▶ its client's queue ──▶ one of 16 reads ──▶ the originals in one entry ──▶ all compared: reply
///                        ▲                                                │
///                        └────────── originals in other entries ──────────┘
/// ```
/// This replica's log may lack the record, because a snapshot contains the results but not the records. The record may
/// also be damaged. Then another replica reads the record from its log, and compares the checksum of the entry.
final class DuplicateCheck: NodePart {
    /// A request to a peer names at most this many records. So its reply does not delay other messages.
    private static let recordsPerRequest = 512

    /// Reads the next originals of a check, as many as are in the same entry.
    private struct Read {
        let check: PendingCheck
        var fetch = PeerFetch(timeout: .seconds(1))
    }

    /// The checks that need another read.
    private var waiting = FairQueue<Account?, PendingCheck>()
    /// The reads that peers are doing for this node, by their token, and the number of reads in this node's log.
    private var reads: [UInt64: Read] = [:]
    private var localReads = 0
    /// At most `Limits.originalReads`.
    var readCount: Int { reads.count + localReads }
    /// The repeated payments whose requests have no reply yet.
    private(set) var repeats = Shares(limit: Limits.waitingDuplicates)
    /// The number of reads that this node's log is doing for peers.
    private(set) var inquiries = 0

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let pageReads: PageReads

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ pageReads: PageReads) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.pageReads = pageReads
    }

    // MARK: Checks

    /// Whether the node takes more payments from an account. Nobody knows yet which of them are repeated. So only an
    /// account whose repeated payments already fill its share must wait.
    func hasRoom(for account: Account) -> Bool { repeats[account] == 0 || repeats.hasRoom(for: 1, of: account) }

    /// Reads the original record for each decision that needs a duplicate check. Replies at once if no decision needs
    /// one.
    func start(_ check: PendingCheck) {
        count(check.repeats, of: check)
        locate(check, SortedRunSearch(check.shard, isBlind: check.isOfStranger))
    }

    private func locate(_ check: PendingCheck, _ search: SortedRunSearch) {
        var search = search
        if !search.isUnreadable { check.locate(&search) }
        guard !search.isUnreadable else {
            RareEvent.runUnavailable.happened()
            if replicas.hasGivenUpPast(check.shard), check.expire(unreadableIn: search) {
                return locate(check, SortedRunSearch(check.shard))
            }
            return finish(check, isUnreadable: true)
        }
        guard !search.needsDisk else {
            return pageReads.read(search, for: check.request) { [unowned self] in locate(check, $0) }
        }
        context.metrics.duplicateChecks += UInt64(check.open.count)
        replyOrWait(check)
    }

    /// Changes the number of waiting repeated payments.
    private func count(_ change: Int, of check: PendingCheck) {
        if let account = check.request.account { repeats.add(change, to: account) }
    }

    /// Replies to the request if all its records are compared. Otherwise it joins its client's queue.
    private func replyOrWait(_ check: PendingCheck) {
        if check.open.isEmpty {
            finish(check)
        } else if waiting.isEmpty, readCount < Limits.originalReads {
            beginRead(check)
        } else {
            waiting.join(check, of: check.request.account)
        }
        beginReads()
    }

    private func beginReads() {
        while readCount < Limits.originalReads, let check = waiting.next() { beginRead(check) }
    }

    private func beginRead(_ check: PendingCheck) {
        // Without its connection, nobody would get the reply.
        guard links.connections[check.request.reply.connection] != nil else { return finish(check) }
        let isShared = replicas.readRecords(check.ordinals, of: check.shard.shard) {
            [unowned self] originals, failure in
            if check.countsAsRead { localReads -= 1 }
            guard let failure else { return found(originals, by: Read(check: check)) }
            if check.countsAsRead { return unreadable(Read(check: check), "\(failure)") }
            // A request to a peer is not shared, so the check must wait until it may have a read of its own.
            check.hasFailedRead = true
            replyOrWait(check)
        }
        // Checks that share a read count once. Neighbours in the queue mostly want the same entry. If each counted, a
        // busy node would read fewer entries than it writes, and the queue would never drain.
        check.countsAsRead = !isShared || check.hasFailedRead
        if check.countsAsRead { localReads += 1 }
    }

    /// The log or a peer has read the next originals of a check.
    private func found(_ originals: [StoredRecord], by read: Read) {
        let check = read.check
        let fingerprint = check.shard.ledger.fingerprint
        let sender = links.connections[check.request.reply.connection]?.authority
        for ((_, record), original) in zip(check.open, originals) {
            let status = ShardLedger.compare(new: record, stored: original.instruction)
            if status == .chooseAnotherSequence, !check.isDecoy {
                guard fingerprint(original.instruction.id) == fingerprint(record.id) else {
                    // According to the ledger, the record at this position has the same fingerprint as the submitted
                    // id. This record has another fingerprint, so the wrong record was read.
                    return unreadable(read, "another record is at its position")
                }
                RareEvent.fingerprintCollision.happened()
            }
            check.resolve(status, original, for: sender)
        }
        replyOrWait(check)
    }

    /// Requests records that could not be read from another replica. If no replica has them, the whole request is
    /// refused, because without the original there is no exact status. For a given-up original, the index must do.
    private func unreadable(_ read: Read, _ why: String) {
        if requestFromPeer(for: read) { return }
        let check = read.check
        let sender = links.connections[check.request.reply.connection]?.authority
        if replicas.hasGivenUpPast(check.shard), check.resolveFromIndex(for: sender) { return replyOrWait(check) }
        let ordinal = check.ordinals.first.map { "\($0)" } ?? ""
        context.emit(.originalUnreadable, of: check.shard.shard, ["ordinal": ordinal, "reason": why])
        finish(check, isUnreadable: true)
        beginReads()
    }

    private func finish(_ check: PendingCheck, isUnreadable: Bool = false) {
        let request = check.request
        let shard = check.shard.shard
        count(-check.repeats, of: check)
        check.ended()
        links.release(request)
        if isUnreadable {
            if check.kind != .submit, replicas.hasGivenUpPast(check.shard) {
                return replicas.refuse(request.reply, shard: shard, .unavailableForGood)
            }
            return replicas.refuse(
                request.reply, shard: shard, .unavailable, inDoubt: check.kind == .submit,
                message: "the record of an earlier decision cannot be read on this replica")
        }
        switch check.kind {
        case .submit:
            links.send(check.decisions[...], .submitReply, of: shard, delay: check.responseDelay, to: [request])
        case .query: links.send(check.decisions[...], .queryReply, of: shard, to: [request])
        case .fetch: links.send(FetchReply(check.decisions[0], check.fetched), to: request.reply)
        }
    }

    // MARK: Requests to peers

    /// Requests records from the next replica of the group. Returns `false` if no replica is left.
    private func requestFromPeer(for read: Read) -> Bool {
        var read = read
        let group = read.check.shard.group
        read.fetch.skipAsked()
        let nodes = group.memberNodes.filter(group.comparison.trusts)
        guard let node = read.fetch.ask(among: nodes.reversed(), leader: group.raft.leader?.node, now: now) else {
            return false
        }
        let token = context.token()
        reads[token] = read
        links.sendFrame(.recordRequest, to: node) {
            $0.id(group.shard)
            $0.u64(token)
            for ordinal in read.check.ordinals.prefix(Self.recordsPerRequest) { $0.id(ordinal) }
        }
        return true
    }

    /// Tries the next replica if a replica does not reply in time.
    func watch() {
        for token in reads.keys.sorted() {
            guard let read = reads[token], let node = read.fetch.asked, !read.fetch.awaitsReply(over: links) else {
                continue
            }
            reads[token] = nil
            unreadable(read, "node \(node) does not respond")
        }
    }

    func receiveReply(_ reader: inout WireReader, from node: NodeID) throws(WireError) {
        let token = try reader.u64()
        var originals: [StoredRecord] = []
        while reader.left > 0 { originals.append(try StoredRecord(decoding: &reader)) }
        guard reads[token]?.fetch.asked == node, let read = reads.removeValue(forKey: token) else { return }
        guard !originals.isEmpty else { return unreadable(read, "no replica has it") }
        RareEvent.recordFetchedFromPeer.happened()
        context.metrics.recordsFetched += UInt64(originals.count)
        found(originals, by: read)
    }

    // MARK: Requests from peers

    /// A peer requests records. This node sends only records that it has applied. Later entries in its log may never
    /// become committed.
    func receiveRequest(_ reader: inout WireReader, from node: NodeID) throws(WireError) {
        let shard: ShardID = try reader.id()
        let inquiry = (node: node, token: try reader.u64())
        var ordinals: [Ordinal] = []
        while reader.left > 0 { ordinals.append(try reader.id()) }
        guard let clearing = replicas.groups[shard]?.clearing, replicas.isLogBegun(of: clearing.group),
            inquiries < Limits.connectionWindowRequests
        else { return reply([], to: inquiry) }
        inquiries += 1
        let applied = ordinals.prefix { $0 < clearing.ledger.nextOrdinal }
        replicas.readRecords(applied, of: shard) { [unowned self] originals, _ in
            inquiries -= 1
            reply(originals, to: inquiry)
        }
    }

    /// Sends a peer the records that it has requested. Without records, the peer tries another node.
    private func reply(_ originals: [StoredRecord], to inquiry: (node: NodeID, token: UInt64)) {
        links.sendFrame(.recordReply, to: inquiry.node) {
            $0.u64(inquiry.token)
            for original in originals { original.encode(into: &$0) }
        }
    }
}
