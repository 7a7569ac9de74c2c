import SuanpanClearingModel
import SuanpanEngine
import SuanpanGrowth
import SuanpanWire

/// Checks whether a cluster without faults has finished all its work.
extension World {
    /// Whether `unfinished` is empty. Asks the payers and the settlement agent first, because that costs little and
    /// they finish late.
    var isFinished: Bool {
        clients.allSatisfy { $0.role != .payer || $0.workload.isSettled } && unsettled.isEmpty && unfinished.isEmpty
    }

    var isAtRest: Bool { unmoved.isEmpty && isFinished }

    /// A description of everything that is not finished, except moves; empty if all is well.
    var unfinished: String {
        var list: [String] = []
        let living = living
        for machine in living where machine.replica != nil && !isReplaced(machine) {
            guard let engine = machine.engine, engine.isRunning else {
                list.append("node \(machine.node) does not run")
                continue
            }
            list += unhealed(machine.node, engine) { self.votes(machine, in: $0) }
        }
        var directoryVersion = DirectoryVersion.zero
        for placement in topology.placements {
            list += unsettledReplicas(of: placement.shard)
            let version = statuses(of: placement.shard).map(\.status.directoryVersion).max() ?? .zero
            if placement.shard.isDirectory { directoryVersion = version }
            if version != directoryVersion {
                list.append("shard \(placement.shard) has the directory's version \(version)")
            }
        }
        list += checker.creditsUnderWay + checker.reservationsLeft
        for client in clients where client.role == .payer && !client.workload.isSettled {
            list.append("client \(client.number) waits: \(client.workload.waiting)")
        }
        for client in clients { list += client.unheard(in: self) }
        list += unsettled
        if !simulatedOperator.changes.isEmpty {
            list.append("\(simulatedOperator.changes.count) changes of the directory wait")
        }
        if isHealing { list += newWork.missing }
        return list.joined(separator: "; ")
    }

    private func statuses(of shard: ShardID) -> [(node: NodeID, status: GroupStatus)] {
        living.filter { votes($0, in: shard) }.compactMap { machine in
            machine.engine?.groupStatuses().first { $0.shard == shard && $0.part != .none }.map { (machine.node, $0) }
        }
    }

    /// What shows that a shard's replicas are not at rest. None of it depends on another shard.
    private func unsettledReplicas(of shard: ShardID) -> [String] {
        let statuses = statuses(of: shard)
        var list = statuses.contains { $0.status.part == .leader } ? [] : ["shard \(shard) has no leader"]
        if Set(statuses.map(\.status.applied)).count > 1 {
            let replicas = statuses.map { node, status in
                "node \(node) \(status.part) in term \(status.term) \(status.applied) of \(status.commit)"
            }
            list.append("shard \(shard)'s replicas differ: " + replicas.joined(separator: ", "))
        }
        return list
    }

    /// A loss excuses its own shard, and what waits for that: credits, windows, moves, and clients. Each other shard
    /// must have a leader, and replicas that agree. Only a disaster recovery that is stuck makes all shards wait.
    func stoppedWithoutLack() -> String {
        var stopped = disaster.wantsRecovery ? [] : topology.placements.map(\.shard).filter { lack(of: $0) == nil }
        // Clients still send, so the replicas of a shard need agree only at some moment.
        _ = run(until: now + 5_000_000) { [self] in
            stopped.removeAll { unsettledReplicas(of: $0).isEmpty }
            return stopped.isEmpty
        }
        return stopped.flatMap(unsettledReplicas).joined(separator: "; ")
    }

    /// Something that a shard needs, and that faults have taken from all disks; `nil` = there is nothing.
    var lack: String? {
        topology.placements.lazy.compactMap { [self] in lack(of: $0.shard) }.first
    }

    func lack(of shard: ShardID) -> String? {
        let replicas = living.compactMap { machine -> (machine: Machine, engine: Engine, group: GroupInspection)? in
            guard let engine = machine.engine else { return nil }
            let group = (0..<engine.inspectedGroups).map(engine.inspectGroup).first { $0.shard == shard }
            return group.map { (machine, engine, $0) }
        }
        // `RecoveryHasCause` checks that only a damaged disk has a fence.
        let remembering = replicas.filter { !$0.group.raft.fence.contains(.noVote) }
        let memberships = [checker.members[shard.position]] + replicas.map { $0.engine.membership(of: shard) }
        let isLed = leader(of: shard) != nil
        for members in memberships where members != .empty && !isLed {
            let voters = remembering.filter { $0.machine.replica.map(members.isVoter) == true }
            if voters.count < members.quorum, !disaster.wantsRecovery {
                return "shard \(shard): only \(voters.count) of \(members) still have all their votes"
            }
        }
        let newest = (disaster.wantsRecovery ? replicas : remembering).map(\.group.raft)
            .max { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }
        guard let newest, newest.lastIndex > .zero else { return "shard \(shard): no disk has its log" }
        if !isLed, newest.fence.contains(.noState) { return "shard \(shard): no disk has its newest log and a state" }
        if !isLed, let hole = newest.hole { return "shard \(shard): no disk has its newest log with entry \(hole)" }
        // Peers repair only entries that they know as committed.
        let commit = replicas.map(\.group.raft.commit).max() ?? .zero
        let holes = remembering.compactMap(\.group.raft.hole).filter { $0 > commit }
        if let hole = holes.min(), remembering.count - holes.count < memberships[0].quorum {
            return "shard \(shard): no quorum has entry \(hole), and no disk says that it is committed"
        }
        let voters = replicas.filter { votes($0.machine, in: shard) }
        guard !voters.isEmpty else { return nil }
        if voters.allSatisfy({ $0.engine.missingRunRecords(of: shard) > 0 }) {
            return "shard \(shard): no disk has all its sorted runs"
        }
        let first = voters.compactMap { $0.engine.firstKeptEntry(of: shard) }.min()
        return first.flatMap { checker.lostEntry(of: shard, from: $0, on: voters.map(\.machine.node)) }
            .map { "shard \(shard): no disk has entry \($0)" }
    }

