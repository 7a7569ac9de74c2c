import Foundation
import SuanpanTestKit
import SuanpanToolTestKit
import Testing

/// Banks that speak ISO 20022, with curl. xmllint reads the replies, and Tests/Judges/conformance.sh validates them.
@Suite(.needsCluster)
struct GatewayISO20022Tests {
    @Test func anXMLBankAndAJSONBankPayEachOther() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let bank = try XMLBank(joining: cluster)
        let (json, third) = (try cluster.gateway(as: 3001), try cluster.gateway(as: 3002))
        try xmlPaysJSON(bank, json, XMLBank(caller: third))
        try jsonPaysXML(bank, json, third)
        try badInputPaysNothing(bank)

        try cluster.mustRun(["window", "cut-off"])
        var statement = ""
        try eventually("the statement") {
            let reply = try bank.caller.get("/v1/statements/4100/1?format=camt.053")
            statement = reply.body
            return reply.status == 200
        }
        #expect(try bank.read(statement, "Ntry", "Amt") == "52.00 1.00 2.00 30.00 10.00 20.00")
        #expect(try bank.read(statement, "Bal", "Amt") == "0.00 51.00")
        let log = cluster.text("logs/gateway-1.log")
        #expect(!log.isEmpty && !log.contains("Zoë"))
    }

    private let first = "8a562c67-ca16-48ba-b074-65581be6f011"
    private let second = "8a562c67-ca16-48ba-b074-65581be6f012"

    private func xmlPaysJSON(_ bank: XMLBank, _ json: GatewayCaller, _ stranger: XMLBank) throws {
        let payment = bank.transfer("<TxId>发票 1</TxId><UETR>\(first)</UETR>", "52.00")
        #expect(try bank.send(bank.pacs008(payment)) == "200 ACSP")
        let credit = try json.get("/v1/payments/\(bank.caller.id(first))")
        #expect(credit.json["amount"] as? String == "5200" && credit.body.contains(#""name":"Zoë Li""#), "\(credit)")

        // A retry in another message, beside a new payment and one to nobody.
        let others = [
            bank.transfer("<TxId>2</TxId>", "1"), bank.transfer("<TxId>3</TxId>", "1", to: "<BICFI>NONECNBJ</BICFI>"),
        ]
        let header = "<AppHdr xmlns='urn:iso:std:iso:20022:tech:xsd:head.001.001.02'/>"
        let retry =
            "<Envelope>\(header)\(bank.pacs008(payment.replacing("><", with: ">\n<"), others[0], others[1]))</Envelope>"
        #expect(try bank.send(retry) == "200 ACSP ACSP RJCT CNOR")
        #expect(try bank.read(bank.post(retry).body, "To", "FIId", "FinInstnId", "BICFI") == "XMLBCNBJ")
        // The UETR is paid, so its conflict is no RJCT.
        #expect(try bank.send(bank.pacs008(payment.replacing("52.00", with: "53.00"))) == "202 PDNG AM05")
        #expect(try bank.send(bank.pacs008(bank.transfer("<TxId>3</TxId>", "1"))) == "200 RJCT AM05")

        // A new date does not pay it again.
        let later = (Date() + 2 * 86_400).formatted(.iso8601.year().month().day())
        #expect(try bank.send(bank.pacs008(payment).replacing(bank.date, with: later)) == "202 PDNG AM05")

        // Neither the payee nor a query that names another payee or EndToEndId gets the status of the payment 2.
        let two = "<OrgnlTxId>2</OrgnlTxId>"
        let wrong = [
            two + "<InstdAgt><FinInstnId>\(XMLBank.third)</FinInstnId></InstdAgt>",
            "<OrgnlEndToEndId>F</OrgnlEndToEndId>" + two,
        ]
        #expect(try bank.send(bank.pacs028([two] + wrong)) == "202 ACSP PDNG PDNG AG09 AG09")
        _ = try XMLBank(caller: json).event("credit", bank.caller.id("2"))
        #expect(try XMLBank(caller: json).send(bank.pacs028([two])) == "202 PDNG AG09")

        let queries = ["<OrgnlUETR>\(first)</OrgnlUETR>", "<OrgnlTxId>发票 1</OrgnlTxId>", "<OrgnlTxId>9</OrgnlTxId>"]
        #expect(try bank.send(bank.pacs028(queries)) == "202 ACSP ACSP PDNG AG09")

        // Nobody acts for another bank, or learns of its payments.
        #expect(try stranger.send(bank.pacs008(bank.transfer("<TxId>4</TxId>", "1"))) == "403 forbidden")
        let id = try bank.read(bank.post(bank.pacs008(payment)).body, "ClrSysRef")
        #expect(
            try stranger.send(bank.pacs028([queries[0], "<OrgnlTxId>\(id)</OrgnlTxId>"])) == "202 PDNG PDNG AG09 AG09")
        #expect(
            try stranger.send(bank.pacs028([queries[0] + "<InstgAgt>\(XMLBank.own)</InstgAgt>"])) == "403 forbidden")
        for other in [stranger, bank] { #expect(try other.send(bank.pacs004(queries[0], "1")) == "422 AG09") }

        let refund =
            #"{"original": "\#(bank.caller.id(first))", "originalAmount": "5200", "amount": "200", "currency": "CNY"}"#
        #expect(try json.put("/v1/refunds/\(json.id("r"))", refund).status == 200)
        let returned = try #require(bank.event("credit", json.id("r"))["pacs.004"])
        #expect(try bank.read(returned, "OrgnlUETR") == first && bank.read(returned, "RtrdIntrBkSttlmAmt") == "2.00")
    }

    private func jsonPaysXML(_ bank: XMLBank, _ json: GatewayCaller, _ third: GatewayCaller) throws {
        // Two banks choose the same reference.
        let order =
            #"{"amount": "3000", "currency": "CNY", "authorisedBy": "creditor", "creditor": {"participant": 4100}}"#
        let requests = try [json, third].map { payer in
            #expect(try payer.put("/v1/payments/\(payer.id(second))?wait=0", order).status == 202)
            return try #require(bank.event("authorisationRequest", payer.id(second))["pacs.008"])
        }
        let vague = "<OrgnlUETR>\(second)</OrgnlUETR>"
        let exact = try "<OrgnlTxId>\(bank.read(requests[0], "TxId"))</OrgnlTxId>"
        #expect(try bank.send(bank.pacs002(vague + "<TxSts>ACCP</TxSts>")) == "202 PDNG ambiguousOriginal")
        #expect(try XMLBank(caller: json).send(bank.pacs002(exact + "<TxSts>ACCP</TxSts>")) == "202 PDNG AG09")
        #expect(try bank.send(bank.pacs028([exact])) == "202 PDNG")
        #expect(try bank.send(bank.pacs002(exact + "<TxSts>ACCP</TxSts>")) == "200 ACSP")
        #expect(try bank.send(bank.pacs002(exact + "<TxSts>RJCT</TxSts>")) == "200 ACSP")
        // A payer copies the TxId of another payment, so that its own approval would accept that one.
        let copied = try bank.read(requests[1], "TxId")
        let forged = bank.transfer("<TxId>\(copied)</TxId>", "999", to: "<BICFI>XMLBCNBJ</BICFI>")
            .replacing("<DbtrAgt>" + XMLBank.own, with: "<DbtrAgt><FinInstnId>\(XMLBank.json)</FinInstnId>")
        #expect(try json.post("/v1/iso20022?wait=0", bank.pacs008(forged)).status == 202)
        _ = try bank.event("authorisationRequest", json.id(copied))
        let approval = bank.pacs002("<OrgnlTxId>\(copied)</OrgnlTxId><TxSts>ACCP</TxSts>")
        #expect(try bank.send(approval) == "202 PDNG ambiguousOriginal")
        let group = try
            "<OrgnlMsgId>\(bank.read(requests[1], "MsgId"))</OrgnlMsgId><OrgnlMsgNmId>pacs.008.001.08</OrgnlMsgNmId>"
        let decline = "<TxSts>RJCT</TxSts><StsRsnInf><Rsn><Cd>AC03</Cd></Rsn></StsRsnInf>"
        #expect(try bank.send(bank.pacs002("<OrgnlGrpInf>\(group)</OrgnlGrpInf>" + vague + decline)) == "200 RJCT AC03")
        #expect(
            try third.get("/v1/payments/\(third.id(second))").json["outcome"] as? String == "creditorAccountUnknown")
        let booking = try #require(bank.event("credit", json.id(second))["camt.054"])
        #expect(try bank.read(booking, "Ntry", "CdtDbtInd") == "CRDT")

        // Only the accepted payment can be meant.
        for agent in [XMLBank.third, "<BICFI>NONECNBJ</BICFI>"] {
            #expect(
                try bank.send(bank.pacs004(vague + "<InstdAgt><FinInstnId>\(agent)</FinInstnId></InstdAgt>", "1"))
                    == "422 AG09")
        }
        #expect(try bank.send(bank.pacs004("<RtrId>2</RtrId>" + vague, "1")) == "200 RJCT AM05")
        let lie =
            "<RtrChain><Cdtr><Pty><Nm>Thief</Nm></Pty></Cdtr></RtrChain>"
            + "<OrgnlTxRef><Dbtr><Pty><Nm>Thief</Nm></Pty></Dbtr></OrgnlTxRef>"
        let part = bank.pacs004("<RtrId>R1</RtrId>" + vague + lie, "10")
        #expect(try bank.send(part) == "200 ACSP" && bank.send(part) == "200 ACSP")
        let returned = try #require(XMLBank(caller: json).event("credit", bank.caller.id("R1"))["pacs.004"])
        #expect(try !returned.contains("Thief") && bank.read(returned, "OrgnlTxRef", "IntrBkSttlmAmt") == "30.00")
        #expect(try bank.send(bank.pacs004("<RtrId>R2</RtrId>" + vague, "20.01")) == "200 RJCT AM09")
        #expect(try bank.send(bank.pacs004(vague, "20")) == "200 ACSP")
        #expect(try json.get("/v1/payments/\(bank.caller.id("R1"))").json["original"] as? String == json.id(second))
    }

    private func badInputPaysNothing(_ bank: XMLBank) throws {
        let (good, other) = (bank.transfer("<TxId>10</TxId>", "7"), bank.transfer("<TxId>11</TxId>", "7"))
        let bomb = "<!DOCTYPE a [<!ENTITY a 'Zoë'><!ENTITY b '&a;&a;'>]>"
        for (message, reply) in [
            (bomb + bank.pacs008(good), "400 FF01"),
            (bank.pacs008(good).replacing("urn:iso", with: "urn:no"), "400 FF01"),
            (bank.pacs008(good).replacing("001.08", with: "001.02"), "422 notSupported"),
            (bank.pacs008(good).replacing("</NbOfTxs>", with: "</NbOfTxs><CtrlSum>8</CtrlSum>"), "422 AM10"),
            (bank.pacs008(good + other), "422 AM18"), (bank.pacs008(good, good), "422 AM05"),
            (bank.pacs008(good, other.replacing(">7<", with: ">7.001<")), "422 CH20"),
            (bank.pacs008(good, other.replacing("XMLBCNBJ", with: "NONECNBJ")), "422 DNOR"),
            (bank.pacs008(good).replacing(bank.date, with: "2020-01-01"), "410 expired"),
        ] {
            #expect(try bank.send(message) == reply)
        }
        let huge = try bank.caller.call("POST", "/v1/iso20022", Data(count: 100_000_000))
        #expect(try huge.status == 413 && bank.read(huge.body, "RjctgPtyRsn") == "tooLarge")
    }
}
