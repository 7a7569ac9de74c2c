import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanText

/// A request, and who sends it. A caller acts only for participants that both its certificate and the gateway's name.
struct Call: Sendable {
    let request: HTTPRequest
    let caller: Authority
    /// The parts of the path that stand for the route's `*`.
    let parameters: [String]
    let members: [ParticipantID: Member]
    /// Each transaction of an ISO 20022 message may cause so many look-ups.
    var lookUpsOfTransaction = 0

    /// The participants for which the caller may act here.
    var parties: [ParticipantID] { caller.participants.filter { members[$0] != nil } }

    /// Whose quotas the request uses.
    var holder: Caller { caller.participants.first.map { .participant($0) } }

    /// - Throws: `forbidden` unless the caller may act for this participant.
    func member(_ participant: ParticipantID) throws -> Member {
        guard caller.mayInstruct(participant) else {
            throw Problem(.forbidden, "your certificate does not name participant \(participant)")
        }
        guard let member = members[participant] else {
            throw Problem(
                .forbidden,
                "this gateway does not serve participant \(participant): its operator adds it with "
                    + "'suanpan gateway add \(participant)'")
        }
        return member
    }

    /// The participant that a part of the path or a query parameter names, if the caller may act for it.
    ///
    /// - Parameter text: `nil` = the caller's only participant.
    func participant(_ text: String?) throws -> ParticipantID {
        let only = text == nil && caller.participants.count == 1 ? caller.participants[0] : nil
        guard let participant = only ?? text.flatMap({ UInt32($0) }).map({ ParticipantID($0) }) else {
            if caller.participants.isEmpty { throw Problem(.forbidden, "your certificate names no participant") }
            throw Problem(parameter: "participant", "give the number of one participant that your certificate names")
        }
        _ = try member(participant)
        return participant
    }

    func query(_ name: String) -> String? { request.query(name) }

    /// A query parameter that is a whole number.
    func number(_ name: String, in range: ClosedRange<Int>) throws -> Int? {
        guard let text = query(name) else { return nil }
        if let number = Int(text), range.contains(number) { return number }
        throw Problem(parameter: name, "give a whole number from \(range.lowerBound) to \(range.upperBound)")
    }

    /// The query parameter `wait`.
    func wait(default seconds: Int = 10) throws -> Duration { .seconds(try number("wait", in: 0...60) ?? seconds) }

    /// The id in the path.
    func id() throws -> PaymentID {
        if let id = PaymentID(parameters[0]) { return id }
        throw Problem(parameter: "id", "give \(PaymentID.form). The reference has \(PaymentID.referenceForm)")
    }

    /// Inlined into an async function, a typed `throws` crashes the optimiser of Swift 6.3.
    @inline(never)
    func body<Body: RequestBody>(_: Body.Type) throws -> Body { try Body(json: request.body.readableBytesView) }
}

extension HTTPResponse {
    init(json value: some Encodable, type: String = "application/json", status: HTTPResponseStatus = .ok) {
        self.init(bytes: JSON.bytes(value), type: type, status: status)
        body.writeString("\n")
    }

    init(bytes: [UInt8], type: String = "application/json", status: HTTPResponseStatus = .ok) {
        self.init("", type: type, status: status)
        body = ByteBuffer(bytes: bytes)
    }

    init(_ problem: Problem) {
        self.init(json: problem, type: "application/problem+json", status: .init(statusCode: problem.status))
        if [.tooManyRequests, .unavailable].contains(problem.code) { headers.add(name: "Retry-After", value: "1") }
    }

    /// A refusal of the HTTP server, in the format of its route.
    init(_ error: HTTPError, route: String? = nil) {
        let problem = Problem(error)
        self.init(problem)
        if route == Gateway.iso20022Route { self = with(rejectionOf: problem) }
        for (name, value) in error.headers { headers.replaceOrAdd(name: name, value: value) }
    }

    /// 200 if the outcome is final, otherwise 202.
    init(_ payment: PaymentView) { self.init(json: payment, status: payment.isFinal ? .ok : .accepted) }
    init(_ notice: NoticeView) { self.init(json: notice, status: notice.isFinal ? .ok : .accepted) }
}
