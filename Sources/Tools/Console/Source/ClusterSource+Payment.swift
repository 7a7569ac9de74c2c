import Audit
import ClearingModel
import Client
import CommandSupport
import Console
import LocalCluster
import Reports
import SuanpanClient
import Text
import Wire

/// The trace of one payment: what 'suanpan payment' says, and what the nodes and their logs know besides.
extension ClusterSource {
    func payment(_ id: TransactionID) async throws -> PaymentTrace {
        let result = try regulator.run { try $0.result(of: id) }
        let report = PaymentReport(id, result, isRepeated: true, in: workspace)
        var trace = PaymentTrace(
            headline: report.headline, mark: .doubt,
            advice: report.advice, facts: [])
        guard case .decided(let decision) = result, decision.status != .notFound else { return trace }
        let reason = decision.outcome?.isoReason.map { " (\($0))" } ?? ""
        trace.headline = decision.outcomeName + reason
        switch report.exitStatus {
        case ExitStatus.ok: trace.mark = .good
        case ExitStatus.failed: trace.mark = .bad
        default: break
        }
        trace.facts = await facts(of: id, decision)
        return trace
    }

    private func facts(of id: TransactionID, _ decision: Decision) async -> [PaymentTrace.Fact] {
        var facts = [
            PaymentTrace.Fact(
                "decided by", "shard \(decision.shard), index \(decision.index), slot \(decision.slot)"),
            PaymentTrace.Fact("ledger time", Self.text(decision.ledgerTime)),
        ]
        let isAccepted = decision.outcome?.isAccepted == true
        if isAccepted { facts.append(PaymentTrace.Fact("window", "\(decision.window)")) }
        // The outcome is known. So no error may hide it from here on.
        guard let topology = try? topology(), let state = try? workspace.state(),
            let status = try? await workspace.survey(topology)
        else { return facts }
        let leader = status.leader(of: decision.shard).flatMap { state.node($0) }
        let report: NodeStatus? = if let leader { await NodeStatus.fetch(leader) } else { nil }
        let shard = report?.shards.first { $0.id == decision.shard.rawValue }
        let replicas = (shard?.replicas ?? []).filter { $0.match >= decision.index }.map { NodeID($0.node) }
        if !replicas.isEmpty { facts.append(PaymentTrace.Fact("replicated on", replicas.sorted().named)) }
        return isAccepted ? facts + credit(of: id, decision, status, topology) : facts
    }

    /// Who got the money, and when. The logs of the leaders show it, if the payment is not too old.
    private func credit(
        of id: TransactionID, _ decision: Decision, _ status: ClusterStatus, _ topology: ClusterTopology
    ) -> [PaymentTrace.Fact] {
        let deadline = Deadline(seconds: 1)
        func log(of shard: ShardID) -> RecentLog? {
            guard let leader = status.leader(of: shard) else { return nil }
            return RecentLog(
                node: leader, directory: workspace.dataDirectory(leader), cluster: topology.cluster,
                isOver: { deadline.hasPassed })
        }
        let unknown = "unknown: it is not in the newest part of the log"
        let payment = log(of: decision.shard)?
            .payment(id, of: decision.shard, at: LogIndex(decision.index), slot: Int(decision.slot))
        guard let payment else { return [PaymentTrace.Fact("credited", unknown)] }
        let home = topology.slots.home(of: payment.creditor)
        var time = unknown
        if home == decision.shard {
            time = "at the same time"
        } else if let credit = log(of: home)?.credit(of: decision, to: payment.creditor, in: home) {
            time = "\(Self.text(credit.ledgerTime)), with batch \(credit.batch) of shard \(decision.shard)"
        }
        let profile = try? regulator.run { try $0.profile(of: payment.creditor) }
        let creditor = ParticipantNames(profile.map { [$0] } ?? []).label(payment.creditor)
        return [
            PaymentTrace.Fact("amount", Money(payment.amount, currency: payment.currency).description),
            PaymentTrace.Fact("creditor", "participant \(creditor) in shard \(home)"),
            PaymentTrace.Fact("credited", time),
        ]
    }

    private static func text(_ time: WallTime) -> String { "\(time.date) \(time.timeOfDay) UTC" }
}

extension ClusterStatus {
    fileprivate func leader(of shard: ShardID) -> NodeID? {
        groups.first { $0.id == shard.rawValue }?.leader.map { NodeID($0) }
    }
}
