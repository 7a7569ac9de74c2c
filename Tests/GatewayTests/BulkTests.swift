import Testing

/// Many payments or authorisation responses in one request, and many requests at once.
@MainActor
struct BulkTests {
    private let order = GatewayCaller.order(100, to: 3002)
    private let request = GatewayCaller.order(100, to: 20, #""authorisedBy": "creditor","#)
    private let yes = #"{"approved": true}"#

    @Test func eachPaymentGetsTheResultThatItWouldGetAlone() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (bank, other) = try (network.gateway(as: 3001), network.gateway(as: 3001, number: 2))
        for reference in ["old", "used"] { #expect(try bank.transfer(reference, 100, to: 3002).result == "accepted") }
        let cases: [(item: Bulk.Item, summary: String)] = try [
            ((bank.id("new"), order), "200 accepted"),
            ((bank.id("wrong"), order.replacing("100", with: "1.5")), "422 invalid"),
            ((network.gateway(as: 21).id("foreign"), order), "403 forbidden"),
            ((bank.id("old"), order), "200 accepted"),
            ((bank.id("used"), GatewayCaller.order(101, to: 3002)), "409 idConflict"),
            ((bank.id("euros"), order.replacing("CNY", with: "EUR")), "200 currencyNotAccepted"),
            ((bank.id("open"), request), "202 reserved"),
            (("3001-3001-20200101-1", order), "410 expired"),
            ((bank.id("new"), order), "200 accepted"),
        ]
        let reply = try bank.post("/v1/payments?wait=1", Bulk.payments(cases.map(\.item)))
        #expect(reply.itemIDs == cases.map(\.item.id))
        for (result, (item, summary)) in try zip(reply.items(), cases) {
            let alone = try other.put("/v1/payments/\(item.id)?wait=0", item.body)
            #expect(result.summary == summary && alone.summary == summary, "\(item.id)")
            if alone.status < 300 { #expect(try result.matches(alone)) }
        }
        #expect(try network.debits(of: 3001) == 300 && network.debits(of: 21) == 0)
    }

    @Test func aBadItemSpoilsNoOtherAndAnIDPaysOnce() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let bank = try network.gateway(as: 3001)
        let body = Bulk.payments([("nonsense", order), (bank.id("1"), order)]).replacing("[", with: "[7, \(order), ")
        let reply = try bank.post("/v1/payments", body)
        #expect(try reply.items().map(\.status) == [400, 400, 400, 200])
        #expect(reply.itemIDs == [nil, nil, nil, bank.id("1")])

        let rivals = ["A", "B"].map { (bank.id("2"), GatewayCaller.order(100, to: 3002, account: $0)) }
        let results = try bank.post("/v1/payments", Bulk.payments(rivals)).items().sorted { $0.status < $1.status }
        try #require(results.map(\.summary) == ["200 accepted", "409 idConflict"])
        #expect(try results[0].matches(network.gateway(as: 3002).get("/v1/payments/\(bank.id("2"))")))
        #expect(try network.debits(of: 3001) == 200)
    }

    @Test func aRequestHasOneToAThousandItems() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 3001), network.gateway(as: 20))
        func items(_ count: Int, _ body: String) -> [Bulk.Item] { (0..<count).map { (payer.id("\($0 + 1)"), body) } }
        for count in [0, 1_001] {
            #expect(try payer.post("/v1/payments", Bulk.payments(items(count, order))).summary == "422 invalid")
            #expect(try payee.post("/v1/authorisations", Bulk.responses(items(count, yes))).summary == "422 invalid")
        }
        #expect(try network.debits(of: 3001) == 0)
        try eventually("the reservations") {
            _ = try payer.start(.POST, "/v1/payments?wait=0", Bulk.payments(items(1_000, request))).reply()
            return try payer.get("/v1/positions/3001")["reserved"] == "100000"
        }
        let approved = try payee.post("/v1/authorisations?wait=60", Bulk.responses(items(1_000, yes)))
        #expect(try approved.items().count { $0.summary == "200 accepted" } == 1_000)
        #expect(try network.debits(of: 3001) == 100_000)
    }

    @Test func eachResponseGetsTheResultThatItWouldGetAlone() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, bank) = try (network.gateway(as: 3001), network.gateway(as: 20, number: 2))
        let foreign = request.replacing("20", with: "21")
        let payments =
            ["yes", "no", "wrong", "cancelled"].map { (payer.id($0), request) } + [(payer.id("21"), foreign)]
        #expect(try payer.post("/v1/payments?wait=0", Bulk.payments(payments)).status == 202)
        #expect(try bank.put("/v1/payments/\(bank.id("own"))?wait=0", foreign).status == 202)
        func awaitRequests(_ count: Int) throws {
            try eventually("\(count) open requests") {
                try (bank.get("/v1/authorisations").json["requests"] as? [Any])?.count == count
            }
        }
        try awaitRequests(4)
        #expect(try payer.put("/v1/payments/\(payer.id("cancelled"))/cancellation").result == "voided")
        try awaitRequests(3)
        let cases: [(item: Bulk.Item, summary: String)] = [
            ((payer.id("yes"), yes), "200 accepted"),
            ((payer.id("21"), yes), "404 notFound"),
            ((bank.id("own"), yes), "403 forbidden"),
            ((payer.id("wrong"), #"{"approved": "perhaps"}"#), "422 invalid"),
            ((payer.id("no"), #"{"approved": false, "reason": "accountBlocked"}"#), "200 accountBlocked"),
            ((payer.id("never"), yes), "404 notFound"),
            ((payer.id("cancelled"), yes), "200 voided"),
            ((payer.id("yes"), yes), "200 accepted"),
        ]
        let reply = try bank.post("/v1/authorisations", Bulk.responses(cases.map(\.item)))
        #expect(reply.itemIDs == cases.map(\.item.id))
        for (result, (item, summary)) in try zip(reply.items(), cases) {
            let alone = try bank.put("/v1/payments/\(item.id)/authorisation", item.body)
            #expect(result.summary == summary && alone.summary == summary, "\(item.id)")
            if alone.status < 300 { #expect(try result.matches(alone)) }
        }
        #expect(try network.debits(of: 3001) == 100 && network.debits(of: 20) == 0)
    }

    @Test func resumptionsDoNotWaitForEachOthersAuthorisers() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 3001), network.gateway(as: 20))
        let failed = (1...70).map { (payer.id("failed\($0)"), order.replacing("CNY", with: "EUR")) }
        #expect(try payer.post("/v1/payments?wait=60", Bulk.payments(failed)).status == 200)
        let next = failed.map { id, _ in
            (id + "b", GatewayCaller.order(1, to: 20, #""authorisedBy": "creditor", "resumes": "\#(id)","#))
        }
        let waiting = payer.start(.POST, "/v1/payments?wait=60", Bulk.payments(next + [(payer.id("plain"), order)]))
        try eventually("all reservations") { try payer.get("/v1/positions/3001")["reserved"] == "70" }
        #expect(try payee.post("/v1/authorisations?wait=60", Bulk.responses(next.map { ($0.0, yes) })).status == 200)
        #expect(try waiting.reply().items().map(\.summary) == Array(repeating: "200 accepted", count: 71))
    }

    @Test func nothingIsPaidWhileTheStoreFails() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let bank = try network.gateway(as: 3001)
        #expect(try bank.transfer("first", 1, to: 3002).result == "accepted")
        let body = Bulk.payments([(bank.id("1"), order), (bank.id("2"), order)])
        try network.store.failingWrites(to: .messages) {
            let results = try bank.post("/v1/payments", body).items()
            #expect(results.map(\.status) == [503, 503])
        }
        #expect(try network.debits(of: 3001) == 1)
        #expect(try bank.post("/v1/payments", body).items().map(\.result) == ["accepted", "accepted"])
        #expect(try network.store.digests().count == 3)
    }

    @Test func requestsThatArriveTogetherGetTheirOwnResults() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (bank, payee) = try (network.gateway(as: 3001), network.gateway(as: 20))
        let waiting = bank.start(.PUT, "/v1/payments/\(bank.id("waits"))?wait=60", request)
        let requests = (1...60).map { amount in
            let order = GatewayCaller.order(amount, to: 3002).replacing("CNY", with: amount % 3 == 0 ? "EUR" : "CNY")
            return bank.start(.PUT, "/v1/payments/\(bank.id("\(amount)"))?wait=60", order)
        }
        for (amount, request) in zip(1..., requests) {
            let reply = try request.reply()
            #expect(reply["amount"] == "\(amount)" && (reply.result == "accepted") == (amount % 3 != 0), "\(reply)")
        }
        // The request that waits for its authoriser has held up no other.
        try eventually("the approval") {
            try payee.put("/v1/payments/\(bank.id("waits"))/authorisation", yes).status == 200
        }
        #expect(try waiting.reply().summary == "200 accepted")
    }
}
