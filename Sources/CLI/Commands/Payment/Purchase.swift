import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanProducts

/// The payments for one purchase. Each of them replaces the one before, which has failed.
///
/// ```
///   first ──note──▶ second ──note──▶ last ──note──▶ the next one is sent only after this note
/// ```
struct Purchase {
    let first: TransactionID
    let client: SuanpanClient
    /// How long another program has to send a payment that it has named.
    let maximumWait: Duration

    /// Registers `next` as the successor of the last payment. `nil` = `next` may be sent now.
    ///
    /// - Returns: the payment that pays already, or may still pay, and its result.
    func register(_ next: Instruction) async throws -> (id: TransactionID, result: RecordResult)? {
        var last = first
        var passed: Set = [first]
        while true {
            if let result = try await liveResult(for: last) { return (last, result) }
            do {
                try await client.resume(last, with: next)
                return nil
            } catch ResumptionRefusal.replaced(let other?) {
                Terminal.note("\(last) was resumed before: \(other) has replaced it")
                guard passed.insert(other).inserted else {
                    throw Failure(
                        .notResumable,
                        "\(first) cannot be resumed, because its payments replace each other in a cycle. All of "
                            + "them have failed, so begin again with a new payment")
                }
                last = other
            } catch ResumptionRefusal.needsClaim {
                throw Failure(.notResumable, "\(last) was for a bill: pay its code again with 'suanpan qr pay'")
            } catch ResumptionRefusal.dayOver {
                throw Failure(
                    .notResumable,
                    "\(last) cannot be resumed any more, because its business day is over. Begin again with a new "
                        + "payment")
            } catch let error where error is ResumptionRefusal || (error as? ClientError)?.isTransient == true {
                let state = error is ClientError ? "\(error)" : "its outcome or its note has changed"
                throw Failure(
                    .unavailable,
                    "nothing was paid now, because the cluster has not noted that \(next.id) replaces \(last): "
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
