import SuanpanClearingModel
import SuanpanWire

/// Injects the faults of a scenario. They name their targets, so only `random` is drawn here.
extension World {
    func carryOut(_ fault: PlannedFault, at aim: FaultAim) {
        let nodes = positions(aim.nodes)
        guard let first = nodes.first else { return }
        let hit = nodes.map { machines[$0] }
        trace.add(.notice, at: now, node: first, 0, "#\(fault.number) hits \(FaultAim.Nodes.these(hit.map(\.node)))")
        if let peers = aim.peers { return disturb(ways(nodes, peers, isOneWay: aim.isOneWay), aim, fault) }
        begun[fault.number]?.nodes = nodes
        if hit.contains(where: { strikesAnyhow(fault, $0) }) { strikes(fault.kind) }
        switch fault.kind {
        case .clock:
            for one in hit { one.wallOffset += aim.microseconds }
            heal(fault) { for one in hit { one.wallOffset -= aim.microseconds } }
        case .diskStall:
            if hit.contains(where: \.isUp) { strikes(.diskStall) }
            for one in hit { one.diskStalledUntil = max(one.diskStalledUntil, now + fault.lasts) }
        case .slowDisk:
            let delay = UInt64(aim.microseconds)
            for one in hit { one.syncDelay += delay }
            heal(fault) { for one in hit { one.syncDelay -= delay } }
        case .diskFull:
            for one in hit { one.disk.isFull = true }
            heal(fault) { for one in hit { one.disk.isFull = false } }
        case .restart:
            restarting += nodes
            if restarting == nodes { restartFirst() }
        case .wipe:
            for one in hit where one.replica != nil {
                strikes(.wipe)
                wipe(one, downFor: fault.lasts)
            }
        case .newEpoch, .restore:
            callOperators(isForced: false)
            disaster.usesBackup = fault.kind == .restore
        case .addNode: add(hit, after: 1_000, rebalance: aim.rebalances)
        case .decommission: mapEditor.append(.decommission(hit.map(\.node)), as: .decommission)
        case .rebalance: mapEditor.append(.rebalance(true), as: .rebalance)
        default:
            // The other faults of single nodes draw nothing.
            var random = SeededRandom(seed: fault.seed)
            for one in hit { carryOut(fault, on: one, &random) }
        }
    }

    /// Slows, resets or partitions the links in these directions.
    private func disturb(_ ways: [(Int, Int)], _ aim: FaultAim, _ fault: PlannedFault) {
        begun[fault.number]?.nodes = machines.indices.filter { node in
            ways.contains { $0.0 == node || $0.1 == node }
        }
        let isFelt = fault.kind != .slow || aim.microseconds > 0
        if isFelt, ways.contains(where: { isUp($0.0) && isUp($0.1) }) { strikes(fault.kind) }
        if fault.kind == .slow {
            let delay = UInt64(aim.microseconds)
            for (from, to) in ways { network.slow(from, to, by: network.delay(from, to) + delay) }
            return heal(fault) { [unowned self] in
                for (from, to) in ways { network.slow(from, to, by: network.delay(from, to) - delay) }
                service.disturb(at: now, delay: delay)
            }
        }
        block(ways, during: fault, resets: fault.kind == .resetLinks)
    }

    // MARK: What a fault targets

    /// What every node knows about every group, in the order of the placements. Empty for nodes that do not run.
    private var statuses: [[GroupStatus]] { machines.map { $0.engine?.groupStatuses() ?? [] } }

    private func positions(_ nodes: FaultAim.Nodes) -> [Int] {
        switch nodes {
        case .these(let ids): return machines.indices.filter { ids.contains(machines[$0].node) }
        case .leader(let shard): return leaders[Int(shard.rawValue)].map { [$0] } ?? []
        case .follower(let shard):
            let follower = statuses.firstIndex { !$0.isEmpty && $0[Int(shard.rawValue)].part == .follower }
            return follower.map { [$0] } ?? []
        case .random:
            let running = machines.indices.filter { machines[$0].engine != nil }
            return running.isEmpty ? [] : [running[Int(faultRandom.below(UInt64(running.count)))]]
        case .busiest:
            let ofShards = leaders.dropFirst().compactMap { $0 }
            let led = machines.indices.map { node in ofShards.filter { $0 == node }.count }
            return Array(machines.indices.filter { led[$0] > 0 && led[$0] == led.max() }.prefix(1))
        }
    }

    /// The leader of each group. A node that is paused or partitioned may believe that it still leads. The one with the
    /// latest term does.
    private var leaders: [Int?] {
        let all = statuses
        return topology.placements.indices.map { group in
            machines.indices.filter { !all[$0].isEmpty && all[$0][group].part == .leader }
                .max { all[$0][group].term < all[$1][group].term }
        }
    }

    /// The directions of the network between some nodes and their peers.
    private func ways(_ nodes: [Int], _ peers: FaultAim.Peers, isOneWay: Bool) -> [(Int, Int)] {
        let count = machines.count
        let others: [Int]
        var isRing = false
        switch peers {
        case .nodes(let nodes): others = positions(nodes)
        case .others: others = machines.indices.filter { !nodes.contains($0) }
        case .distant:
            others = Array(machines.indices)
            isRing = true
        case .clients: others = Array(count..<network.ends)
        }
        func isHit(_ from: Int, _ to: Int) -> Bool {
            let distance = abs(from - to)
            let isNear = isRing && min(distance, count - distance) == 1
            return distance > 0 && !isNear && nodes.contains(from) && others.contains(to)
        }
        var ways: [(Int, Int)] = []
        for from in 0..<network.ends {
            for to in 0..<network.ends where isHit(from, to) || !isOneWay && isHit(to, from) { ways.append((from, to)) }
        }
        return ways
    }

    // MARK: One after the other

    /// Runs once in a simulated second. Restarts the next node if the one before is back. Plans the faults that have
    /// waited for the end of another one.
    func continueScenario() {
        guard !isHealing else { return }
        if let node = restarting.first, isBack(node) || map.topology.node(machines[node].node) == nil {
            restarting.removeFirst()
            restartFirst()
        }
        for place in waiting where plan[place].after.map(isOver) ?? true {
            waiting.removeAll { $0 == place }
            queue.push(.fault(place), at: now + plan[place].at)
        }
    }

    private func restartFirst() {
        if let node = restarting.first { drain(machines[node], downFor: 100_000) }
    }

    private func isOver(_ number: Int) -> Bool {
        guard let fault = begun[number], now >= fault.until else { return false }
        if plan.contains(where: { $0.number == number && FaultKind.growth.contains($0.kind) }) {
            return unmoved.isEmpty
        }
        if disaster.wantsRecovery { return false }
        return living.map(\.position).filter(fault.nodes.contains).allSatisfy { !restarting.contains($0) && isBack($0) }
    }

    /// Whether a node runs, and has caught up with its groups.
    private func isBack(_ node: Int) -> Bool {
        guard isHealthyVoter(machines[node]) else { return false }
        let all = statuses
        return all[node].indices.allSatisfy { group in
            let mine = all[node][group]
            return mine.part == .none
                || all.allSatisfy { $0.isEmpty || $0[group].applied - mine.applied <= Limits.maximumInflightEntries }
        }
    }

    /// Numbers of the faults that had no effect, or never began.
    var withoutEffect: [Int] {
        plan.filter { fault in
            fault.aim != nil && !omitted.contains(fault.number)
                && (idle.contains(fault.number) || begun[fault.number] == nil || injected[fault.kind] == nil)
        }.map(\.number)
    }
}
