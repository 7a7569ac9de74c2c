import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// What an operator wants of the cluster map.
package enum MapChange: Hashable, Sendable {
    /// - Parameter rebalance: whether replicas move to the nodes. Otherwise they are spares.
    case add([NewNode], rebalance: Bool)
    case decommission([NodeID])
    /// Cancels a decommission.
    case keep([NodeID])
    /// Starts a rebalance, or cancels it.
    case rebalance(Bool)
    case deadAfter(seconds: UInt32)
    /// The last step of `Admin.readdress`.
    case readdress([TopologyNode])
    /// To the highest cluster version that this program or any node knows.
    case upgrade
}

/// A change of the map, and what will follow from it. Nothing has been done yet.
package struct GrowthPlan: Sendable {
    package let change: MapChange
    package let edit: MapEdit
    /// The map has the edit already, so there is only something to watch.
    package let isUnderWay: Bool
    /// The map that the plan is based on.
    package let before: ClusterMap
    package let preview: Preview
    /// Keeps new clusters away from the ports of new nodes.
    let ports: PortReservation

    /// The nodes that the plan adds.
    package var added: [TopologyNode] { if case .add(let nodes, _) = edit { nodes } else { [] } }

    /// The added nodes that the supervisor starts, because they were given no address.
    var started: [TopologyNode] {
        guard case .add(let wanted, _) = change else { return [] }
        return zip(wanted, added).filter { $0.0.address == nil }.map(\.1)
    }

    /// Whether the change has had its full effect.
    ///
    /// - Throws: if somebody else has undone it.
    func isFinished(in census: Census) throws(Failure) -> Bool {
        let map = census.map
        let isBalanced = !map.wantsRebalance && map.topology.placements.allSatisfy { census.isSettled($0.shard) }
        switch edit {
        case .add(let nodes, let rebalance):
            if let gone = nodes.first(where: { map.topology.node($0.id) == nil }) {
                throw Failure(.mapChangeRefused, "another command has decommissioned node \(gone.id)")
            }
            return nodes.allSatisfy { census.report(of: $0.id) != nil } && (!rebalance || isBalanced)
        case .decommission(let nodes):
            let left = nodes.filter { map.topology.node($0) != nil }
            guard left.allSatisfy(map.leaving.contains) else {
                throw Failure(.mapChangeRefused, "another command has cancelled the decommission of \(left.named)")
            }
            return left.isEmpty
        case .upgrade(let version): return map.activeVersion >= version
        case .rebalance(true): return isBalanced
        case .rebalance(false), .keep, .deadAfter, .readdress: return true
        }
    }
}

extension MapEdit {
    /// Whether the map is what this edit asks for, whoever has made it so.
    func isContained(in census: Census) -> Bool {
        let map = census.map
        return switch self {
        case .add(let nodes, _), .readdress(let nodes): nodes.allSatisfy(map.topology.nodes.contains)
        case .decommission(let nodes): nodes.allSatisfy { map.leaving.contains($0) || map.topology.node($0) == nil }
        case .keep(let nodes): nodes.allSatisfy { !map.leaving.contains($0) && map.topology.node($0) != nil }
        // A rebalance without moves is over at once.
        case .rebalance(true): map.wantsRebalance || (try? census.applying(self).preview.moves.isEmpty) == true
        case .rebalance(false): !map.wantsRebalance
        case .deadAfter(let seconds): map.deadAfterSeconds == seconds
        case .upgrade(let version): map.requiredVersion >= version
        }
    }
}

/// How far the moves of a cluster have come. Scripts may rely on its JSON.
package struct GrowthProgress: Codable, Hashable, Sendable {
    /// What a move costs apart from its bytes: the steps of its shard and of the planner.
    private static let secondsOfMove = 2.0
    private static let bytesPerSecond = Double(Limits.copyBytesPerSecond)

    /// The number of moves that are under way or have not begun.
    package var movesLeft: Int
    package var bytesLeft: UInt64
    /// The completed share, from 0 to 1, of the work that was left when the watch began.
    package var share: Double
    /// An estimate; `nil` while something blocks the moves.
    @OrNull package var secondsLeft: Int?
    /// Why something waits. Empty = nothing does.
    package var blockers: [String]
    /// How long the moves would take at the usual speed.
    private var usualSeconds: Double

    /// - Parameter first: the progress when the watch began, and the time since.
    package init(_ census: Census, since first: (progress: GrowthProgress, elapsed: Duration)? = nil) {
        let moves = Preview(census).moves
        // The preview begins with the moves that are under way.
        let shares = census.moves.map(\.share) + repeatElement(0, count: moves.count)
        let left = zip(moves, shares).map { (to: $0.to, bytes: Double($0.bytes) * (1 - $1)) }
        movesLeft = moves.count
        bytesLeft = UInt64(left.reduce(0) { $0 + $1.bytes })
        blockers = Planner(census).blockers
        let work = Self.seconds(left)
        usualSeconds = work
        let done = max(0, (first?.progress.usualSeconds ?? work) - work)
        share = work == 0 ? 1 : done / (done + work)
        // The speed so far counts for more, the more is done.
        let pace = first.map { ($0.elapsed / .seconds(1) + Self.secondsOfMove) / (done + Self.secondsOfMove) } ?? 1
        secondsLeft = blockers.isEmpty ? Int((work * pace).rounded(.up)) : nil
    }

    /// Each node receives one replica at a time, so the one with the most to receive decides.
    static func seconds(_ moves: [(to: NodeID, bytes: Double)]) -> Double {
        Dictionary(moves.map { ($0.to, secondsOfMove + $0.bytes / bytesPerSecond) }, uniquingKeysWith: +).values.max()
            ?? 0
    }

    /// What is left to do.
    var work: String {
        guard movesLeft > 0 else { return blockers.isEmpty ? "finishing" : "waiting" }
        return "\(movesLeft.counted("move")) left, \(bytesLeft.sizeText)"
            + (secondsLeft.map { ", about \($0.timeText)" } ?? "")
    }

    /// One line.
    package var text: String { blockers.first.map { "\(work): \($0)" } ?? work }
}

extension Preview {
    /// An estimate of how long the moves take.
    package var seconds: Int { Int(GrowthProgress.seconds(moves.map { ($0.to, Double($0.bytes)) }).rounded(.up)) }
}

extension UInt64 {
    /// A number of bytes, for people.
    package var sizeText: String {
        self >= 1 << 30
            ? "\(Fixed(Double(self) / Double(1 << 30), 1)) GiB" : "\(Fixed(Double(self) / 1_048_576, 1)) MiB"
    }
}

extension Int {
    /// A number of seconds, for people.
    package var timeText: String {
        self < 120 ? "\(self) s" : self < 7_200 ? "\((self + 30) / 60) min" : "\(Fixed(Double(self) / 3_600, 1)) h"
    }
}
