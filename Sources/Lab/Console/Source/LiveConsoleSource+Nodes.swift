import SuanpanAdmin
import SuanpanClearingModel
import SuanpanGrowth
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

/// Changes the map.
extension LiveConsoleSource {
    /// The most moves that are listed. More would not fit into the dialog.
    private static let mostMoves = 6

    package nonisolated func preview(_ change: NodeChange) async throws -> [String] {
        let plan = try await MapEditor(workspace.admin).plan(MapChange(change))
        let preview = plan.preview
        let moves = plan.preview.moves
        let bytes = moves.reduce(0) { $0 + $1.bytes }
        let sum = "\(moves.count.counted("move")), \(bytes.sizeText), about \(preview.seconds.timeText)"
        let shown = moves.prefix(Self.mostMoves).map { move in
            "\([move.shard].named) moves\(move.from.map { " from node \($0)" } ?? "") to node \(move.to)"
        }
        return plan.added.map { "node \($0.id) starts in \($0.dataCentre)" }
            + [moves.isEmpty ? "no replica moves" : sum] + shown
            + (moves.count > shown.count ? ["and \(moves.count - shown.count) more"] : []) + preview.blockers
    }

    package nonisolated func begin(_ change: NodeChange) async throws {
        try await MapEditor(workspace.admin).begin(MapChange(change))
    }
}

extension MapChange {
    fileprivate init(_ change: NodeChange) {
        self =
            switch change {
            case .add(let city): .add([NewNode(city: city)], rebalance: true)
            case .decommission(let node): .decommission([node])
            case .keep(let node): .keep([node])
            case .rebalance: .rebalance(true)
            case .cancelRebalance: .rebalance(false)
            }
    }
}
