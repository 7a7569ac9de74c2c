import SuanpanFaults
import SuanpanText

extension Evaluation {
    /// A reason why a run is not valid, or an idle fault of a valid one.
    struct Finding: Sendable {
        let verdict: Verdict
        /// The numbers of the faults that it concerns; empty = the whole run.
        private(set) var faults: [Int]
        /// One line. If it concerns faults, it continues `fault 5 …`.
        let text: String
        /// Whether it only says that a fault affected no payments.
        let isIneffective: Bool

        private init(_ verdict: Verdict, _ text: String, fault: Int? = nil, isIneffective: Bool = false) {
            self.verdict = verdict
            self.text = text.split(whereSeparator: \.isNewline).joined(separator: " ")
            faults = fault.map { [$0] } ?? []
            self.isIneffective = isIneffective
        }

        var sentence: String {
            let numbers = faults.map(String.init).joined(separator: ", ")
            return faults.isEmpty ? text : "\(faults.count == 1 ? "fault" : "faults") \(numbers) \(text)"
        }

        /// All findings of a run, the worst first. Faults with the same problem share one.
        static func all(_ run: RunRecord, _ rows: [Row], _ steady: SteadyState) -> [Finding] {
            let failed =
                ledgerErrors(run) + bookErrors(run) + gatewayErrors(run) + missedExpectations(run, rows) + failures(run)
            let findings =
                failed + gaps(run, rows) + gatewayGaps(run) + flaws(run, steady) + idleFaults(run, rows) + notes(run)
            return findings.reduce(into: [Finding]()) { all, finding in
                if let same = all.firstIndex(where: { $0.verdict == finding.verdict && $0.text == finding.text }) {
                    all[same].faults += finding.faults
                } else {
                    all.append(finding)
                }
            }
        }

        private static func ledgerErrors(_ run: RunRecord) -> [Finding] {
            var texts: [String] = []
            // The audit finds errors if no epoch explains a lost payment.
            let isExplained = run.scenario.acceptsLoss && run.audit?.verdict == .valid
            if let lost = run.lost, lost > 0, !isExplained { texts.append("payments lost: \(lost.grouped)") }
            guard let audit = run.audit else { return texts.map { Finding(.failed, $0) } }
            if audit.duplicated > 0 { texts.append("payments duplicated: \(audit.duplicated.grouped)") }
            if audit.imbalance != 0 { texts.append("the ledger does not balance") }
            if audit.verdict == .invalid {
                texts.append("the audit found errors\(audit.problems.first.map { ", first: \($0)" } ?? "")")
            }
            return texts.map { Finding(.failed, $0) }
        }

        private static func bookErrors(_ run: RunRecord) -> [Finding] {
            BookCheck.Part.allCases.compactMap { part in
                run.mainPath.errors[part].map { Finding(.failed, "\(part)s: \($0)") }
            }
        }

        private static func gatewayErrors(_ run: RunRecord) -> [Finding] {
            GatewayCheck.Invariant.allCases.compactMap { invariant in
                guard let found = run.gateways?.violations[invariant] else { return nil }
                let count = found.count.counted("violation")
                return Finding(.failed, "gateways: \(count) of '\(invariant.text)', first: \(found.first)")
            }
        }

        private static func gatewayGaps(_ run: RunRecord) -> [Finding] {
            guard run.scenario.gateways != nil else { return [] }
            guard let check = run.gateways else { return [Finding(.unknown, "the gateways were not checked")] }
            let kinds = run.faults.map(\.kind)
            let gaps = [
                (check.outcomes["accepted"] == nil, "no payment was accepted through a gateway"),
                (kinds.contains(.gateway) && check.retries == 0, "no request to a gateway had to be retried"),
                (kinds.contains(.day) && check.retriesAcrossDays == 0, "no payment was retried on the next day"),
            ]
            return gaps.filter(\.0).map { Finding(.unknown, $0.1) }
        }

        /// Shards and nodes that did not recover, and missed limits. Where shards may stop, neither is required.
        private static func missedExpectations(_ run: RunRecord, _ rows: [Row]) -> [Finding] {
            guard !run.scenario.mayStop else { return [] }
            // An interrupted run has had no time to recover.
            let missed = (run.interrupted ? [] : rows).flatMap { row in
                missedLimits(row, run.scenario.limits[row.kind]).map { Finding(.failed, $0, fault: row.number) }
            }
            guard let lastingOutage = run.lastingOutage else { return missed }
            return [Finding(.failed, "the cluster did not recover after the last fault: \(lastingOutage)")] + missed
        }

