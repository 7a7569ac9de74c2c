import SuanpanClearingModel

extension ClientCore {
    /// Why shards decide nothing at the moment, as texts for people. Looks at all routes, so call it once a second at
    /// most.
    package func blockers(now: MonotonicTime) -> [String] {
        var leaderless: [ShardID] = []
        var full: Set<NodeID> = []
        var crowded: Set<NodeID> = []
        for (number, placement) in topology.placements.enumerated() {
            let route = routes[number]
            if let disk = route.fullDisk, now - disk.at <= .seconds(1) {
                full.insert(nodes[disk.node].site.id)
            } else if route.leader == Route.unknown, route.waiting + route.inflight > 0 {
                let nodes = (0..<identityCount).compactMap { fullNode(of: number, identity: $0) }
                if nodes.isEmpty { leaderless.append(placement.shard) } else { crowded.formUnion(nodes) }
            }
        }
        var texts: [String] = []
        if !leaderless.isEmpty { texts.append("no leader for " + Self.names("shard", leaderless)) }
        if !full.isEmpty { texts.append("disk full on " + Self.names("node", full.sorted())) }
        if !crowded.isEmpty { texts.append("too many connections to " + Self.names("node", crowded.sorted())) }
        return texts
    }

    /// A node that may lead this route, and that refuses every connection of this identity because of its connection
    /// limits.
    func fullNode(of route: Int, identity: Int) -> NodeID? {
        let leader = routes[route].leader
        let found = (leader == Route.unknown ? routes[route].replicas : [leader]).first { node in
            let own = connections[bundles[bundleIndex(identity, node)]]
            return own.contains { $0.isTurnedAway } && !own.contains { $0.phase == .ready }
        }
        return found.map { nodes[$0].site.id }
    }

    /// Names up to four, and counts more, so that the text stays short.
    private static func names(_ kind: String, _ ids: [some Identifier]) -> String {
        switch ids.count {
        case 1: "\(kind) \(ids[0])"
        case 2...4: "\(kind)s " + ids.map { "\($0)" }.joined(separator: ", ")
        default: "\(ids.count) \(kind)s"
        }
    }
}
