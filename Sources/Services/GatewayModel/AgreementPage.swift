import SuanpanClearingModel
import SuanpanISO20022
import SuanpanText

/// The response of `GET /v1/agreements`.
package struct AgreementPage: Sendable, Codable {
    package struct Row: Sendable, Codable {
        package let id, agreement, status, signing, currency: String
        package let bank, institution: ParticipantID
        package let accountToken, maximumAmount, validUntil, endedOn: String?
        package let endedBy: ParticipantID?

        /// - Parameter end: the notice that has ended the agreement.
        package init(approval: Instruction, end: Instruction?, today: BusinessDay) {
            let lastDay = approval.signing.flatMap { $0.validUntil == .none ? nil : $0.validUntil }
            id = AgreementID(approval.agreement, of: approval.id).description
            agreement = String(approval.agreement)
            status = end != nil ? "ended" : today > lastDay ?? today ? "expired" : "active"
            signing = approval.id.description
            currency = Money.letters(approval.currency)
            bank = approval.id.debtor
            institution = approval.id.instructing
            accountToken = PaymentView(approval, nil, message: nil).details.debtor.accountToken
            maximumAmount = approval.signing.flatMap { $0.maximumAmount == 0 ? nil : String($0.maximumAmount) }
            validUntil = lastDay?.compactText
            endedOn = end?.id.day.compactText
            endedBy = end?.id.instructing
        }
    }

    package static let size = 100

    package let agreements: [Row]
    /// Where the next page begins; `nil` = this is the last page.
    package let next: String?

    package init(_ agreements: [Row]) {
        self.agreements = agreements
        next = agreements.count == Self.size ? agreements.last?.id : nil
    }
}
