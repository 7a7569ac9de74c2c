import SuanpanClearingModel
import SuanpanGateway
import SuanpanGatewayModel
import SuanpanToolTestKit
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

    /// The timeouts that the ledger has for these payments, in seconds.
    private func timeouts(_ ids: [String], in network: TestNetwork) throws -> [Double] {
        try ids.map { text in
            let id = try #require(PaymentID(text)).transaction
            var timeout: Duration?
            try eventually("the payment \(text)") {
                timeout = try blocking { try await network.ledger.payment(id)?.instruction?.timeout }
                return timeout != nil
            }
            return try #require(timeout) / .seconds(1)
        }
    }

    @Test func eachBankHasTimeForAllItsRequestsOfABulk() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, institution, bank) = try (
            network.gateway(as: 3001), network.gateway(as: 3), network.gateway(as: 20)
        )
        let own = order.replacing(#""amount""#, with: #""authorisationTimeout": 2, "amount""#)
        let items =
            (1...100).map { (payer.id("\($0)"), order) }
            + [(payer.id("own"), own), (payer.id("other"), order.replacing("20", with: "21"))]
        _ = try payer.post("/v1/payments?wait=0", Bulk.payments(items))
        #expect(try timeouts(["1", "100", "own", "other"].map(payer.id), in: network) == [4, 4, 2, 0.1])

        let debits = (1...11).map { ("21-3-\(payer.day.compactText)-\($0)", GatewayCaller.order(1, to: 3)) }
        _ = try institution.post("/v1/payments?wait=0", Bulk.payments(debits))
        let xml = XMLBank(caller: payer)
        let message = xml.pacs008((1...22).map { xml.transfer("T\($0)", uetr: $0, to: $0 == 22 ? 21 : 20) })
        _ = try payer.post("/v1/iso20022?wait=0", message)
        let others = [debits[0].0, payer.id(XMLBank.uetr(1)), payer.id(XMLBank.uetr(22))]
        #expect(try timeouts(others, in: network) == [1.3, 1.6, 0.1])

        // Alone, an item has another timeout, and is still the same payment.
        let path = "/v1/payments/\(payer.id("1"))"
        #expect(try payer.put(path + "?wait=0", order).summary == "202 reserved")
        #expect(try bank.put(path + "/authorisation", #"{"approved": true}"#).summary == "200 accepted")
        #expect(try payer.put(path, order).summary == "200 accepted" && network.debits(of: 3001) == 100)
    }

    @Test func parallelRequestsCountAsOneBulk() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, bank) = try (network.gateway(as: 3001), network.gateway(as: 20))
        func items(_ name: String) -> String { Bulk.payments((1...300).map { (payer.id("\(name)\($0)"), order) }) }
        let first = payer.start(.POST, "/v1/payments?wait=60", items("a"))
        #expect(try timeouts([payer.id("a1")], in: network) == [10])
        _ = try payer.post("/v1/payments?wait=0", items("b"))
        _ = try payer.put("/v1/payments/\(payer.id("single"))?wait=0", order)
        #expect(try timeouts(["b1", "single"].map(payer.id), in: network) == [19, 0.1])
        for number in 1...300 {
            _ = try bank.put("/v1/payments/\(payer.id("a\(number)"))/authorisation?wait=0", #"{"approved": true}"#)
        }
        #expect(try first.reply().status == 200)
        _ = try payer.post("/v1/payments?wait=0", items("c"))
        #expect(try timeouts([payer.id("c1")], in: network) == [10])
    }

    @Test func neitherABulkNorOpenRequestsHideAnUrgentOne() throws {
        let network = try TestNetwork(shards: 1)
        defer { network.end() }
        let (payer, third, bank) = try (network.gateway(as: 3001), network.gateway(as: 18), network.gateway(as: 20))
        let patient = order.replacing(#""amount""#, with: #""authorisationTimeout": 600, "amount""#)
        let bulk = (1...1_000).map { (payer.id("\($0)"), patient) }
        try eventually("the reservations") {
            _ = try payer.start(.POST, "/v1/payments?wait=0", Bulk.payments(bulk)).reply()
            return try payer.get("/v1/positions/3001")["reserved"] == "100000"
        }
        func ask(_ reference: String) throws {
            #expect(try third.put("/v1/payments/\(third.id(reference))?wait=0", order).result == "reserved")
            try eventually("the request") { try bank.get("/v1/events?last=1").body.contains(third.id(reference)) }
        }
        // The two subscriptions of the gateway may differ by a moment, so the request may miss one page.
        func nextPages() throws -> [[String]] { try (1...2).map { _ in try ids(bank.get("/v1/authorisations")) } }
        try ask("a")
        let first = try nextPages()
        #expect(first.map(\.count) == [PageSize.short, 5 * PageSize.short] && first[1].contains(third.id("a")))
        var seen = Set(first.joined())
        try eventually("all requests") {
            try seen.formUnion(ids(bank.get("/v1/authorisations")))
            return seen.count == 1_001
        }
        try ask("b")
        // The bank misses both requests, and they come again before a thousand others do.
        let urgent = Set(["a", "b"].map(third.id))
        #expect(try (nextPages() + nextPages()).dropFirst().allSatisfy(urgent.isSubset))
        seen = []
        try eventually("all requests again") {
            try seen.formUnion(ids(bank.get("/v1/authorisations")))
            return seen.count == 1_002
        }
    }

    @Test(arguments: ["creditor", "debtor"], [ClusterVersion.first, .second])
    func aBankThatDeclinesLearnsThatTheSenderHasCancelled(side: String, version: ClusterVersion) throws {
        let network = try TestNetwork(version: version)
        let isTold = side == "debtor" || version >= .second
        defer { network.end() }
        let sender = try network.gateway(as: 3)
        let asked = side == "debtor" ? 20 : 21
        let order = GatewayCaller.order(1, to: 21, #""authorisedBy": "\#(side)","#)
        let paths = ["cancelled", "paid"].map { "/v1/payments/20-3-\(sender.day.compactText)-\($0)" }
        for path in paths { #expect(try sender.put(path + "?wait=0", order).result == "reserved") }
        let bank = try network.gateway(as: asked)
        #expect(try bank.put(paths[1] + "/authorisation", #"{"approved": true}"#).result == "accepted")
        #expect(try sender.put(paths[0] + "/cancellation").result == "voided")
        try awaitRequests([], of: [bank])
        // The second gateway has been down so far.
        for bank in [bank, try network.gateway(as: asked, number: 2)] {
            let replies = try paths.map { try bank.put($0 + "/authorisation", #"{"approved": false}"#) }
            #expect(replies.map(\.summary) == [isTold ? "200 voided" : "404 notFound", "200 accepted"])
            #expect(isTold || replies[0].body.contains("nothing is paid"))
        }
        // A gateway that does not serve a bank cannot tell it that nothing is paid.
        bank.gateway.members[ParticipantID(UInt32(asked))] = nil
        #expect(try bank.put(paths[1] + "/authorisation", #"{"approved": false}"#).summary == "403 forbidden")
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
