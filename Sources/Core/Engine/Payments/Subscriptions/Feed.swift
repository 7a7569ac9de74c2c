import SuanpanClearingModel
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
    var hasNotifications: Bool { lines.count > 0 || isExpired }
    var isFull: Bool { lineCount == FeedFrame.maximumLines }
    var lineCount: Int { lines.count / PaymentNotification.size }

    func add(_ line: PaymentNotification) { withUnsafeBytes(of: line) { lines.raw($0) } }

    /// The payment that comes next may be missing, because its day is no longer retained.
    func miss() { isExpired = true }

    /// Writes a frame with all lines. Everything below `next` is sent then.
    func write(to output: inout OutputQueue, next: Ordinal) {
        self.next = next
        output.write {
            FeedFrame.encode(
                request: reply.request, shard: shard.shard, isExpired: isExpired, lostAfter: lostAfter, next: next,
                epoch: shard.ledger.epoch, lines: lines.bytes, into: &$0)
        }
        lostAfter = nil
        drop()
    }

    /// Nothing below `next` concerns the subscriber, so no frame is needed.
    func skip(to next: Ordinal) { self.next = max(self.next, next) }

    /// Forgets what was collected for the next frame.
    func drop() {
        // A quiet feed must not keep the memory of a busy moment.
        lines.bytes.removeAll(keepingCapacity: lines.bytes.capacity <= 4_096)
        isExpired = false
    }
}

/// The feeds of one shard, and how a payment finds those that it concerns.
final class ShardFeeds {
    /// Three full entries. With fewer, feeds would stay behind as long as clients send full entries.
    private static let keptBytes = 4 << 20

    /// The feeds of each audience, by its number.
    private var byAudience: [[Feed]] = []
    private(set) var count = 0
    /// The feeds that the last payment concerns, and what it is for them.
    private(set) var found: [(feed: Feed, events: FeedFilter)] = []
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
        while byAudience.count <= feed.audience { byAudience.append([]) }
        byAudience[feed.audience].append(feed)
        count += 1
    }

    func remove(_ feed: Feed) {
        guard feed.state != .ended else { return }
        feed.state = .ended
        byAudience[feed.audience].removeAll { $0 === feed }
        count -= 1
        // Without feeds nobody keeps the entries that are applied.
        if isEmpty { newest = nil }
    }

    // MARK: The recipients of a payment's notification

    /// Finds the feeds in this state that a payment may concern.
    ///
    /// - Parameter concerned: who is notified of its outcome; `all` = the outcome is not known yet.
    func find(
        _ payment: Instruction, _ ordinal: Ordinal, _ state: Feed.State, _ audiences: Audiences,
        concerned: FeedFilter = .all
    ) {
        Self.find(payment, ordinal, state, audiences, concerned, in: byAudience, found: &found)
    }

    /// It is static, so that exclusive access to the arrays is checked once for a payment.
    private static func find(
        _ payment: Instruction, _ ordinal: Ordinal, _ state: Feed.State, _ audiences: Audiences,
        _ concerned: FeedFilter, in byAudience: [[Feed]], found: inout [(feed: Feed, events: FeedFilter)]
    ) {
        func find(_ events: FeedFilter, _ audience: Int) {
            guard audience < byAudience.count else { return }
            for feed in byAudience[audience] {
                let wanted = feed.filter.intersection(events)
                guard !wanted.isEmpty, feed.state == state, feed.next <= ordinal else { continue }
                if let known = found.firstIndex(where: { $0.feed === feed }) {
                    found[known].events.formUnion(wanted)
                } else {
                    found.append((feed, wanted))
                }
            }
        }
        func findAudiences(of participant: ParticipantID, _ events: FeedFilter) {
            let events = events.intersection(concerned)
            if !events.isEmpty { audiences.forEach(with: participant) { find(events, $0) } }
        }
        // `removeAll` would look up the type of the elements.
        while !found.isEmpty { found.removeLast() }
        find(concerned, Audiences.everybody)
        let ofDebtor: FeedFilter = [.debits, .reservations]
        findAudiences(
            of: payment.id.debtor,
            payment.authorisedBy == .debtor ? ofDebtor.union(.authorisations) : ofDebtor)
        findAudiences(
            of: payment.creditor,
            payment.authorisedBy == .creditor ? [.credits, .authorisations] : [.credits, .notices])
        findAudiences(of: payment.id.instructing, .instructed)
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
