import SuanpanAdmin
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText

/// What a scenario can do on a cluster whose nodes run on other machines.
extension Scenario {
    /// The scenario for such a cluster, which takes the place of its own `cluster`. The remark says what is left out.
    ///
    /// - Throws: an error if any node does not allow faults, or if the scenario would not mean the same there.
    package func fitted(toElsewhere status: ClusterStatus) throws(Failure) -> (scenario: Scenario, remark: String?) {
        let closed = status.nodes.filter { $0.accepted != nil && $0.faults == nil }.map(\.id)
        guard closed.isEmpty else { throw .faultsDisabled(on: closed) }
        let silent = status.nodes.filter { $0.accepted == nil }.map(\.id)
        guard silent.isEmpty else {
            throw Failure(.nodeUnreachable, "no reply from \(silent.named): 'suanpan cluster status' shows why")
        }
        func refusal(_ why: String, without numbers: [Int] = []) -> Failure {
            let list = numbers.map { "\($0)" }.joined(separator: ",")
            let rest = numbers.isEmpty || numbers.count == steps.count ? "" : ", or add --without \(list)"
            let remedy = cluster == nil ? "Give it a 'cluster' and leave" : "Leave"
            return .configuration(
                "'\(name)' cannot run on this cluster: \(why). \(remedy) out --dir to run it on this machine\(rest)")
        }
        if let why = obstacleElsewhere { throw refusal(why) }
        let unfit = steps.compactMap { step in obstacle(to: step.fault, in: status).map { (step.number, $0) } }
        guard unfit.isEmpty else {
            throw refusal(Set(unfit.map(\.1)).sorted().joined(separator: "; "), without: unfit.map(\.0))
        }
        guard let cluster else { return (self, nil) }
        var fitted = self
        fitted.cluster = nil
        fitted.windows = nil
        // The usual subscribers are there for the books, which only a new cluster can account for.
        if subscribers == Self.mainPath.subscribers { fitted.subscribers = nil }
        let shape = [
            cluster.nodes.counted("node"), cluster.nodesPerMachine.map { "\($0) on a machine" },
            cluster.cities.map { "cities \($0)" }, cluster.shards.counted("shard"), cluster.replicas.counted("replica"),
        ]
        let parts = [
            "'cluster' (\(shape.compactMap { $0 }.joined(separator: ", ")))", windows.map { "'windows' (\($0) s)" },
            fitted.subscribers == subscribers ? nil : "'subscribers'",
        ]
        let list = parts.compactMap { $0 }.joined(separator: ", ")
        return (fitted, "the cluster is tested as it is, without the scenario's \(list)")
    }

    /// Why no choice of its faults can run there.
    private var obstacleElsewhere: String? {
        if traps != nil { return "its traps for a program need a gateway that the run starts itself" }
        if gateways != nil { return "'gateways' would add participants permanently" }
        if cluster == nil, windows != nil { return "'windows' would change the schedule permanently" }
        let keys = [
            ("latency", cluster?.latency != nil), ("cpus", cluster?.cpus != nil), ("program", cluster?.program != nil),
            ("stored", load.stored != nil), ("topology", cluster?.topology != nil),
            ("leaders", cluster?.leaders != nil),
        ]
        return keys.first(where: \.1).map { "'\($0.0)' applies only to a new cluster" }
    }

    private func obstacle(to fault: Fault, in status: ClusterStatus) -> String? {
        let kind = fault.kind
        if kind.part == .map { return "'\(kind.name)' would change it permanently" }
        if kind.needsNodesHere {
            let owner = kind == .centralBank ? "settlement agent" : kind.needsGateways ? "gateways" : "nodes' machines"
            return "'\(kind.name)' needs control of the \(owner)"
        }
        for target in fault.targets {
            // A shard may be in an election now. Its fault waits for a leader.
            do { _ = try target.nodes(in: status) } catch { if error.code == .usage { return error.description } }
            switch target {
            case .city, .dataCentre: break
            default: continue
            }
            let cities = cluster.map { Set($0.places.map(\.city)).count } ?? 0
            if Set(status.nodes.map(\.city)).count < cities { return "'\(target)' is meant as one of \(cities) cities" }
        }
        guard let cluster else { return nil }
        let (nodes, replicas) = (status.nodes.count, status.shards.map(\.replicas.count).min() ?? 0)
        // What a ring or several numbered nodes do to a quorum depends on which other nodes there are.
        let all = status.nodes.map(\.id)
        let needsShape =
            !fault.fixedNodes(of: all).isEmpty && Set(steps.flatMap { $0.fault.fixedNodes(of: all) }).count > 1
        guard needsShape ? (nodes, replicas) != (cluster.nodes, cluster.replicas) : replicas < cluster.replicas else {
            return nil
        }
        return "'\(kind.name)' is meant for \(cluster.nodes.counted("node")) with "
            + "\(cluster.replicas.counted("replica")), not \(nodes) with \(replicas)"
    }
}
