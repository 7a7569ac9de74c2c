import SuanpanClearingModel
import SuanpanWire

/// Why an edit of the map is refused. The text says what to do.
package struct MapEditError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    init(_ text: String) { description = text }
}

/// What the planner will do, if all nodes stay as they are and every move succeeds.
package struct Preview: Sendable {
    /// The moves that are under way, then the others in their order.
    package private(set) var moves: [Move]
    /// The map after the last change.
    package private(set) var end: ClusterMap
    /// Why the plan would not finish; empty = it finishes.
    package private(set) var blockers: [String] = []

    package init(_ census: Census) {
        moves = census.moves.map(\.move)
        end = census.map
        var census = census
        // No shard needs to move more often than this. The bound holds also if the planner is wrong.
        for _ in 0..<end.topology.placements.count * Limits.maximumMembers * 2 + Limits.maximumNodes {
            census.finishMoves()
            guard let change = Planner(census).next() else { break }
            if case .move(let shard, let from, let to) = change {
                let bytes = census.leader(of: shard)?.replica.diskBytes ?? 0
                moves.append(Move(shard: shard, from: from, to: to, bytes: bytes))
            }
            census.map = census.map.applying(change)
        }
        end = census.map
        blockers = Planner(census).blockers
    }
}

extension Census {
    /// Makes the reports say what they will say when the members follow the map.
    fileprivate mutating func finishMoves() {
        let voters = map.topology.placements.map { placement in
            placement.nodes.map { report(of: $0)?.replica ?? ReplicaID(node: $0, incarnation: .first) }
        }
        let leaders = map.topology.placements.map { leader(of: $0.shard)?.replica }
        reports.removeAll { map.topology.node($0.replica.node) == nil }
        for position in reports.indices {
            var report = reports[position]
            // The node can use as much as before, whichever replicas it has.
            func free(_ before: UInt64, _ old: [ReplicaReport], _ bytes: KeyPath<ReplicaReport, UInt64>) -> UInt64 {
                let sum = { (replicas: [ReplicaReport]) in replicas.reduce(0) { $0 + Int128($1[keyPath: bytes]) } }
                return UInt64(clamping: Int128(before) + sum(old) - sum(report.replicas))
            }
            let old = report.replicas
            report.mapNumber = map.number
            report.replicas = map.shards(of: report.replica.node).map { shard in
                var replica = leaders[Int(shard.rawValue)] ?? ReplicaReport(shard: shard)
                replica.voters = voters[Int(shard.rawValue)]
                replica.others = []
                return replica
            }
            report.freeDiskBytes = free(report.freeDiskBytes, old, \.diskBytes)
            report.freeMemoryBytes = free(report.freeMemoryBytes, old, \.memoryBytes)
            reports[position] = report
        }
    }

    /// The next map with an operator's edit.
    ///
    /// - Throws: if the edit is wrong, or a decommission could not finish.
    package func checked(_ edit: MapEdit) throws(MapEditError) -> ClusterMap {
        let next = try map.applying(edit)
        if next.requiredVersion > map.requiredVersion { try checkPrograms(know: next.requiredVersion) }
        guard case .decommission(let nodes) = edit else { return next }
        var census = self
        census.map.wantsRebalance = false
        // The edit must not take away the place that an earlier decommission needs, either.
        let stuck = Preview(census).end.leaving
        census.map.leaving = next.leaving
        let preview = Preview(census)
        guard let kept = preview.end.leaving.first(where: { nodes.contains($0) || !stuck.contains($0) })
        else { return next }
        let reason = preview.blockers.first { $0.contains("node \(kept):") } ?? preview.blockers.first
        throw MapEditError(reason ?? "node \(kept) cannot give away its replicas")
    }

    /// The nodes of the map that do not report that they have it on their disks.
    package var nodesWithoutMap: [NodeID] {
        map.topology.nodes.map(\.id).filter { report(of: $0)?.mapNumber != map.number }
    }

