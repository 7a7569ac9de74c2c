import ClearingModel
import Engine

/// Checks whether a cluster without faults has finished all its work.
extension World {
    /// Whether `unfinished` is empty. Asks the payers and the settlement agent first, because that costs little and
    /// they finish late.
    var isFinished: Bool {
        clients.allSatisfy { $0.role != .payer || $0.workload.isSettled } && unsettled.isEmpty && unfinished.isEmpty
    }

    /// A description of everything that is not finished; empty if all is well.
    var unfinished: String {
        var list: [String] = []
        let living = machines.filter { !$0.isDeadForEver }
        for machine in living {
            guard let engine = machine.engine, engine.isRunning else {
                list.append("node \(machine.node) does not run")
                continue
            }
            if machine.rejoining { list.append("node \(machine.node) is not taken in") }
            list += unhealed(machine.node, engine)
        }
        for placement in topology.placements {
            let statuses = living.compactMap { machine in
                machine.engine?.groupStatuses().first { $0.shard == placement.shard && $0.part != .none }
                    .map { (node: machine.node, status: $0) }
            }
            if !statuses.contains(where: { $0.status.part == .leader }) {
                list.append("shard \(placement.shard) has no leader")
            }
            if Set(statuses.map(\.status.applied)).count > 1 {
                let replicas = statuses.map { node, status in
                    "node \(node) \(status.part) in term \(status.term) \(status.applied) of \(status.commit)"
                }
                list.append("shard \(placement.shard)'s replicas differ: " + replicas.joined(separator: ", "))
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

    /// Whether a node runs, and no damage to its disk is left.
    func isWhole(_ machine: Machine) -> Bool {
        guard let engine = machine.engine, engine.isRunning, machine.drain == nil, !machine.rejoining,
            !machine.isDamaged, !checker.isHarmed(machine.node)
        else { return false }
        return unhealed(machine.node, engine).isEmpty
    }

    /// The problems of a node's replicas that still wait for a repair or for a recovery grant.
    private func unhealed(_ node: NodeID, _ engine: Engine) -> [String] {
        (0..<engine.inspectedGroups).compactMap { place in
            let group = engine.inspectGroup(place)
            let raft = group.raft
            var faults = raft.fence.isEmpty ? [] : ["is fenced (\(raft.fence))"]
            if let hole = raft.hole { faults.append("has a hole at \(hole)") }
            if engine.missingRunRecords(of: group.shard) > 0 { faults.append("lacks runs") }
            if raft.isHalted { faults.append("is halted") }
            return faults.isEmpty ? nil : "node \(node), shard \(group.shard) \(faults.joined(separator: " and "))"
        }
    }
}
