import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanLocalCluster

/// The payments for one purchase. Each of them replaces the one before, which has failed.
///
/// ```
///   first ──note──▶ second ──note──▶ last ──note──▶ the next one is sent only after this note
/// ```
struct Purchase {
    let first: TransactionID
    let client: SuanpanClient
    let workspace: Workspace
    /// How long another program has to send a payment that it has named.
    let maximumWait: Duration

    /// Registers `next` as the successor of the last payment. `nil` = `next` may be sent now.
    ///
    /// - Returns: the payment that pays already, or may still pay, and its result.
    func register(_ next: TransactionID) async throws -> (id: TransactionID, result: RecordResult)? {
        var last = first
        var passed: Set = [first]
        while true {
            if let result = try await liveResult(for: last) { return (last, result) }
            let reply = try await client.submit([.note(last, resumedBy: next)])[0].result
            switch reply {
            case .decided(let decision) where decision.outcome == .noted: return nil
            case .conflict:
                guard let other = try await workspace.query({ try await client.successor(of: last) }) else {
                    throw LaunchError.failed("nothing was paid now, because the note about \(last) cannot be read")
                }
                Terminal.note("\(last) was resumed before: \(other) has replaced it")
                guard passed.insert(other).inserted else {
                    throw NotPaid(
                        "\(first) cannot be resumed, because its payments replace each other in a cycle. All of "
                            + "them have failed, so begin again with a new payment")
                }
                last = other
            case .decided(let decision) where decision.outcome == .dayClosed:
                throw NotPaid(
                    "\(last) cannot be resumed any more, because its business day is over. Begin again with a new "
                        + "payment")
            default:
                let state = PaymentReport(last.note, reply, isRepeated: false, in: workspace).headline
                throw LaunchError.failed(
                    "nothing was paid now, because the cluster has not noted that \(next) replaces \(last): "
                        + "\(state). Run the command again")
            }
        }
    }

    /// The result of a payment that pays already, or may still pay. `nil` = it has failed for ever.
    func liveResult(for id: TransactionID) async throws -> RecordResult? {
        // Another program may be sending this payment now, or its bank has not responded yet.
        if id != first { _ = try? await client.finalOutcome(of: id, within: maximumWait) }
        var result = try await RecordResult { try await client.query([id])[0] }
        if id != first, case .decided(let decision) = result, decision.status == .notFound {
            result = try await client.submit([.queryOrVoid(id)])[0].result
        }
        guard case .decided(let decision) = result, decision.status != .notFound else { return result }
        return decision.isFinal && decision.outcome != .accepted ? nil : result
    }
}

extension SuanpanClient {
    /// The payment that has paid for the purchase of a failed one. `nil` = nothing has.
    func payment(insteadOf failed: TransactionID) async throws -> TransactionID? {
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
    fileprivate func successor(of failed: TransactionID) async throws -> TransactionID? {
        guard let note = try await payment(failed.note), note.decision.outcome == .noted else { return nil }
        return note.instruction?.resumption?.successor
    }
}
