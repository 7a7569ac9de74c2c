import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanGatewayModel
import SuanpanReports
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// The trace of one payment: what 'suanpan payment' says, and what the nodes know besides.
extension LiveConsoleSource {
    package nonisolated func payment(_ named: PaymentID) async throws -> Markup {
        let id = named.transaction
        var payment: Instruction?
        let result = try await RecordResult {
            let reply = try await fetch(id)
            payment = reply.payment
            return reply.decision
        }
        guard payment.map({ named.names($0) }) != false else {
            throw Failure(.notFound, "there is no payment \(named): its sequence belongs to another reference")
        }
        var report = PaymentReport(id, result, to: payment?.creditor, isRepeated: true, in: workspace)
        (report.name, report.response) = (named.description, payment?.act)
        guard case .decided(let decision) = result, decision.status != .notFound else { return report.markup() }
        return report.markup(facts: await facts(decision, payment))
    }

    private func fetch(_ id: TransactionID) async throws -> FetchReply {
        try await query { try await $0.send(FetchRequest(id)) }
    }

    /// The outcome is known. So no error may hide it: a fact that cannot be found is left out.
    private func facts(_ decision: Decision, _ payment: Instruction?) async -> [(name: String, text: String)] {
        let views = (try? await workspace.admin.reports())?.flatMap(\.shards) ?? []
        // An earlier leader may not know yet that it is replaced.
        let leader = views.filter { $0.id == decision.shard.rawValue && $0.isLeader }.max { $0.term < $1.term }
        let nodes = (leader?.replicas ?? []).filter { $0.match >= decision.index }.map { NodeID($0.node) }
        let replicas = nodes.isEmpty ? [] : [("replicated on", nodes.sorted().named)]
        guard let payment, payment.kind?.isPayment == true, let slots = try? topology().slots else { return replicas }
        let profile = try? await query { try await $0.profile(of: payment.creditor) }
        let creditor = ParticipantNames(profile.map { [$0] } ?? []).label(payment.creditor)
        let line = PaymentNotification(decision, payment)
        let refunds = try? await query { await RefundList.of(line, seenBy: nil, $0) }
        let facts: [(name: String, text: String)] =
            replicas + [
                ("amount", Money(payment.amount, currency: payment.currency).description),
                ("creditor", "participant \(creditor) in shard \(slots.home(of: payment.creditor))"),
            ]
        return facts + (refunds?.facts ?? [])
    }
}

extension PaymentReport {
    /// The outcome, what to do next, and a table of more facts.
    package func markup(facts: [(name: String, text: String)] = []) -> Markup {
        let isFinal = outcome != nil && exitStatus != ExitStatus.unknown
        let mark: Mark = !isFinal ? .doubt : exitStatus == ExitStatus.ok ? .good : .bad
        let next: Markup = advice.map { "<p>\($0)</p>\n" } ?? ""
        let rows: [Markup] = facts.map { "<tr><td class='soft'>\($0.name)</td><td>\($0.text)</td></tr>\n" }
        return "<p class='lead'>\(mark.around(headline))</p>\n\(next)<table>\n\(rows)</table>\n"
    }
}
