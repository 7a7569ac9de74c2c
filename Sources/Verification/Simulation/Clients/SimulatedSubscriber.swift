import ClearingModel
import Client
import Wire

/// The subscription of a simulated subscriber or bank, with its cursor.
struct SimulatedListener {
    /// `none` = all participants of its certificate; for a regulator, everybody.
    let participant: ParticipantID
    let filter: FeedFilter
    let authority: Authority
    var cursor: FeedCursor
    /// The cursors that its program has saved, each before an exit.
    private var written: [FeedCursor]
    fileprivate var random: SeededRandom

    init(
        _ role: SimulatedClient.Role, _ parameters: WorldParameters, _ topology: ClusterTopology, seed: UInt64
    ) {
        random = SeededRandom(seed: seed ^ 0x5B5C)
        if role == .bank {
            participant = .none
            filter = [.authorisations, .reservations]
            authority = random.oneIn(2) ? parameters.everybody : parameters.half(random.below(2))
        } else {
            // The first participants have the most payments.
            participant = random.oneIn(2) ? .none : ParticipantID(UInt32(1 + random.below(4)))
            filter = random.oneIn(3) ? .all : .results
            authority = random.oneIn(3) ? Authority(roles: [.regulator("office")]) : parameters.everybody
        }
        cursor = FeedCursor(topology, from: .zero)
        written = [cursor]
    }

    /// For the checker.
    var interest: FeedInterest {
        FeedInterest(filter: filter, participants: participant == .none ? authority.participants : [participant])
    }

    /// Its program has ended, and starts again: at `place`, or with a cursor that it had saved.
    fileprivate mutating func goBack(to place: FeedCursor?) {
        written.append(cursor)
        cursor = place ?? random.pick(written)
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
            core.connectionDown(Client.ConnectionID(UInt32(index)), now: monotonic(world), &out)
        }
        guard listener!.random.oneIn(1_500) else { return }
        restart(in: world)
        listener!.goBack(to: bank?.restart())
        subscribe(in: world)
    }

    func received(_ feedEvent: FeedEvent, in world: World) {
        guard let listener else { return }
        switch feedEvent {
        case .refused(let refusal):
            world.fail("SubscriberIsWelcome", "no node refuses a correct subscriber for good", refusal.message)
        case .received(let part):
            world.checker.observed(
                part.lines, of: part.shard, to: listener.interest, from: listener.cursor[part.shard], next: part.next,
                isExpired: part.isExpired)
            bank?.received(part, from: listener.cursor, as: authority, at: world.now)
            self.listener!.cursor.pass(part)
        }
    }

    /// The shards of which this subscriber or bank has not received every event; empty for other clients.
    func unheard(in world: World) -> [String] {
        guard let listener else { return [] }
        return world.topology.placements.filter { !$0.shard.isDirectory }.compactMap { placement in
            let shard = placement.shard
            let (received, end) = (listener.cursor[shard], world.checker.replay.nextOrdinal(of: shard))
            return received < end
                ? "client \(number) has received \(received) of \(end) payments in shard \(shard)" : nil
        }
    }
}
