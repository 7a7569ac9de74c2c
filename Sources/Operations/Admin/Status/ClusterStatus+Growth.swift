import SuanpanClearingModel
import SuanpanGrowth
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

extension ClusterStatus {
    /// Whether a handover or a move may be all that is wrong.
    var mayBeBetweenSteps: Bool {
        guard nodes.allSatisfy({ $0.state != .stopped && $0.state != .paused }) else { return false }
        return !leaderless.isEmpty || changes?.progress.movesLeft ?? 0 > 0 && !isOperational
    }

    /// The replicas that move, and the nodes that go, as the directory's leader knows them.
    package struct Changes: Codable, Hashable, Sendable {
        package struct Move: Codable, Hashable, Sendable {
            package var shard: ShardID
            /// `nil` = the shard has a replica too few.
            @OrNull package var from: NodeID?
            package var to: NodeID
            /// How much is copied, from 0 to 1.
            package var share: Double
        }

        /// The moves that are under way.
        package var moves: [Move]
        /// The nodes that are being decommissioned.
        package var leaving: [NodeID]
        /// The nodes that nobody has heard for `deadAfter`.
        package var dead: [NodeID]
        package var isRebalancing: Bool
        /// The progress of all moves, including moves that have not begun.
        package var progress: GrowthProgress

        /// `nil` if nothing moves or waits, and no node is dead.
        package init?(_ census: Census) {
            let map = census.map
            moves = census.moves.map {
                Move(
                    shard: $0.move.shard, from: $0.move.from, to: $0.move.to,
                    share: $0.share.rounded(places: 2))
            }
            leaving = map.leaving
            dead = census.dead
            isRebalancing = map.wantsRebalance
            if moves.isEmpty, leaving.isEmpty, dead.isEmpty, !isRebalancing { return nil }
            progress = GrowthProgress(census)
        }

        /// The rows for the table of `cluster status`.
        var rows: [[String]] {
            var rows = [("leaving", leaving), ("dead", dead)].filter { !$0.1.isEmpty }
                .map { [$0.0, $0.1.named] }
            if isRebalancing || progress.movesLeft > 0 {
                rows.append([isRebalancing ? "rebalance" : "moves", progress.work])
            }
            for move in moves {
                let from = move.from.map { " from node \($0)" } ?? ""
                let share = Int(move.share * 100)
                rows.append(["moving", "\([move.shard].named)\(from) to node \(move.to): \(share)%"])
            }
            for blocker in progress.blockers {
                let lines = blocker.wrapped(columns: 60).split(separator: "\n")
                rows += lines.enumerated().map { [$0 == 0 ? "waiting" : "", String($1)] }
            }
            return rows
        }
    }
}
