import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanWire

/// A connection with a subscription, and everything that it has heard.
final class Listener {
    static let request: UInt64 = 5

    let scenario: Scenario
    let client: TestClient
    let node: NodeID
    private let epoch: EpochID

    /// - Parameter node: by default the first one.
    init(
        _ scenario: Scenario, _ roles: [CertificateHolder], to participant: ParticipantID = .none,
        filter: FeedFilter = .all, from next: Ordinal, at node: NodeID? = nil, cluster: ClusterID? = nil,
        shard: ShardID = ShardID(1), epoch: Epoch = .zero, random: UInt64 = 0
    ) {
        self.scenario = scenario
        self.epoch = EpochID(epoch, random: random)
        self.node = node ?? scenario.cluster.machines[0].node
        client = TestClient(roles)
        scenario.cluster.connect(client, to: self.node)
        subscribe(to: participant, filter: filter, from: next, cluster: cluster, shard: shard, request: Self.request)
    }

    func subscribe(
        to participant: ParticipantID, filter: FeedFilter = .all, from next: Ordinal = Subscribe.now,
        cluster: ClusterID? = nil, shard: ShardID = ShardID(1), request: UInt64
    ) {
        var writer = WireWriter()
        Subscribe(
            shard: shard, filter: filter, participant: participant,
            cluster: cluster ?? scenario.cluster.topology.cluster, next: next, epoch: epoch
        ).encode(request: request, into: &writer)
        scenario.cluster.send(writer.bytes, from: client)
        scenario.cluster.settle()
    }

    func unsubscribe(request: UInt64 = request) {
        var writer = WireWriter()
        writer.frame(.unsubscribe, request: request) { _ in }
        scenario.cluster.send(writer.bytes, from: client)
        scenario.cluster.settle()
    }

    func close() {
        guard let (node, id) = client.connection else { return }
        scenario.cluster.machine(node).engine?.closed(id, now: scenario.cluster.now)
    }

    var refusal: Refusal? { client.refusals[Self.request] }
    var frames: Int { feed.count }
    var lines: [PaymentNotification] { feed.flatMap(\.lines) }
    var missesSome: Bool { feed.contains(where: \.isExpired) }
    var losses: [WallTime] { feed.compactMap(\.lostAfter) }
    var cursor: (next: Ordinal, epoch: Epoch)? { feed.last.map { ($0.next, $0.epoch) } }

    private var feed:
        [(lines: [PaymentNotification], isExpired: Bool, lostAfter: WallTime?, next: Ordinal, epoch: Epoch)]
    {
        client.frames.filter { $0.0.type == .feed }.compactMap { _, body in
            body.withUnsafeBytes { bytes in
                (try? FeedFrame.decode(bytes)).map { ($0.lines, $0.isExpired, $0.lostAfter, $0.next, $0.epoch) }
            }
        }
    }
}
