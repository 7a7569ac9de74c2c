import ClearingModel
import Growth
import LocalCluster
import Reports
import Text
import Wire

/// The moves of replicas, why they wait, and the buttons that add, decommission and rebalance nodes.
struct MovePanel: Sendable {
    /// What a button offers in the dialog. `openDialog` of console.js reads it.
    private struct Offer: Encodable {
        struct Choice: Encodable {
            let title: String
            let about: String
            /// On the button that confirms it.
            let words: String
            let body: NodeChange
        }

        let title: String
        let state: String
        var isHarmless = true
        let choices: [Choice]
    }

    let census: Census
    let moves: [MoveProgress]
    /// `nil` = nothing moves, and nothing should.
    private let progress: GrowthProgress?
    private var map: ClusterMap { census.map }

    init(_ census: Census) {
        self.census = census
        moves = census.moves
        progress = census.isAtRest && census.dead.isEmpty ? nil : GrowthProgress(census)
    }

    /// What happens to a node, in one word; `nil` = nothing.
    func change(of node: NodeID) -> String? {
        map.leaving.contains(node) ? "leaving" : moves.contains { $0.move.to == node } ? "receiving" : nil
    }

    func markup(_ snapshot: ClusterSnapshot, isReadOnly: Bool) -> Markup {
        let offers = (snapshot.status.isElsewhere == true ? [] : [addition]) + [decommission, rebalance, cancellation]
        let buttons = offers.filter { !$0.choices.isEmpty }.map { offer -> Markup in
            "<button data-key='\(offer.title)' data-offer='\(JSON.text(offer))'>\(offer.title)</button>\n"
        }
        let bar: Markup = isReadOnly ? "" : "<div class='buttons'>\n\(buttons)</div>\n"
        let blockers = (progress?.blockers ?? []).map { text -> Markup in "<p class='doubt'>\(text)</p>\n" }
        return "\(bar)<p>\(summary)</p>\n\(blockers)\(table)"
    }

    private var summary: String {
        var parts: [String] = []
        if !census.dead.isEmpty { parts.append("dead: \(census.dead.named)") }
        if !map.leaving.isEmpty { parts.append("decommissioning \(map.leaving.named)") }
        if map.wantsRebalance { parts.append("rebalancing") }
        if let progress, progress.movesLeft > 0 {
            let time = progress.secondsLeft.map { ", about \($0.timeText)" } ?? ""
            parts.append("\(progress.movesLeft.counted("move")) left, \(progress.bytesLeft.sizeText)\(time)")
        }
        return (parts.isEmpty ? "no replica is moving" : parts.joined(separator: "; ")) + " (map \(map.number))"
    }

    private var table: Markup {
        let rows = moves.map { one -> Markup in
            let (move, bar) = (one.move, Bars([(value: one.share, look: one.blocker == nil ? .blue : .quiet)], to: 1))
            return """
                <tr><td>\(move.shard.description)</td><td>\(move.from.map { "node \($0)" } ?? "a lost disk")</td>\
                <td>node \(move.to.description)</td><td>\(bar.markup)</td>\
                <td class='number'>\(Int(100 * one.share))%</td><td class='number'>\(move.bytes.sizeText)</td></tr>

                """
        }
        return rows.isEmpty ? "" : .table(["shard", "from", "to", ""], numbers: ["copied", "size"], rows)
    }

    // MARK: - Offers

    private var staying: [TopologyNode] { map.topology.nodes.filter { !map.leaving.contains($0.id) } }

    /// The city with the fewest nodes comes first.
    private var addition: Offer {
        let cities = Set(map.topology.nodes.map(\.city)).map { city in (staying.count { $0.city == city }, city) }
        let choices = cities.sorted(by: <).map { count, city in
            Offer.Choice(
                title: city, about: "has \(count.counted("node"))", words: "Add a node in \(city)",
                body: .add(city: city))
        }
        return Offer(
            title: "Add a node", state: "It starts on this machine, and replicas move to it.", choices: choices)
    }

    private var decommission: Offer {
        let choices = staying.map { node in
            let about = "\(node.dataCentre), \(map.shards(of: node.id).count.counted("replica"))"
            return Offer.Choice(
                title: "Node \(node.id)", about: about + (census.dead.contains(node.id) ? ", dead" : ""),
                words: "Decommission node \(node.id)", body: .decommission(node: node.id.rawValue))
        }
        return Offer(
            title: "Decommission a node", state: "Its replicas move to other nodes. Then it leaves the cluster.",
            isHarmless: false, choices: choices)
    }

    private var rebalance: Offer {
        let choice = Offer.Choice(
            title: "All nodes", about: "Replicas and leaders are spread evenly.", words: "Rebalance", body: .rebalance)
        return Offer(
            title: "Rebalance", state: "Payments go on meanwhile.", choices: map.wantsRebalance ? [] : [choice])
    }

    private var cancellation: Offer {
        let kept = map.leaving.map { node in
            Offer.Choice(
                title: "Node \(node)", about: "It stays in the cluster.", words: "Keep node \(node)",
                body: .keep(node: node.rawValue))
        }
        let end = Offer.Choice(
            title: "Rebalance", about: "It begins no more moves.", words: "End the rebalance", body: .cancelRebalance)
        return Offer(
            title: "Cancel a change", state: "Replicas that have moved stay where they are.",
            choices: kept + (map.wantsRebalance ? [end] : []))
    }
}
