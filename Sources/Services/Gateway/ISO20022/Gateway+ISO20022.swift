import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanISO20022

/// What the gateway refuses by itself is an admi.002: this message has paid nothing, though an earlier one may have.
/// Only a final outcome is RJCT.
extension Gateway {
    static let iso20022Route = "POST /v1/iso20022"

    func iso20022(_ call: Call) async -> HTTPResponse {
        var message: InboundMessage?
        var (reply, response): (OutboundMessage, HTTPResponse)
        do {
            guard !call.parties.isEmpty else {
                throw Problem(.forbidden, "this gateway serves no participant of yours")
            }
            let (inbound, wait) = (try InboundMessage(Array(call.request.body.readableBytesView)), try call.wait())
            message = inbound
            let statuses =
                switch try inbound.content(schemas: schemas) {
                case .transfers(let transfers): try await pay(transfers, call, wait: wait)
                case .returns(let returns): try await refund(returns, call, wait: wait)
                case .statuses(let enquiries): try await respond(to: enquiries, call, wait: wait)
                }
            reply = .statusReport(time: Clocks.wall(), about: (inbound.id ?? "", inbound.definition), statuses)
            response = HTTPResponse("", type: "", status: statuses.contains { $0.code == .pending } ? .accepted : .ok)
        } catch let error as MessageError {
            reply = error.rejection(of: message?.id, time: Clocks.wall())
            let isUnreadable = error.code == MessageError.Code.invalidFormat.rawValue
            response = HTTPResponse("", type: "", status: isUnreadable ? .badRequest : .unprocessableEntity)
        } catch {
            reply = MessageError(Problem(error)).rejection(of: message?.id, time: Clocks.wall())
            response = HTTPResponse(Problem(error))
        }
        guard message?.hasHeader == true else { return response.with(xml: reply.document) }
        let receiver = (try? await agentCache.agents(of: self))?[call.parties[0]] ?? Agent(call.parties[0], nil)
        return response.with(xml: reply.envelope(from: Agent(name: "Suanpan"), to: receiver))
    }

    // MARK: - pacs.008 and pacs.004

    private func pay(_ transfers: [CreditTransfer], _ call: Call, wait: Duration) async throws -> [TransactionStatus] {
        let agents = try await agentCache.agents(of: self) { agents in
            transfers.allSatisfy { transfer in
                [transfer.sender, transfer.receiver].allSatisfy { !agents.participants($0).isEmpty }
            }
        }
        let submissions = try transfers.map { try submission($0, call, agents) }
        try Self.requireDistinct(submissions, paths: transfers.map(\.path))
        try await storeAliases(of: Array(zip(transfers, submissions)))
        return try await statuses(of: submissions, transfers.map(\.identification), wait: wait)
    }

    private func submission(_ transfer: CreditTransfer, _ call: Call, _ agents: AgentDirectory) throws -> Submission {
        let (amount, path) = (transfer.amount, transfer.path)
        let senders = try call.senders(transfer.sender, in: amount.currency, agents, at: path)
        let receivers = agents.participants(transfer.receiver, in: amount.currency)
        guard senders.count == 1, receivers.count <= 1 else {
            throw MessageError(
                .ambiguousAgent, "several participants have this BIC or member id: name the agent by its number",
                at: path)
        }
        func party(_ customer: Customer, _ role: String) throws -> Party {
            guard customer.account.map(TextForm.account.allows) ?? true else {
                throw MessageError(.invalidContent, "give \(TextForm.account)", at: "\(path)/\(role)Acct")
            }
            return Party(account: customer.account, name: TextForm.name.cleaned(customer.name))
        }
        let id = PaymentID(sender: senders[0], day: transfer.day, isoReference: transfer.reference)
        // The ledger rejects an unknown agent. So the rejection is final, and an earlier try keeps its outcome.
        var record = Instruction(
            id: id.transaction, kind: .payout, amount: amount.units, currency: amount.currency.number,
            creditor: receivers.first ?? .none)
        record.requestAuthorisation(by: .creditor)
        var message = Message(
            id: id, amount: amount.units, currency: amount.currency, debtor: try party(transfer.debtor, "Dbtr"),
            creditor: try party(transfer.creditor, "Cdtr"), text: TextForm.remittance.cleaned(transfer.text))
        message.iso20022 = try transfer.canonical()
        return try Submission(record, message, key: key)
    }

    private func refund(_ returns: [PaymentReturn], _ call: Call, wait: Duration) async throws -> [TransactionStatus] {
        let submissions = try await returns.concurrentMap { try await self.submission($0, call) }
        try Self.requireDistinct(submissions, paths: returns.map(\.original.path))
        let references = returns.map { Identification(transaction: $0.reference) }
        return try await statuses(of: submissions, references, wait: wait)
    }

