import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanText
import SuanpanWorkspace

/// The result of a payment for people and for scripts: its outcome, what to do next, and the exit code.
package struct PaymentReport: Sendable {
    package let id: TransactionID
    package let result: RecordResult
    /// Whether the same id may have been sent before. This is so for every look-up. Then a refusal, or a day that has
    /// not opened yet, is only the result of this try. An earlier try may still be accepted.
    private let isRepeated: Bool
    private let creditor: ParticipantID?
    private let workspace: Workspace
    /// The id as the user has written it, perhaps with a text as its reference.
    package var name: String
    /// A line after the advice: what the caller knows about the cause of the outcome.
    package var remark: String?
    /// The act of the record that has ended the payment; `nil` = not known.
    package var response: Act?
    private var repairURL: String?

    /// - Parameters:
    ///   - creditor: `nil` = the caller knows only the id.
    ///   - workspace: for the commands that the advice suggests.
    package init(
        _ id: TransactionID, _ result: RecordResult, to creditor: ParticipantID? = nil, isRepeated: Bool,
        in workspace: Workspace
    ) {
        self.id = id
        name = id.description
        self.result = result
        self.creditor = creditor
        self.isRepeated = isRepeated
        self.workspace = workspace
    }

    /// Adds the repair address of the payer's bank, if the cause of the rejection is there.
    package func addingRepairURL(for payment: Instruction?, from client: SuanpanClient) async -> PaymentReport {
        var report = self
        if let bank = payment?.repairingBank(after: outcome), let url = await client.repairURL(of: bank), !url.isEmpty {
            report.repairURL = url
        }
        return report
    }

    /// The outcome of this payment; `nil` = the cluster has told none.
    package var outcome: Outcome? {
        guard case .decided(let decision) = result, decision.status != .notFound else { return nil }
        return decision.outcome
    }

    /// 0 if the payment was accepted, 2 if its outcome is not known yet, and 1 in all other cases.
    package var exitStatus: Int32 {
        switch result {
        case .decided(let decision) where decision.status == .notFound: ExitStatus.failed
        // A later version of the cluster may have outcomes that this program does not know.
        case .decided(let decision) where (decision.outcome ?? .reserved) == .reserved: ExitStatus.unknown
        case .decided(let decision) where isRepeated && decision.outcome == .dayNotOpen: ExitStatus.unknown
        case .decided(let decision): decision.outcome?.isAccepted == true ? ExitStatus.ok : ExitStatus.failed
        case .unknown, .expired, .refused(.unavailableForGood): ExitStatus.unknown
        case .refused: isRepeated ? ExitStatus.unknown : ExitStatus.failed
        case .conflict: ExitStatus.failed
        }
    }

    /// The id and the headline in one line, and the advice in another.
    package var text: String { ["\(name)  \(headline)", advice, remark].compactMap(\.self).joined(separator: "\n") }

    package var headline: String {
        switch result {
        case .decided(let decision): decision.text
        case .conflict(let decision):
            "refused: the first payment with this id was different (AM05); its outcome: \(decision.text)"
        case .refused(.unavailableForGood): "unknown: \(RefusalCode.unavailableForGood.reason)"
        case .refused(let code): "\(isRepeated ? "unknown" : "not decided"): \(reason(code))"
        case .unknown: "unknown: no reply in time"
        case .expired: "expired: the cluster no longer keeps the payments of this day"
        }
    }

    /// What to know or do next. `nil` = nothing is left to do.
    package var advice: String? {
        let lookUp = "look up the outcome with 'suanpan payment \(name.shellWord)'"
        let doNotPay = "\(lookUp), and do not pay in another way until there is one"
        return switch result {
        case .decided(let decision) where decision.status == .notFound:
            "this is not final: 'suanpan payment void \(name.shellWord)' voids the id for ever"
        case .decided(let decision) where decision.outcome == .reserved:
            "no authorisation response yet, so it may still be accepted: \(lookUp)"
        case .decided(let decision) where isRepeated && decision.outcome == .dayNotOpen:
            "an earlier try may still be accepted when this day opens: then \(doNotPay)"
        case .decided(let decision): decision.outcome.flatMap(guidance)
        case .conflict:
            "to send the first payment again, repeat its --creditor, --amount, --currency and --kind, and also "
                + "--agreement, --authorise or --authorise-creditor if it had one of them"
        case .refused(.unavailableForGood): "if this id was sent before the loss, it may have been accepted"
        case .refused:
            isRepeated ? "an earlier try may have been accepted: \(doNotPay)" : "the payment was not made"
        case .unknown: "it may have been accepted: \(lookUp)"
        case .expired: "it may have been accepted"
        }
    }

    /// Why a payment was refused. If the cause is in the cluster, also where to look.
    private func reason(_ code: RefusalCode) -> String {
        guard code.isTransient, let slots = try? workspace.topology().slots else { return code.reason }
        return "\(code.reason) in shard \(slots.route(id)), see 'suanpan cluster status'"
    }

    /// Why a payment was rejected, and what to do next.
    private func guidance(_ outcome: Outcome) -> String? {
        // A new agreement has a number of its own.
        let agreement = outcome.row.guidance == .sign ? " --agreement NUMBER" : ""
        let advice = outcome.advice(
            on: id, to: creditor, response: response, resuming: "suanpan payment resume \(name.shellWord)\(agreement)",
            until: resumable(outcome))
        guard let advice, let repairURL else { return advice }
        return "\(advice)\nthe payer's bank helps at \(repairURL)"
    }

    /// Until when a failed payment can be resumed. `nil` = it cannot.
    private func resumable(_ outcome: Outcome) -> WallTime? {
        guard outcome.canBeResumed, let end = (try? workspace.topology())?.calendar.closingTime(of: id.day),
            Clocks.wall() < end
        else { return nil }
        return end
    }
}

