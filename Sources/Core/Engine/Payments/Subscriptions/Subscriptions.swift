import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Notifies participants and regulators of payments, and sends authorisation requests to banks.
/// docs/internals/ledger.md#notifications says why it works like this.
///
/// ```
///   subscribe ──▶ Feed: live ◀── decided(entry) after apply          behind ◀── log, one read a tick (+Past.swift)
///                         │                                             │
///                         └──▶ lines ──▶ one frame for each feed ◀──────┘
/// ```
final class Subscriptions: NodePart {
    /// How often each feed sends a heartbeat with its cursor.
    private static let beat = MonotonicTime.Span.seconds(1)

    private(set) var audiences: Audiences
    /// The live feeds that have lines for the next frame.
    private var changed = DoubleBuffer<Feed>()
    /// Every feed, and when its next heartbeat is due. Ended feeds leave at that time.
    private var beats = Deque<(feed: Feed, due: MonotonicTime)>()
    /// Connections whose other side has not taken all output yet, and those with stalled feeds.
    private(set) var slow: [Connection] = []

    /// The feeds that have a backlog. The holders of their certificates are served round-robin.
    var late = FairQueue<Account, Feed>()
    /// The replica whose backlog the log is reading now.
    var reading: ClearingShard?
    /// The entries that the log has read, until all their records are scanned.
    var past: PastEntries?
    /// Old records that the next step may scan beyond the usual ones, and those of the last step: twice as many as the
    /// node has applied in between. So a feed gains on the load.
    var extraRecords = 0
    var lastExtraRecords = 0
    private var appliedRecords: UInt64 = 0

