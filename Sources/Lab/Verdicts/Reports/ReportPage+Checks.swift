import SuanpanFaults
import SuanpanReports
import SuanpanText

extension ReportPage {
    /// What the verdict rests on, and what it says nothing about.
    static func checks(_ run: RunRecord) -> Markup {
        let problems = (run.audit.map { $0.problems + $0.unchecked } ?? []).prefix(20).map { $0.shortened(to: 500) }
        let gaps: [Markup] = untested(run).map { "<li>\($0)</li>\n" }
        return """
            <div class='columns'>
            <div>
            <h2>What was checked</h2>
            \(Page.table(["invariant", "checked for", "holds"], invariants(run)))
            \(Page.paragraphs(problems, look: "bad"))</div>
            <div>
            <h2>What was not tested</h2>
            <ul>
            \(gaps)</ul>
            </div>
            </div>
            """
    }

    private static func invariants(_ run: RunRecord) -> [[Markup]] {
        /// - Parameter holds: `nil` = nobody knows.
        func row(_ what: String, _ howOften: String, _ holds: Bool?) -> [Markup] {
            let result = holds.map { $0 ? Mark.good.around("yes") : Mark.bad.around("no") }
            return ["\(what)", "\(howOften)", result ?? Mark.doubt.around("unknown")]
        }
        let audit = run.audit
        let outcomes = (audit?.acknowledged ?? 0).counted("outcome")
        let agree = audit.flatMap { $0.verdict == .unknown ? nil : $0.verdict == .valid }
        let isLive = run.isCutOff || run.hasFailedUndo ? nil : run.lastingOutage == nil
        let isResolved = run.isCutOff ? nil : run.unknown == 0
        let gateways = (run.scenario.gateways == nil ? [] : GatewayCheck.Invariant.allCases).map { invariant in
            let holds: Bool? = run.gateways.map { $0.violations[invariant] == nil }
            return row("Gateways: \(invariant.text).", (run.gateways?.sent ?? 0).counted("id"), holds)
        }
        let check = run.mainPath
        let parts = BookCheck.Part.allCases.filter { check.counts[$0] ?? 0 > 0 || check.errors[$0] != nil }.map {
            row($0.claim, check.counts[$0, default: 0].counted($0.rawValue), check.errors[$0] == nil ? agree : false)
        }
        let queried = run.confirmation.map { found in
            let holds = found.missing == 0 && found.unchecked > 0 ? nil : found.missing == 0
            return [row("A query finds every accepted payment.", found.accepted.counted("payment"), holds)]
        }
        let replicas =
            run.isElsewhere
            ? row(
                "The replicas agree with a replay of a backup.", (audit?.replicasCompared ?? 0).counted("replica"),
                agree)
            : row("The logs of all replicas agree, and can be read.", "all nodes", agree)
        return (queried ?? []) + [
            replicas,
            row("Durability: every acknowledged outcome is in the logs.", outcomes, audit.map { $0.missing == 0 }),
            row("Idempotency: no payment is booked twice.", outcomes, audit.map { $0.duplicated == 0 }),
            row("Conservation: debits equal credits.", "all accounts", audit.map { $0.imbalance == 0 }),
            row("A query resolves every payment in doubt.", run.load.unknown.counted("payment"), isResolved),
            row("Liveness: every shard accepts payments after the last fault.", run.shards.counted("shard"), isLive),
        ] + parts + gateways
    }

    private static func untested(_ run: RunRecord) -> [String] {
        let missing = Fault.Kind.allCases.filter { kind in !run.faults.contains { $0.kind == kind } }
        var gaps = [
            "Disks that lose unsynced writes on power loss. The simulator tests them: make sim.",
            "Real networks. All messages stayed on one machine, which loses and reorders none.",
            "Clocks of several machines. All nodes read the same clock, apart from the clock faults of this run.",
            "The capacity of separate machines. When a node was down, the others had its share of the CPU.",
        ]
        // The last three gaps apply only if all nodes run on one machine.
        if run.isElsewhere { gaps = [gaps[0], "The files on the nodes' disks, which no backup reads in full."] }
        if !missing.isEmpty {
            gaps.append("Faults of these kinds: \(missing.map(\.name).joined(separator: ", ")).")
        }
        return gaps + BookCheck.Part.allCases.filter { run.mainPath.counts[$0] ?? 0 == 0 }.map { "\($0)s.".sentence }
    }
}

extension BookCheck.Part {
    fileprivate var claim: String {
        switch self {
        case .authorisation: "A payment that needs authorisation is booked only after the approval."
        case .rejection: "A rejected payment has the right reason, and moves no money."
        case .refund: "No payment is refunded beyond its amount."
        case .notification: "Each party is notified of each outcome once."
        case .statement: "The books of each participant equal the ledger, in each of the last 100 windows."
        case .settlement: "Each window settles, and the accounts at the central bank equal the ledger."
        }
    }
}
