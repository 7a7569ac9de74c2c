import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Decides where replicas and leaders belong, and keeps the cluster map. It is the highest of the five owners.
///
/// A node uses a map only when its file is durable, so a restart never goes back.
///
/// ```
///   the directory applies it ──┬──▶ offer ──▶ the file `map` ──▶ peers and replicas follow it
///   a peer sends it ───────────┘
/// ```
final class Placement: NodePart {
    let context: NodeContext
    let links: Links
    let replicas: Replicas
    let payments: Payments
    let stateTransfer: StateTransfer

    /// Reads and writes the file of the map. After a failure, the next write waits until `retryAt`.
    let files = SmallFiles()
    private var retryAt = MonotonicTime(0)
    /// When the leaders next compare their members with the map.
    var movesDue = MonotonicTime(0)
    var proposal: MapProposal?
    var leadersBalancedAt = MonotonicTime(0)
    /// When this node has last returned a shard to its preferred leader.
    var returnedShardAt = MonotonicTime(0)
    /// The wanted replicas that stay asleep, because their logs start at an entry that their shard has lost.
    var barred: Set<ShardID> = []
    /// The replicas that this process has rebuilt, because a quorum had another state.
    var rebuilt: Set<ShardID> = []
    /// The memory that the process may still take, for the planner.
    var freeMemoryBytes: UInt64?

    init(
        _ context: NodeContext, _ links: Links, _ replicas: Replicas, _ payments: Payments,
        _ stateTransfer: StateTransfer
    ) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.payments = payments
        self.stateTransfer = stateTransfer
    }

    /// Takes a map if it is newer than all that this node has.
    ///
    /// - Parameter map: a map that the directory has committed.
    func offer(_ map: ClusterMap) {
        if map.number > context.newestMap.number, isAdmitted(by: map) {
            if let error = map.versionError { return context.fail(configuration: true, "\(error)") }
            context.newestMap = map
        }
        saveMap()
    }

    /// Writes the files `map` and `epoch` again if one of them is damaged or missing.
    func scrubMap() {
        guard files.isIdle else { return }
        let file = MapFile(context.map)
        readIntact(.map) { [unowned self] map in
            readIntact(.epoch) { [unowned self] epoch in
                if map?.encoded == file.encoded, epoch?.map.lineage == file.map.lineage { return }
                files.store(file, beginsEpoch: true) { [unowned self] error in
                    if let error { context.emit(.mapNotWritten, ["error": "\(error)"]) }
                }
            }
        }
    }

    /// `then` gets `nil` unless both halves of the file are intact.
    private func readIntact(_ name: FileName, then: @escaping (MapFile?) -> Void) {
        files.perform(.close(name)) { _ in }
        files.perform(.read(name, offset: 0, count: MapFile.maximumBytes)) { result in
            guard case .bytes(let found) = result, let file = withExtendedLifetime(found, { MapFile(found.bytes) }),
                found == Slab(file.encoded)
            else { return then(nil) }
            then(file)
        }
    }

    /// Writes the newest map, and then uses it. Also call it regularly, because a write may have failed.
    func saveMap() {
        guard context.newestMap.number > context.map.number, files.isIdle, now >= retryAt else { return }
        let map = context.newestMap
        if map.requiredVersion > context.map.requiredVersion {
            // The file `map` may be lost, so `identity` must keep old programs out.
            guard replicas.log.require(map.requiredVersion, &context.effects.disk) else { return }
        }
        let beginsEpoch = map.epoch > context.map.epoch
        files.store(MapFile(map), beginsEpoch: beginsEpoch) { [unowned self] in
            if let error = $0 {
                retryAt = now + .seconds(1)
                return context.emit(.mapNotWritten, ["map": "\(map.number)", "error": "\(error)"])
            }
            context.map = map
            replicas.log.activeVersion = map.activeVersion
            if beginsEpoch { enterEpoch() }
            followMap()
            saveMap()
        }
    }

    /// Whether a decommission has taken this node out of the map.
    var isDropped: Bool { context.map.topology.node(me.node) == nil }

    /// Makes peers and replicas follow a new map.
    func followMap() {
        context.emit(.mapChanged, ["map": "\(context.map.number)", "nodes": "\(context.map.topology.nodes.count)"])
        if isDropped { context.emit(.nodeDropped) }
        let nodes = isDropped ? [] : context.map.topology.nodes.map(\.id).filter { $0 != me.node }
        // The leader is the first to have a map. Others send it only to peers that report an older one.
        let isFirst = replicas.directory?.group.isLeader == true
        for peer in links.peers {
            if isFirst || !nodes.contains(peer.node) { links.tellMap(to: peer) }
            guard !nodes.contains(peer.node), let connection = peer.connection else { continue }
            disconnect(connection)
        }
        links.peers = nodes.map { links.peer($0) ?? Peer(node: $0, now: now) }
        for group in replicas.groups.all {
            group.follow(context.map.wanted(group.shard))
            replicas.haltIfForked(group)
        }
        hurryMoves()
    }

    func isOfThisCluster(_ map: ClusterMap) -> Bool {
        map.topology.cluster == context.configuration.topology.cluster && TopologyDigest(map) == links.topologyDigest
    }

    func receive(_ map: ClusterMap, on connection: Connection) {
        guard isOfThisCluster(map) else {
            return links.refuseAndClose(connection, .wrongCluster, "a map of another cluster")
        }
        offer(map)
    }

    /// Closes a connection gracefully. The other owners forget it at once, and not only when its socket has closed.
    func disconnect(_ connection: Connection) {
        links.dismiss(connection)
        connection.saidGoodbye = true
        payments.subscriptions.ended(connection)
        stateTransfer.connectionEnded(connection.id, "connection lost")
        replicas.connectionEnded(connection)
    }
}
