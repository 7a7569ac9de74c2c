import Foundation
import SuanpanClearingModel
import SuanpanDigests
import Testing

/// The gateway's routes for payments. Institution 3 debits bank 20, and pays bank 21.
@MainActor
struct PaymentTests {
    @Test func routesServeOnlyTheirParties() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let parties = try Parties(network)
        try parties.aRetryPaysOnce()
        try parties.badInputDecidesNothing()
        try parties.onlyTheAuthoriserResponds()
        try parties.onlySenderAndDebtorCancel()
        try parties.onlyThePayeeRefunds()
        try parties.onePaymentResumesAFailedOne()
        try parties.anAgreementGetsItsNumber()
        try parties.messagesGoToPartiesOnly()
        try parties.booksArePrivate()
        #expect(try network.debits(of: 20) == 3 * 5_200 + 100, "nothing else was paid")
        try network.expectValidAudit()
    }
}

extension GatewayCaller.Reply {
    fileprivate var wrongFields: [String] {
        (json["errors"] as? [[String: String]] ?? []).compactMap { $0["pointer"] ?? $0["parameter"] }
    }
}

private struct Parties {
    let sender, debtor, creditor: GatewayCaller
    /// An institution that the gateway does not serve.
    let outsider: GatewayCaller
    /// The outsider, another member of the gateway, and the holders of the other roles.
    let strangers: [GatewayCaller]
    private var day: BusinessDay { sender.day }

    init(_ network: TestNetwork) throws {
        (sender, debtor, creditor) =
            (try network.gateway(as: 3), try network.gateway(as: 20), try network.gateway(as: 21))
        outsider = try network.gateway(as: 4)
        let roles = [CertificateHolder.operator("test"), .regulator("test"), .node(NodeID(1))].map { [outsider] role in
            var caller = outsider
            caller.role = role
            return caller
        }
        strangers = [outsider, try network.gateway(as: 3001)] + roles
    }

    func id(_ reference: String) -> String { "20-3-\(day.compactText)-\(reference)" }

    static func order(authorisedBy side: String = "nobody", _ more: String = "") -> String {
        """
        {"amount": "5200", "currency": "CNY", "authorisedBy": "\(side)", "authorisationTimeout": 300, \(more)
         "debtor": {"account": "00123456789012345678", "name": "王小明"},
         "creditor": {"participant": 21, "account": "DE89 3704 0044 0532 0130 00", "name": "Café Zoë"}}
        """
    }

    /// Returns the path of a payment that waits for its authoriser.
    private func reserve(_ reference: String, for side: String) throws -> String {
        let path = "/v1/payments/\(id(reference))"
        #expect(try sender.put("\(path)?wait=0", Self.order(authorisedBy: side)).summary == "202 reserved")
        return path
    }

    private func expect(
        _ summary: String, for callers: [GatewayCaller], at place: SourceLocation = #_sourceLocation,
        _ call: (GatewayCaller) throws -> GatewayCaller.Reply
    ) throws {
        for caller in callers {
            #expect(try call(caller).summary == summary, "\(caller.certificate)", sourceLocation: place)
        }
    }

