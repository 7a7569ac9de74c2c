import SuanpanClearingModel
import SuanpanWire

/// When the client next requests the cluster map, and from whom.
struct MapWatch {
    /// No payment and no subscription has this request id.
    static let request = UInt64.max
    /// The delay of a map request that is not urgent. It keeps all clients from asking at once after a failover.
    static let leisure = MonotonicTime.Span.seconds(1)

    var dueAt: MonotonicTime
    var askedAt: MonotonicTime?
    var heardAt: MonotonicTime?
    /// Requests in a row that brought no newer map. Each one doubles the pause before the next.
    var tries = 0
    /// The node to ask next, as a position in `ClientCore.nodes`.
    var source = 0
}

/// Follows the cluster map. A debtor's shard never changes, so an old map only costs time.
///
/// The client requests the map at once if a node has a newer one or names an unexpected leader, or if no replica of a
/// shard replies. It does so soon after any other failover, and otherwise every `ClientConfiguration.mapInterval`.
extension ClientCore {
    /// The map may be out of date.
    ///
    /// - Parameter source: a node that probably has a newer one.
    mutating func doubtMap(
        _ now: MonotonicTime, after delay: MonotonicTime.Span = .zero, source: Int? = nil
    ) {
        let pause = MonotonicTime.Span.milliseconds(min(20 << UInt64(min(watch.tries, 6)), 1_000))
        watch.dueAt = min(watch.dueAt, max(now + delay, watch.askedAt.map { $0 + pause } ?? now))
        if let source { watch.source = source }
    }

    /// Sends the request to the next node that has a usable connection. If none has, opens one.
    mutating func requestMap(_ now: MonotonicTime, _ out: inout ClientOutput) {
        let order = nodes.indices.map { (watch.source + $0) % nodes.count }.filter { !nodes[$0].isAbsent }
        for node in order where !nodes[node].isNewcomer {
            let usable = connections.firstIndex { $0.node == node && $0.phase == .ready && !$0.isSuspect }
            guard let usable else { continue }
            ClusterRequest().encode(request: MapWatch.request, into: &outputs[usable])
            markDirty(usable)
            let isRepeated = watch.askedAt.map { now - $0 < .seconds(2) } ?? false
            watch.tries = isRepeated ? watch.tries + 1 : 0
            // Without a reply, the next node is asked.
            watch.askedAt = now
            watch.dueAt = now + configuration.resendAfter
            watch.source = node + 1
            return
        }
        want(bundles[bundleIndex(0, order[0])].lowerBound, now, &out)
        watch.dueAt = now + configuration.backoffMaximum
        watch.source = order[0] + 1
    }

    mutating func receiveMap(
        _ body: UnsafeRawBufferPointer, on connection: Int, _ now: MonotonicTime, _ out: inout ClientOutput
    ) {
        guard let reply = try? ClusterReply.decode(body), reply.topology.cluster == topology.cluster,
            reply.topology.shardCount == topology.shardCount
        else { return fail(connection) }
        watch.heardAt = now
        watch.dueAt = now + configuration.mapInterval
        if reply.map.number > mapNumber { adopt(reply.map) }
        // Until a move is finished, a node may lead that the map no longer wants. Probes do not go there.
        for group in reply.groups {
            let route = Int(group.shard.rawValue)
            guard routes[route].leader == Route.unknown, let leader = group.leader.flatMap(position(of:)),
                !routes[route].replicas.contains(leader), !nodes[leader].isSuspect
            else { continue }
            setLeader(route, leader, now, &out)
        }
    }

    /// The next tick closes the connections to dropped nodes.
    private mutating func adopt(_ map: ClusterMap) {
        topology.nodes = map.topology.nodes.map { topology.node($0.id) ?? $0 }
        topology.placements = map.topology.placements
        mapNumber = map.number
        watch.tries = 0
        for (site, mapped) in zip(topology.nodes, map.topology.nodes) {
            let node = place(site.id)
            nodes[node].site = site
            nodes[node].mapped = mapped
        }
        for node in nodes.indices {
            nodes[node].isAbsent = topology.node(nodes[node].site.id) == nil
            guard nodes[node].isAbsent else { continue }
            nodes[node].mismatch = nil
            forgetLeader(node)
        }
        for (route, placement) in topology.placements.enumerated() {
            routes[route].replicas = placement.nodes.map { place($0) }
        }
    }

    /// The position of a node of the map in `nodes`.
    func position(of id: NodeID) -> Int? { nodes.firstIndex { $0.site.id == id && !$0.isAbsent } }

    /// The position of a node in `nodes`. A new one gets its route and its connections, and is absent until a map has
    /// it.
    ///
    /// - Parameter width: the connections of each identity; `nil` = as many as most nodes have.
    mutating func place(_ id: NodeID, width: Int? = nil) -> Int {
        if let known = nodes.firstIndex(where: { $0.site.id == id }) { return known }
        let node = nodes.count
        let width = width ?? bundles[bundles.count - 1].count
        let site = TopologyNode(id: id, city: "", dataCentre: "", address: "", port: 0, adminPort: 0)
        nodes.append(NodeSigns(site: site))
        routes.append(Route(replicas: [node], isFixed: true))
        openBatch.append(Pending.none)
        for identity in 0..<identityCount {
            lanes.append(Lane())
            bundles.append(connections.count..<connections.count + width)
            connections += repeatElement(Connection(identity: identity, node: node), count: width)
            outputs += repeatElement(WireWriter(), count: width)
            decoders += repeatElement(FrameDecoder(), count: width)
        }
        return node
    }

    /// Why the node of a fixed route gets no requests; `nil` = it may, or the client has no recent map.
    func absence(of route: Int, _ now: MonotonicTime) -> Refusal? {
        let node = nodes[routes[route].replicas[0]]
        guard routes[route].isFixed, node.isAbsent, let heardAt = watch.heardAt,
            now - heardAt <= configuration.resendAfter
        else { return nil }
        return Refusal(.wrongShard, message: "the cluster has no node \(node.site.id)")
    }
}
