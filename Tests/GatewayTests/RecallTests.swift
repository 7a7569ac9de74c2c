import Foundation
import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// A payer's bank asks for its money back, and the payee's bank refunds or refuses.
@MainActor
struct RecallTests {
    @Test func onlyThePayerRecallsAndABlockedAccountReturnsWhatItGot() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 3001), network.gateway(as: 3002, number: 2))
        let stranger = try network.gateway(as: 18)
        let (theft, recall) = (payer.id("theft"), payer.id("case-1"))
        let order = """
            {"amount": "800", "currency": "CNY", "debtor": {"account": "11"},
             "creditor": {"participant": 3002, "account": "66"}}
            """
        #expect(try payer.put("/v1/payments/\(theft)", order).result == "accepted")
        try network.block("66", at: 3002)

        #expect(try stranger.recall(theft, 800, as: stranger.id("1")).result == "forbidden")
        #expect(try payee.recall(theft, 800, as: payee.id("1")).result == "forbidden")
        #expect(try payer.recall(payer.id("never"), 800, as: recall).result == "notFound")
        #expect(try payer.recall(theft, 801, as: recall).result == "invalid")
        #expect(try payer.recall(theft, 800, as: recall, to: 18).result == "invalid")
        #expect(try payer.recall(theft, 800, as: theft).result == "idConflict")
        #expect(try payer.recall(theft, 800, as: recall).result == "noted")
        #expect(try network.gateway(as: 3001, number: 2).recall(theft, 800, as: recall, to: 3002).result == "noted")
        #expect(try payer.recall(theft, 700, as: recall).result == "idConflict")
        let notice = try payee.notice("recall").fields
        #expect(notice["id"] as? String == recall && notice["from"] as? Int == 3001 && notice["unverified"] == nil)
        #expect((notice["payment"] as? [String: Any])?["id"] as? String == theft)
        #expect(notice["reason"] as? String == "FRAD" && notice["text"] as? String == "Case 7")

        func refund(_ amount: Int, _ more: String = "") throws -> String? {
            let order = #"{"original": "\#(theft)", "originalAmount": "800", "currency": "CNY", \#(more)"#
            return try payee.put("/v1/refunds/\(payee.id("r\(amount)"))", order + #""amount": "\#(amount)"}"#).result
        }
        #expect(try refund(500, #""creditor": {"account": "12"},"#) == "invalid", "an accomplice's account")
        #expect(try refund(500) == "accepted" && refund(301) == "refundExceeded")
        #expect(try payee.recall(payee.id("r500"), 500, as: payee.id("2")).result == "invalid")
        #expect(try stranger.refuse(recall, as: stranger.id("2")).result == "notFound")
        #expect(try payer.refuse(recall, as: payer.id("2")).result == "notFound")
        #expect(try payee.refuse(recall, as: payee.id("rest")).result == "noted")
        #expect(try payer.notice("recallRefusal").fields["answers"] as? String == recall)
        #expect(try payer.refuse(payee.id("rest"), as: payer.id("3")).result == "invalid")

        // The gateways stand in for both banks, and have answered nothing.
        #expect(try payer.eventTypes() == ["debit", "credit", "recallRefusal"] && stranger.eventTypes() == [])
        #expect(try payee.eventTypes().count { $0 == "recall" } == 1)
        try network.perform(.cutOff(WindowID(2)))
        try eventually("the statement") { try payee.get("/v1/statements/3002/1/csv").status == 200 }
        #expect(try !payee.get("/v1/statements/3002/1/csv").body.contains("case-1"))
        try network.expectValidAudit()
    }

    @Test func aStrangerNeitherFloodsABankNorClosesItsCase() async throws {
        let network = try TestNetwork(shards: 1)
        defer { network.end() }
        let (payer, stranger) = try (network.gateway(as: 3001), network.gateway(as: 18))
        #expect(try payer.transfer("1", 9, to: 3002).result == "accepted")
        #expect(try payer.transfer("2", 9, to: 18).result == "accepted")
        #expect(try payer.recall(payer.id("1"), 9, as: payer.id("case")).result == "noted")
        #expect(try payer.get("/v1/payments/\(payer.id("case"))").status == 404)

        // It names a payment that it has really got, and the recall of another one.
        let message = """
            {"id": "\(stranger.id("1"))", "amount": "9", "currency": "CNY", "creditor": {"participant": 3001},
             "original": "\(payer.id("2"))", "notice": {"subject": "recallRefusal", "answers": "\(payer.id("case"))"}}
            """
        let digest = Digest(of: Array(message.utf8))
        #expect(try stranger.put("/v1/messages/\(stranger.id("1"))/\(digest)", message).status == 200)
        let client = try network.connect(as: [ParticipantID(18)])
        defer { client.close() }
        let refusal = Notice(.recallRefusal, to: ParticipantID(3001), about: TransactionID(payer.id("2")))
        // Only the last one names a message.
        for number in (1...5).reversed() {
            let id = try #require(TransactionID(stranger.id("\(number)")))
            var record = Instruction.notice(refusal, id: id, amount: 9, currency: 156)
            if number == 1 { record.messageDigest = digest }
            #expect(try await client.submit(record).outcome == .noted)
        }
        let forged = try payer.notice("recallRefusal")
        #expect(forged.fields["unverified"] as? Bool == true && forged.document.isEmpty)
        #expect(try payer.get("/v1/events?last=3").body.contains(#""type":"debit""#))
    }

    @Test(.needsXMLLint) func aNoticeWhoseMessageIsMissingIsAnEventWithinAQuota() async throws {
        let network = try TestNetwork(shards: 1)
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 18), network.gateway(as: 3002))
        #expect(try payer.transfer("1", 9, to: 3002).result == "accepted")
        let client = try network.connect(as: [ParticipantID(18)])
        defer { client.close() }
        func record(_ notice: Notice, _ number: Int) throws -> Instruction {
            let id = try #require(TransactionID(payer.id("\(number)")))
            var logged = Instruction.notice(notice, id: id, amount: 9, currency: 156)
            logged.messageDigest = Digest(of: Array("lost".utf8))
            return logged
        }
        let recall = Notice(.recall, to: ParticipantID(3002), about: TransactionID(payer.id("1")))
        _ = try await client.submit(record(recall, 1_001))
        let event = try payee.notice("recall")
        #expect(event.fields["messageMissing"] as? Bool == true)
        #expect((event.fields["payment"] as? [String: Any])?["id"] as? String == payer.id("1"))
        try XMLBank(caller: payee).validate(event.document)
        #expect(try payee.refuse(payer.id("1001"), as: payee.id("no")).result == "noted")

        // Recall 2000 uses up the quota. The sender is no side of the agreement that it claims to end.
        let flood: [Instruction] = try (1_002..<2_000).map { try record(recall, $0) }
        _ = try await client.submit(flood)
        let end = Notice(.agreementEnd, to: ParticipantID(3002), about: TransactionID(payee.id("1")), agreement: 7)
        for one in try [record(recall, 2_000), record(recall, 2_001), record(end, 2_002)] {
            #expect(try await client.submit(one).outcome == .noted)
        }
        #expect(try payer.transfer("last", 9, to: 3002).result == "accepted")
        try eventually("the credit") { try payee.get("/v1/events?last=1").body.contains(payer.id("last")) }
        #expect(try payee.get("/v1/events?last=2").body.contains(payer.id("2000")))
    }

    @Test(.needsXMLLint) func aBankRecallsAndRefusesInISO20022() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (payer, payee) = try (
            XMLBank(caller: network.gateway(as: 3001)), XMLBank(caller: network.gateway(as: 3002))
        )
        let uetr = "<OrgnlUETR>\(XMLBank.uetr(1))</OrgnlUETR>"
        #expect(try payer.send(payer.pacs008(payer.transfer("T", uetr: 1, "8", to: 3002))) == "200 ACSP")
        #expect(try payee.send(payee.camt056(uetr)) == "422 AG09")
        #expect(try payer.send(payer.camt056(uetr)) == "200 RCVD" && payer.send(payer.camt056(uetr)) == "200 RCVD")
        let request = try payee.caller.notice("recall").document
        try payee.validate(request)
        #expect(payee.read(request, "OrgnlUETR") == XMLBank.uetr(1) && payee.read(request, "Rsn/Cd") == "DUPL")

        let name = payee.read(request, "Case/Id")
        #expect(try payer.send(payer.camt029(name)) == "422 AG09")
        #expect(try payee.send(payee.camt029(name).replacing("RJCR", with: "CNCL")) == "422 CH16")
        #expect(try payee.send(payee.camt029(name)) == "200 RCVD")
        let refusal = try payer.caller.notice("recallRefusal").document
        try payer.validate(refusal)
        #expect(payer.read(refusal, "RslvdCase/Id") == "CASE-1" && payer.read(refusal, "Rsn/Cd") == "NOAS")
        #expect(try payee.send(payee.pacs004("<RtrId>1</RtrId>" + uetr, "8")) == "200 ACSP", "a refusal binds nobody")
        #expect(try payee.caller.eventTypes().count { $0 == "recall" } == 1)
    }

    @Test func aPaymentOfAForgottenDayIsRecalledAndRefundedOnce() throws {
        let network = try TestNetwork(shards: 1, retainedDays: 1)
        defer { network.end() }
        let (payer, payee) = try (network.gateway(as: 3001), network.gateway(as: 3002))
        let (old, early) = (payer.id("old"), payer.id("early"))
        func refund(as id: String) throws -> String? {
            let order = #"{"original": "\#(old)", "originalAmount": "9", "amount": "1", "currency": "CNY"}"#
            return try payee.put("/v1/refunds/\(id)", order).result
        }
        #expect(try payer.transfer("old", 9, to: 3002).result == "accepted" && refund(as: payee.id("a")) == "accepted")
        #expect(try payer.recall(old, 1, as: early).result == "noted")
        _ = try payee.notice("recall")
        try network.perform(.cutOff(WindowID(2)))
        try network.perform(.settled(WindowID(1), digest: 1))
        var day = network.firstDay
        for _ in 1...3 {
            day = day.next
            try network.advance(minutes: 24 * 60)
            try eventually("the next day") { try payer.get("/v1/caller").json["day"] as? String == day.compactText }
        }
        try eventually("the first day's end") { try payer.get("/v1/payments/\(old)").status == 410 }
        func id(_ bank: Int, _ reference: String) -> String { "\(bank)-\(bank)-\(day.compactText)-\(reference)" }

        #expect(try payee.refuse(early, as: id(3002, "no")).result == "noted")
        #expect(try payer.recall(old, 8, as: id(3001, "late")).result == "noted")
        #expect(try payee.notice("recall", id: id(3001, "late")).fields["payment"] != nil)
        let bank = XMLBank(caller: payer)
        let date = day.start(offsetMinutes: 0).date
        #expect(
            try bank.send(bank.camt056("<OrgnlTxId>old</OrgnlTxId>").replacing(bank.date, with: date)) == "200 RCVD")
        #expect(try refund(as: id(3002, "a")) == "possibleDuplicate" && refund(as: id(3002, "b")) == "accepted")
    }
}

