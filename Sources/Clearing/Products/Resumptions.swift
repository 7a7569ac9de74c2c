import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanWire

/// Why a payment must not replace a failed one.
package enum ResumptionRefusal: Error, Hashable {
    /// The failed payment was for a bill. Without a new claim, another wallet could pay the bill too.
    case needsClaim
    /// The payment to be replaced is accepted, pending or unknown.
    case notFailed
    case dayOver
    /// The id is `nil` if the note that names the other payment cannot be read.
    case replaced(by: TransactionID?)
}

extension SuanpanClient {
    /// Registers `next` as the only payment that replaces a failed one. Send `next` only after this has returned.
    ///
    /// - Throws: `ResumptionRefusal` or `ClientError`.
    package func resume(_ failed: TransactionID, with next: Instruction) async throws {
        if !next.paysBill, try await payment(failed)?.instruction?.paysBill == true {
            throw ResumptionRefusal.needsClaim
        }
        switch try await submit([.note(failed, resumedBy: next.id)])[0].result {
        case .decided(let decision) where decision.outcome == .noted: return
        case .decided(let decision) where decision.outcome == .notFailed || decision.outcome == .dayNotOpen:
            throw ResumptionRefusal.notFailed
        case .decided:
            // An earlier try may have come in time. Then this one only repeats it.
            if try await payment(next.id) == nil { throw ResumptionRefusal.dayOver }
        case .conflict: throw ResumptionRefusal.replaced(by: try await successor(of: failed))
        // A forgotten note may have named a payment that was accepted.
        case .expired: if try await payment(next.id) == nil { throw ClientError.outcomeUnknown(.expired) }
        case .refused(let code): throw ClientError.refused(Refusal(code))
        case .unknown: throw ClientError.outcomeUnknown(.noReply(""))
        }
    }

    /// The payment that has paid for the purchase of a failed one. `nil` = nothing has.
    package func payment(insteadOf failed: TransactionID) async throws -> TransactionID? {
        var last = failed
        var passed: Set = [failed]
        while let next = try await successor(of: last) {
            // Wrong notes may form a cycle.
            guard passed.insert(next).inserted else { return nil }
            last = next
        }
        return last == failed ? nil : try await payment(last)?.decision.outcome == .accepted ? last : nil
    }

    /// The payment that a note has named in place of a failed one.
    private func successor(of failed: TransactionID) async throws -> TransactionID? {
        guard let note = try await payment(failed.note), note.decision.outcome == .noted else { return nil }
        return note.instruction?.resumption?.successor
    }
}
