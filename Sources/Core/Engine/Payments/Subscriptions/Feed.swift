import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// The notifications of one subscription from one shard.
///
/// ```
///   cursor at the end ──▶ live ──reader too slow──▶ stalled ──reader is back──▶ behind ──backlog sent──▶ live
///   older cursor ──▶ behind
/// ```
final class Feed {
    enum State {
        /// It is notified of each payment when the payment is decided.
        case live
        /// It waits for its backlog: payments that were decided earlier.
        case behind
        /// The log is being scanned for its backlog.
        case reading
        /// Its connection has too many bytes that the other side has not taken.
        case stalled
        case ended
    }

    let reply: ReplyAddress
    unowned let shard: ClearingShard
    let account: Account
    /// The participants that it covers: a number of `Audiences`.
    let audience: Int
    let filter: FeedFilter
    var state = State.behind
    /// Whether it is in the queue for backlogs. It may have become live there.
    var isQueued = false
    /// Everything below this ordinal was sent, or does not concern the subscriber.
    private(set) var next: Ordinal
    /// The lines of the next frame.
    private var lines = WireWriter()
    private(set) var lineCount: Int = 0
    /// Whether the next frame passes a payment of which nobody knows any more whether it was decided.
    private(set) var isExpired = false
    /// See `FeedFrame.lostAfter`. The first frame has it.
    var lostAfter: WallTime?

    init(
        _ reply: ReplyAddress, _ shard: ClearingShard, _ account: Account, audience: Int, filter: FeedFilter,
        next: Ordinal
    ) {
        self.reply = reply
        self.shard = shard
        self.account = account
        self.audience = audience
        self.filter = filter
        self.next = next
    }

    /// Whether the subscriber must get a frame.
    var hasNotifications: Bool { lineCount > 0 || isExpired }
    var isFull: Bool { lineCount == FeedFrame.maximumLines }

    /// Adds the lines that this feed wants, until its frame is full. The matches that are left stay in `matches`.
    ///
    /// - Returns: if the frame is full, the ordinal after its last line.
    func add(_ matches: inout ArraySlice<ShardFeeds.Match>, of records: DecidedRecords) -> Ordinal {
        // First find how far the frame reaches, so that it gets no more memory than its lines need.
        let cursor = next
        let unsent = matches.drop { records.ordinal(of: $0) < cursor }
        let room = FeedFrame.maximumLines - lineCount
        var count = 0
        let taken = unsent.prefix { match in
            guard count < room else { return false }
            guard !match.events.isDisjoint(with: filter) else { return true }
            if match.isExpired { miss() } else { count += 1 }
            return true
        }
        matches = unsent.dropFirst(taken.count)
        guard count > 0, let last = taken.last else { return cursor }
        lines.append(atMost: count * PaymentNotification.size) { memory in
            var written = 0
            for match in taken where !match.isExpired && !match.events.isDisjoint(with: filter) {
                records.writeLine(of: match, to: memory.baseAddress! + written)
                written += PaymentNotification.size
            }
            return written
        }
        lineCount += count
        return records.ordinal(of: last).next
    }

    /// The payment that comes next may be missing, because its day is no longer retained.
    func miss() {
        RareEvent.cursorExpired.happened()
        isExpired = true
    }

    /// Writes a frame with all lines. Everything below `next` is sent then.
    func write(to output: inout OutputQueue, next: Ordinal) {
        self.next = next
        output.write {
            FeedFrame.encodeHead(
                request: reply.request, shard: shard.shard, isExpired: isExpired, lostAfter: lostAfter, next: next,
                epoch: shard.ledger.epoch, lineBytes: lineCount * PaymentNotification.size, into: &$0)
        }
        output.move(&lines)
        lostAfter = nil
        drop()
    }

    /// Nothing below `next` concerns the subscriber, so no frame is needed.
    func skip(to next: Ordinal) { self.next = max(self.next, next) }

    /// Forgets what was collected for the next frame.
    func drop() {
        // A quiet feed must not keep the memory of a busy moment.
        if lines.capacity <= 4_096 { lines.truncate(to: 0) } else { lines = WireWriter() }
        lineCount = 0
        isExpired = false
    }
}

/// Records of one entry, with their decisions.
struct DecidedRecords {
    /// In the order of their slots. The status `expired` means that nobody knows any more what the record has decided.
    let decisions: [Decision]
    /// The ordinal of the entry's first record.
    let firstOrdinal: Ordinal
    /// Keeps `bytes` alive.
    private let payload: Slab
    /// The payload from its first record on.
    private let bytes: UnsafeRawBufferPointer

    init(_ decisions: [Decision], of entry: RaftEntry, firstOrdinal: Ordinal) {
        self.decisions = decisions
        self.firstOrdinal = firstOrdinal
        payload = entry.payload
        bytes = UnsafeRawBufferPointer(rebasing: payload.bytes.dropFirst(EntryHeader.recordOffset(0)))
    }

    @inline(__always)
    private func address(of decision: Decision) -> UnsafeRawPointer {
        let offset = Int(decision.slot) * Instruction.size
        precondition(offset + Instruction.size <= bytes.count, "a decision has a record")
        return bytes.baseAddress! + offset
    }

    /// The compiler loads only the fields that are used.
    @inline(__always)
    func record(of decision: Decision) -> Instruction { address(of: decision).loadUnaligned(as: Instruction.self) }

    func ordinal(of match: ShardFeeds.Match) -> Ordinal { firstOrdinal + Int(decisions[Int(match.position)].slot) }

