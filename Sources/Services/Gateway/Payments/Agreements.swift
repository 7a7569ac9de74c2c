import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP

/// The agreements of the members. Their feeds fill the table (see ``MemberFeed``), so it does not matter how a signing,
/// its approval or an end has reached the cluster. The routes write too, so that a caller reads what it has just done.
struct Agreements: GatewayPart {
    let context: GatewayContext
    let feeds: Feeds
    let notices: Notices

    private static let idForm = "an agreement's id, BANK-INSTITUTION-NUMBER, as in 104-7-78"

    private struct EndOrder: RequestBody {
        let agreement: AgreementID?
        let text: String?

        init(_ fields: inout Fields) {
            fields.require("ends")
            agreement = fields.value("ends", Agreements.idForm) { (text: String) in AgreementID(text) }
            text = fields.text("text", .remittance)
        }
    }

    /// `GET /v1/agreements`
    func list(_ call: Call) async throws -> HTTPResponse {
        let party = try call.participant(call.query("participant"))
        let last = call.query("after").flatMap { AgreementID($0) }
        if last == nil, call.query("after") != nil { throw Problem(parameter: "after", "give \(Self.idForm)") }
        let today = today
        let rows = try await messages.agreements(of: party, after: last, limit: AgreementPage.size).map {
            AgreementPage.Row(approval: $0.signing.payment, end: $0.end?.payment, today: today)
        }
        return HTTPResponse(json: AgreementPage(rows))
    }

    /// `PUT /v1/agreement-ends/{id}`
    func end(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let wait = try call.wait()
        let sender = id.transaction.instructing
        _ = try call.member(sender)
        let request = try call.body(EndOrder.self)
        guard let agreement = request.agreement, let other = agreement.counterparty(of: sender),
            let signing = try await signing(of: agreement, for: sender),
            let currency = CurrencyCode(number: signing.currency)
        else { throw Problem(.notFound, pointer: "#/ends", "the gateway knows no agreement of yours with this id") }
        var order = NoticeOrder(.agreementEnd, to: other, currency: currency)
        order.about = PaymentID(signing.id)
        order.text = request.text
        order.content.agreement = agreement.number
        let notice = try await notices.send(notice: order.submission(id, key: key), wait: wait)
        if notice.status == .rejected, let outcome = notice.outcome {
            throw Problem(
                .forbidden, "the notice is rejected (\(outcome.name)), and ends nothing: try again with a new id")
        }
        // Once the caller has its response, no gateway may take another debit.
        if let decision = notice.decision {
            try await messages.keepAgreements(in: [PaymentNotification(decision, notice.record)])
        }
        return HTTPResponse(notice)
    }

    private func signing(of id: AgreementID, for party: ParticipantID) async throws -> Instruction? {
        if let known = try await messages.agreement(id) { return known.signing.payment }
        try await feeds.awaitInbox(of: party)
        return try await messages.agreement(id)?.signing.payment
    }

}

extension MessageStore {
    /// Stores an accepted signing before its response. If that fails, the feed stores it later.
    func keep(ifSigning view: PaymentView) async {
        guard view.record.kind == .sign, let decision = view.decision else { return }
        try? await keepAgreements(in: [PaymentNotification(decision, view.record)])
    }

}
