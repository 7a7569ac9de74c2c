import SuanpanClearingModel
import SuanpanDigests
import SuanpanToolTestKit
import Testing

/// A payer builds its id again after midnight. Both days are open, and each try goes to another gateway.
@MainActor
final class DuplicateTests {
    private let network: TestNetwork
    private let today: GatewayCaller
    private var tomorrow: GatewayCaller

    init() throws {
        network = try TestNetwork(minute: 23 * 60 + 30)
        today = try network.gateway(as: 3001)
        tomorrow = try network.gateway(as: 3001, number: 2)
        tomorrow.day = today.day.next
    }

    deinit { network.end() }

    private func first(of reply: GatewayCaller.Reply) -> String? {
        (reply.json["payment"] as? GatewayCaller.Object)?["id"] as? String
    }

    @Test func theSameOrderIsRefusedUntilItsSenderConfirmsIt() throws {
        let uuid = XMLBank.uetr(1)
        #expect(try today.transfer(uuid, 5, to: 3002).summary == "200 accepted")
        let stored = try network.store.digests()
        let path = "/v1/payments/\(tomorrow.id(uuid))"
        for order in [
            GatewayCaller.order(5, to: 3002), GatewayCaller.order(5, to: 3002, account: "7", #""text": "x","#),
        ] {
            let refusal = try tomorrow.put(path, order)
            #expect(refusal.summary == "409 possibleDuplicate" && first(of: refusal) == today.id(uuid), "\(refusal)")
        }
        #expect(try network.store.digests() == stored, "a refused try counts for nothing")
        #expect(try today.transfer(uuid, 5, to: 3002).summary == "200 accepted")
        #expect(try network.debits(of: 3001) == 5)

        #expect(try tomorrow.put("\(path)?confirmNew=yes", GatewayCaller.order(5, to: 3002)).status == 400)
        #expect(try tomorrow.put("\(path)?confirmNew=true", GatewayCaller.order(5, to: 3002)).result == "accepted")
        for caller in [today, tomorrow] { #expect(try caller.transfer(uuid, 5, to: 3002).summary == "200 accepted") }
        #expect(try network.store.loseMessages(with: tomorrow.id(uuid)) == 1)
        #expect(try tomorrow.transfer(uuid, 5, to: 3002).summary == "200 accepted", "an id keeps its outcome")
        #expect(try network.debits(of: 3001) == 10)
    }

    @Test func otherOrdersPass() throws {
        for reference in ["17", "amount", "creditor"] {
            #expect(try today.transfer(reference, 5, to: 3002).status == 200)
        }
        #expect(try tomorrow.transfer("17", 5, to: 3002).summary == "200 accepted", "a counter")
        #expect(try tomorrow.transfer("amount", 6, to: 3002).summary == "200 accepted")
        #expect(try tomorrow.transfer("creditor", 5, to: 21).summary == "200 accepted")
        #expect(try network.gateway(as: 20).transfer("amount", 6, to: 3002).summary == "200 accepted", "another debtor")

        // This try has left a message, but the id belongs to another payment.
        #expect(try today.transfer("conflict", 1, to: 3002).status == 200)
        #expect(try today.transfer("conflict", 2, to: 3002).result == "idConflict")
        #expect(try tomorrow.transfer("conflict", 2, to: 3002).summary == "200 accepted")
    }

    @Test func onlyAFailedFirstTryFreesTheReference() throws {
        let tooMuch = Int(TestNetwork.netDebitCap) + 1
        for caller in [today, tomorrow] {
            #expect(try caller.transfer("rejected", tooMuch, to: 3002).result == "insufficientFunds")
        }

        let asking = GatewayCaller.order(5, to: 21, #""authorisedBy": "creditor","#)
        #expect(try today.put("/v1/payments/\(today.id("held"))?wait=0", asking).summary == "202 reserved")
        #expect(try tomorrow.transfer("held", 5, to: 21).result == "possibleDuplicate")
        #expect(try today.put("/v1/payments/\(today.id("held"))/cancellation").result == "voided")
        #expect(try tomorrow.transfer("held", 5, to: 21).result == "accepted")

        // A gateway has died between the message and the payment.
        let message = #"{"id": "\#(today.id("absent"))", "amount": "5", "currency": "CNY"}"#
        #expect(
            try today.put("/v1/messages/\(today.id("absent"))/\(Digest(of: Array(message.utf8)))", message).status
                == 200)
        let refusal = try tomorrow.transfer("absent", 5, to: 21)
        #expect(refusal.result == "possibleDuplicate" && first(of: refusal) == today.id("absent"), "\(refusal)")
        try network.advance(minutes: 3 * 60)
        #expect(try tomorrow.transfer("absent", 5, to: 21).result == "accepted")
        #expect(try network.debits(of: 3001) == 10)
    }

    @Test func theRuleHoldsForAsLongAsTheNodesKeepTheDay() throws {
        #expect(try tomorrow.transfer("early", 5, to: 21).result == "accepted")
        #expect(try today.transfer("early", 5, to: 21).result == "possibleDuplicate", "the later date came first")
        #expect(try today.transfer("rent", 5, to: 21).result == "accepted")
        var results: [String?] = []
        for minutes in [12 * 60, 24 * 60, 24 * 60] {
            try network.advance(minutes: minutes)
            results.append(try tomorrow.transfer("rent", 5, to: 21).result)
            tomorrow.day = tomorrow.day.next
        }
        #expect(results == ["possibleDuplicate", "possibleDuplicate", "accepted"])
    }

    @Test func everyFormatMeetsEveryOther() throws {
        func send(_ reference: String, as format: String, by caller: GatewayCaller, _ query: String = "") throws
            -> String
        {
            let order = GatewayCaller.order(100, to: 3002)
            switch format {
            case "PUT": return try caller.put("/v1/payments/\(caller.id(reference))?\(query)", order).result ?? ""
            case "bulk":
                let body = Bulk.payments([(caller.id(reference), order)])
                return try caller.post("/v1/payments?\(query)", body).items()[0].result ?? ""
            case "CSV":
                let row = "\(caller.day.compactText),\(reference),3002,5,Li,1.00\n"
                let reply = try caller.post(
                    "/v1/batches?\(query.isEmpty ? "" : "confirm=1")",
                    "date,reference,creditor,account,name,amountDecimal\n" + row)
                return reply.body.contains(",accepted,") ? "accepted" : reply.result ?? reply.body
            default:
                let bank = XMLBank(caller: caller)
                let transfer = bank.transfer(reference, uetr: 1, to: 3002)
                    .replacing("<UETR>\(XMLBank.uetr(1))</UETR>", with: "")
                let body = try caller.post("/v1/iso20022?wait=60&\(query)", bank.pacs008(transfer)).body
                return body.contains("ACSP") ? "accepted" : body.contains("AM05") ? "possibleDuplicate" : body
            }
        }
        let formats = ["PUT", "bulk", "CSV", "pacs"]
        for one in formats {
            for other in formats {
                let reference = "\(one)-\(other)"
                #expect(try send(reference, as: one, by: today) == "accepted")
                #expect(try send(reference, as: other, by: tomorrow) == "possibleDuplicate", "\(reference)")
                #expect(try send(reference, as: other, by: tomorrow, "confirmNew=true") == "accepted", "\(reference)")
            }
        }
        #expect(try network.debits(of: 3001) == 2 * 16 * 100)
    }

    @Test func aRefusedTransactionKeepsNoneOfItsReferences() throws {
        func send(_ uetr: String, by caller: GatewayCaller) throws -> String {
            let bank = XMLBank(caller: caller)
            let transfer = bank.transfer("TX1", uetr: 1, to: 3002).replacing(
                "<UETR>\(XMLBank.uetr(1))</UETR>", with: uetr)
            return try bank.send(bank.pacs008(transfer))
        }
        #expect(try send("", by: today) == "200 ACSP")
        #expect(try send("", by: tomorrow) == "202 PDNG AM05")
        #expect(try send("<UETR>\(XMLBank.uetr(2))</UETR>", by: tomorrow) == "200 ACSP")
    }

    @Test func aPaddedReferenceIsFoundWithoutItsStoredLength() throws {
        #expect(try today.transfer("00123", 100, to: 3002).result == "accepted")
        let file =
            "date,reference,creditor,account,name,amountDecimal\n\(tomorrow.day.compactText),123,3002,66,Li,1.00\n"
        #expect(try tomorrow.post("/v1/batches", file).summary == "409 possibleDuplicate")
    }

    @Test(arguments: [1, 2]) func ofTwoTriesAtOnceExactlyOneIsSent(secondGateway: Int) throws {
        var other = try network.gateway(as: 3001, number: secondGateway)
        other.day = tomorrow.day
        let references = (1...200).map { "rush-\($0)" }
        let tries = references.map { reference in
            [today, other].map {
                $0.start(.PUT, "/v1/payments/\($0.id(reference))?wait=60", GatewayCaller.order(1, to: 21))
            }
        }
        for (reference, pair) in zip(references, tries) {
            let results = try pair.map { try $0.reply().summary }
            #expect(results.sorted() == ["200 accepted", "409 possibleDuplicate"])
            #expect(try [today, other].map { try $0.transfer(reference, 1, to: 21).summary } == results)
        }
        #expect(try network.debits(of: 3001) == references.count)
    }

    @Test(arguments: [("7", "7"), ("wage-7", "wage-7"), ("0007", "7"), ("7", "0007"), ("007", "0007")])
    func aSpreadsheetHidesNoRepeatedRow(firstReference: String, secondReference: String) throws {
        func upload(_ reference: String, _ account: String, by caller: GatewayCaller) throws -> Int {
            let row = "\(caller.day.compactText),\(reference),3002,\(account),Li,1.00\n"
            return try caller.post("/v1/batches", "date,reference,creditor,account,name,amountDecimal\n" + row).status
        }
        #expect(try upload(firstReference, "0012 345", by: today) == 200)
        for account in ["12345", "0012345", "000012345"] {
            #expect(try upload(secondReference, account, by: tomorrow) == 409, "\(account)")
        }
        if firstReference != secondReference { #expect(try upload(secondReference, "12345", by: today) == 409) }
        #expect(try network.debits(of: 3001) == 100)
        #expect(try upload(secondReference, "12346", by: tomorrow) == (secondReference == "wage-7" ? 409 : 200))
    }
}
