import SuanpanClearingModel
import SuanpanGrowth
import SuanpanLedger
import SuanpanWire

/// A map that the directory's leader has proposed, and that is not applied yet.
struct MapProposal {
    /// The newcomer that gets its incarnation with this map.
    var admitted: (connection: ConnectionID, replica: ReplicaID)?
}

/// Changes the map while this node leads the directory: for the planner, for operators, and for nodes on empty disks.
///
/// A ready leader has applied every earlier map, and proposes one map at a time. So each map builds on the one before.
extension Placement {
    private static let leaderInterval = MonotonicTime.Span.seconds(60)

    private func mayPropose() -> Bool {
        guard let group = replicas.directory?.group, group.isReady, proposal == nil else { return false }
        return phase == .running && !replicas.isDiskFull && group.mayPropose(in: context)
            && links.peers.allSatisfy { $0.report?.mapNumber ?? 0 <= context.newestMap.number }
    }

    private func propose(_ map: ClusterMap, reply: ReplyAddress = .nobody) -> Bool {
        var builder = EntryBuilder()
        guard builder.add(map), payments.directoryLeader?.log(&builder, reply: reply) == true else { return false }
        proposal = MapProposal()
        return true
    }

    /// The directory on this node has applied an entry, which may have brought a new map.
    func directoryApplied(_ applied: AppliedEntry) {
        let isData = applied.entry.kind == .data
        // A new leader may have its map from a checkpoint.
        guard isData || applied.makesReady, let directory = replicas.directory, let map = directory.ledger.map else {
            return
        }
        offer(map)
        guard isData, case .map = directory.replies.first, let admitted = proposal.take()?.admitted,
            let connection = links.connections[admitted.connection]
        else { return }
        context.emit(.nodeAdmitted, ["replica": "\(admitted.replica)"])
        admit(admitted.replica, with: context.newestMap, on: connection)
    }

    func lostLeadership(of group: Group) { if group.shard.isDirectory { proposal = nil } }

    /// Makes the planner's next change.
    func plan() {
        guard mayPropose(), let since = replicas.directory?.group.leaderSince else { return }
        let balancesLeaders = now - max(since, leadersBalancedAt) >= Self.leaderInterval
        var map = context.newestMap
        if case let forks = replicas.forks, forks != map.forks {
            map.number += 1
            map.forks = forks
            if propose(map) { context.emit(.mapPlanned, ["change": "record a fork"]) }
            return
        }
        if map.activeVersion < map.requiredVersion, census.nodesWithoutMap.isEmpty {
            map.number += 1
            map.activeVersion = map.requiredVersion
            if propose(map) { context.emit(.mapPlanned, ["change": "activate version \(map.activeVersion)"]) }
            return
        }
        if let place = stateTransfer.backupSource.status?.place, place != map.backup, place != context.map.backup {
            var next = map
            next.number += 1
            next.backup = place
            if propose(next) { return context.emit(.mapPlanned, ["change": "record the backup in \(place)"]) }
        }
        guard balancesLeaders || map.wantsRebalance || !map.leaving.isEmpty || !deadNodes.isEmpty else { return }
        if balancesLeaders { leadersBalancedAt = now }
        guard let change = Planner(self.census).next(balancesLeaders: balancesLeaders),
            propose(map.applying(change))
        else { return }
        if case .move = change { RareEvent.replicaMoved.happened() }
        context.emit(.mapPlanned, ["change": "\(change)"])
    }

    func edit(_ request: MapEditRequest, _ reply: ReplyAddress, _ connection: Connection) {
        guard let group = replicas.directory?.group, group.isReady else {
            return replicas.refuse(reply, shard: .directory, .notLeader)
        }
        if replicas.refusesForDate(reply, group) { return }
        guard mayPropose() else {
            return replicas.refuse(reply, shard: .directory, replicas.isDiskFull ? .diskFull : .overloaded)
        }
        let census = self.census
        func respond(_ result: MapEditReply.Result, _ message: String) {
            links.send(MapEditReply(result, number: census.map.number, message: message), to: reply)
        }
        guard request.edits == census.map.edits else {
            return respond(.conflict, "another operator has changed the map meanwhile: look at it, and try again")
        }
        do throws(MapEditError) {
            let map = try census.checked(request.edit)
            guard map.fitsEntry else { return respond(.refused, "the map would be too large: use shorter names") }
            guard propose(map, reply: reply) else {
                return replicas.refuse(reply, shard: .directory, .notLeader)
            }
            context.emit(.operation, ["operator": connection.authority.summary, "command": "\(request.edit)"])
        } catch {
            respond(.refused, "\(error)")
        }
    }

    /// This node has dialled a node that lacks an incarnation or a map.
    ///
    /// An empty disk gets no incarnation while one of its shards has no leader. Its old disk may only be unmounted, and
    /// the shard may need it.
    func meet(_ node: NodeID, as replica: ReplicaID?, on connection: Connection) {
        if let replica {
            // A recovery raises the incarnation of a lost disk. The newcomer itself compares the histories.
            guard context.map.epoch == .zero || replica.incarnation >= context.map.incarnation(of: node) else {
                return links.dismiss(connection)
            }
            return admit(replica, with: context.map, on: connection)
        }
        guard mayPropose() else { return links.dismiss(connection) }
        let census = self.census
        var map = census.map
        let areLed = map.shards(of: node).allSatisfy { census.leader(of: $0) != nil || map.isDown($0) }
        guard map.topology.node(node) != nil, areLed else { return links.dismiss(connection) }
        // After a loss of the directory, a shard may have a voter that the map does not know.
        let used = census.reports.flatMap(\.replicas).flatMap(\.voters).filter { $0.node == node }
        let last = used.map(\.incarnation).reduce(map.incarnation(of: node), max)
        let replica = ReplicaID(node: node, incarnation: last.next)
        map.number += 1
        map.give(replica)
        if propose(map) { proposal?.admitted = (connection.id, replica) } else { links.dismiss(connection) }
    }

    /// The newcomer closes the connection when it has the admission. Until then this node does not dial it again, or
    /// the same disk would get a later incarnation while the first one is on its way.
    private func admit(_ replica: ReplicaID, with map: ClusterMap, on connection: Connection) {
        let admission = Admission(replica: replica, map: map, revocations: context.sharedRevocations)
        connection.output.write { $0.frame(.admission, request: 0) { admission.encode(into: &$0) } }
        links.markDirty(connection)
    }
}
