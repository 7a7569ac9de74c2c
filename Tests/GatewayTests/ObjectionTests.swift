import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// What the gateway must not send although the ledger would pay it, and what it must not refuse.
@MainActor
struct ObjectionTests {
    @Test(arguments: ["nobody", "creditor"])
    func aDebitWithoutItsBankKeepsToTheAgreement(side: String) throws {
        let network = try TestNetwork(minute: 23 * 60 + 30)
        defer { network.end() }
        let (sender, bank) = try (network.gateway(as: 3), network.gateway(as: 20, number: 2))
        let day = network.firstDay
        func order(_ amount: Int, by side: String) -> String {
            GatewayCaller.order(amount, to: 21, #""agreement": "78", "authorisedBy": "\#(side)","#)
        }
        func debit(_ reference: String, _ order: String, on day: BusinessDay) throws -> String {
            try sender.put("/v1/payments/20-3-\(day.compactText)-\(reference)?wait=0", order).summary
        }
        let (allowed, excessive) = (order(1_000, by: side), order(1_001, by: side))
        let passed = side == "nobody" ? "200 accepted" : "202 reserved"
        for unsigned in [allowed, allowed.replacing("78", with: "0")] {
            #expect(try debit("early", unsigned, on: day) == "422 invalid", "nobody has signed it")
        }

        let signing = """
            {"currency": "CNY", "maximumAmount": "1000", "validUntil": "\(day.compactText)",
             "debtor": {"account": "11"}, "creditor": {"participant": 21}}
            """
        let id = "20-3-\(day.compactText)-sign"
        #expect(try sender.put("/v1/agreements/\(id)?wait=0", signing).result == "reserved")
        #expect(
            try bank.put("/v1/payments/\(id)/authorisation", #"{"approved": true, "agreement": "78"}"#).status == 200)

        for (order, day) in [
            (excessive, day), (allowed.replacing("CNY", with: "EUR"), day), (allowed, day.next),
            (allowed.replacing(#""11""#, with: #""12""#), day),
        ] {
            #expect(try debit("1", order, on: day).hasPrefix("422"), "\(order) on \(day)")
        }
        #expect(try debit("1", allowed, on: day) == passed, "a refusal uses up no id")
        #expect(try debit("2", order(1_001, by: "debtor"), on: day) == "202 reserved", "the bank decides")

        let end = #"{"ends": "20-3-78"}"#
        #expect(try bank.put("/v1/agreement-ends/\(bank.id("end"))", end).status == 200)
        #expect(try debit("3", allowed, on: day) == "409 agreementEnded")
        #expect(try debit("1", allowed, on: day) == passed, "an id keeps its outcome")
        #expect(try network.debits(of: 20) == (side == "nobody" ? 1_000 : 0))
    }

    @Test func aNewPaymentWithATestAccountMustAskABank() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let bank = try network.gateway(as: 3001, hasTestAccounts: true)
        let deployed = try network.gateway(as: 3001, number: 2)
        func order(_ more: String = "") -> String { GatewayCaller.order(1, to: 3002, account: "9999000043", more) }
        func pay(_ reference: String, _ order: String, at gateway: GatewayCaller) throws -> String {
            try gateway.put("/v1/payments/\(bank.id(reference))?wait=60", order).summary
        }
        let plain = GatewayCaller.order(1, to: 3002)
        #expect(try pay("1", order(), at: bank) == "422 invalid")
        #expect(try pay("1", plain.replacing("11", with: "9999000040"), at: bank) == "422 invalid")
        #expect(try bank.put("/v1/payments/\(bank.id("1"))/cancellation").summary == "200 voided")
        #expect(try pay("1", order(), at: bank) == "200 voided")

        let resuming = order(#""resumes": "\#(bank.id("1"))","#)
        #expect(try pay("2", resuming, at: bank) == "422 invalid")
        for (reference, order) in [("3", resuming), ("4", order())] {
            #expect(try pay(reference, order, at: deployed) == "200 accepted")
            #expect(try pay(reference, order, at: bank) == "200 accepted", "an id keeps its outcome")
        }
        network.stop(gateway: 2)

        let asking = order(#""authorisedBy": "creditor","#)
        let items = [("4", order()), ("5", order()), ("6", plain), ("7", asking)].map { (bank.id($0), $1) }
        let results = try bank.post("/v1/payments?wait=60", Bulk.payments(items)).items().map(\.result)
        #expect(results == ["accepted", "invalid", "accepted", "creditorAccountClosed"])
        #expect(try network.debits(of: 3001) == 3)

        let debit = try network.gateway(as: 3).put("/v1/payments/20-3-\(bank.day.compactText)-1?wait=0", order())
        #expect(debit.summary == "202 reserved", "the debtor is asked by default")
    }

    @Test(arguments: ["CdtrAgt", "DbtrAgt"])
    func aSponsorPassesNoBlockAtItsIndirectParticipant(role: String) throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (bank, payee) = try (XMLBank(caller: network.gateway(as: 3001)), network.gateway(as: 21))
        let sponsor = role == "CdtrAgt" ? 21 : 3001
        let small = sponsored(1, by: UInt32(sponsor))
        try network.change([.participant(small)])
        var name = "<BICFI>HILLCNBJ</BICFI>"
        func agent(_ role: String, _ participant: Int) -> String {
            "<\(role)><FinInstnId>\(XMLBank.agent(participant))</FinInstnId></\(role)>"
        }
        func id(_ number: Int) -> String { bank.caller.id(XMLBank.uetr(number)) }
        func status(_ number: Int, wait: Int = 0) throws -> String {
            let transfer = bank.transfer("T\(number)", uetr: number, to: 21)
                .replacing(agent(role, sponsor), with: "<\(role)><FinInstnId>\(name)</FinInstnId></\(role)>")
                .replacing("<Dbtr>", with: agent("InstgAgt", 3001) + agent("InstdAgt", 21) + "<Dbtr>")
                .replacing("</Dbtr>", with: "</Dbtr><DbtrAcct><Id><Othr><Id>62220001</Id></Othr></Id></DbtrAcct>")
            return try bank.read(bank.caller.post("/v1/iso20022?wait=\(wait)", bank.pacs008(transfer)).body, "TxSts")
        }
        func outcome(_ number: Int) throws -> Outcome? {
            let id = try #require(PaymentID(id(number))).transaction
            return try blocking { try await network.ledger.payment(id)?.decision.outcome }
        }
        func approve(_ number: Int) throws -> String? {
            try payee.put("/v1/payments/\(id(number))/authorisation", #"{"approved": true}"#).result
        }
        // No participant has this BIC yet, and no gateway knows that there is a sponsor.
        for number in 1...2 {
            try eventually("the reservation") { try status(number) == "PDNG" && outcome(number) == .reserved }
        }
        #expect(try approve(1) == "accepted")

        try network.block("62220001", at: small.id.rawValue)
        var profile = ParticipantProfile(participant: small.id, name: "Hill")
        profile.bic = "HILLCNBJ"
        try network.change([.profile(profile)])
        var number = 10
        try eventually("the new BIC") {
            number += 1
            return try status(number) == "RJCT"
        }
        #expect(try status(1, wait: 60) == "ACSP", "a decided id keeps its outcome")
        #expect(try status(2) == "PDNG" && outcome(2) == .reserved, "so does a reserved one")
        try eventually("an outcome") { try status(3) != "PDNG" || outcome(3) == .reserved }
        let rejection = try #require(try outcome(3), "RJCT needs a final outcome in the ledger")
        try #require(rejection != .reserved && rejection != .accepted)
        #expect(try status(3, wait: 60) == "RJCT")
        let byNumber = XMLBank.agent(Int(small.id.rawValue))
        let first = name
        for other in [
            byNumber, "<BICFI/>" + byNumber, "<BICFI>hillcnbj123</BICFI>",
            "<ClrSysMmbId><MmbId> \(small.id) </MmbId></ClrSysMmbId>",
        ] {
            name = other
            number += 1
            #expect(try status(number, wait: 60) == "RJCT", "\(other)")
        }
        name = first

        try network.block("62220001", at: small.id.rawValue, .lifted)
        #expect(try status(3, wait: 60) == "RJCT" && approve(3) != "accepted")
        #expect(try network.debits(of: 3001) == 100)
    }

    @Test func neitherJSONNorCSVCanNameAnAgentOrAnEmptyAccount() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let payer = try network.gateway(as: 3001)
        for fields in [#""account": "1", "agent": "1051578""#, #""account": """#] {
            let order = #"{"amount": "1", "currency": "CNY", "creditor": {"participant": 3002, \#(fields)}}"#
            #expect(try payer.put("/v1/payments/\(payer.id("1"))", order).summary == "422 invalid")
        }
        let file =
            "date,reference,creditor,account,name,amountDecimal,agent\n\(payer.day.compactText),1,3002,1,Li,1,1051578\n"
        #expect(try payer.post("/v1/batches", file).summary == "422 invalid")
        #expect(try network.debits(of: 3001) == 0)
    }

    @Test func aBillThatIsNamedByAUUIDLearnsHowToShortenIt() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let acquirer = try network.gateway(as: 3002)
        #expect(try acquirer.get("/v1/bills/\(acquirer.id(XMLBank.uetr(1)))").body.contains("base64url"))
        #expect(try acquirer.get("/v1/bills/\(acquirer.id("-_9kZ3vYQ0eR2b6XwT8a1g"))").summary == "404 notFound")
    }

    @Test func anEmptyOptionalTextCountsAsAbsent() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 3001), network.gateway(as: 3002))
        let path = "/v1/payments/\(payer.id("1"))"
        let money = #""amount": "1", "currency": "CNY""#
        let paid = try payer.put(path, #"{\#(money), "creditor": {"participant": 3002}}"#)
        #expect(paid.result == "accepted" && paid["digest"] != nil)
        for fields in [
            #""creditor": {"participant": 3002}, "text": """#, #""creditor": {"participant": 3002, "name": ""}"#,
            #""creditor": {"participant": 3002}, "debtor": {"name": ""}"#,
        ] {
            #expect(try payer.put(path, "{\(money), \(fields)}").body == paid.body, "\(fields)")
        }
        let refunds = try [#", "text": """#, ""].map { text in
            let order = #"{\#(money), "original": "\#(payer.id("1"))", "originalAmount": "1"\#(text)}"#
            return try payee.put("/v1/refunds/\(payee.id("1"))", order)
        }
        #expect(refunds[0].result == "accepted" && refunds[0]["digest"] == refunds[1]["digest"], "\(refunds)")
    }
}
