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
final class DuplicateCheck {
    private static let timeout = MonotonicTime.Span.seconds(1)
    /// A request to a peer names at most this many records. So its reply does not delay other messages.
    private static let recordsPerRequest = 512

    /// Reads the next originals of a check, as many as are in the same entry.
    private struct Read {
        let check: PendingCheck
        /// Nodes that can still be tried, or `nil` if no other node was needed yet.
        var peers: [NodeID]?
        /// The node that got the request, and when.
        var pending: (node: NodeID, at: MonotonicTime)?
    }

    /// The checks that need another read.
    private var waiting = FairQueue<Account?, PendingCheck>()
    /// The reads that are in flight, here or on a peer. At most `Limits.originalReads`.
    private var reads: [UInt64: Read] = [:]
    var readCount: Int { reads.count }
    /// The repeated payments whose requests have no reply yet.
    private(set) var repeats = Shares(limit: Limits.waitingDuplicates)
    /// The peers for which this node's log is reading records. The reply returns the peer's token.
    private(set) var inquiries: [UInt64: (node: NodeID, token: UInt64)] = [:]

    // MARK: Checks

    /// Whether the node takes more payments from an account. Nobody knows yet which of them are repeated. So only an
    /// account whose repeated payments already fill its share must wait.
    func hasRoom(for account: Account) -> Bool { repeats[account] == 0 || repeats.hasRoom(for: 1, of: account) }

    /// Reads the original record for each decision that needs a duplicate check. Replies at once if no decision needs
    /// one.
    func start(_ check: PendingCheck, in engine: Engine) {
        count(check.repeats, of: check)
        locate(check, RunSearch(check.shard, isBlind: check.isOfStranger), in: engine)
    }

    private func locate(_ check: PendingCheck, _ search: RunSearch, in engine: Engine) {
        var search = search
        if !search.isUnreadable { check.locate(&search) }
        guard !search.isUnreadable else {
            RareEvent.runUnavailable.happened()
            return finish(check, isUnreadable: true, in: engine)
        }
        guard !search.needsDisk else {
            return engine.pageReads.read(search, for: check.request, in: engine) {
                $1.duplicateCheck.locate(check, $0, in: $1)
            }
        }
        engine.metrics.duplicateChecks += UInt64(check.open.count)
        goOn(check, in: engine)
    }

    /// Changes the number of waiting repeated payments.
    private func count(_ change: Int, of check: PendingCheck) {
        if let account = check.request.account { repeats.add(change, to: account) }
    }

    /// Replies to the request if all its records are compared. Otherwise it joins its client's queue.
    private func goOn(_ check: PendingCheck, in engine: Engine) {
        if check.open.isEmpty {
            finish(check, in: engine)
        } else {
            waiting.join(check, of: check.request.account)
        }
        beginReads(in: engine)
    }

    private func beginReads(in engine: Engine) {
        while reads.count < Limits.originalReads, let check = waiting.next() {
            guard engine.connections[check.request.reply.connection] != nil else {
                // Nobody would get the reply.
                finish(check, in: engine)
                continue
            }
            let token = engine.token()
            reads[token] = Read(check: check)
            engine.log.readRecords(
                shard: check.shard.shard, ordinals: check.ordinals,
                token: token, ops: &engine.effects.disk, events: &engine.logEvents.waiting)
        }
    }

    /// The log or a peer has read the next originals of a check.
    func found(_ token: UInt64, _ originals: [StoredRecord], in engine: Engine) {
        if let inquiry = inquiries.removeValue(forKey: token) { return reply(originals, to: inquiry, in: engine) }
        guard let read = reads.removeValue(forKey: token) else { return }
        let check = read.check
        let fingerprint = check.shard.ledger.fingerprint
        let sender = engine.connections[check.request.reply.connection]?.authority
        for ((_, record), original) in zip(check.open, originals) {
            let status = ShardLedger.compare(new: record, stored: original.instruction)
            if status == .chooseAnotherSequence, !check.isDecoy {
                guard fingerprint(original.instruction.id) == fingerprint(record.id) else {
                    // According to the ledger, the record at this position has the same fingerprint as the submitted
                    // id. This record has another fingerprint, so the wrong record was read.
                    return unreadable(read, "another record is at its position", in: engine)
                }
                RareEvent.fingerprintCollision.happened()
            }
            check.resolve(status, original, for: sender)
        }
        goOn(check, in: engine)
    }

