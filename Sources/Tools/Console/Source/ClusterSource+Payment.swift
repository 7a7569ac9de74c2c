import Audit
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import Text
import Wire

/// The trace of one payment: what 'suanpan payment' says, and what the nodes and their logs know besides.
extension ClusterSource {
    package nonisolated func payment(_ id: TransactionID) async throws -> PaymentTrace {
        var reply: FetchReply?
        let result = try await RecordResult {
            let fetched = try await fetch(id)
            reply = fetched
            return fetched.decision
        }
        let report = PaymentReport(id, result, to: reply?.payment?.creditor, isRepeated: true, in: workspace)
        var trace = PaymentTrace(headline: report.headline, mark: .doubt, advice: report.advice, facts: [])
        guard case .decided(let decision) = result, decision.status != .notFound else { return trace }
        trace.headline = decision.outcomeName + (decision.outcome?.isoReason.map { " (\($0))" } ?? "")
        if report.exitStatus != ExitStatus.unknown { trace.mark = report.exitStatus == ExitStatus.ok ? .good : .bad }
        trace.facts = await facts(decision, reply?.payment)
        return trace
    }

    private func fetch(_ id: TransactionID) async throws -> FetchReply {
        try await query { try await $0.send(FetchRequest(id)) }
    }

    /// The outcome is known. So no error may hide it: a fact that cannot be found is left out.
    private func facts(_ decision: Decision, _ payment: Instruction?) async -> [PaymentTrace.Fact] {
        var facts: [PaymentTrace.Fact] = [
            ("decided by", "shard \(decision.shard), index \(decision.index), slot \(decision.slot)"),
            ("ledger time", Self.text(decision.ledgerTime)),
        ]
        let isAccepted = decision.outcome?.isAccepted == true
        if isAccepted { facts.append(("window", "\(decision.window)")) }
        guard let topology = try? topology(), let reports = try? await workspace.reports() else { return facts }
        let replicas = (reports.leader(of: decision.shard)?.shard.replicas ?? []).filter { $0.match >= decision.index }
        if !replicas.isEmpty { facts.append(("replicated on", replicas.map { NodeID($0.node) }.sorted().named)) }
        guard let payment, payment.kind?.isPayment == true else { return facts }
        let home = topology.slots.home(of: payment.creditor)
        let profile = try? await query { try await $0.profile(of: payment.creditor) }
        let creditor = ParticipantNames(profile.map { [$0] } ?? []).label(payment.creditor)
        facts.append(("amount", Money(payment.amount, currency: payment.currency).description))
        facts.append(("creditor", "participant \(creditor) in shard \(home)"))
        guard isAccepted else { return facts }
        guard home != decision.shard else { return facts + [("credited", "at the same time")] }
        // Only the log of the creditor's shard shows when the money has arrived.
        let credit = try? await onThread { [workspace] () -> RecentLog.Credit? in
            guard let leader = reports.leader(of: home)?.node else { return nil }
            let deadline = ContinuousClock.now + .seconds(1)
            let log = RecentLog(node: leader, directory: workspace.dataDirectory(leader), cluster: topology.cluster) {
                ContinuousClock.now >= deadline
            }
            return log?.credit(of: decision, to: payment.creditor, in: home)
        }
        let time = credit.map { "\(Self.text($0.ledgerTime)), with batch \($0.batch) of shard \(decision.shard)" }
        return facts + [("credited", time ?? "unknown: it is not in the newest part of the log")]
    }

    private static func text(_ time: WallTime) -> String { "\(time.date) \(time.timeOfDay) UTC" }
}

extension [NodeStatus] {
    /// The leader with the highest term. An earlier one may not know yet that it is replaced.
    fileprivate func leader(of shard: ShardID) -> (node: NodeID, shard: NodeStatus.Shard)? {
        flatMap { node in
            node.shards.filter { $0.id == shard.rawValue && $0.isLeader }.map { (node: NodeID(node.node), shard: $0) }
        }.max { $0.shard.term < $1.shard.term }
    }
}
