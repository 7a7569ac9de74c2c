import ClearingModel
import LocalCluster
import Reports
import Wire

/// The top of the page: the state of the cluster, its payments, and whether anybody has lost money.
struct HealthPanel {
    let look: ClusterSnapshot
    /// Accepted payments a second; `nil` = not known yet.
    let rate: Double?

    var markup: Markup { "\([health, payments, money].map(\.markup))" }

    private var status: ClusterStatus { look.status }

    private var health: Gauge {
        var status = look.status
        // The red bar names the faults, and has the buttons that end them.
        status.faults = nil
        let health = status.health
        let mark: Mark =
            switch health.level {
            case .healthy: .good
            case .degraded: .doubt
            case .down: .bad
            }
        return gauge("Cluster", health.level.rawValue, mark, health.reasons)
    }

    private var payments: Gauge {
        let running = status.nodes.count { $0.state == .running }
        let led = status.shards.count { $0.leader != nil }
        var facts = [
            "\(running) of \(status.nodes.count) nodes run",
            "\(led) of \(status.shards.count) shards have a leader",
        ]
        if let banks = status.banks, banks.pid == nil {
            facts.append("the simulated banks have stopped: suanpan cluster restart banks")
        }
        return gauge("Accepted payments a second", rate.map(Readable.whole) ?? "–", nil, facts)
    }

    /// The status shows only a few signs. The audit alone knows.
    private var money: Gauge {
        let query = "Has anybody lost money?"
        let audit = "to check every payment: suanpan audit"
        var signs: [String] = []
        if status.stoppedCredits != nil {
            signs.append("credits between shards have stopped, so some creditors lack money")
        }
        let wrong = status.nodes.filter { node in node.notVoting.contains { $0.reason.why == NodeStatus.NotVoting.contradiction } }
        if !wrong.isEmpty { signs.append("other books than the majority: \(wrong.map { NodeID($0.id) }.named)") }
        if !signs.isEmpty { return gauge(query, "perhaps", .bad, signs + [audit]) }
        if status.nodes.allSatisfy({ $0.accepted == nil }) {
            return gauge(query, "not known", .doubt, ["no node answers", audit])
        }
        let fallen = status.nodes.filter { node in
            node.state == .stopped && !look.faults.contains { $0.nodes.contains(node.id) }
        }.map { NodeID($0.id) }
        guard fallen.isEmpty else {
            let doubt = "a node stops if its books differ from the others. Why \(fallen.named) stopped: "
            return gauge(
                query, "no sign of it", nil, [doubt + "suanpan cluster logs \(fallen.target)", audit])
        }
        let facts = "no credits have stopped, and no running replica contradicts the others"
        return gauge(query, "no sign of it", .good, [facts, audit])
    }

    private func gauge(_ name: String, _ value: String, _ mark: Mark?, _ facts: [String]) -> Gauge {
        Gauge(name: name, value: value, mark: mark, facts: facts.map(look.directory.markup))
    }
}

/// A large text at the top of the page, with what explains it.
struct Gauge {
    var name: String
    var value: String
    /// Gives the value its colour; `nil` = it has none.
    var mark: Mark?
    var facts: [Markup]

    var markup: Markup {
        let lines = facts.map { fact -> Markup in "<p>\(fact)</p>\n" }
        return """
            <div class='gauge'>
            <h2>\(name)</h2>
            <p class='value \(mark?.rawValue ?? "")'>\(value)</p>
            \(lines)</div>

            """
    }
}