    /// The log or a peer cannot read a record.
    func notFound(_ token: UInt64, _ why: String, in engine: Engine) {
        if let inquiry = inquiries.removeValue(forKey: token) { return reply([], to: inquiry, in: engine) }
        if let read = reads.removeValue(forKey: token) { unreadable(read, why, in: engine) }
    }

    /// Requests records that could not be read from another replica. If no replica has them, the whole request is
    /// refused, because without the original there is no exact status.
    private func unreadable(_ read: Read, _ why: String, in engine: Engine) {
        if requestFromPeer(for: read, in: engine) { return }
        let check = read.check
        let ordinal = check.ordinals.first.map { "\($0)" } ?? ""
        engine.emit(.originalUnreadable, of: check.shard.shard, ["ordinal": ordinal, "reason": why])
        finish(check, isUnreadable: true, in: engine)
        beginReads(in: engine)
    }

    private func finish(_ check: PendingCheck, isUnreadable: Bool = false, in engine: Engine) {
        let (request, shard) = (check.request, check.shard.shard)
        count(-check.repeats, of: check)
        if check.kind == .submit { engine.release(request) } else { engine.queries.end(request, in: engine) }
        if isUnreadable {
            return engine.refuse(
                request.reply, shard: shard, .unavailable, inDoubt: check.kind == .submit,
                message: "the record of an earlier decision cannot be read on this replica")
        }
        switch check.kind {
        case .submit:
            engine.send(check.decisions[...], .submitReply, of: shard, delay: check.responseDelay, to: request.reply)
        case .query: engine.send(check.decisions[...], .queryReply, of: shard, to: request.reply)
        case .fetch: engine.send(FetchReply(check.decisions[0], check.fetched), to: request.reply)
        }
    }

    // MARK: Requests to peers

    /// Requests records from the next replica of the group. Returns `false` if no replica is left.
    private func requestFromPeer(for read: Read, in engine: Engine) -> Bool {
        var read = read
        let group = read.check.shard.group
        var left = read.peers ?? group.memberNodes
        while let node = left.popLast() {
            guard group.comparison.trusts(node) else { continue }
            let token = engine.token()
            read.peers = left
            read.pending = (node, engine.now)
            reads[token] = read
            engine.sendFrame(.recordRequest, to: node) {
                $0.id(group.shard)
                $0.u64(token)
                for ordinal in read.check.ordinals.prefix(Self.recordsPerRequest) { $0.id(ordinal) }
            }
            return true
        }
        return false
    }

    /// Tries the next replica if a replica does not reply in time.
    func watch(in engine: Engine) {
        for token in reads.keys.sorted() {
            guard let pending = reads[token]?.pending, engine.now - pending.at >= Self.timeout else { continue }
            notFound(token, "node \(pending.node) does not respond", in: engine)
        }
    }

    func receiveReply(_ reader: inout WireReader, from node: NodeID, in engine: Engine) throws(WireError) {
        let token = try reader.u64()
        var originals: [StoredRecord] = []
        while reader.left > 0 { originals.append(try StoredRecord(decoding: &reader)) }
        guard reads[token]?.pending?.node == node else { return }
        guard !originals.isEmpty else { return notFound(token, "no replica has it", in: engine) }
        RareEvent.recordFetchedFromPeer.happened()
        engine.metrics.recordsFetched += UInt64(originals.count)
        found(token, originals, in: engine)
    }

    // MARK: Requests from peers

    /// A peer requests records. This node sends only records that it has applied. Later entries in its log may never
    /// become committed.
    func receiveRequest(_ reader: inout WireReader, from node: NodeID, in engine: Engine) throws(WireError) {
        let shard: ShardID = try reader.id()
        let inquiry = (node: node, token: try reader.u64())
        var ordinals: [Ordinal] = []
        while reader.left > 0 { ordinals.append(try reader.id()) }
        guard let clearing = engine.groups[shard]?.clearing, engine.isLogBegun(of: clearing.group),
            inquiries.count < Limits.connectionWindowRequests
        else { return reply([], to: inquiry, in: engine) }
        let token = engine.token()
        inquiries[token] = inquiry
        engine.log.readRecords(
            shard: shard, ordinals: ordinals.prefix { $0 < clearing.ledger.nextOrdinal }, token: token,
            ops: &engine.effects.disk, events: &engine.logEvents.waiting)
    }

    /// Sends a peer the records that it has requested. Without records, the peer tries another node.
    private func reply(_ originals: [StoredRecord], to inquiry: (node: NodeID, token: UInt64), in engine: Engine) {
        engine.sendFrame(.recordReply, to: inquiry.node) {
            $0.u64(inquiry.token)
            for original in originals { original.encode(into: &$0) }
        }
    }
}
