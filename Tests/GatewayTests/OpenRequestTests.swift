import Testing

/// `GET /v1/authorisations`
@MainActor
struct OpenRequestTests {
    private let order = GatewayCaller.order(100, to: 20, #""authorisedBy": "creditor","#)

    private func ids(_ reply: GatewayCaller.Reply) throws -> [String] {
        let requests = try #require(reply.json["requests"] as? [GatewayCaller.Object], "\(reply)")
        #expect(reply.json["next"] == nil && requests.allSatisfy { $0["type"] as? String == "authorisationRequest" })
        return requests.compactMap { ($0["payment"] as? GatewayCaller.Object)?["id"] as? String }.sorted()
    }

    private func awaitRequests(
        _ wanted: [String], of banks: [GatewayCaller], at place: SourceLocation = #_sourceLocation
    ) throws {
        for bank in banks {
            try eventually("the requests \(wanted)", sourceLocation: place) {
                let reply = try bank.get("/v1/authorisations")
                return try reply.status != 503 && ids(reply) == wanted.sorted()
            }
        }
    }

    @Test func everyGatewayRepeatsARequestUntilItIsOver() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let payer = try network.gateway(as: 3001)
        var open = ["ignored", "cancelled", "declined", "approved"].map(payer.id)
        #expect(try payer.transfer("credit", 1, to: 20).result == "accepted")
        for id in open { #expect(try payer.put("/v1/payments/\(id)?wait=0", order).result == "reserved") }
        // The second gateway starts only now.
        let banks = try (1...2).map { try network.gateway(as: 20, number: $0) }
        try awaitRequests(open, of: banks + banks)
        for (bank, approves) in zip(banks, [true, false]) {
            let path = "/v1/payments/\(open.removeLast())/authorisation"
            #expect(try bank.put(path, #"{"approved": \#(approves)}"#).status == 200)
            try awaitRequests(open, of: banks)
        }
        let cancelled = open.removeLast()
        #expect(try payer.put("/v1/payments/\(cancelled)/cancellation").result == "voided")
        try awaitRequests(open, of: banks + [network.gateway(as: 20, number: 3)])
        try network.advance(minutes: 11)
        try eventually("the timeout") { try payer.get("/v1/payments/\(open[0])").result == "creditorTimeout" }
        try awaitRequests([], of: banks)
    }

    @Test func aPollWaitsForARequestAndShowsItAsTheEventsDo() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, bank) = try (network.gateway(as: 3001), network.gateway(as: 20, number: 2))
        try awaitRequests([], of: [bank])
        let poll = bank.start(.GET, "/v1/authorisations?participant=20&wait=60")
        #expect(try payer.put("/v1/payments/\(payer.id("1"))?wait=0", order).result == "reserved")
        #expect(try ids(poll.reply()) == [payer.id("1")])
        try XMLBank(caller: bank).awaitEvent("authorisationRequest", payer.id("1"))
        for format in ["json", "iso20022"] {
            var events = try bank.get("/v1/events?format=\(format)")
            events.body = events.body.replacing(#""events""#, with: #""requests""#).replacing(
                /,"next":"[^"]*"/, with: "")
            #expect(try bank.get("/v1/authorisations?format=\(format)").matches(events))
        }
    }

    @Test func onlyTheAuthoriserGetsARequest() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (sender, debtor) = try (network.gateway(as: 3), network.gateway(as: 20))
        let id = "20-3-\(sender.day.compactText)-1"
        #expect(try sender.put("/v1/payments/\(id)?wait=0", GatewayCaller.order(1, to: 21)).result == "reserved")
        try awaitRequests([id], of: [debtor])
        for other in try [sender, network.gateway(as: 21), network.gateway(as: 18)] {
            #expect(try ids(other.get("/v1/authorisations")) == [])
            #expect(try other.get("/v1/authorisations?participant=20").summary == "403 forbidden")
        }
        #expect(try debtor.get("/v1/authorisations?after=1").summary == "400 malformed")
    }
}
