import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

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
    /// The outcome codes of the final slots from `next` on, as far as they are known; 0 = the record wrote none.
    var outcomes: ArraySlice<UInt8> = []
    var isReadingOutcomes = false

    init(_ entries: ArraySlice<RaftEntry>, from next: Ordinal, of shard: ClearingShard, for feeds: [Feed]) {
        self.entries = entries
        self.next = next
        self.shard = shard
        self.feeds = feeds
    }

    /// The ordinals of the records that are left.
    var rest: Range<Ordinal> {
        next..<max(
            next, entries.reversed().lazy.compactMap(\.header).first.map { $0.firstOrdinal + $0.recordCount } ?? next)
    }

    /// Takes the next records whose outcomes are known, at most `count`. All are from one entry. `nil` = none is left.
    mutating func take(_ count: Int) -> (entry: RaftEntry, header: EntryHeader, slot: Int, outcomes: ArraySlice<UInt8>)?
    {
        while let entry = entries.first {
            // Other entries contain no payments.
            if let header = entry.header, next < header.firstOrdinal + header.recordCount {
                let slot = Int(next.rawValue - header.firstOrdinal.rawValue)
                let taken = outcomes.prefix(min(count, header.recordCount - slot))
                next = next + taken.count
                outcomes = outcomes.dropFirst(taken.count)
                return (entry, header, slot, taken)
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
///   first queued feed  ──▶ read from its cursor ──▶ each record that wrote a slot ─────▶ all feeds that are there
///           ▲                                                                                      │
///           └────── back to the end of the backlog queue ◀──yes── is there more to read? ◀─────────┘
///                                                                       └──no──▶ live
/// ```
extension Subscriptions {
    /// Stands for the code of an outcome that was given up. No final slot has this one.
    private static let unknownOutcome = Outcome.reserved.rawValue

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

    func readPast() {
        guard past == nil else { return continueScan() }
        guard reading == nil, let feed = nextFeed() else { return }
        let shard = feed.shard
        // After a snapshot, the log has its new start in a moment.
        guard replicas.isLogBegun(of: shard.group) else { return fallBehind(feed) }
        reading = shard
        readAt = now
        shard.feeds.beginRead()
        let read = PastRead(
            wanted: feed.next, applied: shard.group.applied, end: shard.ledger.nextOrdinal,
            wasComplete: isComplete(shard))
        // The next feed in the queue waits until all of this is scanned. So a slow scan gets work for two ticks only.
        let isSlow = mayWait(from: feed.next, of: shard)
        let usual = isSlow ? 2 * Limits.feedBusyRecords * Instruction.size : Limits.feedReadBytes
        let maxBytes = usual + max(extraRecords, lastExtraRecords) * Instruction.size
        replicas.readLog(shard.shard, from: feed.next, maxBytes: maxBytes) { [unowned self] entries, failure in
            // Without a failure that the disk or damage has caused, the log does not have what is not in `entries`.
            beginScan(entries, isAll: failure ?? .notFound == .notFound, of: shard, read)
        }
    }

    /// The first feed in the queue that can be served now. It leaves the queue.
    private func nextFeed() -> Feed? {
        /// Feeds that have ended or are live again leave the queue without being served.
        func isLate(_ feed: Feed) -> Bool {
            feed.isQueued = false
            return feed.state == .behind
        }
        while let feed = late.next(where: isLate) {
            guard let connection = links.connections[feed.reply.connection] else { continue }
            if feed.next == feed.shard.ledger.nextOrdinal {
                // Only entries without payments are left.
                feed.state = .live
            } else if hasRoom(connection) {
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
    private func beginScan(
        _ entries: [RaftEntry], isAll: Bool, of shard: ClearingShard, _ read: PastRead
    ) {
        reading = nil
        let entries = entries.prefix { $0.index <= read.applied }
        guard let begin = entries.firstOrdinal, begin <= read.wanted, let last = entries.last else {
            _ = shard.feeds.endRead()
            let begin = entries.firstOrdinal ?? read.end
            // The log may have got the missing payments during the read, and then this read has not found them.
            let isTooOld = isAll && read.wasComplete && isComplete(shard)
            return cannotRead(read.wanted..<max(begin, read.wanted.next), isTooOld: isTooOld, of: shard)
        }
        // With a gap between these entries and those that were applied meanwhile, the feeds will have to read again.
        if last.index < read.applied { _ = shard.feeds.endRead() }
        let feeds = shard.feeds.all.filter { $0.state == .behind && $0.next >= begin }
        for feed in feeds { feed.state = .reading }
        // Most feeds stop in the middle of an entry. Nobody needs the records before the first of them.
        let next = feeds.map(\.next).min() ?? read.wanted
        past = PastEntries(entries, from: next, of: shard, for: feeds)
        continueScan()
    }

    /// Scans the next old records, and notifies the reading feeds. After the last record, feeds that know everything
    /// become live. The others join the queue again.
    private func continueScan() {
        guard past?.isReadingOutcomes == false, var past = past.take() else { return }
        let shard = past.shard
        let isSlow = mayWait(from: past.next, of: shard)
        var room = isSlow ? Limits.feedBusyRecords : context.configuration.feedRecords
        var isUpToDate = false
        room += extraRecords
        lastExtraRecords = extraRecords
        extraRecords = 0
        while room > 0 {
            if past.outcomes.isEmpty, case let rest = past.rest, !rest.isEmpty {
                guard let outcomes = outcomesInMemory(rest, of: shard) else {
                    extraRecords = min(room, lastExtraRecords)
                    return readOutcomes(for: past)
                }
                past.outcomes = outcomes[...]
            }
            if let (entry, header, slot, outcomes) = past.take(room) {
                scan(entry, header, from: slot, outcomes, of: shard)
                room -= outcomes.count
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
        // The last step of a read often finds few records. The next read gets the extra records that it has not used.
        extraRecords = min(room, lastExtraRecords)
        for feed in feeds {
            if isUpToDate { feed.state = .live } else { fallBehind(feed) }
            if feed.hasNotifications { send(feed, next: past.next) } else { feed.skip(to: past.next) }
        }
    }

    /// The outcome codes of the first of these ordinals; `nil` if only a sorted run has them.
    private func outcomesInMemory(_ ordinals: Range<Ordinal>, of shard: ClearingShard) -> [UInt8]? {
        let expired = ordinals.clamped(to: .zero..<shard.ledger.firstKept(.ids))
        guard ordinals.lowerBound < expired.upperBound else { return shard.ledger.outcomes(ordinals) }
        return Array(repeating: 0, count: Int(expired.upperBound.rawValue - expired.lowerBound.rawValue))
    }

    /// Continues the scan when the outcomes are read from a sorted run.
    private func readOutcomes(for waiting: PastEntries) {
        past = waiting
        past?.isReadingOutcomes = true
        readAt = now
        let shard = waiting.shard
        let rest = waiting.rest
        shard.idRuns.readOutcomes(rest) { [unowned self] outcomes in
            guard let outcomes = outcomes ?? outcomesInMemory(rest, of: shard) ?? givenUpOutcomes(rest, of: shard)
            else {
                _ = shard.feeds.endRead()
                for feed in past.take()?.feeds ?? [] where feed.state == .reading {
                    leave(feed, "this replica lacks the outcomes of old payments: try another one")
                }
                return
            }
            past?.outcomes = outcomes[...]
            past?.isReadingOutcomes = false
            continueScan()
        }
    }

    /// `unknownOutcome` for the first of these ordinals, if their sorted run was given up.
    private func givenUpOutcomes(_ ordinals: Range<Ordinal>, of shard: ClearingShard) -> [UInt8]? {
        let gap = shard.idRuns.gaps(below: shard.ledger.border).first { $0.overlaps(ordinals) }
        guard let gap, gap.lowerBound <= ordinals.lowerBound, replicas.hasGivenUpPast(shard) else { return nil }
        let count = min(gap.upperBound, ordinals.upperBound).rawValue - ordinals.lowerBound.rawValue
        return Array(repeating: Self.unknownOutcome, count: Int(count))
    }

    /// Whether new payments come before a feed that stands here: the node is busy, and the feed misses much. Feeds that
    /// miss little do not wait. After a failure, banks must soon get authorisation requests again.
    private func mayWait(from next: Ordinal, of shard: ClearingShard) -> Bool {
        replicas.isBusy && shard.ledger.nextOrdinal.rawValue - next.rawValue > Limits.feedShortGap
    }

    /// Notifies the reading feeds of some payments in an entry, one for each outcome code.
    private func scan(
        _ entry: RaftEntry, _ header: EntryHeader, from first: Int, _ outcomes: ArraySlice<UInt8>,
        of shard: ClearingShard
    ) {
        let ledger = shard.ledger
        let bytes = entry.payload.bytes
        var decisions: [Decision] = []
        decisions.reserveCapacity(outcomes.count)
        var day: (number: BusinessDay, isExpired: Bool)?
        for (slot, code) in zip(first..., outcomes) {
            let payment = bytes.loadUnaligned(fromByteOffset: EntryHeader.recordOffset(slot), as: Instruction.self)
            if day?.number != payment.id.day { day = (payment.id.day, ledger.isExpired(payment.id.day)) }
            // Without the index of its day, nobody knows any more whether this record decided something.
            let isKnown = day?.isExpired == false && code != Self.unknownOutcome
            let outcome = Outcome(rawValue: code) ?? openOutcome(of: payment, at: header.firstOrdinal + slot, ledger)
            guard outcome != nil || !isKnown else { continue }
            decisions.append(
                Decision(
                    outcome: outcome ?? .unsupported, status: isKnown ? .decided : .expired, slot: UInt16(slot),
                    window: header.windows.open, index: entry.index, shard: shard.shard, ledgerTime: header.ledgerTime))
        }
        notify(.reading, of: DecidedRecords(decisions, of: entry, firstOrdinal: header.firstOrdinal), shard.feeds)
    }

    /// A record without a final slot gives a notification only if its reservation still waits. Otherwise it has ended,
    /// or the record only repeated a payment, or its day was not open.
    private func openOutcome(of payment: Instruction, at ordinal: Ordinal, _ ledger: ShardLedger) -> Outcome? {
        payment.needsAuthorisation && ledger.isReserved(payment.id, at: ordinal) ? .reserved : nil
    }

    /// Whether the log has everything that the retained days need. Then payments that it lacks belong to days that are
    /// no longer retained, or were given up.
    private func isComplete(_ shard: ClearingShard) -> Bool {
        replicas.isLogBegun(of: shard.group) && replicas.log.holes(of: shard.shard).isEmpty
            && (replicas.missingEntries(of: shard).isEmpty || replicas.hasGivenUpPast(shard))
    }

    /// The log does not have these payments. Either they are too old, or only this replica lacks them.
    private func cannotRead(_ gap: Range<Ordinal>, isTooOld: Bool, of shard: ClearingShard) {
        for feed in shard.feeds.all where feed.state == .behind && gap.contains(feed.next) {
            if isTooOld {
                feed.miss()
                fallBehind(feed)
                send(feed, next: gap.upperBound)
            } else {
                leave(feed, "this replica lacks old payments: try another one")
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
