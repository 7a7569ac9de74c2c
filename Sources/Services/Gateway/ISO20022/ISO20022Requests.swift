import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanISO20022

/// What the gateway refuses by itself is an admi.002: this message has paid nothing, though an earlier one may have.
/// Only a final outcome is RJCT.
struct ISO20022Requests: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let submitter: Submitter
    let authorisations: Authorisations
    let notices: Notices
    /// `nil` = messages are not validated.
    let schemas: Schemas?

    static let route = "POST /v1/iso20022"

    func respond(_ call: Call) async -> HTTPResponse {
        var call = call
        var message: InboundMessage?
        var (reply, response): (OutboundMessage, HTTPResponse)
        do {
            guard !call.parties.isEmpty else {
                throw Problem(.forbidden, "this gateway serves no participant of yours")
            }
            let inbound = try InboundMessage(Array(call.request.body.readableBytesView), charset: call.charset)
            let wait = try call.wait()
            message = inbound
            let content = try inbound.content(schemas: schemas)
            call.lookUpsOfTransaction = max(50, Self.mostCandidates / content.count)
            try context.transactions.take(content.count, for: call.holder)
            defer { context.transactions.release(content.count, of: call.holder) }
            let statuses =
                switch content {
                case .transfers(let transfers): try await pay(transfers, in: inbound.id ?? "", call, wait: wait)
                case .returns(let returns): try await refund(returns, call, wait: wait)
                case .statuses(let enquiries): try await respond(to: enquiries, call, wait: wait)
                case .recalls(let steps): try await pass(on: steps, call, wait: wait)
                }
            reply = .statusReport(time: context.clock(), about: (inbound.id ?? "", inbound.definition), statuses)
            response = HTTPResponse("", type: "", status: statuses.contains { $0.code == .pending } ? .accepted : .ok)
                .with(reasons: statuses.map(\.code.rawValue))
        } catch let error as MessageError {
            reply = error.rejection(of: message?.id, time: context.clock())
            let isUnreadable = error.code == MessageError.Code.invalidFormat.rawValue
            response = HTTPResponse("", type: "", status: isUnreadable ? .badRequest : .unprocessableEntity)
            response.reason = error.code
        } catch {
            reply = MessageError(Problem(error)).rejection(of: message?.id, time: context.clock())
            response = HTTPResponse(Problem(error))
        }
        guard message?.hasHeader == true else { return response.with(xml: reply.document) }
        let receiver = (try? await agentCache.agents(of: self))?[call.parties[0]] ?? Agent(call.parties[0], nil)
        return response.with(xml: reply.envelope(from: Agent(name: "Suanpan"), to: receiver))
    }

    // MARK: - pacs.008 and pacs.004

    private func pay(_ transfers: [CreditTransfer], in messageID: String, _ call: Call, wait: Duration) async throws
        -> [TransactionStatus]
    {
        // A customer's bank is often no participant. But it may have become one a moment ago.
        let banks = transfers.flatMap { [$0.debtorAgent, $0.creditorAgent] }.compactMap { $0 }
        await agentCache.refresh(of: self, unlessItKnows: banks)
        let agents = try await agentCache.agents(of: self) { agents in
            transfers.allSatisfy { transfer in
                [transfer.sender, transfer.receiver].allSatisfy { !agents.participants($0).isEmpty }
            }
        }
        let routes = try transfers.map { try Self.route(of: $0, call, agents) }
        let turn = context.askedBanks.begin(asking: routes.map(\.creditor), for: call.holder)
        defer { context.askedBanks.end(turn) }
        let submissions = try zip(transfers, routes).map {
            try submission($0, along: $1, timeout: turn.timeout(of: $1.creditor)).confirmedAsNew(call.confirmsNew())
        }
        try Self.requireDistinct(submissions, paths: transfers.map(\.path))
        try await refuse(submissions, because: transfers.map(\.wrongIBAN), call)
        let names = zip(transfers, submissions).map { SenderNames($1.record.id.debtor).all(of: $0, in: messageID) }
        return try await statuses(
            of: submissions, boundTo: names, transfers.map(\.identification), detours: routes.map(\.detour), wait: wait)
    }

    /// Who pays whom in the ledger.
    private struct TransferRoute {
        let sender: ParticipantID
        /// `none` for an unknown agent, and for a detour. The ledger rejects a record without a creditor. So that
        /// rejection is final, and an earlier try keeps its outcome.
        var creditor = ParticipantID.none
        /// Why the transfer is rejected, if its customer banks with one participant while another one sends or
        /// receives it. The ledger would look for the account's block at the wrong participant, and a gateway may not
        /// read the blocks.
        var detour: Reason?
    }

    private static func route(of transfer: CreditTransfer, _ call: Call, _ agents: AgentDirectory) throws
        -> TransferRoute
    {
        let currency = transfer.amount.currency
        let senders = try call.senders(transfer.sender, in: currency, agents, at: transfer.path)
        let receivers = agents.participants(transfer.receiver, in: currency)
        guard senders.count == 1, receivers.count <= 1 else {
            throw MessageError(
                .ambiguousAgent, "several participants have this BIC or member id: name the agent by its number",
                at: transfer.path)
        }
        let sender = senders[0]
        guard let receiver = receivers.first else { return TransferRoute(sender: sender) }
        // The sender is a part of the id. So, unlike the creditor, it must not change with the directory.
        let creditor = transfer.creditorAgent.flatMap { agents.participant($0, sponsoredBy: receiver) }
        let sides = [
            (transfer.debtorAgent, sender, "DbtrAgt", "InstgAgt"),
            (creditor == nil ? transfer.creditorAgent : nil, receiver, "CdtrAgt", "InstdAgt"),
        ]
        for case (let bank?, let participant, let role, let rightRole) in sides
        where agents.isOtherParticipant(bank, than: participant) {
            let advice = "\(role) is a participant itself: name it as \(rightRole), in a new transaction"
            return TransferRoute(sender: sender, detour: Reason(code: "AGNT", text: advice))
        }
        if creditor == nil, let bank = transfer.creditorAgent, agents.mayBeSponsored(bank, by: receiver) {
            let advice = "InstdAgt is a sponsor: name CdtrAgt as the directory does, in a new transaction"
            return TransferRoute(sender: sender, detour: Reason(code: "AGNT", text: advice))
        }
        return TransferRoute(sender: sender, creditor: creditor ?? receiver)
    }

    private func submission(_ transfer: CreditTransfer, along route: TransferRoute, timeout: Duration) throws
        -> Submission
    {
        let amount = transfer.amount
        let path = transfer.path
        func party(_ customer: Customer, _ role: String) throws -> Party {
            guard customer.account.map(TextForm.account.allows) ?? true else {
                throw MessageError(.invalidContent, "give \(TextForm.account)", at: "\(path)/\(role)Acct")
            }
            return Party(account: customer.account, name: TextForm.name.cleaned(customer.name))
        }
        let id = PaymentID(sender: route.sender, day: transfer.day, isoReference: transfer.reference)
        var record = Instruction(
            id: id.transaction, kind: .payout, amount: amount.units, currency: amount.currency.number,
            creditor: route.creditor)
        record.requestAuthorisation(by: .creditor, timeout: timeout)
        var message = Message(
            id: id, amount: amount.units, currency: amount.currency, debtor: try party(transfer.debtor, "Dbtr"),
            creditor: try party(transfer.creditor, "Cdtr"), text: TextForm.remittance.cleaned(transfer.text))
        message.iso20022 = try transfer.canonical()
        let alias = transfer.identification.uetr == nil ? nil : transfer.identification.transaction
        return try Submission(record, message, key: key, alias: alias)
    }

    private func refund(_ returns: [PaymentReturn], _ call: Call, wait: Duration) async throws -> [TransactionStatus] {
        let submissions = try await returns.concurrentMap { try await self.submission($0, call) }
        try Self.requireDistinct(submissions, paths: returns.map(\.original.path))
        try await refuse(submissions, because: returns.map(\.wrongIBAN), call)
        let references = returns.map { Identification(transaction: $0.reference) }
        let names = submissions.map { [SenderNames($0.record.id.debtor).name(ofReturn: $0)] }
        return try await statuses(of: submissions, boundTo: names, references, wait: wait)
    }

    private func submission(_ refund: PaymentReturn, _ call: Call) async throws -> Submission {
        let amount = refund.amount
        let path = refund.original.path
        let original = try await original(of: refund, call)
        if let receiver = refund.original.receiver {
            let allowed = [original.record.id.debtor, original.record.creditor.sponsor].compactMap { $0 }
            let fits: @Sendable (AgentDirectory) -> Bool = { !$0.participants(receiver).isDisjoint(with: allowed) }
            guard try await fits(agentCache.agents(of: self, isEnough: fits))
            else { throw MessageError(.originalUnknown, "InstdAgt has not paid the original", at: path) }
        }
        guard amount.currency.number == original.record.currency else {
            throw MessageError(.invalidCurrency, "the original has another currency", at: path)
        }
        let id = PaymentID(sender: original.record.creditor, day: refund.day, isoReference: refund.reference)
        var message = Message(
            id: id, amount: amount.units, currency: amount.currency, text: TextForm.remittance.cleaned(refund.text))
        (message.original, message.iso20022) = (original.id, try refund.canonical())
        return try Submission(.refund(amount.units, of: original.record, id: id.transaction), message, key: key)
    }

    /// Throws the first error of a transaction that the ledger does not have. No check hides an outcome.
    private func refuse(_ submissions: [Submission], because errors: [MessageError?], _ call: Call) async throws {
        for case (let id, let error?) in zip(submissions.map(\.record.id), errors) {
            if try await call.member(id.debtor).client.payment(id) == nil { throw error }
        }
    }

    private static func requireDistinct(_ submissions: [Submission], paths: [String]) throws {
        var seen: Set<String> = []
        for (submission, path) in zip(submissions, paths)
        where !seen.insert("\(submission.record.id.debtor) \(submission.id.reference)").inserted {
            throw MessageError(.duplicate, "an earlier transaction of this message has the same reference", at: path)
        }
    }

    private func statuses(
        of unbound: [Submission], boundTo names: [[[UInt8]]], _ references: [Identification], detours: [Reason?] = [],
        wait: Duration
    ) async throws -> [TransactionStatus] {
        let submissions = try await submitter.bound(unbound, to: names)
        var results = await submitter.submit(submissions, wait: wait)[...]
        await submitter.unbindRefused(submissions, from: names, after: Array(results))
        var detours = detours[...]
        var undecided: [Problem] = []
        let statuses = zip(submissions, references).map { submission, identification in
            let detour = detours.popFirst() ?? nil
            var status: TransactionStatus
            switch results.removeFirst() {
            case let result where submission.objection != nil && (try? result.get())?.status != .accepted:
                // Another id has its reference, and may be paid. So even a rejection of this id is no RJCT.
                status = TransactionStatus(
                    .pending, because: MessageError(.duplicate, submission.objection?.detail ?? ""))
            case .success(var payment):
                if let detour, payment.outcome == .creditorUnknown { payment.declineReason = detour }
                status = TransactionStatus(payment)
            case .failure(let problem) where problem.code == .idConflict:
                // A bank takes RJCT for the status of the UETR, whichever of its transactions the ledger has.
                // A return is never the retry of a payment, though both may have the same reference.
                let isRefund = submission.record.kind == .refund
                let isUnpaid = problem.payment.map { $0.status == .rejected || ($0.record.kind == .refund) != isRefund }
                status = TransactionStatus(
                    isUnpaid == true ? .rejected : .pending, because: MessageError(.duplicate, problem.detail))
            case .failure(let problem) where problem.code == .possibleDuplicate:
                status = TransactionStatus(.pending, because: MessageError(.duplicate, problem.detail))
            case .failure(let problem) where problem.code == .referenceCollision:
                status = TransactionStatus(.rejected, because: MessageError(problem))
            case .failure(let problem):
                status = TransactionStatus(.pending, because: MessageError(problem))
                undecided.append(problem)
            }
            status.identification = identification
            return status
        }
        if undecided.count == statuses.count { throw undecided[0] }
        return statuses
    }

    // MARK: - camt.056 and camt.029

    private func pass(on steps: [RecallStep], _ call: Call, wait: Duration) async throws -> [TransactionStatus] {
        let submissions = try await steps.concurrentMap { try await self.submission($0, call) }
        try Self.requireDistinct(submissions, paths: steps.map(\.path))
        let end = ContinuousClock.now + wait
        let results = await submissions.concurrentResults {
            try await self.notices.send(notice: $0, wait: ContinuousClock.now.duration(to: end))
        }
        if results.allSatisfy({ (try? $0.get()) == nil }) { _ = try results[0].get() }
        return zip(steps, results).map { step, result in
            var status =
                switch result {
                case .success(let notice): TransactionStatus(ofNotice: notice.outcome, isFinal: notice.isFinal)
                case .failure(let error): TransactionStatus(.pending, because: MessageError(Problem(error)))
                }
            status.identification.instruction = step.reference
            return status
        }
    }

    private func submission(_ step: RecallStep, _ call: Call) async throws -> Submission {
        var order: NoticeOrder
        let sender: ParticipantID
        let concerned: TransactionID
        switch step.kind {
        case .request(let reference, let caseID):
            let paid = try await recalled(by: reference, call).record
            guard let currency = CurrencyCode(number: paid.currency) else {
                throw MessageError(.invalidCurrency, "the original has no currency of ISO 4217", at: step.path)
            }
            order = NoticeOrder(.recall, to: paid.creditor, amount: paid.amount, currency: currency)
            order.about = PaymentID(paid.id)
            order.content.caseID = TextForm.name.cleaned(caseID)
            sender = paid.id.debtor
            concerned = paid.id
        case .refusal(let recall, let agent):
            guard let request = try await receivedRecall(recall, by: agent, call, at: step.path),
                let refusal = NoticeOrder(refusing: request)
            else { throw MessageError(.originalUnknown, "you have received no recall with this case", at: step.path) }
            order = refusal
            sender = request.record.creditor
            concerned = recall
        }
        order.content.reason = step.reason.code
        order.text = TextForm.remittance.cleaned(step.reason.text)
        // A bank may number its recalls as it numbers its payments. The notice must not take the id of one.
        let reference = Identification.derived(from: "\(order.content.subject) \(concerned) \(step.reference)")
        let id = PaymentID(sender: sender, day: step.day(in: reader.topology.calendar), isoReference: reference)
        return try order.submission(id, key: key)
    }

    // MARK: - pacs.002 and pacs.028

    private func respond(to enquiries: [StatusEnquiry], _ call: Call, wait: Duration) async throws
        -> [TransactionStatus]
    {
        for enquiry in enquiries { _ = try await senders(of: enquiry.original, call) }
        return try await enquiries.concurrentMap { await self.status($0, call, wait) }
    }

    /// A payment that is not found holds up no other, because each authorisation has its timeout.
    private func status(_ enquiry: StatusEnquiry, _ call: Call, _ wait: Duration) async -> TransactionStatus {
        var status: TransactionStatus
        do {
            var payment = try await original(of: enquiry, call)
            switch enquiry.response {
            case .approved:
                payment = try await authorisations.send(.approved(agreement: nil), to: payment, for: call, wait: wait)
            case .declined(let outcome, let reason):
                payment = try await authorisations.send(.declined(outcome, reason), to: payment, for: call, wait: wait)
            case nil: break
            }
            status = TransactionStatus(payment)
        } catch {
            status = TransactionStatus(.pending, because: error as? MessageError ?? MessageError(Problem(error)))
        }
        status.identification = enquiry.original.identification
        return status
    }
}
