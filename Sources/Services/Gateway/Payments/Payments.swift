import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP

/// The sender's side of payments in JSON.
struct Payments: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let notices: Notices
    let bills: Bills

    /// `PUT /v1/payments/{id}`
    func pay(_ call: Call) async throws -> HTTPResponse {
        try await HTTPResponse(pay([call.item(PaymentOrder.self)], for: call, wait: call.wait())[0].get())
    }

    /// `POST /v1/payments`
    func payMany(_ call: Call) async throws -> HTTPResponse {
        try await call.respondToItems(within: context.transactions) { await pay($0, for: call, wait: $1) }
    }

    /// An order that must claim a bill, find a merchant or replace a failed payment before it is submitted.
    private struct IndirectOrder {
        let id: PaymentID
        let order: PaymentOrder
        let client: SuanpanClient
    }

    private func pay(_ items: [BulkRequest.Item<PaymentOrder>], for call: Call, wait: Duration) async -> [PaymentResult]
    {
        var results = [PaymentResult](awaiting: items.count)
        var direct = Positioned<Submission>()
        var indirect = Positioned<IndirectOrder>()
        for (position, item) in items.enumerated() {
            do {
                let id = try item.id.get()
                let client = try call.member(id.transaction.instructing).client
                let order = try item.body.get()
                if order.creditor != nil, order.resumes == nil {
                    direct.append(try order.submission(id, key: key), at: position)
                } else {
                    indirect.append(IndirectOrder(id: id, order: order, client: client), at: position)
                }
            } catch {
                results[position] = .failure(Problem(error))
            }
        }
        if indirect.values.isEmpty {
            results.place(await submitter.submit(direct.values, wait: wait), at: direct.positions)
        } else {
            let orders = indirect.values
            async let others = pay(orders, until: .now + wait)
            results.place(await submitter.submit(direct.values, wait: wait), at: direct.positions)
            results.place(await others, at: indirect.positions)
        }
        return results
    }

    /// Each order goes its way alone, because its claim may wait for the outcome of another.
    private func pay(_ orders: [IndirectOrder], until end: ContinuousClock.Instant) async -> [PaymentResult] {
        await orders.concurrentResults(startingBefore: end + reader.timeout) { one in
            let submission =
                one.order.creditor == nil
                ? try await bills.submission(
                    one.id, toMerchant: one.order, with: one.client, wait: max(end - .now, .zero))
                : try one.order.submission(one.id, key: key)
            return try await submit(submission, with: one.client, wait: end - .now)
        }.map { $0.mapError(Problem.init) }
    }

    /// `PUT /v1/agreements/{id}`
    func sign(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let client = try call.member(id.transaction.instructing).client
        let submission = try call.body(AgreementOrder.self).submission(id, key: key)
        return try await HTTPResponse(submit(submission, with: client, wait: wait))
    }

    private func submit(_ submission: Submission, with client: SuanpanClient, wait: Duration) async throws
        -> PaymentView
    {
        if let failed = submission.message.resumes {
            try await submitter.check(submission, with: client)
            try await submitter.note(failed, resumedBy: submission, with: client)
        }
        return try await submitter.submit(submission, wait: wait)
    }

    /// `GET /v1/payments/{id}`. If a store fails, the refunds are left out, because the caller needs the outcome most.
    func show(_ call: Call) async throws -> HTTPResponse {
        var view = try await lookups.payment(call.id(), for: call)
        let record = view.record
        if call.parties.contains(record.creditor) {
            view = await bills.matchingBills([view], for: record.creditor, until: .now + .seconds(5))[0]
        }
        if view.status == .accepted, record.kind != .refund,
            let party = [record.creditor, record.id.debtor].first(where: call.parties.contains)
        {
            view.acceptedRefunds = (try? await lookups.refunds(of: record, for: party)) ?? []
        }
        return HTTPResponse(view)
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
        let payment = try await lookups.payment(id, for: call)
        guard call.parties.contains(debtor), payment.isFinal || payment.record.authorisedBy == .creditor else {
            throw Problem(.forbidden, "only the sender cancels this payment. Its authoriser declines it")
        }
        if payment.isFinal { return HTTPResponse(payment) }
        let decision = try await call.member(debtor).client.end(with: [payment.record.cancelling], within: wait)[0]
            .get()
        return HTTPResponse(PaymentView(payment.record, decision, message: payment.message, id: id))
    }

    /// Voids a payment. This works without the message store, so a sender can always resolve a payment in doubt.
    private func void(_ id: PaymentID, with client: SuanpanClient, wait: Duration) async throws -> PaymentView {
        let record = Instruction.queryOrVoid(id.transaction)
        let decision = try await client.end(with: [record], within: wait)[0].get()
        guard let decision, decision.outcome != .voided, decision.outcome?.isKept == true else {
            return PaymentView(record, decision, message: nil, id: id)
        }
        // Another record has decided the id before.
        guard let first = try? await client.payment(id.transaction)?.instruction else {
            return PaymentView(record, nil, message: nil, id: id)
        }
        let message = try? await lookups.views(of: [PaymentNotification(decision, first)])[0].message
        guard id.names(first, message: message) else { throw Problem.collision }
        return PaymentView(first, decision, message: message, id: id)
    }
}