    private func checkPrograms(know version: ClusterVersion) throws(MapEditError) {
        let reasons = map.topology.nodes.map(\.id).compactMap { node -> String? in
            guard let highest = report(of: node)?.highestVersion else {
                return "node \(node) does not report: start it, or decommission it"
            }
            if report(of: node)?.freeDiskBytes == 0 { return "the disk of node \(node) is full: make room" }
            guard highest < version else { return nil }
            return "node \(node) knows only version \(highest): restart it with the new program"
        }
        guard !reasons.isEmpty else { return }
        throw MapEditError("not all nodes are ready for version \(version): " + reasons.joined(separator: "; "))
    }

    /// The same as `checked`, and what follows from the edit.
    package func applying(_ edit: MapEdit) throws(MapEditError) -> (map: ClusterMap, preview: Preview) {
        var after = self
        after.map = try checked(edit)
        if case .add(let nodes, _) = edit {
            after.reports += nodes.map {
                NodeReport(replica: ReplicaID(node: $0.id, incarnation: .first), mapNumber: after.map.number)
            }
        }
        return (after.map, Preview(after))
    }
}

extension ClusterMap {
    fileprivate func applying(_ edit: MapEdit) throws(MapEditError) -> ClusterMap {
        var next = self
        next.number += 1
        next.edits += 1
        switch edit {
        case .add(let nodes, let rebalance):
            for node in nodes { try next.add(node) }
            if let conflict = next.topology.machineConflict { throw MapEditError("\(conflict): name another machine") }
            next.wantsRebalance = wantsRebalance || rebalance
        case .decommission(let nodes):
            for node in nodes { _ = try known(node) }
            next.leaving = topology.nodes.map(\.id).filter { leaving.contains($0) || nodes.contains($0) }
        case .keep(let nodes):
            if let node = nodes.first(where: { !leaving.contains($0) }) {
                throw MapEditError("node \(node) is not being decommissioned")
            }
            next.leaving.removeAll(where: nodes.contains)
        case .rebalance(let isWanted): next.wantsRebalance = isWanted
        case .deadAfter(let seconds):
            guard Self.deadAfterRange.contains(seconds) else {
                throw MapEditError("a node counts as dead after 1 second to 30 days, not after \(seconds) seconds")
            }
            next.deadAfterSeconds = seconds
        case .upgrade(let version): next.requiredVersion = max(requiredVersion, version)
        case .readdress(let nodes):
            next.topology.nodes.removeAll { old in nodes.contains { $0.id == old.id } }
            for node in nodes { try next.add(known(node.id).moved(to: node)) }
        }
        return next
    }

    private func known(_ id: NodeID) throws(MapEditError) -> TopologyNode {
        if let node = topology.node(id) { return node }
        let ids = topology.nodes.map(\.id.description).joined(separator: ", ")
        throw MapEditError("there is no node \(id): the nodes are \(ids)")
    }

    private mutating func add(_ node: TopologyNode) throws(MapEditError) {
        let texts = [node.address, node.city, node.dataCentre, node.machineName]
        guard node.id != .zero, node.port != 0, texts.allSatisfy({ (1...253).contains($0.utf8.count) }) else {
            throw MapEditError("a node needs an id, an address, a port, a city and a data centre")
        }
        if let same = topology.node(node.id) {
            throw MapEditError("node \(node.id) exists, at \(same.address):\(same.port): choose another id")
        }
        if let same = topology.nodes.first(where: { $0.address == node.address && $0.port == node.port }) {
            throw MapEditError("node \(same.id) has the address \(node.address):\(node.port): choose another one")
        }
        guard topology.nodes.count < Limits.maximumNodes else {
            throw MapEditError("a cluster has at most \(Limits.maximumNodes) nodes: decommission one first")
        }
        guard incarnation(of: node.id) > .zero || incarnations.count + Limits.maximumNodes < Limits.maximumNodeIDs
        else { throw MapEditError("the cluster has had too many node ids: use that of a decommissioned node") }
        topology.nodes = (topology.nodes + [node]).sorted { $0.id < $1.id }
    }
}
