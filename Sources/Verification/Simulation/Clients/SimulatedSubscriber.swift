import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// The subscription of a simulated subscriber or bank, with its cursor.
struct SimulatedListener {
    /// `none` = all participants of its certificate; for a regulator, everybody.
    let participant: ParticipantID
    let filter: FeedFilter
    let authority: Authority
    /// What its program has booked. It saves all of this together.
    struct Books {
        var cursor: FeedCursor
        /// For each shard, the position of the newest line in `received`.
        fileprivate var newest: [Int?]
        /// Whether a frame has said that lines may be missing.
        fileprivate var hasGaps = false
    }

    fileprivate var books: Books
    /// The books that its program has saved, each before an exit.
    private var written: [Books]
    /// For a bank: the books before its oldest pending request.
    fileprivate var beforePending: Books?
    /// Every line ever received, with the position of the line that was booked before it.
    private var received: [(line: PaymentNotification, previous: Int?)] = []
    fileprivate var random: SeededRandom
    /// Whether nodes on old images have refused its cursor. It subscribes again after the recovery.
    fileprivate(set) var isAheadOfLog = false

    init(
        _ role: SimulatedClient.Role, _ parameters: WorldParameters, _ topology: ClusterTopology, seed: UInt64
    ) {
        random = SeededRandom(seed: seed ^ 0x5B5C)
        if role == .bank {
            participant = .none
            filter = [.authorisations, .reservations]
            let isForAll = random.oneIn(2) || parameters.hasPromptBanks
            authority = isForAll ? parameters.everybody : parameters.half(random.below(2))
        } else {
            // The first participants have the most payments.
            participant = random.oneIn(2) ? .none : ParticipantID(UInt32(1 + random.below(4)))
            filter = random.oneIn(3) ? .all : .results
            authority = random.oneIn(3) ? Authority(roles: [.regulator("office")]) : parameters.everybody
        }
        books = Books(cursor: FeedCursor(topology, from: .zero), newest: topology.placements.map { _ in nil })
        written = [books]
        if role == .bank { beforePending = books }
    }

    var cursor: FeedCursor { books.cursor }

    /// The notifications that the subscriber asks for, as the checker needs to know them.
    var interest: FeedInterest {
        FeedInterest(filter: filter, participants: participant == .none ? authority.participants : [participant])
    }

    /// Restarts the subscriber's program with books that it had saved earlier.
    fileprivate mutating func goBack() {
        written.append(books)
        books = beforePending ?? random.pick(written)
    }

    /// Takes back what is lost, and books what is new.
    fileprivate mutating func book(_ part: NotificationBatch) {
        let shard = part.shard.position
        while let last = books.newest[shard], let time = part.lostAfter, received[last].line.decision.ledgerTime > time
        {
            books.newest[shard] = received[last].previous
            RareEvent.notificationsTakenBack.happened()
        }
        for line in part.lines {
            received.append((line, books.newest[shard]))
            books.newest[shard] = received.count - 1
        }
        books.hasGaps = books.hasGaps || part.isExpired
        books.cursor.pass(part)
    }

    fileprivate func lines(of shard: ShardID) -> [PaymentNotification] {
        guard let newest = books.newest[shard.position] else { return [] }
        return sequence(first: newest) { received[$0].previous }.map { received[$0].line }.reversed()
    }
}

extension WorldParameters {
    /// A certificate that names all participants.
    var everybody: Authority {
        let direct = (1...UInt32(participants)).map { ParticipantID($0) }
        return Authority(roles: (direct + [indirect]).map { .participant($0) })
    }

    /// A certificate that names the participants with even or with odd numbers.
    func half(_ remainder: UInt64) -> Authority {
        let named = everybody.participants.filter { UInt64($0.rawValue) % 2 == remainder }
        return Authority(roles: named.map { .participant($0) })
    }
}

/// Clients that subscribe to payments. They often change their replicas, and sometimes replay the feed.
extension SimulatedClient {
    func subscribe(in world: World) {
        guard let listener else { return }
        core.subscribe(
            to: listener.participant, filter: listener.filter, from: listener.cursor, token: 1, now: monotonic(world),
            &out)
    }

    /// In each tick, the client may lose a connection, so that another replica has to serve it. Or its program ends.
    func wander(in world: World) {
        guard !world.isHealing else { return }
        let open = wires.indices.filter { wires[$0] != nil }
        if !open.isEmpty, listener!.random.oneIn(300) {
            let index = listener!.random.pick(open)
            close(index, in: world)
            core.connectionDown(SuanpanClientCore.ConnectionID(UInt32(index)), now: monotonic(world), &out)
        }
        if listener!.random.oneIn(1_500) { restartListener(in: world) }
    }

    func restartListener(in world: World) {
        listener!.isAheadOfLog = false
        restart(in: world)
        bank?.restart()
        listener!.goBack()
        subscribe(in: world)
    }

    func received(_ feedEvent: FeedEvent, in world: World) {
        switch feedEvent {
        case .refused(let refusal)
        where refusal.code == .cursorAhead && world.checker.replyEpoch < world.checker.oldImagesWait.nextEpoch:
            listener!.isAheadOfLog = true
        case .refused(let refusal):
            world.fail("SubscriberIsWelcome", "no node refuses a correct subscriber permanently", refusal.message)
        case .received(let part):
            let shard = part.shard
            let before = listener!.books
            let interest = listener!.interest
            if bank?.isIdle == true { listener!.beforePending = before }
            bank?.received(part, as: authority, at: world.now)
            listener!.book(part)
            if part.epoch == before.cursor.epoch(of: shard), part.lostAfter == nil {
                world.checker.observed(
                    part.lines, of: shard, to: interest, from: before.cursor[shard], next: part.next,
                    isExpired: part.isExpired)
            } else {
                world.checker.resubscribed(
                    after: part, with: listener!.lines(of: shard), interest, hasGaps: listener!.books.hasGaps)
            }
        }
    }

    /// The shards of which this subscriber or bank has not received every event; empty for other clients.
    func unheard(in world: World) -> [String] {
        guard let listener else { return [] }
        return world.topology.placements.filter { !$0.shard.isDirectory }.compactMap { placement in
            let shard = placement.shard
            let received = listener.cursor[shard]
            let end = world.checker.replay.nextOrdinal(of: shard)
            return received < end || listener.cursor.epoch(of: shard) < world.map.epoch
                ? "client \(number) has received \(received) of \(end) payments in shard \(shard)" : nil
        }
    }
}
