import SuanpanClearingModel
import SuanpanRunner

/// What a node has to do, in payments per second.
package struct NodeWork: Codable, Hashable, Sendable {
    /// The payments of the shards that the node leads, and of those that it follows.
    package var led = 0.0
    package var followed = 0.0
    /// The led payments, once for each follower that is alive.
    package var replicated = 0.0

    var held: Double { led + followed }
    /// The cores that a node with days of payments needs more than an empty one.
    var storageCores: Double { led * StorageCost.fullLeader + followed * StorageCost.fullFollower }

    static func * (work: NodeWork, factor: Double) -> NodeWork {
        NodeWork(led: work.led * factor, followed: work.followed * factor, replicated: work.replicated * factor)
    }

    /// The work of each node.
    ///
    /// - Parameters:
    ///   - replicas: for each shard, the replicas that are alive. The first one leads.
    ///   - rates: the TPS of each shard.
    package static func of(_ replicas: [[NodeID]], rates: [Double]) -> [NodeID: NodeWork] {
        var work: [NodeID: NodeWork] = [:]
        for (nodes, rate) in zip(replicas, rates) {
            guard let leader = nodes.first else { continue }
            work[leader, default: NodeWork()].led += rate
            work[leader, default: NodeWork()].replicated += rate * Double(nodes.count - 1)
            for follower in nodes.dropFirst() { work[follower, default: NodeWork()].followed += rate }
        }
        return work
    }
}

/// What a node uses.
package struct NodeUse: Codable, Hashable, Sendable {
    /// The CPU of the whole process, and the event loop's part of it, in cores.
    package var cores: Double
    package var loop: Double
    /// The bytes per second that the node appends to its log, and that it sends to other nodes.
    package var logBytes: Double
    package var peerBytes: Double

    package init(cores: Double, loop: Double, logBytes: Double, peerBytes: Double) {
        self.cores = cores
        self.loop = loop
        self.logBytes = logBytes
        self.peerBytes = peerBytes
    }
}

/// Predicts what a node uses from what it has to do (docs/internals/tools.md#the-planner).
///
/// A node works in rounds, each with a write, a sync and some messages. They are the fixed part of its cost. A node
/// that waits for a core makes fewer and larger rounds, so on a full machine its CPU time hardly rises with the load.
/// Only by counting the rounds can the fit tell their cost from that of the payments.
package struct CostModel: Codable, Hashable, Sendable {
    /// A cost with three parts, none of which is negative.
    package struct Cost: Codable, Hashable, Sendable {
        /// What a round costs, however many payments it holds.
        package let perRound: Double
        /// What a payment costs each of its replicas, and what it costs the leader on top.
        package let perReplica: Double
        package let perLeader: Double

        /// The cost per second.
        func of(rounds: Double, held: Double, led: Double = 0) -> Double {
            perRound * rounds + perReplica * held + perLeader * led
        }
    }

    /// The model is fitted from this share of the highest sustained rate on. Below it, CPU time is far from linear.
    private static let upperRates = 0.35

    /// In seconds of CPU time.
    package let cores: Cost
    package let loop: Cost
    /// In bytes. A leader sends `peerBytes.perLeader` to each of its followers.
    package let logBytes: Cost
    package let peerBytes: Cost

    /// Fits the model to the upper rates of the whole cluster. `nil` if it has sustained fewer than two rates.
    package init?(_ record: PlanRecord) {
        let sustained = record.trials.filter {
            !$0.purpose.isCheck && $0.loss == .nothing && $0.isSustained && !$0.nodes.isEmpty
        }
        let rates = Set(sustained.map(\.rate)).sorted(by: >)
        guard rates.count >= 2 else { return nil }
        let trials = sustained.filter { $0.purpose == .uneven || $0.rate >= min(rates[1], Self.upperRates * rates[0]) }
        let nodes = trials.flatMap(\.nodes)
        cores = Cost(nodes, \.cores, led: \.led)
        loop = Cost(nodes, \.loop, led: \.led)
        logBytes = Cost(nodes, \.logBytes) { _ in 0 }
        peerBytes = Cost(nodes, \.peerBytes, led: \.replicated)
    }

    /// What a node should have used for the payments and the rounds that it had in a trial.
    func use(for node: Trial.Node) -> NodeUse {
        let (rounds, work) = (node.rounds, node.work)
        return NodeUse(
            cores: cores.of(rounds: rounds, held: work.held, led: work.led),
            loop: min(1, loop.of(rounds: rounds, held: work.held, led: work.led)),
            logBytes: logBytes.of(rounds: rounds, held: work.held),
            peerBytes: peerBytes.of(rounds: rounds, held: work.held, led: work.replicated))
    }
}

extension CostModel.Cost {
    /// Non-negative least squares, by coordinate descent on the normal equations.
    fileprivate init(_ nodes: [Trial.Node], _ cost: (NodeUse) -> Double, led: (NodeWork) -> Double) {
        func dot(_ one: [Double], _ other: [Double]) -> Double { zip(one, other).reduce(0) { $0 + $1.0 * $1.1 } }
        let columns = [nodes.map(\.rounds), nodes.map(\.work.held), nodes.map { led($0.work) }]
        let products = columns.map { column in columns.map { dot(column, $0) } }
        let targets = columns.map { dot($0, nodes.map { cost($0.use) }) }
        var parts = [0.0, 0.0, 0.0]
        for _ in 0..<1_000 {
            for part in parts.indices where products[part][part] > 0 {
                let step = (targets[part] - dot(products[part], parts)) / products[part][part]
                parts[part] = max(0, parts[part] + step)
            }
        }
        self.init(perRound: parts[0], perReplica: parts[1], perLeader: parts[2])
    }
}
