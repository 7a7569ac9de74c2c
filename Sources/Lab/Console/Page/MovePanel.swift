import SuanpanAdmin
import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkspace

/// The moves of replicas, why they wait, and the buttons that add, decommission and rebalance nodes.
struct MovePanel {
    /// What a button offers in the dialog. `openDialog` of console.js reads it.
    private struct Offer: Encodable {
        struct Choice: Encodable {
            let title: String
            let about: String
            /// The label of the button that confirms the change.
            let words: String
            let body: NodeChange
        }

        let title: String
        let state: String
        var isHarmless = true
        let choices: [Choice]
    }

    let status: ClusterStatus
    let isReadOnly: Bool

    var markup: Markup {
        guard status.directory.leader != nil else {
            return "<p class='soft'>The directory has no leader. Until it has one, the map cannot change.</p>\n"
        }
        let offers = (status.isElsewhere == true ? [] : [addition]) + [decommission, rebalance, cancellation]
        let buttons = offers.filter { !$0.choices.isEmpty }.map { offer -> Markup in
            "<button data-key='\(offer.title)' data-offer='\(JSON.text(offer))'>\(offer.title)</button>\n"
        }
        let bar: Markup = isReadOnly ? "" : "<div class='buttons'>\n\(buttons)</div>\n"
        guard let changes = status.changes else { return "\(bar)<p class='soft'>No replica is moving.</p>\n" }
        let blockers = changes.progress.blockers.map { text -> Markup in "<p class='doubt'>\(text)</p>\n" }
        return "\(bar)<p>\(summary(changes))</p>\n\(blockers)\(table(changes.moves))"
    }

    private func summary(_ changes: ClusterStatus.Changes) -> String {
        var parts = [("dead:", changes.dead), ("decommissioning", changes.leaving)].filter { !$0.1.isEmpty }
            .map { "\($0.0) \($0.1.named)" }
        if changes.isRebalancing { parts.append("rebalancing") }
        let progress = changes.progress
        let left = changes.progress.movesLeft
        if left > 0 { parts.append(progress.blockers.isEmpty ? progress.text : "\(left.counted("move")) left") }
        return parts.joined(separator: "; ")
    }

    private func table(_ moves: [ClusterStatus.Changes.Move]) -> Markup {
        let rows = moves.map { move -> Markup in
            """
            <tr><td>\(move.shard.description)</td><td>\(move.from.map { "node \($0)" } ?? "a lost disk")</td>\
            <td>node \(move.to.description)</td><td>\(Bars([(value: move.share, look: .blue)], to: 1).markup)</td>\
            <td class='number'>\(Readable.whole(100 * move.share))%</td></tr>

            """
        }
        return rows.isEmpty ? "" : .table(["shard", "from", "to", ""], numbers: ["copied"], rows)
    }

    // MARK: - Offers

    private var leaving: [NodeID] { status.changes?.leaving ?? [] }
    private var staying: [ClusterStatus.Node] { status.nodes.filter { !leaving.contains($0.id) } }
    private var isRebalancing: Bool { status.changes?.isRebalancing ?? false }

    /// The city with the fewest nodes comes first.
    private var addition: Offer {
        let cities = Set(status.nodes.map(\.city)).map { city in (staying.count { $0.city == city }, city) }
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
            let replicas = status.groups.count { $0.replicas.contains(node.id) }.counted("replica")
            return Offer.Choice(
                title: "Node \(node.id)", about: "\(node.dataCentre), \(replicas), \(node.state.rawValue)",
                words: "Decommission node \(node.id)", body: .decommission(node: node.id))
        }
        return Offer(
            title: "Decommission a node", state: "Its replicas move to other nodes. Then it leaves the cluster.",
            isHarmless: false, choices: choices)
    }

    private var rebalance: Offer {
        let choice = Offer.Choice(
            title: "All nodes", about: "Replicas and leaders are spread evenly.", words: "Rebalance", body: .rebalance)
        return Offer(title: "Rebalance", state: "Payments go on meanwhile.", choices: isRebalancing ? [] : [choice])
    }

    private var cancellation: Offer {
        let kept = leaving.map { node in
            Offer.Choice(
                title: "Node \(node)", about: "It stays in the cluster.", words: "Keep node \(node)",
                body: .keep(node: node))
        }
        let end = Offer.Choice(
            title: "Rebalance", about: "It begins no more moves.", words: "End the rebalance", body: .cancelRebalance)
        return Offer(
            title: "Cancel a change", state: "Replicas that have moved stay where they are.",
            choices: kept + (isRebalancing ? [end] : []))
    }
}
