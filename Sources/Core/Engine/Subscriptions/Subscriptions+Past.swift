import ClearingModel
import Ledger
import Raft
import Wire

/// A read of the log for subscribers.
struct PastRead {
    /// The first payment that is wanted.
    var wanted: Ordinal
    /// What the replica had applied when the read began: the last entry, and the payment after the last one. Later
    /// entries may not be committed.
    var applied: LogIndex
    var end: Ordinal
    /// Whether the log had everything that the retained days need when the read began.
    var wasComplete: Bool
}

/// Old entries that a replica scans for subscribers, some records in each tick.
struct PastEntries {
    let shard: ClearingShard
    /// The feeds to notify of the payments in these entries.
    let feeds: [Feed]
    private var entries: ArraySlice<RaftEntry>
    /// The next payment to scan. It is not before the first entry.
    private(set) var next: Ordinal

    init(_ entries: ArraySlice<RaftEntry>, from next: Ordinal, of shard: ClearingShard, for feeds: [Feed]) {
        (self.entries, self.next, self.shard, self.feeds) = (entries, next, shard, feeds)
    }

    /// Takes the next records, at most `count`. All are from one entry. `nil` = none is left.
    mutating func take(_ count: Int) -> (entry: RaftEntry, header: EntryHeader, slots: Range<Int>)? {
        while let entry = entries.first {
            // Other entries contain no payments.
            if let header = entry.header, next < header.firstOrdinal + header.recordCount {
                let slot = Int(next.rawValue - header.firstOrdinal.rawValue)
                let slots = slot..<min(slot + count, header.recordCount)
                next = header.firstOrdinal + slots.upperBound
                return (entry, header, slots)
            }
            entries.removeFirst()
        }
        return nil
    }

    mutating func append(_ newer: [RaftEntry]) { entries += newer }
}

/// Sends feeds their backlog: payments that were decided earlier. There is one read of the log at a time. A node scans
/// what was read in several ticks, so that it does not delay new payments.
///
/// ```
///   first queued feed  ──▶ read from its cursor ──▶ each record that the index names ──▶ all feeds that are there
///           ▲                                                                                      │
///           └────── back to the end of the backlog queue ◀──yes── is there more to read? ◀─────────┘
///                                                                       └──no──▶ live
/// ```
extension Subscriptions {
    private static let lookedUpTogether = 64

    /// The feed has a backlog, so it joins the queue.
    func fallBehind(_ feed: Feed) {
        feed.state = .behind
        guard !feed.isQueued else { return }
        feed.isQueued = true
        late.join(feed, of: feed.account)
    }

    /// A snapshot has replaced the ledger, so there are entries that this replica has not applied.
    func fallBehind(_ shard: ClearingShard) {
        // The present read also keeps the newest entries. They are useless now, because the snapshot leaves a gap after
        // them.
        _ = shard.feeds.endRead()
        for feed in shard.feeds.all where feed.state == .live {
            feed.drop()
            fallBehind(feed)
        }
    }

    func readPast(in engine: Engine) {
        guard past == nil else { return continueScan(in: engine) }
        guard !isReading, let feed = nextFeed(in: engine) else { return }
        let shard = feed.shard
        // After a snapshot, the log has its new start in a moment.
        guard engine.isLogBegun(of: shard.group) else { return fallBehind(feed) }
        isReading = true
        shard.feeds.beginRead()
        let token = engine.token()
        let read = PastRead(
            wanted: feed.next, applied: shard.group.applied, end: shard.ledger.nextOrdinal,
            wasComplete: isComplete(shard, in: engine))
        engine.logReads[token] = .past(shard, read)
        // The next feed in the queue waits until all of this is scanned. So a slow scan gets work for two ticks only.
        let isSlow = mayWait(from: feed.next, of: shard, in: engine)
        let maxBytes = isSlow ? 2 * Limits.feedBusyRecords * Instruction.size : Limits.feedReadBytes
        engine.log.read(
            shard: shard.shard, from: feed.next, maxBytes: maxBytes, token: token,
            ops: &engine.effects.disk, events: &engine.logEvents.waiting)
    }

    /// The first feed in the queue that can be served now. It leaves the queue.
    private func nextFeed(in engine: Engine) -> Feed? {
        /// Feeds that have ended or are live again leave the queue without being served.
        func isLate(_ feed: Feed) -> Bool {
            feed.isQueued = false
            return feed.state == .behind
        }
        while let feed = late.next(where: isLate) {
            guard let connection = engine.connections[feed.reply.connection] else { continue }
            if feed.next == feed.shard.ledger.nextOrdinal {
                // Only entries without payments are left.
                feed.state = .live
            } else if hasRoom(connection, in: engine) {
                return feed
            } else {
                stall(feed, connection)
            }
        }
        return nil
    }

    /// The log has read entries from the wanted payment on.
    ///
    /// - Parameter isAll: whether the log has nothing between the wanted payment and the first entry. Otherwise it
    ///   could not read.
    func read(
        _ entries: [RaftEntry], isAll: Bool, of shard: ClearingShard, _ read: PastRead, in engine: Engine
    ) {
        isReading = false
        let entries = entries.prefix { $0.index <= read.applied }
        guard let begin = entries.firstOrdinal, begin <= read.wanted, let last = entries.last else {
            _ = shard.feeds.endRead()
            let begin = entries.firstOrdinal ?? read.end
            // The log may have got the missing payments during the read, and then this read has not found them.
            let isTooOld = isAll && read.wasComplete && isComplete(shard, in: engine)
            return cannotRead(read.wanted..<max(begin, read.wanted.next), isTooOld: isTooOld, of: shard, in: engine)
        }
        // With a gap between these entries and those that were applied meanwhile, the feeds will have to read again.
        if last.index < read.applied { _ = shard.feeds.endRead() }
        let feeds = shard.feeds.all.filter { $0.state == .behind && $0.next >= begin }
        for feed in feeds { feed.state = .reading }
        // Most feeds stop in the middle of an entry. Nobody needs the records before the first of them.
        let next = feeds.map(\.next).min() ?? read.wanted
        past = PastEntries(entries, from: next, of: shard, for: feeds)
        continueScan(in: engine)
    }

