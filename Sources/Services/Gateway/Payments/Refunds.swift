import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts

/// Refunds, and the search for the payment that a refund or a recall gives back.
struct Refunds: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let feeds: Feeds

    /// `PUT /v1/refunds/{id}`
    func refund(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let payee = id.transaction.instructing
        let client = try call.member(payee).client
        guard id.transaction.debtor == payee else {
            throw Problem(.invalid, parameter: "id", "the payee refunds, so the id begins with \(payee)-\(payee)-")
        }
        let order = try call.body(RefundOrder.self)
        var (original, objection): (Instruction?, Problem?)
        do {
            original = try await self.original(order.original, of: payee, isPayee: true, with: client)
        } catch {
            objection = Problem(error)
        }
        var submission = try order.submission(id, of: original, key: key)
        if let objection { submission.objection = objection }
        // The ledger would take a partial refund again, if a clerk entered it once more after midnight.
        if submission.objection == nil {
            submission = try await submitter.bound([submission], to: [[SenderNames(payee).name(ofReturn: submission)]])[
                0]
        }
        return try await HTTPResponse(submitter.submit(submission, wait: wait))
    }

    /// The record of a payment that is to be refunded or recalled; `nil` = neither cluster nor inbox has its day.
    ///
    /// - Parameter isPayee: whether it must have paid the party. Otherwise its id names the party.
    /// - Throws: `notFound` unless it is accepted.
    func original(_ id: PaymentID, of party: ParticipantID, isPayee: Bool, with client: SuanpanClient) async throws
        -> Instruction?
    {
        do {
            return try await client.refundable(id.transaction) { line in
                if isPayee, line.payment.creditor != party { return false }
                return try await id.names(line.payment, message: lookups.views(of: [line])[0].message)
            } archived: {
                if let line = try await lookups.finalLine(of: id.transaction, for: party) { return line }
                try await feeds.awaitInbox(of: party)
                if let line = try await lookups.finalLine(of: id.transaction, for: party) { return line }
                if try await inbox.mayLack(id.transaction.day, of: party) { return nil }
                throw RefundRefusal.notAccepted(nil)
            }
        } catch RefundRefusal.isRefund {
            let advice = isPayee ? "pay anew" : "ask its payee for a new payment"
            throw Problem(pointer: "#/original", "a refund cannot be refunded: \(advice)")
        } catch is RefundRefusal {
            let what = isPayee ? "with this id has paid \(party)" : "has this id"
            throw Problem(.notFound, pointer: "#/original", "no accepted payment \(what)")
        }
    }

}
