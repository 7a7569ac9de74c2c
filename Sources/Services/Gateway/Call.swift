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
    /// The name of the list in the body, if the route takes many items.
    let list: String?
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

    /// The query parameter `confirmNew`: whether the sender says that its payments repeat no earlier ones.
    func confirmsNew() throws -> Bool { try choice("confirmNew", of: ["false", "true"]) == "true" }

    /// A query parameter with one of a few values. The first is the default.
    func choice(_ name: String, of values: [String]) throws -> String {
        let value = query(name) ?? values[0]
        if values.contains(value) { return value }
        throw Problem(parameter: name, "give one of \(values.joined(separator: ", "))")
    }

    /// The id in the path.
    func id() throws -> PaymentID {
        if let id = PaymentID(parameters[0]) { return id }
        throw Problem(parameter: "id", PaymentID.advice)
    }

    /// Inlined into an async function, a typed `throws` crashes the optimiser of Swift 6.3.
    @inline(never)
    func body<Body: RequestBody>(_: Body.Type) throws -> Body { try Body(json: json()) }

    /// The id in the path and the body, as a list of one item.
    @inline(never)
    func item<Body>(_: Body.Type) throws -> [BulkRequest.Item<Body>] {
        [BulkRequest.Item(id: try id(), json: try json())]
    }

    /// Responds to a request with many items, which count for a quota meanwhile.
    ///
    /// - Parameter work: gets the items and the parameter `wait`, and returns one result for each item.
    func respondToItems<Body>(
        within quota: ItemQuota, _ work: ([BulkRequest.Item<Body>], Duration) async -> [PaymentResult]
    ) async throws -> HTTPResponse {
        guard !parties.isEmpty else { throw Problem(.forbidden, "this gateway serves no participant of yours") }
        let wait = try wait()
        let bulk = try BulkRequest(json(), list: list ?? "")
        let count = bulk.count
        try quota.take(count, for: holder)
        defer { quota.release(count, of: holder) }
        let items = bulk.items(Body.self)
        let results = await work(items, wait)
        let response = BulkResponse(ids: items.map { try? $0.id.get() }, results: results)
        return HTTPResponse(json: response, status: response.needsRetry ? .accepted : .ok)
            .with(reasons: results.map(\.reason))
    }
}

extension HTTPResponse {
    init(json value: some Encodable, type: String = "application/json", status: HTTPResponseStatus = .ok) {
        self.init(bytes: JSON.bytes(value), type: type, status: status)
        body.writeString("\n")
    }

    init(json value: some JSONWritable, type: String = "application/json", status: HTTPResponseStatus = .ok) {
        var body = ByteBuffer()
        JSONWriter.write(value) {
            body.reserveCapacity($0.count + 1)
            body.writeBytes(UnsafeRawBufferPointer($0))
        }
        body.writeString("\n")
        self.init(body, type: type, status: status)
    }

    init(bytes: [UInt8], type: String = "application/json", status: HTTPResponseStatus = .ok) {
        self.init(ByteBuffer(bytes: bytes), type: type, status: status)
    }

    init(_ problem: Problem) {
        self.init(json: problem, type: "application/problem+json", status: .init(statusCode: problem.status))
        reason = problem.code.rawValue
        if [.tooManyRequests, .unavailable].contains(problem.code) { headers.add(name: "Retry-After", value: "1") }
    }

    /// A refusal of the HTTP server, in the format of its route.
    init(_ error: HTTPError, route: String? = nil) {
        let problem = Problem(error)
        self.init(problem)
        if route == ISO20022Requests.route { self = with(rejectionOf: problem) }
        for (name, value) in error.headers { headers.replaceOrAdd(name: name, value: value) }
    }

    /// The response to a request with one item.
    @inline(never)
    init(only results: [PaymentResult]) throws { self.init(try results[0].get()) }

    /// 200 if the outcome is final, otherwise 202.
    init(_ payment: PaymentView) {
        self.init(json: payment, status: payment.isFinal ? .ok : .accepted)
        reason = payment.reason
    }

    init(_ notice: NoticeView) {
        self.init(json: notice, status: notice.isFinal ? .ok : .accepted)
        reason = notice.outcome?.name
    }
}
