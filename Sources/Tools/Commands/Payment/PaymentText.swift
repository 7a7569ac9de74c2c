import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Text

/// Writes the result of a payment as text or as JSON.
///
/// `isRepeated` means that the same id may have been sent before. This is so for every look-up. Then a refusal, or a
/// day that has not opened yet, is only the result of this try. An earlier try may still be accepted.
enum PaymentText {
    /// The fields of a journal line, and also the status, the ISO reason code, and the failure guidance.
    static func object(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in workspace: Workspace
    ) -> JSONObject {
        let fields: JSONObject =
            switch result {
            case .decided(let decision) where decision.status == .notFound: ["outcome": "notFound"]
            case .decided(let decision), .conflict(let decision):
                [
                    "outcome": name(decision), "status": status(decision), "isoReason": decision.outcome?.isoReason,
                    "guidance": decision.outcome?.row.guidance.rawValue,
                    "repairedBy": decision.outcome?.repairedBy?.rawValue,
                    "resumableUntil": decision.outcome.flatMap { resumable(id, $0, in: workspace)?.rawValue },
                    "shard": decision.shard.rawValue, "index": decision.index, "slot": decision.slot,
                    "window": decision.window.rawValue, "ledgerTime": decision.ledgerTime.rawValue,
                ]
            case .refused(let code): ["outcome": isRepeated ? "unknown" : "notDecided", "reason": code.name]
            case .unknown: ["outcome": "unknown"]
            case .expired: ["outcome": "unknown", "reason": "expired"]
            }
        return ["id": "\(id)"] + fields
    }

    /// The payment's outcome, and what to do next.
    ///
    /// - Parameters:
    ///   - creditor: `nil` = the caller knows only the id.
    ///   - directory: the workspace, for the commands that the text suggests.
    static func text(
        _ id: TransactionID, _ result: RecordResult, to creditor: ParticipantID? = nil, isRepeated: Bool,
        in workspace: Workspace
    ) -> String {
        let line = "\(id)  \(describe(id, result, isRepeated: isRepeated, in: workspace))"
        return ([line] + advice(id, result, to: creditor, isRepeated: isRepeated, in: workspace)).joined(
            separator: "\n")
    }

    static func describe(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in workspace: Workspace
    ) -> String {
        switch result {
        case .decided(let decision): describe(decision)
        case .conflict(let decision):
            "refused: the first payment with this id was different (AM05); its outcome: \(describe(decision))"
        case .refused(let code): "\(isRepeated ? "unknown" : "not decided"): \(reason(code, id, in: workspace))"
        case .unknown: "unknown: no reply in time"
        case .expired: "expired: the cluster no longer keeps the payments of this day"
        }
    }

    /// What to know or do next. Empty if nothing is left to do.
    static func advice(
        _ id: TransactionID, _ result: RecordResult, to creditor: ParticipantID? = nil, isRepeated: Bool,
        in workspace: Workspace
    ) -> [String] {
        let command = "suanpan payment \(id)"
        let lookUp = "look up the outcome with '\(command)\(workspace.flag)'"
        let doNotPay = "\(lookUp), and do not pay in another way until there is one"
        switch result {
        case .decided(let decision) where decision.status == .notFound:
            return ["this is not final: '\(command) --void\(workspace.flag)' voids the id for ever"]
        case .decided(let decision) where decision.outcome == .reserved:
            return ["no authorisation response yet: \(lookUp)"]
        case .decided(let decision) where isRepeated && decision.outcome == .dayNotOpen:
            return ["an earlier try may still be accepted when this day opens: then \(doNotPay)"]
        case .decided(let decision) where !isRepeated || !isOpenStill(decision):
            return decision.outcome.flatMap { guidance(id, $0, to: creditor, in: workspace) }.map { [$0] } ?? []
        case .conflict:
            return [
                "to send the first payment again, repeat its --creditor, --amount, --currency and --kind, and also "
                    + "--agreement, --authorise or --authorise-creditor if it had one of them"
            ]
        case .refused where !isRepeated: return ["the payment was not made"]
        case .decided, .refused: return ["an earlier try may have been accepted: \(doNotPay)"]
        case .unknown: return ["it may have been accepted: \(lookUp)"]
        case .expired: return ["it may have been accepted"]
        }
    }