        private static func missedLimits(_ row: Row, _ limit: Scenario.Limit?) -> [String] {
            guard let limit, row.isEffective else { return [] }
            let afterEnd: Double = row.neverRecoversAfterHealing ? .infinity : row.recoveryTimeAfterHealing ?? 0
            let costs: [(what: String, seconds: Double, limit: Double?)] = [
                ("stopped a shard", (row.figures.longest ?? 0) / 1_000, limit.outage),
                ("degraded latency", row.recoveryTime ?? .infinity, limit.recovery),
                ("degraded latency after healing", afterEnd, limit.recovery),
            ]
            return costs.compactMap { cost -> String? in
                guard let limit = cost.limit, cost.seconds > limit else { return nil }
                let time = cost.seconds.isFinite ? "for \(Fixed(cost.seconds)) s" : "until the load ended"
                return "\(cost.what) \(time); the limit is \(Fixed(limit)) s"
            }
        }

        /// What has failed around the payments.
        private static func failures(_ run: RunRecord) -> [Finding] {
            var texts = run.failures
            if let repeats = run.repeats, repeats.same < repeats.sent {
                let other = (repeats.sent - repeats.same).grouped
                texts.append("\(other) of \(repeats.sent.grouped) old ids did not get their first answer again")
            }
            guard !run.interrupted else { return texts.map { Finding(.failed, $0) } }
            if run.faults.isEmpty, run.accepted == 0 { texts.append("no payment was accepted") }
            // Closed books say more, and do not depend on the speed of the machine.
            guard run.books == nil, run.lastingOutage == nil else { return texts.map { Finding(.failed, $0) } }
            if let feeds = run.feeds, feeds.lines < run.load.acceptedInTime {
                texts.append(
                    "the subscribers received only \(feeds.lines) notifications: each payment needs at least one")
            }
            if let windows = run.windows, let length = run.scenario.windows, !run.scenario.mayStop,
                Double(windows.settled) < (0.8 * windows.seconds / Double(length)).rounded(.down)
            {
                texts.append(
                    "only \(windows.settled) windows were settled in \(Int(windows.seconds)) s, and window "
                        + "\(windows.open) is open")
            }
            return texts.map { Finding(.failed, $0) }
        }

        /// What was not tested, or not checked.
        private static func gaps(_ run: RunRecord, _ rows: [Row]) -> [Finding] {
            var findings: [Finding] = []
            if run.interrupted { findings.append(Finding(.unknown, "the run was interrupted")) }
            if let audit = run.audit {
                if audit.verdict == .unknown {
                    let why = audit.unchecked.first.map { ": \($0)" } ?? ""
                    findings.append(Finding(.unknown, "the audit could not check everything\(why)"))
                } else if audit.acknowledged == 0, run.load.accepted > 0 {
                    findings.append(Finding(.unknown, "the audit found no payment in the journal of the load"))
                }
            } else if let confirmation = run.confirmation {
                if confirmation.unchecked > 0 {
                    let text = "accepted payments that could not be queried: \(confirmation.unchecked.grouped)"
                    findings.append(Finding(.unknown, text))
                } else if confirmation.accepted == 0, run.load.accepted > 0 {
                    findings.append(Finding(.unknown, "the journal of the load has no accepted payment"))
                }
            } else {
                findings.append(Finding(.unknown, "the ledger was not audited"))
            }
            // A shard that has stopped cannot be queried.
            let mayBeUnknown = run.scenario.mayStop && run.lastingOutage != nil
            if run.unknown > 0, !mayBeUnknown {
                findings.append(
                    Finding(.unknown, "payments without an outcome, even after a query: \(run.unknown.grouped)"))
            }
            for row in rows {
                guard case .notInjected(let why) = row.effect else { continue }
                findings.append(Finding(.unknown, "could not be injected: \(why)", fault: row.number))
            }
            return findings
        }

        /// What no run can check from another machine.
        private static func notes(_ run: RunRecord) -> [Finding] {
            let text =
                "the disks are on other machines, so no audit has checked for duplicates, that the ledger "
                + "balances, or that the replicas agree"
            return run.confirmation == nil ? [] : [Finding(.valid, text)]
        }

        /// Whoever writes a fault expects it to hit. Nobody expects anything of a drawn one.
        private static func idleFaults(_ run: RunRecord, _ rows: [Row]) -> [Finding] {
            let verdict = run.seed == nil ? Verdict.inconclusive : .valid
            return rows.compactMap { row in
                guard case .ineffective(let why) = row.effect else { return nil }
                return Finding(verdict, "affected no payments: \(why)", fault: row.number, isIneffective: true)
            }
        }

        /// Why the load was not fit to measure anything.
        private static func flaws(_ run: RunRecord, _ steady: SteadyState) -> [Finding] {
            var texts: [String] = []
            if run.load.generatorLimited { texts.append("the load generator was the bottleneck: choose a lower rate") }
            // Only faults need a baseline.
            guard !run.faults.isEmpty else { return texts.map { Finding(.inconclusive, $0) } }
            if !steady.hasAccepted(before: run.steady) {
                texts.append("no payment was accepted before the first fault")
            } else if !steady.isSteady(before: run.steady) {
                texts.append("no steady state before the first fault: choose a lower rate, or a longer 'steady'")
            }
            return texts.map { Finding(.inconclusive, $0) }
        }
    }
}