    func aRetryPaysOnce() throws {
        let path = "/v1/payments/\(id("order-1234"))"
        try expect("403 forbidden", for: strangers + [debtor, creditor]) { try $0.put(path, Self.order()) }
        #expect(try outsider.put("/v1/payments/\(outsider.id("1"))", Self.order()).summary == "403 forbidden")
        #expect(try sender.get(path).summary == "404 notFound")

        let paid = try sender.put(path, Self.order())
        #expect(paid.summary == "200 accepted" && paid["id"] == id("order-1234"), "\(paid)")
        #expect(paid.body.contains(#"{"account":"00123456789012345678","name":"王小明","participant":20}"#))
        #expect(try sender.put(path, Self.order()).body == paid.body)
        for party in [sender, debtor, creditor] { #expect(try party.get(path).body == paid.body) }
        try expect("404 notFound", for: strangers) { try $0.get(path) }

        for other in [Self.order().replacing("5200", with: "5201"), Self.order(#""text": "again","#)] {
            let conflict = try sender.put(path, other)
            let first = conflict.json["payment"] as? [String: Any]
            #expect(conflict.summary == "409 idConflict" && first?["status"] as? String == "accepted", "\(conflict)")
            #expect(!conflict.body.contains("王小明") && !conflict.body.contains("messageMissing"))
        }
        // This number is the sequence of the text "0042".
        #expect(
            try sender.put("/v1/payments/\(id("59855688286713"))", Self.order().replacing("5200", with: "100")).status
                == 200)
        let colliding = "/v1/payments/\(id("0042"))"
        #expect(try sender.put(colliding, Self.order()).summary == "409 referenceCollision")
        #expect(try sender.put("\(colliding)/cancellation").summary == "409 referenceCollision")
        #expect(try sender.get(colliding).summary == "404 notFound")

        // The creditor learns nothing of a payment that has not reached it.
        let rejected = "/v1/payments/\(id("euros"))"
        let refusal = try sender.put(rejected, Self.order(authorisedBy: "creditor").replacing("CNY", with: "EUR"))
        #expect(refusal.summary == "200 currencyNotAccepted" && refusal["isoReason"] == "AM03", "\(refusal)")
        #expect(try creditor.get(rejected).summary == "404 notFound")
    }

    func badInputDecidesNothing() throws {
        let path = "/v1/payments/\(id("bad"))"
        for (suffix, body, summary, fields) in [
            ("", "{", "400 malformed", []), ("", "", "400 malformed", []),
            ("", Self.order(#""colour": "red","#), "422 invalid", ["#/colour"]),
            ("", Self.order().replacing("5200", with: "52.5"), "422 invalid", ["#/amount"]),
            ("?wait=61", Self.order(), "400 malformed", ["wait"]), ("?wiat=1", Self.order(), "400 malformed", ["wiat"]),
            ("%C3%A9", Self.order(), "400 malformed", ["id"]),
        ] {
            let reply = try sender.put(path + suffix, body)
            #expect(reply.summary == summary && reply.wrongFields == fields, "\(reply)")
            #expect(reply.headers["content-type"] == "application/problem+json")
        }
        for (name, value) in [("Origin", "https://example.com"), ("Origin", "null"), ("Sec-Fetch-Site", "same-site")] {
            #expect(try sender.call(.PUT, path, Self.order(), headers: [name: value]).summary == "403 forbidden")
        }
        #expect(try sender.get(path).summary == "404 notFound")
        for (date, summary) in [
            ("20200101", "410 expired"), (day.before(10).compactText, "410 expired"),
            (day.next.next.compactText, "422 invalid"), ("21000101", "422 invalid"),
        ] {
            #expect(try sender.put("/v1/payments/20-3-\(date)-1", Self.order()).summary == summary)
        }
    }

    func onlyTheAuthoriserResponds() throws {
        let (yes, no) = (#"{"approved": true}"#, #"{"approved": false, "reason": "accountBlocked"}"#)
        let path = try reserve("asks-debtor", for: "debtor")
        try expect("404 notFound", for: strangers.dropFirst() + [creditor]) { try $0.put("\(path)/authorisation", yes) }
        #expect(try outsider.put("\(path)/authorisation", yes).summary == "403 forbidden", "no gateway serves it")
        #expect(try sender.put("\(path)/authorisation", yes).summary == "403 forbidden")
        #expect(try debtor.get(path).summary == "202 reserved")
        for response in [yes, yes, no] {
            #expect(try debtor.put("\(path)/authorisation", response).summary == "200 accepted")
        }
        #expect(try sender.put(path, Self.order(authorisedBy: "debtor")).summary == "200 accepted")

        let other = try reserve("asks-creditor", for: "creditor")
        try expect("403 forbidden", for: [sender, debtor]) { try $0.put("\(other)/authorisation", yes) }
        for response in [no, no, yes] {
            #expect(try creditor.put("\(other)/authorisation", response).summary == "200 accountBlocked")
        }
        let declined = try sender.put(other, Self.order(authorisedBy: "creditor"))
        #expect(declined.summary == "200 accountBlocked" && declined["guidance"] == "unlock", "\(declined)")
    }

    func onlySenderAndDebtorCancel() throws {
        let path = try reserve("cancelled", for: "debtor")
        try expect("404 notFound", for: strangers + [creditor]) { try $0.put("\(path)/cancellation") }
        #expect(try debtor.put("\(path)/cancellation").summary == "403 forbidden")
        #expect(try sender.put("\(path)/cancellation").summary == "200 voided")
        #expect(try debtor.put("\(path)/authorisation", #"{"approved": true}"#).summary == "200 voided")
        #expect(try sender.put(path, Self.order(authorisedBy: "debtor")).summary == "200 voided")

        let other = try reserve("released", for: "creditor")
        #expect(try creditor.put("\(other)/cancellation").summary == "403 forbidden")
        #expect(try debtor.put("\(other)/cancellation").summary == "200 voided")

        let unsent = "/v1/payments/\(id("never-sent"))"
        #expect(try debtor.put("\(unsent)/cancellation").summary == "404 notFound")
        #expect(try sender.put("\(unsent)/cancellation").summary == "200 voided")
        #expect(try sender.put(unsent, Self.order()).summary == "200 voided")
        let late = try sender.put("/v1/payments/\(id("order-1234"))/cancellation")
        #expect(late.summary == "200 accepted" && late["amount"] == "5200", "\(late)")
    }

    func onlyThePayeeRefunds() throws {
        func refund(_ amount: Int, of original: String = "order-1234", stating paid: Int = 5_200) -> String {
            #"{"original": "\#(id(original))", "originalAmount": "\#(paid)", "amount": "\#(amount)", "currency": "CNY"}"#
        }
        let path = "/v1/refunds/\(creditor.id("back-1"))"
        try expect("403 forbidden", for: strangers + [sender, debtor]) { try $0.put(path, refund(1)) }
        try expect("404 notFound", for: [sender, debtor, strangers[1]]) {
            try $0.put("/v1/refunds/\($0.id("back-1"))", refund(1))
        }
        #expect(try creditor.put(path, refund(1, of: "asks-creditor")).summary == "404 notFound")
        #expect(try creditor.put(path, refund(1, stating: 9_999)).wrongFields == ["#/originalAmount"])
        for _ in 1...2 { #expect(try creditor.put(path, refund(5_000)).summary == "200 accepted") }
        #expect(try debtor.get("/v1/payments/\(creditor.id("back-1"))")["original"] == id("order-1234"))
        #expect(try creditor.put("/v1/refunds/\(creditor.id("back-2"))", refund(201)).summary == "200 refundExceeded")
        for party in [debtor, creditor] {
            let paid = try party.get("/v1/payments/\(id("order-1234"))")
            let refunds = paid.json["refunds"] as? [[String: String]]
            #expect(paid["refunded"] == "5000" && refunds?.map { $0["id"] } == [creditor.id("back-1")])
        }
        #expect(try sender.get("/v1/payments/\(id("order-1234"))").json["refunds"] == nil)
    }

    func onePaymentResumesAFailedOne() throws {
        func resume(_ failed: String, as reference: String) throws -> GatewayCaller.Reply {
            try sender.put("/v1/payments/\(id(reference))", Self.order(#""resumes": "\#(failed)","#))
        }
        for _ in 1...2 { #expect(try resume(id("asks-creditor"), as: "second").summary == "200 accepted") }
        for failed in [id("asks-creditor"), id("order-1234"), id("unknown"), "20-4-\(day.compactText)-1"] {
            #expect(try resume(failed, as: "third").wrongFields == ["#/resumes"], "\(failed)")
        }
    }

    func anAgreementGetsItsNumber() throws {
        let signing = """
            {"currency": "CNY", "maximumAmount": "50000", "authorisationTimeout": 300,
             "debtor": {"account": "tok_1Nabc"}, "creditor": {"participant": 3}}
            """
        let (path, response) = ("/v1/agreements/\(id("sign"))?wait=0", "/v1/payments/\(id("sign"))/authorisation")
        try expect("403 forbidden", for: strangers + [debtor, creditor]) { try $0.put(path, signing) }
        #expect(try sender.put(path, signing).summary == "202 reserved")
        #expect(try debtor.put(response, #"{"approved": true}"#).wrongFields == ["#/agreement"])
        for number in [78, 79] {
            #expect(try debtor.put(response, #"{"approved": true, "agreement": "\#(number)"}"#)["agreement"] == "78")
        }
        let signed = try sender.put(path, signing)
        #expect(signed.summary == "200 accepted" && signed["agreement"] == "78", "\(signed)")
    }

    func messagesGoToPartiesOnly() throws {
        let digest = try #require(try sender.get("/v1/payments/\(id("order-1234"))")["digest"])
        let path = "/v1/messages/\(id("order-1234"))/\(digest)"
        let message = try creditor.get(path).body
        #expect(Digest(of: Array(message.utf8)).description == digest)
        try expect("404 notFound", for: strangers) { try $0.get(path) }
        try expect("403 forbidden", for: strangers + [debtor, creditor]) { try $0.put(path, message) }
        #expect(try sender.put(path, message + " ").wrongFields == ["digest"])

        func put(to payee: Int) throws -> Int {
            let id = outsider.id("1")
            let body = #"{"id": "\#(id)", "amount": "1", "currency": "CNY", "creditor": {"participant": \#(payee)}}"#
            return try outsider.put("/v1/messages/\(id)/\(Digest(of: Array(body.utf8)))", body).status
        }
        #expect(try [21, 22].map(put) == [200, 403])
    }

    func booksArePrivate() throws {
        let others = strangers + [sender, creditor]
        for path in ["/v1/positions/20", "/v1/events?participant=20", "/v1/statements/20/1"] {
            try expect("403 forbidden", for: others) { try $0.get(path) }
        }
        #expect(try outsider.get("/v1/positions/4").summary == "403 forbidden")
        #expect(try debtor.get("/v1/positions/20")["reserved"] == "0")
        #expect(try debtor.get("/v1/caller")["day"] == day.compactText)
        #expect(try strangers[1].get("/v1/caller").body.contains(#""standIn":true"#))
        #expect(try outsider.get("/v1/windows").json["open"] as? Int == 1)
        let page = try outsider.get("/v1/participants?after=20").json["participants"] as? [[String: Any]]
        #expect(page?.first?["participant"] as? Int == 21 && page?.first?["bic"] != nil)
    }
}