    let context: NodeContext
    let links: Links
    let replicas: Replicas
    let queries: Queries
    /// When the last read for a backlog has begun.
    var readAt = MonotonicTime(0)

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ queries: Queries) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.queries = queries
        audiences = Audiences(context.configuration.secret)
    }

    /// Whether the next tick has work for subscribers that are behind.
    var hasBacklog: Bool { !late.isEmpty || reading != nil || past != nil || !slow.isEmpty }

    // MARK: Requests

    /// - Parameter isConfirmed: whether a quorum has just confirmed this leader, because the cursor is ahead of it.
    func subscribe(
        _ subscription: Subscribe, _ reply: ReplyAddress, _ connection: Connection,
        isConfirmed: Bool = false
    ) {
        func refuse(_ code: RefusalCode, _ message: String = "") {
            replicas.refuse(reply, shard: subscription.shard, code, message: message)
        }
        guard subscription.cluster == context.configuration.topology.cluster else {
            return refuse(.wrongCluster, "the cursor is of cluster \(subscription.cluster)")
        }
        guard replicas.groups.isClearing(subscription.shard) else { return refuse(.wrongShard) }
        guard let members = connection.authority.audience(for: subscription.participant) else {
            return refuse(
                .unauthorised,
                "\(connection.authority.summary) may not subscribe to participant \(subscription.participant)")
        }
        guard phase == .running else { return refuse(.shuttingDown) }
        guard let shard = replicas.groups[subscription.shard]?.clearing, hearsCommits(shard) else {
            return refuse(
                .unavailable, "this node cannot serve feeds of shard \(subscription.shard) now: try another replica")
        }
        guard subscription.epoch.number <= shard.ledger.epoch else {
            return refuse(.unavailable, "the cursor is of epoch \(subscription.epoch), which this node does not have")
        }
        // A number that the lineage skips is that of a real epoch which only the central bank had recorded.
        let namesake = context.map.lineage.epochs.first { $0.number == subscription.epoch.number }
        guard subscription.epoch.random == 0 || namesake ?? subscription.epoch == subscription.epoch else {
            return refuse(
                .wrongCluster,
                "the cursor is of epoch \(subscription.epoch), which is another history than that of this node: check "
                    + "the addresses, or subscribe from the start and compare your books")
        }
        let end = shard.ledger.nextOrdinal
        let loss = loss(before: subscription, in: shard.ledger, context.map)
        let next = loss?.nextOrdinal ?? subscription.next
        if next > end, next != Subscribe.now {
            // Another replica may have applied more. Only the leader knows the end for certain.
            guard isConfirmed else {
                let barrier = Queries.Want.barrier { [unowned self] in
                    subscribe(subscription, reply, $0, isConfirmed: true)
                }
                return queries.read(barrier, of: shard.shard, bytes: 0, reply, connection)
            }
            return refuse(
                .cursorAhead, "the next payment of shard \(subscription.shard) is \(end), not \(subscription.next)")
        }
        let account = connection.account
        guard connection.feeds.count < Limits.connectionSubscriptions,
            let audience = audiences.number(of: members, for: account),
            shard.feeds.count(of: audience, for: account) < Limits.listenerSubscriptions
        else {
            return refuse(
                .tooManySubscriptions,
                "a connection may have \(Limits.connectionSubscriptions) subscriptions, and a participant or "
                    + "certificate \(Limits.listenerSubscriptions) to a shard on one node")
        }
        let feed = Feed(reply, shard, account, audience: audience, filter: subscription.filter, next: min(next, end))
        feed.lostAfter = loss?.ledgerTime
        connection.feeds.append(feed)
        shard.feeds.add(feed)
        if feed.next == end { feed.state = .live } else { fallBehind(feed) }
        // The subscriber learns at once that it was accepted, and where the feed begins.
        send(feed, next: feed.next)
        beats.append((feed, now + Self.beat))
    }

    /// The point to which a cursor goes back; `nil` = the shard has everything before the cursor.
    private func loss(before subscription: Subscribe, in ledger: ShardLedger, _ map: ClusterMap) -> EpochStart? {
        let epoch = subscription.epoch.number
        guard epoch < ledger.epoch, subscription.next != Subscribe.now else { return nil }
        var shared = ledger.lastShared(with: epoch)
        for loss in map.losses
        where loss.shard == subscription.shard && loss.epoch > epoch && loss.certain <= shared.nextOrdinal {
            shared.nextOrdinal = loss.certain
            shared.ledgerTime = min(shared.ledgerTime, loss.certainAt)
        }
        return subscription.next > shared.nextOrdinal ? shared : nil
    }

    /// A connection has ended.
    func ended(_ connection: Connection) {
        for feed in connection.feeds { feed.shard.feeds.remove(feed) }
        connection.feeds = []
        connection.isSlow = false
    }

    /// The subscriber has moved this feed to another replica.
    func unsubscribe(_ request: UInt64, _ connection: Connection) {
        guard let position = connection.feeds.firstIndex(where: { $0.reply.request == request }) else { return }
        let feed: Feed = connection.feeds.remove(at: position)
        feed.shard.feeds.remove(feed)
    }

    /// Leaves a subscriber to another replica.
    func leave(_ feed: Feed, _ why: String) {
        feed.shard.feeds.remove(feed)
        links.connections[feed.reply.connection]?.feeds.removeAll { $0 === feed }
        replicas.refuse(feed.reply, shard: feed.shard.shard, .unavailable, message: why)
    }

    // MARK: Replicas that are cut off

    /// Whether this replica learns soon what is committed, so that it can notify subscribers.
    private func hearsCommits(_ shard: ClearingShard) -> Bool {
        let group = shard.group
        guard !group.lacksState, group.raft.halted == nil, group.stuckSince == nil else { return false }
        // So all frames of a feed have one epoch.
        guard shard.ledger.epoch == context.map.epoch else { return false }
        // A learner may be days behind.
        guard group.isLeader || group.raft.membership.isVoter(me) else { return false }
        func isRecent(_ time: MonotonicTime?) -> Bool { time.map { now - $0 < CatchUp.limit } ?? false }
        // A leader that is partitioned goes on for a while, and so do the followers on its side. The links show it
        // sooner.
        let quorum = Quorum.outcome(of: group.raft.membership) {
            $0.node == me.node || isRecent(links.peer($0.node)?.heardAt)
        }
        guard quorum == .won else { return false }
        if group.isLeader { return true }
        // On a full link the leader's node heartbeats are as late as its entries, so only the round trip shows the
        // delay. An ordinary election is shorter than the limit.
        let lag = group.raft.leader.flatMap { links.peer($0.node)?.quality.lag.current } ?? .zero
        return isRecent(group.raft.leaderHeardAt) && lag < CatchUp.limit
            && group.catchUp.keepsUp(applied: group.applied, now: now) && !links.clientReach.hasRetreated(now: now)
    }

    /// Runs at every heartbeat.
    func watch() {
        guard context.maySuspect else { return }
        for shard in replicas.groups.clearing where !shard.feeds.isEmpty && !hearsCommits(shard) {
            for feed in shard.feeds.all {
                leave(feed, "this replica does not keep up with a leader: try another one")
            }
        }
        // A follower with a stalled disk still applies entries, and its next heartbeat would keep a bank waiting here.
        // A leader keeps its feeds, so that one replica serves them even if all disks are slow.
        guard reading != nil || past?.isReadingOutcomes == true, now - readAt > Self.beat else { return }
        for shard in replicas.groups.clearing where !shard.group.isLeader {
            for feed in shard.feeds.all where feed.state == .behind || feed.state == .reading {
                leave(feed, "this replica's disk does not respond: try another one")
            }
        }
    }

    // MARK: Decisions

    /// An entry was applied. Called only for shards with subscribers.
    func decided(_ entry: RaftEntry, by shard: ClearingShard) {
        shard.feeds.keep(entry)
        let first = Ordinal(shard.ledger.nextOrdinal.rawValue - UInt64(shard.decisions.count))
        notify(.live, of: DecidedRecords(shard.decisions, of: entry, firstOrdinal: first), shard.feeds)
    }

    /// Gives each feed in this state the lines that concern it.
    func notify(_ state: Feed.State, of records: DecidedRecords, _ feeds: ShardFeeds) {
        feeds.forEachFeed(of: records, audiences) { feed, matches in
            var rest = matches[...]
            while feed.state == state, !feed.isFull {
                let wasEmpty = !feed.hasNotifications
                let next = feed.add(&rest, of: records)
                if state == .live, wasEmpty, feed.hasNotifications { changed.waiting.append(feed) }
                guard feed.isFull else { break }
                send(feed, next: next)
            }
        }
    }

    // MARK: Output

    /// Sends what the live feeds have collected. Runs at the end of every loop iteration.
    func sendNotifications() {
        guard !changed.isEmpty else { return }
        let feeds = changed.take()
        for feed in feeds where feed.state == .live && feed.hasNotifications {
            send(feed, next: feed.shard.ledger.nextOrdinal)
        }
        changed.reuse(feeds)
    }

    /// Sends the heartbeats of the feeds, and reads a part of a backlog.
    func tick() {
        let applied = Int(context.metrics.appliedRecords - appliedRecords)
        appliedRecords = context.metrics.appliedRecords
        extraRecords = hasBacklog ? min(extraRecords + 2 * applied, Limits.feedExtraRecords) : 0
        guard !beats.isEmpty || !slow.isEmpty else { return }
        while let (feed, due) = beats.first, due <= now {
            beats.removeFirst()
            guard feed.state != .ended else { continue }
            // A feed that is reading may have lines for a frame that is not complete.
            if feed.state != .reading {
                send(feed, next: feed.state == .live ? feed.shard.ledger.nextOrdinal : feed.next)
            }
            beats.append((feed, now + Self.beat))
        }
        wakeReaders()
        readPast()
    }

    /// Sends the lines of a feed. Everything below `next` is sent then. If the reader is too slow, the lines are
    /// dropped, and read from the log later.
    func send(_ feed: Feed, next: Ordinal) {
        guard let connection = links.connections[feed.reply.connection] else { return }
        guard hasRoom(connection) else { return feed.hasNotifications ? stall(feed, connection) : () }
        context.metrics.notifications += UInt64(feed.lineCount)
        if feed.isExpired { context.metrics.expiredFrames += 1 }
        feed.write(to: &connection.output, next: next)
        links.markDirty(connection)
    }

    func hasRoom(_ connection: Connection) -> Bool {
        connection.unsentBytes + connection.output.byteCount < context.configuration.feedWindowBytes
    }

    // MARK: Slow readers

    func stall(_ feed: Feed, _ connection: Connection) {
        RareEvent.subscriberStalled.happened()
        feed.drop()
        feed.state = .stalled
        note(connection)
    }

    private func note(_ connection: Connection) {
        guard !connection.isSlow else { return }
        connection.isSlow = true
        slow.append(connection)
    }

    /// The other side of a connection has not taken this many bytes of output yet.
    func unsent(_ bytes: Int, on connection: Connection) {
        connection.unsentBytes = bytes
        if bytes > 0 { note(connection) }
    }

    /// Lets feeds go on whose readers have taken enough.
    private func wakeReaders() {
        guard !slow.isEmpty else { return }
        for connection in slow where hasRoom(connection) {
            for feed in connection.feeds where feed.state == .stalled { fallBehind(feed) }
            if connection.unsentBytes == 0 { connection.isSlow = false }
        }
        slow.removeAll { !$0.isSlow }
    }
}

