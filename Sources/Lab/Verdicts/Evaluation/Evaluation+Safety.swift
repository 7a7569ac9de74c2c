import SuanpanText

extension Evaluation {
    /// Judges whether the money is right, and whether the cluster was healthy again in the end. Time plays no part.
    enum Safety {
        static func findings(_ run: RunRecord) -> [Finding] {
            let errors: [String] = ledgerErrors(run) + bookErrors(run) + gatewayErrors(run) + failures(run)
            return Finding.merged(errors.map { Finding(.failed, $0) } + gaps(run) + gatewayGaps(run) + notes(run))
        }

        private static func ledgerErrors(_ run: RunRecord) -> [String] {
            var texts: [String] = []
            // The audit finds errors if no epoch explains a lost payment.
            let isExplained = run.scenario.acceptsLoss && run.audit?.verdict == .valid
            if let lost = run.lost, lost > 0, !isExplained { texts.append("payments lost: \(lost.grouped)") }
            guard let audit = run.audit else { return texts }
            if audit.duplicated > 0 { texts.append("payments duplicated: \(audit.duplicated.grouped)") }
            if audit.imbalance != 0 { texts.append("the ledger does not balance") }
            if audit.verdict == .invalid {
                texts.append("the audit found errors\(audit.problems.first.map { ", first: \($0)" } ?? "")")
            }
            return texts
        }

        private static func bookErrors(_ run: RunRecord) -> [String] {
            BookCheck.Part.allCases.compactMap { part in run.mainPath.errors[part].map { "\(part)s: \($0)" } }
        }

        private static func gatewayErrors(_ run: RunRecord) -> [String] {
            GatewayCheck.Invariant.allCases.compactMap { invariant in
                guard let found = run.gateways?.violations[invariant] else { return nil }
                return "gateways: \(found.count.counted("violation")) of '\(invariant.text)', first: \(found.first)"
            }
        }

        private static func gatewayGaps(_ run: RunRecord) -> [Finding] {
            guard run.scenario.gateways != nil else { return [] }
            guard let check = run.gateways else { return [Finding(.unknown, RunRecord.Check.gateways.omission)] }
            let kinds = run.faults.map(\.kind)
            let gaps = [
                (check.outcomes["accepted"] == nil, "no payment was accepted through a gateway"),
                (kinds.contains(.gateway) && check.retries == 0, "no request to a gateway had to be retried"),
                (kinds.contains(.day) && check.retriesAcrossDays == 0, "no payment was retried on the next day"),
            ]
            return gaps.filter(\.0).map { Finding(.unknown, $0.1) }
        }

        /// What has failed around the payments.
        private static func failures(_ run: RunRecord) -> [String] {
            var texts = run.failures
            if let outage = run.lastingOutage, !run.scenario.mayStop, !run.hasFailedUndo {
                texts.append("the cluster did not recover after the last fault: \(outage)")
            }
            if let repeats = run.repeats, repeats.same < repeats.sent {
                let other = (repeats.sent - repeats.same).grouped
                texts.append("\(other) of \(repeats.sent.grouped) old ids did not get their first answer again")
            }
            guard !run.isCutOff else { return texts }
            if run.faults.isEmpty, run.accepted == 0, !run.scenario.load.isIdle, run.disturbance == nil {
                texts.append("no payment was accepted")
            }
            // Closed books say more, and do not depend on the speed of the machine.
            guard run.books == nil, run.lastingOutage == nil, run.unchecked?.contains(.books) != true,
                run.disturbance == nil
            else { return texts }
            if let feeds = run.feeds, feeds.lines < run.load.acceptedInTime {
                texts.append(
                    "the subscribers received only \(feeds.lines) notifications: each payment needs at least one")
            }
            if let windows = run.windows, let length = run.scenario.windows, !run.scenario.mayStop,
                Double(windows.settled.rawValue) < (0.8 * windows.seconds / Double(length)).rounded(.down)
            {
                texts.append(
                    "only \(windows.settled) windows were settled in \(Int(windows.seconds)) s, and window "
                        + "\(windows.open) is open")
            }
            return texts
        }

        /// What was not tested, or not checked.
        private static func gaps(_ run: RunRecord) -> [Finding] {
            var texts: [String] = run.interrupted ? ["the run was interrupted"] : []
            texts += (run.unchecked ?? []).map(\.omission)
            if let audit = run.audit {
                if audit.verdict == .unknown {
                    texts.append("the audit could not check everything\(audit.unchecked.first.map { ": \($0)" } ?? "")")
                } else if audit.acknowledged == 0, run.load.accepted > 0 {
                    texts.append("the audit found no payment in the journal of the load")
                }
            } else if run.confirmation == nil {
                texts.append(RunRecord.Check.audit.omission)
            }
            if let confirmation = run.confirmation {
                if confirmation.unchecked > 0 {
                    texts.append("accepted payments that could not be queried: \(confirmation.unchecked.grouped)")
                } else if confirmation.accepted == 0, run.load.accepted > 0 {
                    texts.append("the journal of the load has no accepted payment")
                }
            }
            // A shard that has stopped cannot be queried.
            let mayBeUnknown = run.scenario.mayStop && run.lastingOutage != nil
            if run.unknown > 0, !mayBeUnknown {
                texts.append("payments without an outcome, even after a query: \(run.unknown.grouped)")
            }
            let ofFaults: [Finding] = run.faults.flatMap { fault -> [Finding] in
                let missing: [String] = fault.failure.map { ["could not be injected: \($0)"] } ?? []
                return (fault.commandFailures + missing).map { Finding(.unknown, $0, fault: fault.number) }
            }
            return texts.map { Finding(.unknown, $0) } + ofFaults
        }

        /// What a run on other machines has left out.
        private static func notes(_ run: RunRecord) -> [Finding] {
            var texts: [String] = []
            if run.isElsewhere, let audit = run.audit {
                texts = audit.leftOut.map { "the audit has left out \($0)" }
                if audit.replicasCompared == 0 { texts.append("no replica was compared with the backup") }
            } else if run.isElsewhere {
                let text = "no audit has checked for duplicates, that the ledger balances, or that the replicas agree"
                texts = [text + (run.whyNoBackup.map { ", because \($0)" } ?? "")]
            }
            return (texts + [run.remark].compactMap { $0 }).map { Finding(.valid, $0) }
        }
    }
}
