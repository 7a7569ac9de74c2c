import ArgumentParser
import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster
import Text

/// Writes the result of a payment as text or as JSON.
///
/// `isRepeated` means that the same id may have been sent before. This is so for every look-up. Then a refusal, or a
/// day that has not opened yet, is only the result of this try. An earlier try may still be accepted.
enum PaymentText {
    /// The fields of a journal line, and also the answer, the ISO reason, and how the payer can go on.
    static func object(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in directory: Workspace
    ) -> JSONObject {
        let fields: JSONObject =
            switch result {
            case .decided(let decision) where decision.status == .notFound: ["outcome": "notFound"]
            case .decided(let decision), .conflict(let decision):
                [
                    "outcome": name(decision), "answer": answer(decision), "isoReason": decision.outcome?.isoReason,
                    "guidance": decision.outcome?.row.guidance.rawValue,
                    "repairedBy": decision.outcome?.repairedBy?.rawValue,
                    "resumableUntil": decision.outcome.flatMap { resumable(id, $0, in: directory)?.rawValue },
                    "shard": decision.shard.rawValue, "index": decision.index, "slot": decision.slot,
                    "window": decision.window.rawValue, "ledgerTime": decision.ledgerTime.rawValue,
                ]
            case .refused(let code): ["outcome": isRepeated ? "unknown" : "notDecided", "reason": code.name]
            case .unknown: ["outcome": "unknown"]
            case .expired: ["outcome": "unknown", "reason": "expired"]
            }
        return ["id": "\(id)"] + fields
    }

    /// What has become of the payment, and what to do next.
    ///
    /// - Parameter directory: the cluster, for the commands that the text suggests.
    static func text(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in directory: Workspace
    ) -> String {
        let line = "\(id)  \(describe(id, result, isRepeated: isRepeated, in: directory))"
        return ([line] + advice(id, result, isRepeated: isRepeated, in: directory)).joined(separator: "\n")
    }

    static func describe(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in directory: Workspace
    ) -> String {
        switch result {
        case .decided(let decision): describe(decision)
        case .conflict(let decision):
            "refused: the first payment with this id was different (AM05); its outcome: \(describe(decision))"
        case .refused(let code): "\(isRepeated ? "unknown" : "not decided"): \(reason(code, id, in: directory))"
        case .unknown: "unknown: no answer in time"
        case .expired: "expired: the cluster no longer keeps the payments of this day"
        }
    }

    /// What to know or do next, in sentences. Empty if nothing is left to do.
    static func advice(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, in directory: Workspace
    ) -> [String] {
        let command = "suanpan payment \(id)"
        let lookUp = "look up the outcome with '\(command)\(directory.flag)'"
        let doNotPay = "\(lookUp), and do not pay in another way until there is an answer"
        switch result {
        case .decided(let decision) where decision.status == .notFound:
            return ["This is not final: '\(command) --void\(directory.flag)' makes the id void for ever"]
        case .decided(let decision) where decision.outcome == .reserved:
            return ["The participant that was asked has not answered yet: \(lookUp)"]
        case .decided(let decision) where isRepeated && decision.outcome == .dayNotOpen:
            return ["An earlier try may still be accepted when this day opens: then \(doNotPay)"]
        case .decided(let decision) where !isRepeated || !isOpenStill(decision):
            return decision.outcome.map { story(id, $0, in: directory) } ?? []
        case .conflict:
            return [
                "To send the first payment again, repeat its --creditor, --amount, --currency and --kind, and also "
                    + "--agreement, --ask or --ask-creditor if it had one of them"
            ]
        case .refused where !isRepeated: return ["The payment was not made"]
        case .decided, .refused: return ["An earlier try may have been accepted: \(doNotPay)"]
        case .unknown: return ["It may have been accepted: \(lookUp)"]
        case .expired: return ["It may have been accepted"]
        }
    }

    /// Why a payment was refused. If the cause is in the cluster, also where to look.
    private static func reason(_ code: RefusalCode, _ id: TransactionID, in directory: Workspace) -> String {
        guard code.isTransient, let slots = try? directory.topology().slots else { return code.reason }
        return "\(code.reason) in shard \(slots.route(id)), see 'suanpan cluster status\(directory.flag)'"
    }

    /// Whether an earlier try with the same id may still be accepted after this answer.
    private static func isOpenStill(_ decision: Decision) -> Bool {
        decision.outcome == .dayNotOpen || decision.status == .chooseAnotherSequence
    }

    /// What became of the question to a participant, or why a refund was rejected, and what the payer can do next.
    ///
    /// Only some outcomes tell of a question. An accepted payment, for example, may have asked somebody or nobody.
    private static func story(_ id: TransactionID, _ outcome: Outcome, in directory: Workspace) -> [String] {
        let wasNotAsked = "was not asked: it leaves questions unanswered, or too many payments wait for answers."
        let cause: String? =
            switch outcome {
            case .debtorTimeout: "Participant \(id.debtor) was asked, and did not answer in time."
            case .creditorTimeout: "The payee's side was asked, and did not answer in time."
            case .debtorOffline: "Participant \(id.debtor) \(wasNotAsked)"
            case .creditorOffline: "The payee's side \(wasNotAsked)"
            case .refundExceeded: "All refunds of a payment together never give back more than was paid."
            case .notRefundable:
                "The payment is \(Limits.refundDays) days old, or the shard has no room for more refunds."
            case _ where Outcome.declineReasons.contains(outcome): "The participant that was asked said no."
            default: nil
            }
        // A new agreement has a number of its own.
        let agreement = outcome.row.guidance == .sign ? " --agreement NUMBER" : ""
        let next = outcome.advice(
            on: id, resuming: "suanpan payment resume \(id)\(agreement)\(directory.flag)",
            until: resumable(id, outcome, in: directory))
        return [cause, next].compactMap { $0 }
    }

    /// Until when a failed payment can be resumed. `nil` = it cannot.
    private static func resumable(
        _ id: TransactionID, _ outcome: Outcome, in directory: Workspace
    ) -> WallTime? {
        guard outcome.canBeResumed,
            let end = (try? directory.topology())?.calendar.closingTime(of: id.day), Clocks.wall() < end
        else { return nil }
        return end
    }

    /// The outcome, when it was decided, in which window the payment was booked, and the place in the log.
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

    private static func answer(_ decision: Decision) -> String { decision.status.map { "\($0)" } ?? "unknown" }

    /// Prints the result, and ends the command with the right exit code.
    static func report(
        _ id: TransactionID, _ result: RecordResult, isRepeated: Bool, json: Bool, in directory: Workspace
    ) throws {
        Terminal.out(
            json
                ? object(id, result, isRepeated: isRepeated, in: directory).json
                : text(id, result, isRepeated: isRepeated, in: directory))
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
