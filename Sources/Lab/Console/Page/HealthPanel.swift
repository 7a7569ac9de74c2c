import SuanpanAdmin
import SuanpanReports
import SuanpanWire
import SuanpanWorkspace

/// The top of the page: the payments, the state of the cluster, and the ledger checks.
struct HealthPanel {
    let snapshot: ClusterSnapshot
    /// Accepted payments per second; `nil` = not known yet.
    let rate: Double?
    let uptime: Gauge

    var markup: Markup { "\([payments, uptime, health, ledgerChecks].map(\.markup))" }

    private var status: ClusterStatus { snapshot.status }

    private var health: Gauge {
        var status = snapshot.status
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
            "\(running) of \(status.nodes.count) nodes running",
            "\(led) of \(status.shards.count) shards have a leader",
        ]
        if let gateways = status.gateways {
            facts.append("\(gateways.count(where: \.isRunning)) of \(gateways.count) gateways running")
        }
        return gauge("Throughput, accepted TPS", rate.map(Readable.whole) ?? "–", nil, facts)
    }

    /// The status has only a few online checks. Only the audit checks everything.
    private var ledgerChecks: Gauge {
        let name = "Ledger checks"
        let audit = "to check every payment: suanpan audit"
        let blockers: [Blocker.Kind] = status.blockers?.map(\.reason.kind) ?? []
        var findings: [String] = []
        if status.stoppedCredits != nil {
            findings.append("a credit stream between shards has halted, so some creditors are not credited")
        }
        let wrong = status.nodes.filter { node in
            node.notVoting.contains { $0.reason.why.hasPrefix(NodeStatus.NotVoting.contradiction) }
        }
        if !wrong.isEmpty { findings.append("state differs from the quorum: \(wrong.map(\.id).named)") }
        if blockers.contains(.forked) {
            findings.append("the log of a shard has forked, so acknowledged payments may be lost")
        }
        if !findings.isEmpty { return gauge(name, "mismatch", .bad, findings + [audit]) }
        if status.nodes.allSatisfy({ $0.accepted == nil }) {
            return gauge(name, "unknown", .doubt, ["no node responds", audit])
        }
        if status.health.level == .down {
            return gauge(name, "unknown", .doubt, ["a shard that is down checks nothing, and its credits wait", audit])
        }
        if blockers.contains(.creditsDelayed) || blockers.contains(.windowNotClosing) {
            return gauge(name, "no mismatch", .doubt, ["credits between shards are late", audit])
        }
        return gauge(name, "no mismatch", .good, ["replicas agree, and credits flow", audit])
    }

    private func gauge(_ name: String, _ value: String, _ mark: Mark?, _ facts: [String]) -> Gauge {
        Gauge(name: name, value: value, mark: mark, facts: facts.map(snapshot.workspace.markup))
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
            <div class='gauge' data-key='\(name)'>
            <h2>\(name)</h2>
            <p class='value \(mark?.rawValue ?? "")'>\(value)</p>
            \(lines)</div>

            """
    }
}