extension Authority {
    /// The participants that this holder may subscribe to; none = everybody. `nil` = it may not subscribe to this
    /// participant.
    fileprivate func audience(for participant: ParticipantID) -> [ParticipantID]? {
        if regulatorName != nil { return participant == .none ? [] : [participant] }
        if participant == .none { return participants.isEmpty ? nil : participants }
        return mayInstruct(participant) ? [participant] : nil
    }
}

extension Decision {
    /// The participants to notify of the record with this kind code. Only a record that has given its id an outcome
    /// that the ledger keeps is notified; `reserved` is one too. An outcome that is no longer known may concern all.
    @inline(__always)
    func recipients(ofKind kindCode: UInt8) -> FeedFilter {
        if statusCode == SubmitStatus.expired.rawValue { return .all }
        guard statusCode == SubmitStatus.decided.rawValue, let outcome, outcome.isKept else { return [] }
        return outcome.recipients(ofKind: kindCode)
    }
}

extension Outcome {
    /// Payer and payee book accepted payments. Rejections concern who instructed them, and the authorising bank. The
    /// debtor is notified of every reservation and its end, but of no `queryOrVoid`: anybody can send one with any
    /// debtor, and could flood its feed.
    @inline(__always)
    fileprivate func recipients(ofKind kindCode: UInt8) -> FeedFilter {
        switch self {
        case .accepted: .results
        case .reserved: [.authorisations, .reservations]
        case .noted where kindCode == InstructionKind.notice.rawValue: [.instructed, .notices]
        default:
            Act(rawValue: kindCode >> 5)?.isEnd == true ? [.instructed, .authorisations, .reservations] : .instructed
        }
    }
}

extension PaymentNotification {
    /// Whether a subscription of the creditor can get this line.
    var isShownToCreditor: Bool {
        let recipients = decision.outcome?.recipients(ofKind: payment.kindCode) ?? []
        return recipients.contains(.credits) || recipients.contains(.notices)
            || recipients.contains(.authorisations) && payment.authorisedBy == .creditor
    }
}