    /// Scans the next old records, and notifies the reading feeds. After the last record, feeds that know everything
    /// become live. The others join the queue again.
    private func continueScan(in engine: Engine) {
        guard var past = past.take() else { return }
        let shard = past.shard
        let isSlow = mayWait(from: past.next, of: shard, in: engine)
        var (room, isUpToDate) = (isSlow ? Limits.feedBusyRecords : engine.configuration.feedRecords, false)
        while room > 0 {
            if let (entry, header, slots) = past.take(room) {
                scan(at: slots, of: entry, header, of: shard, in: engine)
                room -= slots.count
            } else if let newest = shard.feeds.takeNewest(), !newest.isEmpty {
                past.append(newest)
            } else {
                isUpToDate = shard.feeds.endRead() != nil
                break
            }
        }
        let feeds = past.feeds.filter { $0.state == .reading }
        guard room > 0 else {
            // If all feeds have ended or are stalled, nobody needs the rest.
            if feeds.isEmpty { _ = shard.feeds.endRead() } else { self.past = past }
            return
        }
        for feed in feeds {
            if isUpToDate { feed.state = .live } else { fallBehind(feed) }
            if feed.hasNotifications { send(feed, next: past.next, in: engine) } else { feed.skip(to: past.next) }
        }
    }

    /// Whether new payments come before a feed that stands here: the node is busy, and the feed misses much. Feeds that
    /// miss little do not wait. After a failure, banks must soon get authorisation requests again.
    private func mayWait(from next: Ordinal, of shard: ClearingShard, in engine: Engine) -> Bool {
        engine.backfill.isBusy && shard.ledger.nextOrdinal.rawValue - next.rawValue > Limits.feedShortGap
    }

    /// Notifies the reading feeds of some payments in an entry.
    private func scan(
        at slots: Range<Int>, of entry: RaftEntry, _ header: EntryHeader, of shard: ClearingShard, in engine: Engine
    ) {
        let (feeds, audiences, bytes) = (shard.feeds, audiences, entry.payload.bytes)
        func payment(_ slot: Int) -> Instruction {
            bytes.loadUnaligned(fromByteOffset: EntryHeader.recordOffset(slot), as: Instruction.self)
        }
        for slot in slots {
            if (slot - slots.lowerBound) % Self.lookedUpTogether == 0 {
                let count = min(Self.lookedUpTogether, slots.upperBound - slot)
                shard.ledger.lookAhead(count: count) { payment(slot + $0).id }
            }
            let (ordinal, payment) = (header.firstOrdinal + slot, payment(slot))
            feeds.find(payment, ordinal, .reading, audiences)
            guard !feeds.found.isEmpty else { continue }
            guard let hit = shard.ledger.lookup(payment.id), isNotified(ordinal, hit) else {
                // Without the index of its day, nobody knows any more whether this record decided something.
                if shard.ledger.isExpired(payment.id.day) { for (feed, _) in feeds.found { miss(feed) } }
                continue
            }
            let decision = Decision(
                outcome: hit.outcome, status: .decided, slot: UInt16(slot), window: header.windows.open,
                index: entry.index, shard: shard.shard, ledgerTime: header.ledgerTime)
            notify(FeedLine(decision, payment), ordinal, feeds, in: engine)
        }
    }

    /// An old record gives a notification exactly if the index slot of its id names it. Otherwise it only repeated a
    /// payment, or its day was not open.
    private func isNotified(_ ordinal: Ordinal, _ hit: IndexHit) -> Bool {
        #if SUANPAN_MUTATIONS
            if Mutation.active == .notifyDuplicates { return true }
        #endif
        return hit.ordinal == ordinal
    }

    private func miss(_ feed: Feed) {
        RareEvent.cursorExpired.happened()
        feed.miss()
    }

    /// Whether the log has everything that the retained days need. Then payments that it lacks belong to days that are
    /// no longer retained.
    private func isComplete(_ shard: ClearingShard, in engine: Engine) -> Bool {
        engine.isLogBegun(of: shard.group) && engine.log.holes(of: shard.shard).isEmpty
            && engine.log.missing(of: shard.shard, from: shard.ledger.indexNeededFrom).isEmpty
    }

    /// The log does not have these payments. Either they are too old, or only this replica lacks them.
    private func cannotRead(_ gap: Range<Ordinal>, isTooOld: Bool, of shard: ClearingShard, in engine: Engine) {
        for feed in shard.feeds.all where feed.state == .behind && gap.contains(feed.next) {
            if isTooOld {
                miss(feed)
                fallBehind(feed)
                send(feed, next: gap.upperBound, in: engine)
            } else {
                leave(feed, "this replica lacks old payments: try another one", in: engine)
            }
        }
    }
}

extension ArraySlice<RaftEntry> {
    /// The ordinal with which the first data entry begins.
    fileprivate var firstOrdinal: Ordinal? { lazy.compactMap(\.header).first?.firstOrdinal }
}

extension RaftEntry {
    /// The header of a data entry.
    fileprivate var header: EntryHeader? { kind == .data ? EntryHeader.peek(payload.bytes) : nil }
}
