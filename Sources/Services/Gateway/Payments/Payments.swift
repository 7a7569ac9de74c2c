import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanTestAccounts

/// The sender's side of payments in JSON.
final class Payments: GatewayPart {
    private static let testAccounts = Set(TestAccount.all.map(\.number))

    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let notices: Notices
    let bills: Bills

    init(context: GatewayContext, lookups: Lookups, submitter: Submitter, notices: Notices, bills: Bills) {
        self.context = context
        self.lookups = lookups
        self.submitter = submitter
        self.notices = notices
        self.bills = bills
    }

    /// `PUT /v1/payments/{id}`
    func pay(_ call: Call) async throws -> HTTPResponse {
        try await HTTPResponse(
            only: pay(call.item(PaymentOrder.self), for: call, areNew: call.confirmsNew(), wait: call.wait()))
    }

    /// `POST /v1/payments`
    func payMany(_ call: Call) async throws -> HTTPResponse {
        let areNew = try call.confirmsNew()
        return try await call.respondToItems(within: context.transactions) {
            await pay($0, for: call, areNew: areNew, wait: $1)
        }
    }

    /// An order that must claim a bill, find a merchant or replace a failed payment before it is submitted.
    private struct IndirectOrder {
        let id: PaymentID
        let order: PaymentOrder
        let client: SuanpanClient
        let isNew: Bool
    }

    /// - Parameter areNew: whether the sender has confirmed that they are no duplicates.
    private func pay(_ items: [BulkRequest.Item<PaymentOrder>], for call: Call, areNew: Bool, wait: Duration) async
        -> [PaymentResult]
    {
        var results = [PaymentResult](awaiting: items.count)
        let turn = context.askedBanks.begin(asking: Self.askedBanks(of: items), for: call.holder)
        defer { context.askedBanks.end(turn) }
        let (direct, indirect) = check(items, for: call, in: turn, areNew: areNew, refusingIn: &results)
        if indirect.values.isEmpty {
            results.place(await submitter.submit(direct.values, wait: wait), at: direct.positions)
            return results
        }
        await withTaskGroup { [self] group in
            group.addTask { (await self.submitter.submit(direct.values, wait: wait), direct.positions) }
            group.addTask { (await self.pay(indirect.values, until: .now + wait), indirect.positions) }
            for await (part, positions) in group { results.place(part, at: positions) }
        }
        return results
    }

    @inline(never)
    private static func askedBanks(of items: [BulkRequest.Item<PaymentOrder>]) -> [ParticipantID?] {
        items.map { item in
            guard case (.success(let id), .success(let order)) = (item.id, item.body) else { return nil }
            return order.askedBank(of: id)
        }
    }

    /// Checks the caller and the order of each item.
    ///
    /// It is not inlined, because an async function would allocate its large local values for each request.
    @inline(never)
    private func check(
        _ items: [BulkRequest.Item<PaymentOrder>], for call: Call, in turn: AskedBanks.Turn, areNew: Bool,
        refusingIn results: inout [PaymentResult]
    ) -> (direct: Positioned<Submission>, indirect: Positioned<IndirectOrder>) {
        var direct = Positioned<Submission>()
        var indirect = Positioned<IndirectOrder>()
        for (position, item) in items.enumerated() {
            do {
                let id = try item.id.get()
                let client = try call.member(id.transaction.instructing).client
                var order = try item.body.get()
                if order.authorisationTimeout == .zero {
                    order.authorisationTimeout = turn.timeout(of: order.askedBank(of: id))
                }
                if order.creditor != nil, order.resumes == nil {
                    var submission = try order.submission(id, key: key).confirmedAsNew(areNew)
                    submission.objection = objection(to: order, as: id)
                    direct.append(submission, at: position)
                } else {
                    indirect.append(IndirectOrder(id: id, order: order, client: client, isNew: areNew), at: position)
                }
            } catch {
                results[position] = .failure(Problem(error))
            }
        }
        return (direct, indirect)
    }

    /// Only a bank obeys a test account. If none is asked, a payment that its test wants declined would be paid.
    private func objection(to order: PaymentOrder, as id: PaymentID) -> Problem? {
        func hasTestAccount(_ party: Party?) -> Bool { party?.account.map(Self.testAccounts.contains) == true }
        guard context.testAccounts != nil, order.authoriser(of: id) == .nobody,
            hasTestAccount(order.debtor) || hasTestAccount(order.creditor)
        else { return nil }
        return Problem(
            pointer: "#/authorisedBy",
            "a test account works only if a bank is asked: give \"creditor\" or \"debtor\", or take another account")
    }

    /// Each order is submitted alone, because its claim may wait for the outcome of another. Only some are on their way
    /// at once, so none waits for its authoriser there. A second, common submit of the open ones does that.
    private func pay(_ orders: [IndirectOrder], until end: ContinuousClock.Instant) async -> [PaymentResult] {
        let tries = await orders.concurrentResults(startingBefore: end + reader.timeout) { [self] one in
            if let problem = objection(to: one.order, as: one.id),
                try await one.client.payment(one.id.transaction) == nil
            {
                throw problem
            }
            let wait = max(end - .now, .zero)
            var submission =
                one.order.creditor == nil
                ? try await bills.submission(one.id, toMerchant: one.order, with: one.client, wait: wait)
                : try one.order.submission(one.id, key: key)
            submission = try await keepingTokens(submission, with: one.client).confirmedAsNew(one.isNew)
            return (
                submission, try await submit(submission, with: one.client, wait: orders.count == 1 ? end - .now : .zero)
            )
        }
        var results = tries.map { $0.map(\.1).mapError(Problem.init) }
        guard orders.count > 1, .now < end else { return results }
        var open = Positioned<Submission>()
        for case (let position, .success(let (submission, view))) in tries.enumerated() where !view.isFinal {
            open.append(submission, at: position)
        }
        let again = await submitter.submit(open.values, wait: end - .now)
        for (index, view) in again.payments(where: { $0.decision != nil }) {
            results[open.positions[index]] = .success(view)
        }
        return results
    }

    /// A payment of the client protocol may have the tokens of accounts that no message names. The payment that resumes
    /// it keeps each of them, unless it names an account or another participant. Otherwise it could pass a block.
    private func keepingTokens(_ submission: Submission, with client: SuanpanClient) async throws -> Submission {
        var record = submission.record
        guard let id = submission.message.resumes, !record.paysBill else { return submission }
        guard let status = try await client.payment(id.transaction), let failed = status.instruction,
            failed.product == .payment
        else { return submission }
        let named = try await lookups.views(of: [PaymentNotification(status.decision, failed)])[0].message
        if record.debtorAccount == 0, record.id.debtor == failed.id.debtor, named?.debtor?.account == nil {
            record.debtorAccount = failed.debtorAccount
        }
        if record.creditorAccount == 0, record.creditor == failed.creditor, named?.creditor?.account == nil {
            record.creditorAccount = failed.creditorAccount
        }
        return try Submission(record, submission.message, key: key)
    }

    /// `PUT /v1/agreements/{id}`
    func sign(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let client = try call.member(id.transaction.instructing).client
        let submission = try call.body(AgreementOrder.self).submission(id, key: key).confirmedAsNew(call.confirmsNew())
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
        if let problem = await dayLimit(for: [record.id]).problem(with: record.id) { throw problem }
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
