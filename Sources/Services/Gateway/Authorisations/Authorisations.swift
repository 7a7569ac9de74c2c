import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanWire

/// The authoriser's side of payments: its open requests, and its responses.
final class Authorisations: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let open = OpenRequests()
    /// Both limits are apart from those of payments and events, so that neither can keep a bank from responding.
    let quota = ItemQuota("authorisations")
    let pages = Turns()

    init(context: GatewayContext, lookups: Lookups) {
        self.context = context
        self.lookups = lookups
    }

    // MARK: - Requests

    /// `GET /v1/authorisations`
    func poll(_ call: Call) async throws -> HTTPResponse {
        let party = try call.participant(call.query("participant"))
        let wait = try call.wait(default: 0)
        let isJSON = try call.choice("format", of: ["json", "iso20022"]) == "json"
        let agents = isJSON ? nil : try await agentCache.agents(of: self)
        let calendar = reader.topology.calendar
        await open.awaitRequest(to: party, for: wait)
        return try await pages.run(for: call.holder) {
            var events: [[UInt8]] = []
            for lines in open.nextPage(for: party).parts(of: Events.eventsOfStep) where !Events.isFull(events) {
                open.markAsShown(Array(lines), to: party)
                for view in try await lookups.described(Array(lines), for: party) {
                    guard var event = Event(view, for: party) else {
                        // Its message is missing, so it is declined or times out. It must not end each poll at once.
                        open.remove([view.record])
                        continue
                    }
                    if let agents { event.addISO20022(for: party, agents, calendar, isLost: false) }
                    events.append(JSONWriter.bytes(event))
                }
            }
            return HTTPResponse(list: "requests", of: events)
        }
    }

    /// Finds the requests that the inbox has got before this process began. No feed brings them again.
    func recoverRequests(to party: ParticipantID, with client: SuanpanClient) async throws {
        for part in try await inbox.requestsWithoutEnd(to: party).parts(of: 100) {
            let ended = Set(await ended(among: part.map(\.payment), with: client).map(\.id))
            open.note(part.filter { !ended.contains($0.payment.id) }, for: [party])
        }
    }

    /// Asks the cluster about the requests that stay open, until the task is cancelled. No feed tells an authoriser
    /// that the sender has cancelled a payment, or that a shard has lost it.
    func dropEndedRequests() async {
        while (try? await Task.sleep(for: .milliseconds(500))) != nil {
            let old = Array(open.requests(knownBefore: .now - .seconds(1))).filter { !$0.value.isEmpty }
            _ = await old.concurrentResults { await self.dropEnded(among: $0.value, to: $0.key) }
        }
    }

    private func dropEnded(among requests: [Instruction], to party: ParticipantID) async {
        guard let client = members[party]?.client else { return open.remove(requests) }
        for (number, part) in requests.shuffled().parts(of: 100).enumerated() {
            let ended = await ended(among: Array(part), with: client)
            open.remove(ended)
            // Thousands of requests may wait for their customers. Then each round looks up a sample.
            if number >= 4, ended.count < 10 { return }
        }
    }

    /// A request whose shard does not reply may still be open.
    private func ended(among requests: [Instruction], with client: SuanpanClient) async -> [Instruction] {
        let replies = await client.send(all: requests.map { FetchRequest($0.id) }, within: Submitter.shortestWait)
        return zip(requests, replies).compactMap { request, reply in
            guard case .success(let found) = reply else { return nil }
            return found.decision.outcome == .reserved && found.payment != nil ? nil : request
        }
    }

    // MARK: - Responses

    /// A request, as the caller may see it, and the caller's response to it.
    typealias Answered = (request: PaymentView, response: AuthorisationResponse)

    /// `PUT /v1/payments/{id}/authorisation`
    func respond(_ call: Call) async throws -> HTTPResponse {
        try await HTTPResponse(only: respond(call.item(AuthorisationResponse.self), for: call, wait: call.wait()))
    }

    /// `POST /v1/authorisations`
    func respondToMany(_ call: Call) async throws -> HTTPResponse {
        try await call.respondToItems(within: quota) { await respond($0, for: call, wait: $1) }
    }

    /// A response to a request that is known to be open needs no look-up, and waits for none of another item.
    private func respond(_ items: [BulkRequest.Item<AuthorisationResponse>], for call: Call, wait: Duration) async
        -> [PaymentResult]
    {
        typealias Item = (id: PaymentID, response: AuthorisationResponse, line: PaymentNotification?)
        let parties = call.parties
        var results = [PaymentResult](awaiting: items.count)
        var parts: [Bool: Positioned<Item>] = [:]
        for (position, item) in items.enumerated() {
            do {
                let (id, response) = try (item.id.get(), item.body.get())
                // A signing needs more checks, and the record of an exchange does not tell two references apart.
                let line = open.request(id.transaction, toAnyOf: parties)
                    .flatMap { $0.payment.product == .payment && id.names($0.payment) ? $0 : nil }
                parts[line != nil, default: Positioned()].append((id, response, line), at: position)
            } catch {
                results[position] = .failure(error)
            }
        }
        await results.place(parts) { [self] areKnown, items in
            if areKnown, let requests = try? await lookups.views(of: items.compactMap(\.line)) {
                return await send(zip(requests, items).map { ($0, $1.response) }, for: call, wait: wait)
            }
            return await items.concurrentResults(startingBefore: .now + reader.timeout) { [self] item in
                try await send(item.response, to: request(item.id, for: call), for: call, wait: wait)
            }.map { $0.mapError(Problem.init) }
        }
        return results
    }

    /// A sender's cancellation names no creditor, so the creditor that was asked does not find the payment any more.
    /// The look-up is linearizable, so such a bank may rely on that.
    private func request(_ id: PaymentID, for call: Call) async throws -> PaymentView {
        do {
            return try await lookups.payment(id, for: call)
        } catch let problem as Problem where problem.code == .notFound {
            // The gateway has not looked at the payments of a participant that it does not serve.
            for participant in call.caller.participants { _ = try call.member(participant) }
            throw Problem.noSuchRequest
        }
    }

    /// Sends a response, if the caller is the authoriser. Returns the outcome, which may be another.
    func send(_ response: AuthorisationResponse, to request: PaymentView, for call: Call, wait: Duration) async throws
        -> PaymentView
    {
        if case .approved(let number?) = response, !request.isFinal, call.parties.contains(request.record.id.debtor),
            try await !messages.ended(among: [AgreementID(number, of: request.record.id)]).isEmpty
        {
            throw Problem(pointer: "#/agreement", "an agreement with this number has ended: assign a new number")
        }
        let view = try await send([(request, response)], for: call, wait: wait)[0].get()
        await messages.keep(ifSigning: view)
        return view
    }

    private func send(_ all: [Answered], for call: Call, wait: Duration) async -> [PaymentResult] {
        let parties = call.parties
        let trapped = TrappedRequest.current
        var results = all.map { PaymentResult.success($0.request) }
        var parts: [ParticipantID: Positioned<(Answered, Instruction)>] = [:]
        for (position, one) in all.enumerated() where one.request.outcome != .voided {
            do {
                guard let authoriser = one.request.record.authoriser, parties.contains(authoriser) else {
                    throw Problem(.forbidden, "you are not the authoriser of this payment")
                }
                if one.request.isFinal { continue }
                let record = try one.response.record(for: one.request.record)
                if let trapped, let result = await trapped.traps.result(of: record, to: one.request, in: trapped) {
                    results[position] = result
                    continue
                }
                parts[authoriser, default: Positioned()].append((one, record), at: position)
            } catch {
                results[position] = .failure(Problem(error))
            }
        }
        await results.place(parts) { await self.send($1, as: $0, wait: wait) }
        return results
    }

    private func send(_ all: [(Answered, record: Instruction)], as authoriser: ParticipantID, wait: Duration) async
        -> [PaymentResult]
    {
        var results = [PaymentResult](awaiting: all.count)
        guard let client = members[authoriser]?.client else { return results }
        await lookups.keepReasons(of: all.map { ($1.id, $0.response) }, by: authoriser)
        var ended: [Instruction] = []
        for (position, reply) in await client.end(with: all.map(\.record), within: wait).enumerated() {
            let ((request, _), record) = all[position]
            do {
                let decision = try reply.get()
                if decision?.isFinal == true { ended.append(record) }
                // Another approval of a signing may have come first, with another agreement.
                results[position] = .success(
                    decision?.status == .idConflict
                        ? try await lookups.payment(request.id, seenBy: [authoriser], with: [client])
                        : PaymentView(record, decision, shared: request.shared, id: request.id))
            } catch {
                results[position] = .failure(Problem(error))
            }
        }
        open.remove(ended)
        await lookups.describe(&results, for: authoriser)
        return results
    }
}

extension Problem {
    static let noSuchRequest = Problem(
        .notFound,
        "no payment of yours has this id. If you have got its request, the sender has cancelled it, and nothing is "
            + "paid: release what you hold for it")
}