    /// Everything in which nodes and members differ from the map, and what the planner has still to do.
    var unmoved: [String] {
        let map = map
        let living = living
        var list = mapEditor.edits.map { "the edit \($0.edit) waits" }
        for machine in living {
            guard let engine = machine.engine, engine.isRunning, !isReplaced(machine) else {
                list.append("node \(machine.node) is not admitted")
                continue
            }
            if engine.map.number != map.number {
                list.append("node \(machine.node) has map \(engine.map.number) of \(map.number)")
            }
            for group in (0..<engine.inspectedGroups).map(engine.inspectGroup) {
                let members = checker.members[group.shard.position]
                if !map.wanted(group.shard).contains(machine.node), members.replica(on: machine.node) == nil {
                    list.append("node \(machine.node) keeps its replica of shard \(group.shard)")
                }
                if group.shard.isDirectory, group.raft.role == .leader { list += unplanned(by: engine) }
            }
        }
        for placement in map.topology.placements {
            let wanted = placement.nodes.map(machine)
            let members = checker.members[placement.shard.position]
            // The replica that a dead node was to replace has to stay.
            let isExact =
                members.voters.count == wanted.count && members.learners.isEmpty
                || wanted.contains(where: \.isDeadForEver)
            // A second voter on one machine would be a quorum there, because the dead node's vote is missing.
            func mustWait(_ one: Machine) -> Bool {
                wanted.contains(where: \.isDeadForEver) && members.voters.count < 3 && wanted.count > 1
                    && members.voters.contains { machine($0.node).site.sharesMachine(with: one.site) }
            }
            if !isExact || !wanted.allSatisfy({ $0.isDeadForEver || votes($0, in: placement.shard) || mustWait($0) }) {
                list.append("shard \(placement.shard) has \(members), and the map wants \(placement.nodes)")
            }
        }
        return list
    }

    /// What the directory's leader has still to do.
    private func unplanned(by leader: Engine) -> [String] {
        let census = leader.census
        let planner = Planner(census)
        if let change = planner.next() { return ["the planner wants to \(change)"] }
        let dead = map.topology.nodes.map(\.id).filter { machine($0).isDeadForEver }
        if map.deadAfterSeconds < ClusterMap.usualDeadAfterSeconds, census.dead.sorted() != dead {
            return ["the directory's leader takes \(census.dead) for dead, and not \(dead)"]
        }
        guard dead.isEmpty else { return [] }
        if map.wantsRebalance { return ["the rebalance goes on"] }
        return map.leaving.isEmpty || !planner.blockers.isEmpty ? [] : ["\(map.leaving) are still leaving"]
    }

    /// Whether the committed membership of a shard has the node's present disk as a voter.
    func votes(_ machine: Machine, in shard: ShardID) -> Bool {
        machine.replica.map(checker.members[shard.position].isVoter) ?? false
    }

    /// Whether a node runs, votes wherever the map wants it, and no damage to its disk is left.
    func isHealthyVoter(_ machine: Machine) -> Bool {
        guard let engine = machine.engine, engine.isRunning, machine.drain == nil, machine.unmounted == nil,
            !isReplaced(machine), !machine.isDamaged, !checker.isHarmed(machine.node),
            map.shards(of: machine.node).allSatisfy({ votes(machine, in: $0) })
        else { return false }
        return unhealed(machine.node, engine).isEmpty
    }

    /// The problems of a node's replicas that still wait for a repair or for a recovery grant.
    private func unhealed(_ node: NodeID, _ engine: Engine, in counts: (ShardID) -> Bool = { _ in true }) -> [String] {
        (0..<engine.inspectedGroups).compactMap { place in
            let group = engine.inspectGroup(place)
            guard counts(group.shard) else { return nil }
            let raft = group.raft
            var faults = raft.fence.isEmpty ? [] : ["is fenced (\(raft.fence))"]
            if let hole = raft.hole { faults.append("has a hole at \(hole)") }
            let needsRuns = checker.oneHistory.givenUpThrough[group.shard] == nil
            if needsRuns, engine.missingRunRecords(of: group.shard) > 0 { faults.append("lacks sorted runs") }
            if raft.isHalted { faults.append("is halted") }
            return faults.isEmpty ? nil : "node \(node), shard \(group.shard) \(faults.joined(separator: " and "))"
        }
    }
}
