import SuanpanClearingModel
import SuanpanGrowth
import SuanpanLedger
import SuanpanWire

/// Changes the map while this node leads the directory: for the planner, for operators, and for nodes on empty disks.
///
/// A ready leader has applied every earlier map, and proposes one map at a time. So each map builds on the one before.
final class MapPlanning {
    private static let leaderInterval = MonotonicTime.Span.seconds(60)

    /// The newcomer that gets its incarnation when the proposed map is applied.
    private var admitted: (connection: ConnectionID, replica: ReplicaID)?
    private var isProposing = false
    private var leadersBalancedAt = MonotonicTime(0)

    private func mayPropose(in engine: Engine) -> Bool {
        guard let group = engine.directory?.group, group.isReady, !isProposing else { return false }
        return engine.phase == .running && !engine.isDiskFull && group.mayPropose(in: engine)
            && engine.peers.allSatisfy { $0.report?.mapNumber ?? 0 <= engine.maps.newest.number }
    }

    private func propose(_ map: ClusterMap, reply: ReplyAddress = .nobody, in engine: Engine) -> Bool {
        var builder = EntryBuilder()
        isProposing = builder.add(map) && engine.directory?.log(&builder, reply: reply, in: engine) == true
        return isProposing
    }

    /// This leader's own map is applied.
    func applied(_ map: ClusterMap, in engine: Engine) {
        defer { lostLeadership() }
        guard let admitted, let connection = engine.connections[admitted.connection] else { return }
        engine.emit(.nodeAdmitted, ["replica": "\(admitted.replica)"])
        engine.send(Admission(replica: admitted.replica, map: map), on: connection)
    }

    func lostLeadership() { (admitted, isProposing) = (nil, false) }

    /// Makes the planner's next change.
    func plan(in engine: Engine) {
        guard mayPropose(in: engine), let since = engine.directory?.group.leaderSince else { return }
        let balancesLeaders = engine.now - max(since, leadersBalancedAt) >= Self.leaderInterval
        var map = engine.maps.newest
        if case let forks = engine.forks, forks != map.forks {
            (map.number, map.forks) = (map.number + 1, forks)
            if propose(map, in: engine) { engine.emit(.mapPlanned, ["change": "record a fork"]) }
            return
        }
        guard balancesLeaders || map.wantsRebalance || !map.leaving.isEmpty || !engine.deadNodes.isEmpty else { return }
        if balancesLeaders { leadersBalancedAt = engine.now }
        guard let change = Planner(engine.census).next(balancesLeaders: balancesLeaders),
            propose(map.applying(change), in: engine)
        else { return }
        if case .move = change { RareEvent.replicaMoved.happened() }
        engine.emit(.mapPlanned, ["change": "\(change)"])
    }

    func edit(_ request: MapEditRequest, _ reply: ReplyAddress, _ connection: Connection, in engine: Engine) {
        guard let group = engine.directory?.group, group.isReady else {
            return engine.refuse(reply, shard: .directory, .notLeader)
        }
        if engine.refusesForDate(reply, group) { return }
        guard mayPropose(in: engine) else {
            return engine.refuse(reply, shard: .directory, engine.isDiskFull ? .diskFull : .overloaded)
        }
        let census = engine.census
        func respond(_ result: MapEditReply.Result, _ message: String) {
            engine.send(MapEditReply(result, number: census.map.number, message: message), to: reply)
        }
        guard request.edits == census.map.edits else {
            return respond(.conflict, "another operator has changed the map meanwhile: look at it, and try again")
        }
        do throws(MapEditError) {
            let map = try census.checked(request.edit)
            guard map.fitsEntry else { return respond(.refused, "the map would be too large: use shorter names") }
            guard propose(map, reply: reply, in: engine) else {
                return engine.refuse(reply, shard: .directory, .notLeader)
            }
            engine.emit(.operation, ["operator": connection.authority.summary, "command": "\(request.edit)"])
        } catch {
            respond(.refused, "\(error)")
        }
    }

    /// This node has dialled a node that lacks an incarnation or a map.
    ///
    /// An empty disk gets no incarnation while one of its shards has no leader. Its old disk may only be unmounted, and
    /// the shard may need it.
    func meet(_ node: NodeID, as replica: ReplicaID?, on connection: Connection, in engine: Engine) {
        if let replica {
            // Without its map, nobody knows the disk's epoch. But a recovery raises the incarnation of a lost disk.
            guard engine.map.epoch == .zero || replica.incarnation >= engine.map.incarnation(of: node) else {
                return engine.dismiss(connection)
            }
            return engine.send(Admission(replica: replica, map: engine.map), on: connection)
        }
        guard mayPropose(in: engine) else { return engine.dismiss(connection) }
        let census = engine.census
        var map = census.map
        guard map.topology.node(node) != nil, map.shards(of: node).allSatisfy({ census.leader(of: $0) != nil }) else {
            return engine.dismiss(connection)
        }
        // After a loss of the directory, a shard may have a voter that the map does not know.
        let used = census.reports.flatMap(\.replicas).flatMap(\.voters).filter { $0.node == node }
        let last = used.map(\.incarnation).reduce(map.incarnation(of: node), max)
        let replica = ReplicaID(node: node, incarnation: last.next)
        map.number += 1
        map.give(replica)
        if propose(map, in: engine) { admitted = (connection.id, replica) } else { engine.dismiss(connection) }
    }
}

extension Engine {
    fileprivate func send(_ admission: Admission, on connection: Connection) {
        connection.output.write { $0.frame(.admission, request: 0) { admission.encode(into: &$0) } }
        dismiss(connection)
    }
}