extension GatewayCaller {
    fileprivate func recall(_ original: String, _ amount: Int, as id: String, to payee: Int? = nil) throws -> Reply {
        let order = """
            {"original": "\(original)", "amount": "\(amount)", "currency": "CNY", "reason": "FRAD", "text": "Case 7",
             "to": \(payee?.description ?? "null")}
            """
        return try put("/v1/recalls/\(id)", order)
    }

    fileprivate func refuse(_ request: String, as id: String) throws -> Reply {
        try put("/v1/refusals/\(id)", #"{"answers": "\#(request)", "reason": "AM04"}"#)
    }

    private func allEvents() throws -> [[String: Any]] {
        try get("/v1/events?format=iso20022").json["events"] as? [[String: Any]] ?? []
    }

    fileprivate func eventTypes() throws -> [String] { try allEvents().compactMap { $0["type"] as? String } }

    /// Waits for a notice.
    fileprivate func notice(_ type: String, id: String? = nil) throws -> (fields: [String: Any], document: String) {
        var found: (fields: [String: Any], document: String)?
        try eventually("the event \(type)") {
            for event in try allEvents() where event["type"] as? String == type {
                let fields = event["notice"] as? [String: Any] ?? [:]
                guard id == nil || fields["id"] as? String == id else { continue }
                found = (fields, (event["iso20022"] as? [String: String])?.values.first ?? "")
            }
            return found != nil
        }
        return try #require(found)
    }
}

extension XMLBank {
    private func investigation(_ type: String, _ body: String, _ content: String) -> String {
        """
        <Document xmlns="urn:iso:std:iso:20022:tech:xsd:\(type)"><\(body)>
        <Assgnmt><Id>1</Id><CreDtTm>\(date)T00:00:00+08:00</CreDtTm></Assgnmt>\(content)</\(body)></Document>
        """
    }

    func camt056(_ ids: String) -> String {
        let transaction = "<TxInf>\(ids)<CxlRsnInf><Rsn><Cd>DUPL</Cd></Rsn></CxlRsnInf></TxInf>"
        return investigation(
            "camt.056.001.08", "FIToFIPmtCxlReq", "<Case><Id>CASE-1</Id></Case><Undrlyg>\(transaction)</Undrlyg>")
    }

    fileprivate func camt029(_ name: String) -> String {
        let transaction = "<TxInfAndSts><CxlStsRsnInf><Rsn><Cd>NOAS</Cd></Rsn></CxlStsRsnInf></TxInfAndSts>"
        return investigation(
            "camt.029.001.09", "RsltnOfInvstgtn",
            "<RslvdCase><Id>\(name)</Id></RslvdCase><Sts><Conf>RJCR</Conf></Sts><CxlDtls>\(transaction)</CxlDtls>")
    }
}
