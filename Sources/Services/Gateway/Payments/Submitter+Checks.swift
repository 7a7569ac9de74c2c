import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanProducts
import SuanpanText

/// What a payment must pass before it is submitted.
extension Submitter {
    /// Adds an objection to each debit that its agreement forbids. So only an earlier try can give it an outcome.
    func checkingAgreements(of submissions: [Submission]) async -> [Submission] {
        let debits = submissions.indices.compactMap { at in submissions[at].record.namedAgreement.map { (at, $0) } }
        if debits.isEmpty { return submissions }
        var checked = submissions
        do {
            let ended = try await messages.ended(among: debits.map(\.1))
            let signings = try await messages.signings(of: debits.map(\.1))
            for (at, id) in debits {
                let debit = checked[at].record
                let objection = ended.contains(id) ? .agreementEnded : debit.objection(under: signings[id])
                if let objection { checked[at].objection = objection }
            }
        } catch {
            for (at, _) in debits { checked[at].objection = Problem(error) }
        }
        return checked
    }

    /// Refuses a new payment that will not be sent, before it claims a bill or takes the place of a failed payment.
    func check(_ submission: Submission, with client: SuanpanClient) async throws {
        let id = submission.record.id
        if let problem = await dayLimit(for: [id]).problem(with: id) { throw problem }
        if let problem = cardProblem(in: submission.message) { throw problem }
        guard let objection = await checkingAgreements(of: [submission])[0].objection else { return }
        if try await client.payment(id) == nil { throw objection }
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
                // `suanpan payment resume` reads the other payment's id from the first word of this text.
                case .replaced(let other):
                    "\(other?.description ?? "another payment") has replaced it already: look at that one"
                }
            throw Problem(pointer: "#/resumes", reason)
        }
    }

}

extension Instruction {
    /// Like `usedAgreement`, but also for a debit with the number 0, which nobody has signed.
    fileprivate var namedAgreement: AgreementID? {
        kind == .agreementDebit ? AgreementID(agreement, of: id) : usedAgreement
    }

    /// Why the agreement does not allow this debit. A bank that is asked judges the debit itself.
    ///
    /// This stops mistakes, not fraud: the sender could as well leave the agreement out.
    ///
    /// - Parameter signing: `nil` = the gateways know none.
    fileprivate func objection(under signing: Instruction?) -> Problem? {
        guard authorisedBy != .debtor, id.debtor != id.instructing else { return nil }
        func problem(_ field: String, _ term: String) -> Problem {
            Problem(pointer: "#/\(field)", "the agreement \(term). If you have sent this id before, cancel it")
        }
        guard let signing, let terms = signing.signing else {
            return problem("agreement", #"is unknown here: with "authorisedBy": "debtor", the payer's bank checks it"#)
        }
        if currency != signing.currency { return problem("currency", "is in \(Money.letters(signing.currency))") }
        if terms.maximumAmount != 0, amount > terms.maximumAmount {
            return problem("amount", "allows at most \(terms.maximumAmount) minor units")
        }
        if terms.validUntil != .none, id.day > terms.validUntil {
            return problem("agreement", "was valid until \(terms.validUntil.compactText)")
        }
        let hasOtherAccount = debtorAccount != 0 && signing.debtorAccount != 0 && signing.debtorAccount != debtorAccount
        return hasOtherAccount ? problem("debtor/account", "is for another account") : nil
    }
}

extension Problem {
    fileprivate static let agreementEnded = Problem(
        .agreementEnded, pointer: "#/agreement",
        "this agreement has ended: the payer can sign a new one. If you have sent this id before, cancel it")
}
