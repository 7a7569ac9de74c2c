import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// What `add-node`, `decommission` and `rebalance` will do, and then what they have done.
struct GrowthReport: Encodable {
    struct Node: Encodable {
        let id: NodeID
        let city: String
        let dataCentre: String
        let address: String
        /// `nil` = the node is new.
        @OrNull var replicasBefore: Int?
        /// `nil` = the node leaves.
        @OrNull var replicasAfter: Int?
    }

    struct Move: Encodable {
        let shard: ShardID
        @OrNull var from: NodeID?
        let to: NodeID
        let bytes: UInt64
    }

    /// A longer list of moves is only counted.
    private static let listedMoves = 20

    private(set) var nodes: [Node]
    let added: [NodeID]
    /// The planned moves. The cluster may choose different ones.
    let moves: [Move]
    let bytes: UInt64
    let estimatedSeconds: Int
    /// Why the moves may not come to an end, or what else may stop.
    let blockers: [String]
    /// Whether an earlier command has made the change.
    let wasUnderWay: Bool
    let deadAfterSeconds: UInt32
    /// The version that the cluster has afterwards.
    let clusterVersion: ClusterVersion
    /// How long it took; `nil` = a dry run.
    @OrNull private(set) var seconds: Double?

    init(_ plan: GrowthPlan) {
        let before = plan.before
        let end = plan.preview.end
        func replicas(_ node: NodeID, _ map: ClusterMap) -> Int? {
            map.topology.node(node).map { _ in map.shards(of: node).count }
        }
        let new = plan.added.filter { before.topology.node($0.id) == nil }
        nodes = (before.topology.nodes + new).map {
            Node(
                id: $0.id, city: $0.city, dataCentre: $0.dataCentre, address: $0.endpoint,
                replicasBefore: replicas($0.id, before), replicasAfter: replicas($0.id, end))
        }
        added = plan.added.map(\.id)
        moves = plan.preview.moves.map {
            Move(shard: $0.shard, from: $0.from, to: $0.to, bytes: $0.bytes)
        }
        bytes = moves.reduce(0) { $0 + $1.bytes }
        estimatedSeconds = plan.preview.seconds
        let endsOldBackup = end.requiredVersion > before.requiredVersion && !before.backup.isEmpty
        let backup = "the backup in \(before.backup) stops unless it runs the new program"
        blockers = plan.preview.blockers + (endsOldBackup ? [backup] : [])
        wasUnderWay = plan.isUnderWay
        deadAfterSeconds = end.deadAfterSeconds
        clusterVersion = end.requiredVersion
    }

    mutating func finish(with map: ClusterMap, after time: Duration) {
        seconds = (time / .seconds(1)).rounded(places: 1)
        for (index, node) in nodes.enumerated() {
            let id = node.id
            nodes[index].replicasAfter = map.topology.node(id).map { _ in map.shards(of: id).count }
        }
    }

    /// The nodes with their replicas, and the moves. Empty if nothing changes for them.
    var preview: String {
        let warnings = blockers.map { "warning: \($0)\n" }.joined()
        guard !moves.isEmpty || nodes.contains(where: { $0.replicasBefore != $0.replicasAfter }) else {
            return warnings
        }
        let nodeRows = nodes.map { node in
            [
                "\(node.id)", node.city.shortened(to: 12), node.dataCentre.shortened(to: 14),
                node.address.shortened(to: 24), node.replicasBefore.map { "\($0)" } ?? "new",
                node.replicasAfter.map { "\($0)" } ?? "leaves",
            ]
        }
        var text = Table(
            ["node", "city", "data centre", "address", "replicas", "after"], rows: nodeRows, right: [4, 5]
        ).text
        guard !moves.isEmpty else { return text + "\nno replica moves\n" + warnings }
        if moves.count <= Self.listedMoves {
            let rows = moves.map {
                [
                    "\($0.shard)", $0.from.map { "\($0)" } ?? "-", "\($0.to)",
                    $0.bytes.sizeText,
                ]
            }
            text += "\n" + Table(["shard", "from", "to", "size"], rows: rows, right: [1, 3]).text
        }
        let sum = "\(moves.count.counted("move")), \(bytes.sizeText), about \(estimatedSeconds.timeText)"
        return text + "\n\(wasUnderWay ? "under way: " : "")\(sum)\n" + warnings
    }

    /// - Parameter supervised: the nodes whose processes the supervisor had before.
    func result(of plan: GrowthPlan, in workspace: Workspace, supervised: [NodeID]) -> String {
        let time = "after \(Int(seconds ?? 0).timeText)"
        switch plan.change {
        case .add(_, let rebalance):
            let spares = "\nno replica has moved: 'suanpan admin rebalance' moves some"
            return "added: \(plan.added.map(\.id).named), \(time)" + (rebalance ? "" : spares)
        case .decommission(let ids):
            let rest = ids.map { id in
                supervised.contains(id)
                    ? "node \(id) is stopped. Its data stays in \(workspace.dataDirectory(id)), and may be removed"
                    : "node \(id) may be switched off. Its data directory stays, and may be removed"
            }
            return (["decommissioned: \(ids.named), \(time)"] + rest).joined(separator: "\n")
        case .keep(let ids): return "cancelled: the decommission of \(ids.named). Replicas that have moved stay there"
        case .rebalance(true): return moves.isEmpty ? "balanced: no replica had to move" : "balanced, \(time)"
        case .rebalance(false):
            return wasUnderWay ? "no rebalance is under way" : "cancelled: the rebalance. Moves under way are finished"
        case .upgrade where plan.before.activeVersion == clusterVersion:
            return "nothing to upgrade: the cluster has version \(clusterVersion), and no program knows a newer one"
        case .upgrade: return "upgraded to cluster version \(clusterVersion). Older programs no longer start"
        case .readdress(let nodes): return "readdressed: \(nodes.map(\.id).named)"
        case .deadAfter(let seconds): return "a node is replaced when nobody has heard it for \(Int(seconds).timeText)"
        }
    }
}

/// The result of `add-node --prepare`.
struct PreparedNode: Output {
    let id: NodeID
    let address: String
    let workspace: String
    /// What its machine needs, as paths in the workspace.
    let files: [String]
    /// The command that adds the node when it runs.
    let next: String

    init(_ node: TopologyNode, in workspace: Workspace, flags: String) {
        id = node.id
        address = node.endpoint
        self.workspace = workspace.root
        let certificates = ["node-\(id).pem", "node-\(id).key", "ca.pem", "revoked.pem"]
        files = ["node-\(id)/node.yaml"] + certificates.map { "certificates/\($0)" }
        let machine = node.machine.map { " --machine \($0)" } ?? ""
        let command =
            "suanpan admin add-node --id \(id) --address \(address.shellWord) --city \(node.city.shellWord) "
            + "--data-centre \(node.dataCentre.shellWord)\(machine)\(flags)"
        next = command.naming(workspace: workspace.explicitPath)
    }

    var text: String {
        """
        prepared: node \(id) for \(address). It is not in the cluster yet
        1. Copy these files from \(workspace) to its machine, with their folders:
        \(files.map { "     \($0)" }.joined(separator: "\n"))
        2. Start it there:
             suanpan node --config node-\(id)/node.yaml
        3. Add it:
             \(next)
        """
    }
}

extension TopologyNode {
    fileprivate var endpoint: String { address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)" }
}
