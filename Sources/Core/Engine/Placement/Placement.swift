import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Keeps the newest cluster map. A node uses a map only when its file is durable, so a restart never goes back.
///
/// ```
///   the directory applies it ──┬──▶ offer ──▶ the file `map` ──▶ peers and replicas follow it
///   a peer sends it ───────────┘
/// ```
final class MapKeeper {
    let files = SmallFiles()
    private(set) var current: ClusterMap
    /// `current`, or a newer one that waits for the disk.
    private(set) var newest: ClusterMap
    private var retryAt = MonotonicTime(0)

    init(_ map: ClusterMap) { (current, newest) = (map, map) }

    /// - Parameter map: a committed one.
    func offer(_ map: ClusterMap, in engine: Engine) {
        if map.number > newest.number, engine.isAdmitted(by: map) { newest = map }
        save(in: engine)
    }

    /// Writes the file again if it is damaged or missing.
    func scrub(in engine: Engine) {
        guard files.isIdle else { return }
        let bytes = MapFile(current).encoded
        files.perform(.close(.map)) { _ in }
        files.perform(.read(.map, offset: 0, count: bytes.count)) { [unowned self, unowned engine] result in
            if case .bytes(let found) = result, found == Slab(bytes) { return }
            files.replace(.map, through: .mapTemporary, with: bytes) { [unowned engine] error in
                if let error { engine.emit(.mapNotWritten, ["error": "\(error)"]) }
            }
        }
    }

    /// Also call it regularly, because a write may have failed.
    func save(in engine: Engine) {
        guard newest.number > current.number, files.isIdle, engine.now >= retryAt else { return }
        let map = newest
        files.replace(.map, through: .mapTemporary, with: MapFile(map).encoded) { [unowned self, unowned engine] in
            if let error = $0 {
                retryAt = engine.now + .seconds(1)
                return engine.emit(.mapNotWritten, ["map": "\(map.number)", "error": "\(error)"])
            }
            let beginsEpoch = map.epoch > current.epoch
            current = map
            if beginsEpoch { engine.enterEpoch() }
            engine.followMap()
            save(in: engine)
        }
    }
}

extension Engine {
    /// The map that this node uses.
    package var map: ClusterMap { maps.current }

    /// Whether a decommission has taken this node out of the map.
    package var isDropped: Bool { map.topology.node(me.node) == nil }

    /// Whether the map wants a replica of a shard on this node.
    func wants(_ shard: ShardID) -> Bool { map.wanted(shard).contains(me.node) }

    /// Makes peers and replicas follow a new map.
    func followMap() {
        emit(.mapChanged, ["map": "\(map.number)", "nodes": "\(map.topology.nodes.count)"])
        if isDropped { emit(.nodeDropped) }
        let nodes = isDropped ? [] : map.topology.nodes.map(\.id).filter { $0 != me.node }
        // The leader is the first to have a map. Others send it only to peers that report an older one.
        let isFirst = directory?.group.isLeader == true
        for peer in peers {
            if isFirst || !nodes.contains(peer.node) { tellMap(to: peer) }
            guard !nodes.contains(peer.node), let connection = peer.connection else { continue }
            dismiss(connection)
            connection.saidGoodbye = true
            peerClosed(peer.node, connection)
        }
        peers = nodes.map { peer($0) ?? Peer(node: $0, now: now) }
        for group in groups.all {
            group.follow(map.wanted(group.shard))
            haltIfForked(group)
        }
        moves.hurry()
    }

    /// Sends the map to a peer that has an older one, once for each connection.
    func tellMap(to peer: Peer) {
        guard peer.mapNumber < map.number, let connection = peer.connection else { return }
        peer.mapNumber = map.number
        sendMap(on: connection)
    }

    func sendMap(on connection: Connection) {
        connection.output.write { $0.frame(.clusterMap, request: 0) { map.encode(into: &$0) } }
        markDirty(connection)
    }

    func isOfThisCluster(_ map: ClusterMap) -> Bool {
        map.topology.cluster == configuration.topology.cluster && TopologyDigest(map) == topologyDigest
    }

    func receive(_ map: ClusterMap, on connection: Connection) {
        guard isOfThisCluster(map) else {
            return refuseAndClose(connection, .wrongCluster, "a map of another cluster")
        }
        maps.offer(map, in: self)
    }

    /// Closes a connection gracefully, and ignores what still arrives on it.
    func dismiss(_ connection: Connection) {
        guard !connection.isClosing else { return }
        connection.isClosing = true
        sayGoodbye(to: connection)
    }
}
