import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanSimulation

/// Translates the faults of a scenario.
extension SimScenario {
    func planned(_ step: Scenario.Step) throws(ConfigurationError) -> PlannedFault {
        let (kind, aim) = try translated(step)
        let lasts = UInt64(step.seconds * 1e6)
        switch step.begins {
        case .at(let seconds):
            return PlannedFault(number: step.number, kind: kind, at: UInt64(seconds * 1e6), lasts: lasts, aim: aim)
        case .after(let earlier):
            let wait = UInt64(step.wait * 1e6)
            return PlannedFault(number: step.number, kind: kind, at: wait, after: earlier, lasts: lasts, aim: aim)
        }
    }

    private func translated(_ step: Scenario.Step) throws(ConfigurationError) -> (FaultKind, FaultAim) {
        let fault = step.fault
        switch fault {
        case .kill(let target): return (.kill, try aim(target))
        case .pause(let target): return (.pause, try aim(target))
        case .powerOff(let target): return (.powerOff, try aim(target))
        case .restart(let target, nil): return (.restart, try aim(target))
        case .wipe(let target): return (.wipe, try aim(target))
        case .clock(let target, let milliseconds): return (.clock, try aim(target, milliseconds: milliseconds))
        case .disk(let target, .stall): return (.diskStall, try aim(target))
        case .disk(let target, .slow(let delay)): return (.slowDisk, try aim(target, milliseconds: Int64(delay)))
        case .disk(let target, .full): return (.diskFull, try aim(target))
        case .disk(let target, .failWrite): return (.failWrite, try aim(target))
        case .disk(let target, .failSync): return (.failSync, try aim(target))
        case .slow(let links, let pace): return (.slow, try aim(links, milliseconds: Int64(pace.delayMilliseconds)))
        case .reset(.clients(let target)): return (.pair, try aim(Fault.Links.clients(target)))
        case .reset(let links):
            // A connection has no single direction that could break.
            var both = try aim(links)
            both.isOneWay = false
            return (.resetLinks, both)
        case .partition(let links):
            let aim = try aim(links)
            switch links {
            case .around: return (.isolate, aim)
            case .between, .clients: return (aim.isOneWay ? .oneWay : .pair, aim)
            case .ring: return (.ring, aim)
            }
        case .addNode(let cities, let rebalance):
            // The nodes get their numbers in the order of the steps.
            var earlier = scenario
            earlier.steps.removeAll { $0.number >= step.number }
            let first = cluster.nodes + earlier.addedCities.count + 1
            var aim = FaultAim(.these(cities.indices.map { NodeID(UInt32(first + $0)) }))
            aim.rebalances = rebalance
            return (.addNode, aim)
        case .decommission(let target): return (.decommission, try aim(target))
        case .rebalance: return (.rebalance, try aim(.all))
        case .recover(let fromBackup): return (fromBackup ? .restore : .newEpoch, try aim(.all))
        case .bank, .centralBank, .gateway, .pauseGateway, .insideGateways, .day, .upgrade, .restart(_, _?):
            throw ConfigurationError(
                file: file, problem: "a scenario cannot aim the fault '\(fault.kind.rawValue)' in the simulator",
                remedy: "leave it out. Without --scenario, simulated banks and the central bank fail at random")
        }
    }

    private func aim(_ target: Target, milliseconds: Int64 = 0) throws(ConfigurationError) -> FaultAim {
        FaultAim(try nodes(target), microseconds: milliseconds * 1_000)
    }

    private func aim(_ links: Fault.Links, milliseconds: Int64 = 0) throws(ConfigurationError) -> FaultAim {
        var aim: FaultAim
        switch links {
        case .around(let target): aim = FaultAim(try nodes(target), peers: .others)
        case .between(let from, let to, let isOneWay):
            aim = FaultAim(try nodes(from), peers: .nodes(try nodes(to)), isOneWay: isOneWay)
        case .ring: aim = FaultAim(try nodes(.all), peers: .distant)
        case .clients(let target): aim = FaultAim(try nodes(target), peers: .clients)
        }
        aim.microseconds = milliseconds * 1_000
        return aim
    }

    /// The world finds leaders when the fault begins. All other targets are known now.
    private func nodes(_ target: Target) throws(ConfigurationError) -> FaultAim.Nodes {
        let all = (1...UInt32(cluster.nodes + world.spares)).map { NodeID($0) }
        var nodes: [NodeID] = []
        switch target {
        case .busiest: return .busiest
        case .leader(let shard): if Int(shard.rawValue) <= cluster.shards { return .leader(shard) }
        case .follower(let shard): if Int(shard.rawValue) <= cluster.shards { return .follower(shard) }
        case .random: return .random
        case .all: nodes = all
        case .node(let node): nodes = [node]
        case .list(let list): nodes = list
        case .machine(let name): nodes = cluster.nodes(onMachine: name)
        case .site(let name): nodes = cluster.nodes(at: name, adding: scenario.addedCities)
        }
        guard !nodes.isEmpty, Set(nodes).isSubset(of: all) else {
            throw ConfigurationError(
                file: file, problem: "the file has no 'cluster', and the usual one has no '\(target)'",
                remedy: "add the 'cluster' that the scenario is for")
        }
        return .these(nodes)
    }
}

extension Fault {
    /// What is different if the fault is simulated. `nil` = nothing.
    var difference: String? {
        switch self {
        case .powerOff: "here the disks also lose what they have not synced"
        case .slow(_, let pace) where pace.bytesPerSecond == nil: nil
        case .slow(_, let pace) where pace.delayMilliseconds == 0:
            "cannot be simulated, because simulated links carry any number of bytes a second"
        case .slow: "here the links are late, but carry any number of bytes a second"
        case .reset(.clients): "here the clients are partitioned instead"
        case .reset: "here connections break once, and no new one opens until the fault is over"
        case .disk(_, .failWrite): "here the next write fails, and the node starts again after 0.2 s"
        case .disk(_, .failSync): "here the next sync fails, and the node starts again after 0.2 s"
        default: nil
        }
    }
}
