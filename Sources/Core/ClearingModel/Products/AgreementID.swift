/// Names an agreement in the whole network, as `BANK-INSTITUTION-NUMBER`. Each bank assigns its own numbers.
package struct AgreementID: Hashable, Sendable, CustomStringConvertible {
    /// The payer's bank or card network.
    package let bank: ParticipantID
    /// The participant that may debit the payer.
    package let institution: ParticipantID
    package let number: UInt64

    /// - Parameter payment: the signing, or a debit under the agreement.
    package init(_ number: UInt64, of payment: TransactionID) {
        bank = payment.debtor
        institution = payment.instructing
        self.number = number
    }

    package init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let bank = UInt32(parts[0]), let institution = UInt32(parts[1]),
            let number = UInt64(parts[2])
        else { return nil }
        self.bank = ParticipantID(bank)
        self.institution = ParticipantID(institution)
        self.number = number
    }

    package var description: String { "\(bank)-\(institution)-\(number)" }

    /// The other side of the agreement; `nil` if this participant is neither side.
    package func counterparty(of participant: ParticipantID) -> ParticipantID? {
        participant == bank ? institution : participant == institution ? bank : nil
    }
}

extension Instruction {
    /// The agreement under which this payment debits its payer, if it names one.
    package var usedAgreement: AgreementID? {
        agreement != 0 && product == .payment ? AgreementID(agreement, of: id) : nil
    }

    /// The agreement that this notice ends. Anybody can send a notice, so it counts only from one side to the other.
    package var endedAgreement: AgreementID? {
        guard let notice, notice.subject == .agreementEnd, let signing = notice.about else { return nil }
        let ended = AgreementID(notice.agreement, of: signing)
        return ended.counterparty(of: id.instructing) == creditor ? ended : nil
    }
}
