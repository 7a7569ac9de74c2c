import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts

extension Gateway {
    /// `PUT /v1/payments/{id}`
    func pay(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let client = try call.member(id.transaction.instructing).client
        let order = try call.body(PaymentOrder.self)
        try await checkAgreement(of: order, as: id.transaction, with: client)
        let submission =
            order.creditor == nil
            ? try await submission(id, toMerchant: order, with: client, wait: wait) : try order.submission(id, key: key)
        return try await respond(to: submission, with: client, wait: wait)
    }

    /// `PUT /v1/agreements/{id}`
    func sign(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let client = try call.member(id.transaction.instructing).client
        return try await respond(to: call.body(AgreementOrder.self).submission(id, key: key), with: client, wait: wait)
    }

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
            submission = try await bound([submission], to: [[SenderNames(payee).name(ofReturn: submission)]])[0]
        }
        return try await respond(to: submission, with: client, wait: wait)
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
                return try await id.names(line.payment, message: views(of: [line])[0].message)
            } archived: {
                if let line = try await finalLine(of: id.transaction, for: party) { return line }
                try await awaitInbox(of: party)
                if let line = try await finalLine(of: id.transaction, for: party) { return line }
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

    /// The final outcome of a payment, if the inbox of this party has it.
    func finalLine(of id: TransactionID, for party: ParticipantID) async throws -> PaymentNotification? {
        try await inbox.lines(of: party, sequences: [id.sequence]).first { $0.payment.id == id && $0.decision.isFinal }
    }

    private func respond(to submission: Submission, with client: SuanpanClient, wait: Duration) async throws
        -> HTTPResponse
    {
        if let failed = submission.message.resumes { try await note(failed, resumedBy: submission, with: client) }
        return try await HTTPResponse(submit([submission], wait: wait)[0].get())
    }

    /// Returns if this payment is the only one that replaces the failed one.
    func note(_ failed: PaymentID, resumedBy submission: Submission, with client: SuanpanClient) async throws {
        do {
            try await client.resume(failed.transaction, with: submission.record)
        } catch let refusal as ResumptionRefusal {
            let reason =
                switch refusal {
                case .needsClaim: "this payment was for a bill: give its 'code' again"
                case .notFailed: "this payment has not failed: it is accepted, pending or unknown"
                case .dayOver: "the business day of this payment is over: begin a new purchase"
                case .replaced(let other):
                    "\(other?.description ?? "another payment") has replaced it already: look at that one"
                }
            throw Problem(pointer: "#/resumes", reason)
        }
    }

    /// The payment that the path names.
    func payment(of call: Call) async throws -> PaymentView {
        let parties = call.parties
        let view = try await payment(call.id(), seenBy: parties, with: parties.map { try call.member($0).client })
        if view.record.kind == .notice { throw Problem(.notFound, "a notice has this id, so no payment can have it") }
        return await described(view, for: parties.first(where: view.isVisible) ?? .none)
    }

    /// `PUT /v1/payments/{id}/authorisation`
    func authorise(_ call: Call) async throws -> HTTPResponse {
        let response = try call.body(AuthorisationResponse.self)
        let wait = try call.wait()
        return try await HTTPResponse(respond(response, to: payment(of: call), of: call, wait: wait))
    }

    /// Sends an authorisation response, if the caller is the authoriser. Returns the outcome, which may be another.
    func respond(_ response: AuthorisationResponse, to request: PaymentView, of call: Call, wait: Duration) async throws
        -> PaymentView
    {
        if request.outcome == .voided { return request }
        guard let authoriser = request.record.authoriser, call.parties.contains(authoriser) else {
            throw Problem(.forbidden, "you are not the authoriser of this payment")
        }
        if request.isFinal { return request }
        let record = try response.record(for: request.record)
        if case .approved(let number?) = response, try await hasEnded(AgreementID(number, of: record.id)) {
            throw Problem(pointer: "#/agreement", "an agreement with this number has ended: assign a new number")
        }
        let client = try call.member(authoriser).client
        if case .declined(let outcome, let own?) = response { await keep(own, ofDecline: outcome, of: request.record) }
        var decision = try await end(with: record, by: client, within: wait)
        // The reservation has ended since the look-up, and only the sender's cancellation leaves no trace of it.
        if decision?.outcome == .notReserved { decision?.outcomeCode = Outcome.voided.rawValue }
        // Another approval of a signing may have come first, with another agreement.
        if decision?.status == .idConflict {
            return try await payment(request.id, seenBy: [authoriser], with: [client])
        }
        let view = PaymentView(record, decision, message: request.message, id: request.id)
        await keep(ifSigning: view)
        return await described(view, for: authoriser)
    }

    /// `PUT /v1/payments/{id}/cancellation`
    func cancel(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let sender = id.transaction.instructing
        let debtor = id.transaction.debtor
        if call.parties.contains(sender) {
            return try await HTTPResponse(void(id, with: call.member(sender).client, wait: wait))
        }
        let payment = try await payment(of: call)
        guard call.parties.contains(debtor), payment.isFinal || payment.record.authorisedBy == .creditor else {
            throw Problem(.forbidden, "only the sender cancels this payment. Its authoriser declines it")
        }
        if payment.isFinal { return HTTPResponse(payment) }
        var decision = try await end(with: payment.record.cancelling, by: call.member(debtor).client, within: wait)
        if decision?.outcome == .notReserved { decision?.outcomeCode = Outcome.voided.rawValue }
        return HTTPResponse(PaymentView(payment.record, decision, message: payment.message, id: id))
    }

    /// Voids a payment. This works without the message store, so a sender can always resolve a payment in doubt.
    private func void(_ id: PaymentID, with client: SuanpanClient, wait: Duration) async throws -> PaymentView {
        let record = Instruction.queryOrVoid(id.transaction)
        let decision = try await end(with: record, by: client, within: wait)
        guard let decision, decision.outcome != .voided, decision.outcome?.isKept == true else {
            return PaymentView(record, decision, message: nil, id: id)
        }
        // Another record has decided the id before.
        guard let first = try? await client.payment(id.transaction)?.instruction else {
            return PaymentView(record, nil, message: nil, id: id)
        }
        let message = try? await views(of: [PaymentNotification(decision, first)])[0].message
        guard id.names(first, message: message) else { throw Problem.collision }
        return PaymentView(first, decision, message: message, id: id)
    }
}
