import NIOCore
import SuanpanClearingModel
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP

/// With these routes, a participant that speaks the client protocol exchanges messages with the gateway's members.
extension Payments {
    /// `PUT /v1/messages/{id}/{digest}`
    func putMessage(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let digest = try call.digest()
        let sender = id.transaction.instructing
        let bytes = Array(call.request.body.readableBytesView)
        guard call.caller.mayInstruct(sender) else {
            throw Problem(.forbidden, "your certificate does not name participant \(sender)")
        }
        let message = try call.body(Message.self)
        guard Digest(of: bytes) == digest else {
            throw Problem(.invalid, parameter: "digest", "the SHA-256 of the body is \(Digest(of: bytes))")
        }
        guard message.id == id else { throw Problem(pointer: "#/id", "give the id of the URL") }
        // Nobody has compared such XML with the other fields, and the creditor would book what it says.
        guard message.iso20022 == nil else { throw Problem(pointer: "#/iso20022", "only a gateway writes this field") }
        if message.debtor?.account != nil, let problem = submitter.cardProblem(in: message) { throw problem }
        let parties = [
            sender, id.transaction.debtor, message.creditor?.participant, message.original?.transaction.debtor,
        ]
        guard parties.contains(where: { call.members[$0 ?? .none] != nil }) else {
            throw Problem(.forbidden, "this gateway serves no party of this payment")
        }
        if id.transaction.day > messageDays.upperBound { _ = await dayLimit(for: [id.transaction]) }
        guard messageDays.contains(id.transaction.day) else {
            throw Problem(.invalid, parameter: "id", "the store takes no messages of this business day")
        }
        if let problem = notices.chargeQuota(for: message) { throw problem }
        try await messages.put([(MessageKey(id: id.transaction, digest: digest), bytes)])
        return HTTPResponse(json: ["id": id.description, "digest": digest.description])
    }

    /// `GET /v1/messages/{id}/{digest}`
    func getMessage(_ call: Call) async throws -> HTTPResponse {
        let id = try call.id()
        let digest = try call.digest()
        let payment = try await lookups.payment(
            id, seenBy: call.caller.participants, with: call.members.values.map(\.client))
        // A destination leg has no message of its own, and that of its source leg has the payer's account and price.
        guard payment.message != nil, payment.record.messageDigest == digest,
            let bytes = try await messages.get([MessageKey(id: id.transaction, digest: digest)])[0]
        else { throw Problem(.notFound, "the store has no message of this payment with this digest") }
        return HTTPResponse(bytes: bytes)
    }
}

extension Call {
    fileprivate func digest() throws -> Digest {
        if let digest = Digest(hex: parameters[1]) { return digest }
        throw Problem(parameter: "digest", "give the SHA-256 of the message, in 64 hexadecimal digits")
    }
}