    private func submission(_ refund: PaymentReturn, _ call: Call) async throws -> Submission {
        let (amount, path) = (refund.amount, refund.original.path)
        let original = try await find(refund.original, call) { payment, party in
            payment.status == .accepted && payment.record.creditor == party && payment.record.amount > 0
        }
        if let receiver = refund.original.receiver {
            let payer = original.record.id.debtor
            guard
                try await agentCache.agents(of: self, isEnough: { $0.participants(receiver).contains(payer) })
                    .participants(receiver).contains(payer)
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

    private static func requireDistinct(_ submissions: [Submission], paths: [String]) throws {
        var seen: Set<String> = []
        for (submission, path) in zip(submissions, paths)
        where !seen.insert("\(submission.record.id.debtor) \(submission.id.reference)").inserted {
            throw MessageError(.duplicate, "an earlier transaction of this message has the same reference", at: path)
        }
    }

    private func statuses(
        of submissions: [Submission], _ references: [Identification], wait: Duration
    ) async throws -> [TransactionStatus] {
        let repeated = try await repeats(among: submissions)
        var fresh = await submit(submissions.filter { repeated[$0.record.id] == nil }, wait: wait)[...]
        var undecided: [Problem] = []
        let statuses = zip(submissions, references).map { submission, identification in
            var status: TransactionStatus
            switch repeated[submission.record.id].map({ .failure($0) }) ?? fresh.removeFirst() {
            case .success(let payment): status = TransactionStatus(payment.record.id, payment.decision)
            case .failure(let problem) where problem.code == .idConflict:
                // A bank takes RJCT for the status of the UETR, whichever of its transactions the ledger has.
                // A return is never the retry of a payment, though both may have the same reference.
                let isRefund = submission.record.kind == .refund
                let isUnpaid = problem.payment.map { $0.status == .rejected || ($0.record.kind == .refund) != isRefund }
                status = TransactionStatus(
                    isUnpaid == true ? .rejected : .pending, because: MessageError(.duplicate, problem.detail))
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

    /// Finds the transactions that were sent under another date, and are not rejected: a bank may give an unanswered
    /// one a new date after midnight. A TxId may begin anew each day, so only a UETR counts, or a RtrId with its
    /// original.
    private func repeats(among submissions: [Submission]) async throws -> [TransactionID: Problem] {
        var repeated: [TransactionID: Problem] = [:]
        let unique = submissions.filter { $0.record.kind == .refund || Identification.isUETR($0.id.reference) }
        for (sender, own) in Dictionary(grouping: unique, by: \.record.id.debtor) {
            let lines = try await inbox.lines(of: sender, sequences: own.map(\.record.id.sequence))
            let bySequence = Dictionary(
                grouping: lines.filter { $0.payment.id.debtor == sender }, by: \.payment.id.sequence)
            for record in own.map(\.record) {
                let tries = bySequence[record.id.sequence] ?? []
                let rejected = Set(
                    tries.filter { $0.decision.isFinal && $0.decision.outcome != .accepted }.map(\.payment.id))
                let open = tries.map(\.payment).first {
                    !rejected.contains($0.id) && $0.reference == record.reference && $0.relatedID == record.relatedID
                }
                guard let open, !tries.contains(where: { $0.payment.id == record.id }) else { continue }
                repeated[record.id] = Problem(
                    .idConflict, "it was sent with the date \(open.id.day.compactText) before: send it with that date")
            }
        }
        return repeated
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
            var payment = try await find(enquiry.original, call) { payment, party in
                let (record, stated) = (payment.record, enquiry.original)
                guard enquiry.isQuery else { return record.authorisedBy == .creditor && record.creditor == party }
                // A bank whose own payment was lost must not get the status of another bank's with the same TxId.
                return record.id.instructing == party || stated.payment != nil || stated.identification.uetr != nil
                    || stated.identification.transaction == record.id.clearingReference
            }
            switch enquiry.response {
            case .approved: payment = try await respond(.approved(agreement: nil), to: payment, of: call, wait: wait)
            case .declined(let reason):
                payment = try await respond(.declined(reason), to: payment, of: call, wait: wait)
            case nil: break
            }
            status = TransactionStatus(payment.record.id, payment.decision)
        } catch {
            status = TransactionStatus(.pending, because: error as? MessageError ?? MessageError(Problem(error)))
        }
        status.identification = enquiry.original.identification
        return status
    }
}