    /// Why a payment was refused. If the cause is in the cluster, also where to look.
    private static func reason(_ code: RefusalCode, _ id: TransactionID, in workspace: Workspace) -> String {
        guard code.isTransient, let slots = try? workspace.topology().slots else { return code.reason }
        return "\(code.reason) in shard \(slots.route(id)), see 'suanpan cluster status\(workspace.flag)'"
    }

    /// Whether an earlier try with the same id may still be accepted after this reply.
    private static func isOpenStill(_ decision: Decision) -> Bool {
        decision.outcome == .dayNotOpen || decision.status == .chooseAnotherSequence
    }

    /// Why a payment was rejected, and what to do next.
    private static func guidance(
        _ id: TransactionID, _ outcome: Outcome, to creditor: ParticipantID?, in workspace: Workspace
    ) -> String? {
        // A new agreement has a number of its own.
        let agreement = outcome.row.guidance == .sign ? " --agreement NUMBER" : ""
        return outcome.advice(
            on: id, to: creditor, resuming: "suanpan payment resume \(id)\(agreement)\(workspace.flag)",
            until: resumable(id, outcome, in: workspace))
    }

    /// Until when a failed payment can be resumed. `nil` = it cannot.
    private static func resumable(
        _ id: TransactionID, _ outcome: Outcome, in workspace: Workspace
    ) -> WallTime? {
        guard outcome.canBeResumed,
            let end = (try? workspace.topology())?.calendar.closingTime(of: id.day), Clocks.wall() < end
        else { return nil }
        return end
    }

    /// The outcome, when it was decided, in which window the payment was booked, and its position in the log.
    static func describe(_ decision: Decision) -> String {
        switch decision.status {
        case .notFound: return "not found"
        case .chooseAnotherSequence: return "not decided: choose another sequence"
        default: break
        }
        var text = name(decision)
        if let reason = decision.outcome?.isoReason { text += " (\(reason), \(decision.outcome!.row.disposition))" }
        if decision.status == .duplicate, decision.outcome != .reserved { text += ", decided before" }
        text += " at \(decision.ledgerTime.date) \(decision.ledgerTime.timeOfDay) UTC"
        if decision.outcome?.isAccepted == true { text += " in window \(decision.window)" }
        return text + " (shard \(decision.shard), index \(decision.index), slot \(decision.slot))"
    }

    static func name(_ decision: Decision) -> String { Outcome.name(of: decision.outcomeCode) }

    private static func status(_ decision: Decision) -> String { decision.status.map { "\($0)" } ?? "unknown" }

    /// Prints the result, and ends the command with the right exit code.
    static func report(
        _ id: TransactionID, _ result: RecordResult, to creditor: ParticipantID? = nil, isRepeated: Bool, json: Bool,
        in workspace: Workspace
    ) throws {
        Terminal.out(
            json
                ? object(id, result, isRepeated: isRepeated, in: workspace).json
                : text(id, result, to: creditor, isRepeated: isRepeated, in: workspace))
        let status = exitStatus(result, isRepeated: isRepeated)
        if status != ExitStatus.ok { throw ExitCode(status) }
    }

    /// 0 if the payment was accepted, 2 if its outcome is not known yet, and 1 in all other cases.
    static func exitStatus(_ result: RecordResult, isRepeated: Bool) -> Int32 {
        switch result {
        case .decided(let decision) where decision.status == .notFound: ExitStatus.failed
        // A later version of the cluster may have outcomes that this program does not know.
        case .decided(let decision) where (decision.outcome ?? .reserved) == .reserved: ExitStatus.unknown
        case .decided(let decision) where isRepeated && isOpenStill(decision): ExitStatus.unknown
        case .decided(let decision): decision.outcome?.isAccepted == true ? ExitStatus.ok : ExitStatus.failed
        case .unknown, .expired: ExitStatus.unknown
        case .refused: isRepeated ? ExitStatus.unknown : ExitStatus.failed
        case .conflict: ExitStatus.failed
        }
    }
}