/// The fields of a journal line, and also the status, the ISO reason code, and the failure guidance.
extension PaymentReport: Encodable {
    private struct Decided: Encodable {
        let outcome: String
        let status, isoReason, guidance, repairedBy: String?
        let resumableUntil: WallTime?
        let shard: ShardID
        let index: UInt64
        let slot: UInt16
        let window: WindowID
        let ledgerTime: WallTime
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = ["id": name]
        fields["repairUrl"] = repairURL
        if name != id.description { fields["ledgerId"] = id.description }
        switch result {
        case .decided(let decision) where decision.status == .notFound: fields["outcome"] = "notFound"
        case .decided(let decision), .conflict(let decision):
            let outcome = decision.outcome
            try Decided(
                outcome: decision.outcomeName, status: decision.status.map { "\($0)" }, isoReason: outcome?.isoReason,
                guidance: outcome?.row.guidance.rawValue, repairedBy: outcome?.repairedBy?.rawValue,
                resumableUntil: outcome.flatMap(resumable), shard: decision.shard, index: decision.index,
                slot: decision.slot, window: decision.window, ledgerTime: decision.ledgerTime
            ).encode(to: encoder)
        case .refused(let code):
            fields["outcome"] = isRepeated ? "unknown" : "notDecided"
            fields["reason"] = code.name
        case .unknown: fields["outcome"] = "unknown"
        case .expired:
            fields["outcome"] = "unknown"
            fields["reason"] = "expired"
        }
        try fields.encode(to: encoder)
    }
}

extension Decision {
    package var outcomeName: String { Outcome.name(of: outcomeCode) }

    /// The outcome, when it was decided, in which window the payment was booked, and its position in the log.
    package var text: String {
        guard status != .notFound else { return "not found" }
        var text = outcomeName
        if let outcome, let reason = outcome.isoReason { text += " (\(reason), \(outcome.row.disposition))" }
        if status == .duplicate, outcome != .reserved { text += ", decided before" }
        text += " at \(ledgerTime.date) \(ledgerTime.timeOfDay) UTC"
        if outcome == .accepted { text += " in window \(window)" }
        return text + " (shard \(shard), index \(index), slot \(slot))"
    }
}

extension RecordResult {
    /// The decision that `call` returns, or what its error says about the payment.
    ///
    /// - Throws: `ClientError.misconfigured`, which is about the client.
    package init(of call: () async throws -> Decision) async throws {
        do {
            let decision = try await call()
            self = decision.status == .expired ? .expired : .decided(decision)
        } catch let error as ClientError {
            switch error {
            case .refused(let refusal): self = .refused(refusal.code)
            case .idConflict(let decision): self = .conflict(decision)
            case .outcomeUnknown(.notFinal(let decision)): self = .decided(decision)
            case .outcomeUnknown(.expired): self = .expired
            case .outcomeUnknown: self = .unknown
            case .misconfigured: throw error
            }
        }
    }
}

extension SuanpanClient {
    /// The participant's currency. Only regulators, operators and the participant itself may query it.
    package func currency(of participant: ParticipantID) async throws -> UInt16 {
        let position = try await position(of: participant)
        guard position.status != nil else { throw Failure.unknownParticipant(participant) }
        return position.currency
    }
}