    /// Writes the bytes of a `PaymentNotification`.
    @inline(__always)
    func writeLine(of match: ShardFeeds.Match, to line: UnsafeMutableRawPointer) {
        let decision = decisions[Int(match.position)]
        line.storeBytes(of: decision, as: Decision.self)
        (line + Decision.size).copyMemory(from: address(of: decision), byteCount: Instruction.size)
    }
}

/// The feeds of one shard, and how a payment finds those that it concerns.
final class ShardFeeds {
    /// A record that concerns an audience.
    struct Match {
        /// The position in `DecidedRecords.decisions`.
        let position: UInt16
        /// What the record is for the audience.
        var events: FeedFilter
        /// Whether nobody knows any more what the record has decided.
        let isExpired: Bool
    }

    /// Three full entries. With fewer, feeds would stay behind as long as clients send full entries.
    private static let keptBytes = 4 << 20

    /// The feeds of each audience, by its number.
    private var byAudience: [[Feed]] = []
    private(set) var count = 0
    /// For each audience, by its number: what any of its feeds wants.
    private var filters: [FeedFilter] = []
    /// For each audience, by its number: the records that concern it. All are empty outside of `forEachFeed`.
    private var matches: [[Match]] = []
    /// The memory for the list of audiences that have matches.
    private var spareFound: [Int] = []
    /// The entries that were applied since the present backlog read began; `nil` = there is no read, or there were too
    /// many. With them a feed that has read everything becomes live at once.
    private var newest: [RaftEntry]?
    private var newestBytes = 0

    var isEmpty: Bool { count == 0 }
    var all: [Feed] { byAudience.flatMap { $0 } }

    /// The feeds of one account only. Otherwise a regulator could take the slots that a bank needs for its
    /// authorisation requests.
    func count(of audience: Int, for account: Account) -> Int {
        audience < byAudience.count ? byAudience[audience].count { $0.account == account } : 0
    }

    func add(_ feed: Feed) {
        while byAudience.count <= feed.audience {
            byAudience.append([])
            filters.append([])
            matches.append([])
        }
        filters[feed.audience].formUnion(feed.filter)
        byAudience[feed.audience].append(feed)
        count += 1
    }

    func remove(_ feed: Feed) {
        guard feed.state != .ended else { return }
        feed.state = .ended
        byAudience[feed.audience].removeAll { $0 === feed }
        filters[feed.audience] = FeedFilter(byAudience[feed.audience].map(\.filter))
        count -= 1
        // Without feeds nobody keeps the entries that are applied.
        if isEmpty { newest = nil }
    }

    // MARK: The recipients of a payment's notification

    /// Calls `body` for each feed whose audience some of the records concern, with these records in their order.
    ///
    /// The records are sorted by audience first. So a feed is touched once for an entry, and not once for a payment.
    func forEachFeed(of records: DecidedRecords, _ audiences: Audiences, _ body: (Feed, [Match]) -> Void) {
        var found: [Int] = exchange(&spareFound, with: [])
        defer { spareFound = found }
        found.removeAll(keepingCapacity: true)
        Self.match(records, audiences, filters, into: &matches, found: &found)
        for audience in found {
            for feed in byAudience[audience] { body(feed, matches[audience]) }
            // A quiet audience must not keep the memory of a busy moment.
            let isSmall = matches[audience].capacity <= 1_024
            matches[audience].removeAll(keepingCapacity: isSmall)
        }
    }

    /// `found` gets the audiences that have matches. It is static, so that access to the arrays is checked only once.
    private static func match(
        _ records: DecidedRecords, _ audiences: Audiences, _ filters: [FeedFilter], into matches: inout [[Match]],
        found: inout [Int]
    ) {
        for (position, decision) in records.decisions.enumerated() {
            @inline(__always)
            func add(_ events: FeedFilter, to audience: Int) {
                guard audience < filters.count, !events.isDisjoint(with: filters[audience]) else { return }
                let last = matches[audience].count - 1
                if last < 0 { found.append(audience) }
                if last >= 0, matches[audience][last].position == position {
                    matches[audience][last].events.formUnion(events)
                } else {
                    let isExpired = decision.statusCode == SubmitStatus.expired.rawValue
                    matches[audience].append(Match(position: UInt16(position), events: events, isExpired: isExpired))
                }
            }
            @inline(__always)
            func add(_ events: FeedFilter, for participant: ParticipantID) {
                if !events.isEmpty { audiences.forEach(with: participant) { add(events, to: $0) } }
            }

            let payment = records.record(of: decision)
            let concerned = decision.recipients(ofKind: payment.kindCode)
            let ofDebtor: FeedFilter = payment.authorisedBy == .debtor ? .authorisations : []
            let ofCreditor: FeedFilter = payment.authorisedBy == .creditor ? .authorisations : .notices
            add(concerned, to: Audiences.everybody)
            add(concerned.intersection(ofDebtor.union(.debits).union(.reservations)), for: payment.id.debtor)
            add(concerned.intersection(ofCreditor.union(.credits)), for: payment.creditor)
            add(concerned.intersection(.instructed), for: payment.id.instructing)
        }
    }

    // MARK: The newest entries during a read

    func beginRead() {
        newest = []
        newestBytes = 0
    }

    func keep(_ entry: RaftEntry) {
        guard newest != nil else { return }
        newestBytes += entry.payload.count
        if newestBytes > Self.keptBytes { newest = nil } else { newest?.append(entry) }
    }

    /// The entries that were applied since the read began, or since the last call.
    func takeNewest() -> [RaftEntry]? {
        guard let entries = newest else { return nil }
        beginRead()
        return entries
    }

    func endRead() -> [RaftEntry]? {
        defer { newest = nil }
        return newest
    }
}
