import Foundation
import SuanpanTestKit
import SuanpanText
import SuanpanToolTestKit
import Testing

/// Every credit can be posted from each output of the gateway.
@Suite(.needsCluster)
struct GatewayOutputTests {
    /// A value, and where JSON, CSV, the camt messages and the pacs message have it.
    private typealias Place = (value: String, json: String, csv: String, camt: String, pacs: String)

    private static let transfer: [Place] = [
        ("Zoë", "debtor/name", "counterpartyName", "Dbtr/Pty/Nm", "Dbtr/Nm"),
        ("DE89370400440532013000", "debtor/account", "counterpartyAccount", "DbtrAcct/Id/IBAN", "DbtrAcct/Id/IBAN"),
        ("FAR", "debtor/agent", "counterpartyAgent", "DbtrAgt/FinInstnId/Othr/Id", "DbtrAgt/FinInstnId/Othr/Id"),
        ("Mother", "debtor/ultimateName", "counterpartyUltimateName", "UltmtDbtr/Pty/Nm", "UltmtDbtr/Nm"),
        ("老王", "creditor/name", "name", "Cdtr/Pty/Nm", "Cdtr/Nm"),
        ("0012345678", "creditor/account", "account", "CdtrAcct/Id/Othr/Id", "CdtrAcct/Id/Othr/Id"),
        ("HILLCNBJ", "creditor/agent", "agent", "CdtrAgt/FinInstnId/BICFI", "CdtrAgt/FinInstnId/BICFI"),
        ("School", "creditor/ultimateName", "ultimateName", "UltmtCdtr/Pty/Nm", "UltmtCdtr/Nm"),
        ("Fees", "text", "text", "Ustrd", "Ustrd"), ("STDY", "purpose", "purpose", "Purp/Cd", "Purp/Cd"),
        ("E2E", "endToEndId", "endToEndId", "EndToEndId", "EndToEndId"),
        ("T", "transactionId", "transactionId", "TxId", "TxId"),
        ("RF18539007547034", "remittance/creditorReference", "creditorReference", "CdtrRefInf/Ref", "CdtrRefInf/Ref"),
        (
            "SCOR", "remittance/creditorReferenceType", "remittance", "CdtrRefInf/Tp/CdOrPrtry/Cd",
            "CdtrRefInf/Tp/CdOrPrtry/Cd"
        ),
        ("INV-9", "remittance/documents/number", "remittance", "RfrdDocInf/Nb", "RfrdDocInf/Nb"),
        ("2026-11-01", "remittance/documents/date", "remittance", "RltdDt", "RltdDt"),
        ("Pupil", "remittance/invoicee", "remittance", "Invcee/Nm", "Invcee/Nm"),
        ("Spring", "remittance/notes", "remittance", "AddtlRmtInf", "AddtlRmtInf"),
    ]
    private static let returned: [Place] = [
        ("AC04", "returnReason", "returnReason", "RtrInf/Rsn/Cd", "RtrRsnInf/Rsn/Cd"),
        ("Zoë", "creditor/name", "name", "Dbtr/Pty/Nm", "Dbtr/Pty/Nm"),
        ("DE89370400440532013000", "creditor/account", "account", "DbtrAcct/Id/IBAN", "DbtrAcct/Id/IBAN"),
        ("FAR", "creditor/agent", "agent", "DbtrAgt/FinInstnId/Othr/Id", "DbtrAgt/FinInstnId/Othr/Id"),
        ("老王", "debtor/name", "counterpartyName", "Cdtr/Pty/Nm", "Cdtr/Pty/Nm"),
        ("0012345678", "debtor/account", "counterpartyAccount", "CdtrAcct/Id/Othr/Id", "CdtrAcct/Id/Othr/Id"),
    ]
    private static let purchase: [Place] = [
        ("5005", "merchant", "merchant", "Cdtr/Pty/Id/OrgId/Othr/Id", "Cdtr/Id/OrgId/Othr/Id"),
        ("table-7", "bill", "bill", "RfrdDocInf/Nb", "RfrdDocInf/Nb"),
        ("0x000000000000232d", "creditor/accountToken", "accountToken", "CdtrAcct/Id/Othr/Id", "CdtrAcct/Id/Othr/Id"),
    ]
    private static let debit: [Place] = [("4711", "agreement", "agreement", "MndtId", "RfrdDocInf/Nb")]

    private static let transaction = """
        <CdtTrfTxInf><PmtId><EndToEndId>E2E</EndToEndId><TxId>T</TxId></PmtId>
        <IntrBkSttlmAmt Ccy="CNY">5</IntrBkSttlmAmt>
        <ChrgBr>SLEV</ChrgBr><InstgAgt><FinInstnId>\(XMLBank.json)</FinInstnId></InstgAgt>
        <InstdAgt><FinInstnId>\(XMLBank.third)</FinInstnId></InstdAgt><UltmtDbtr><Nm>Mother</Nm></UltmtDbtr>
        <Dbtr><Nm>Zoë</Nm></Dbtr><DbtrAcct><Id><IBAN>DE89370400440532013000</IBAN></Id></DbtrAcct>
        <DbtrAgt><FinInstnId><Othr><Id>FAR</Id></Othr></FinInstnId></DbtrAgt>
        <CdtrAgt><FinInstnId><BICFI>HILLCNBJ</BICFI></FinInstnId></CdtrAgt><Cdtr><Nm>老王</Nm></Cdtr>
        <CdtrAcct><Id><Othr><Id>0012345678</Id></Othr></Id></CdtrAcct><UltmtCdtr><Nm>School</Nm></UltmtCdtr>
        <Purp><Cd>STDY</Cd></Purp><RmtInf><Ustrd>Fees</Ustrd>
        <Strd><RfrdDocInf><Nb>INV-9</Nb><RltdDt>2026-11-01</RltdDt></RfrdDocInf>
        <RfrdDocAmt><DuePyblAmt Ccy="CNY">6</DuePyblAmt><RmtdAmt Ccy="CNY">5</RmtdAmt></RfrdDocAmt>
        <CdtrRefInf><Tp><CdOrPrtry><Cd>SCOR</Cd></CdOrPrtry></Tp><Ref>RF18539007547034</Ref></CdtrRefInf>
        <Invcee><Nm>Pupil</Nm></Invcee><AddtlRmtInf>Spring</AddtlRmtInf></Strd></RmtInf></CdtTrfTxInf>
        """

    @Test func everyFieldIsInEveryOutput() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, payee) = try (
            XMLBank(caller: cluster.gateway(as: 3001)), XMLBank(caller: cluster.gateway(as: 3002))
        )
        #expect(try payer.send(payer.pacs008(Self.transaction.replacing("DE89", with: "DE98"))) == "422 AC01")
        #expect(try payer.send(payer.pacs008(Self.transaction)) == "200 ACSP")
        #expect(try payer.send(payer.pacs008(Self.transaction.replacing("DE89", with: "DE98"))) == "202 PDNG AM05")
        _ = try payee.event("credit", payer.caller.id("T"))
        let back = payee.pacs004(
            "<RtrId>R</RtrId><OrgnlTxId>T</OrgnlTxId><RtrRsnInf><Rsn><Cd>AC04</Cd></Rsn></RtrRsnInf>", "1")
        #expect(try payee.send(back.replacing("001.10", with: "001.09")) == "200 ACSP")
        let code = try cluster.code("--amount", "1.00", "--bill", "table-7")
        let money = #"{"amount": "100", "currency": "CNY", "#
        #expect(
            try payer.caller.put("/v1/payments/\(payer.caller.id("qr"))", money + #""code": "\#(code)"}"#).status == 200
        )
        let debit = payer.caller.id("debit")
        let terms = #""agreement": "4711", "authorisedBy": "nobody", "creditor": {"participant": 3002}}"#
        #expect(try payer.caller.put("/v1/payments/\(debit)", money + terms).status == 200)
        // Without --schemas the gateway passes on what it does not use. That must not spoil the creditor's statement.
        var junk = Self.transaction.replacing(">T<", with: ">junk<").replacing("<Strd>", with: "<Strd><No/>")
        for word in ["HILLCNBJ", "STDY", "SCOR", "2026-11-01"] { junk.replace(word, with: "wrong") }
        #expect(try payer.send(payer.pacs008(junk)) == "200 ACSP")
        try cluster.mustRun(["window", "cut-off"])

        try expect(Self.transfer, of: payer.caller.id("T"), at: payee)
        try expect(Self.returned, of: payee.caller.id("R"), at: payer)
        try expect(Self.purchase, of: payer.caller.id("qr"), at: payee)
        try expect(Self.debit, of: debit, at: payee)
        #expect(try payer.send(payer.pacs004("<OrgnlTxId>R</OrgnlTxId>", "1")) == "422 AG09", "the return of a return")
    }

    private func expect(_ places: [Place], of id: String, at bank: XMLBank) throws {
        let path = "/v1/statements/\(bank.caller.participant)/1"
        let entries = try #require(bank.caller.statement(1).json["entries"] as? [[String: Any]])
        let position = try #require(entries.firstIndex { ($0["payment"] as? [String: Any])?["id"] as? String == id })
        var errors: [FileError] = []
        let table = CSVTable(try bank.caller.get(path + "/csv").body, errors: &errors)
        let row = Dictionary(uniqueKeysWithValues: zip(table.columns.names, table.rows[position].map(\.text)))
        let statement = try bank.caller.get(path + "/camt.053").body
        let messages = try bank.event("credit", id)
        let camts = [String(statement.matches(of: /<Ntry>.*/)[position].output), try #require(messages["camt.054"])]
        let pacs = try #require(messages["pacs.008"] ?? messages["pacs.004"])
        let objects = [entries[position]["payment"], try bank.caller.get("/v1/payments/\(id)").json]
        for place in places {
            for object in objects {
                let found = place.json.split(separator: "/").reduce(object) { value, key in
                    let field = (value as? [String: Any])?[String(key)]
                    return (field as? [Any])?.first ?? field
                }
                #expect(found as? String == place.value, "\(place.json)")
            }
            let cell = place.value.replacing("0012345678", with: "'0012345678")
            #expect(
                place.csv == "remittance" ? row[place.csv]?.contains(cell) == true : row[place.csv] == cell, "\(row)")
            for camt in camts { #expect(try bank.read(camt, place.camt) == place.value, "\(place.camt)") }
            #expect(try bank.read(pacs, place.pacs) == place.value, "\(place.pacs)")
        }
        for camt in camts { #expect(try bank.read(camt, "BookgDt/Dt").wholeMatch(of: /\d{4}-\d\d-\d\d/) != nil) }
        for document in [statement] + messages.values { try bank.validate(document) }
    }

    @Test func aDeclineHasTheCreditorsOwnReason() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 2, "--replicas", "1")
        defer { cluster.end() }
        let (payee, payer) = try (XMLBank(joining: cluster), XMLBank(caller: cluster.gateway(as: 3001, number: 2)))
        let message = payer.pacs008((1...2).map { payer.transfer("\($0)", uetr: $0, to: 4100) })
        let ids = (1...2).map { payer.caller.id(XMLBank.uetr($0)) }
        #expect(try payer.caller.post("/v1/iso20022?wait=0", message).status == 202)
        for id in ids { _ = try payee.event("authorisationRequest", id) }
        let reason = "<StsRsnInf><Rsn><Cd>FRAD</Cd></Rsn><AddtlInf>a mule</AddtlInf></StsRsnInf>"
        #expect(
            try payee.send(payee.pacs002("<OrgnlTxId>1</OrgnlTxId><TxSts>RJCT</TxSts>" + reason)) == "200 RJCT FRAD")
        _ = try payee.caller.put("/v1/payments/\(ids[1])/authorisation", #"{"approved": false, "isoReason": "BE04"}"#)
        #expect(try payer.send(message) == "200 RJCT RJCT FRAD BE04")
        #expect(try payer.send(payer.pacs028(["<OrgnlTxId>1</OrgnlTxId>"])) == "200 RJCT FRAD")
        #expect(try payer.read(payer.event("rejection", ids[0])["pacs.002"] ?? "", "Rsn/Cd") == "FRAD")
        let shown = try payer.caller.get("/v1/payments/\(ids[0])").json
        #expect(["isoReason", "reasonText"].map { shown[$0] as? String } == ["FRAD", "a mule"])
    }

    @Test func aSponsorsStatementHasAllThatMovesItsFundsAtAnySize() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, sponsor) = try (cluster.gateway(as: 3001), XMLBank(caller: cluster.gateway(as: 3002)))
        let added = try cluster.mustRun([
            "gateway", "add", "Hill", "--sponsor", "3002", "--net-debit-cap", "50.00", "--json",
        ])
        let small = try #require(added.json["participant"] as? Int)
        try cluster.mustRun(["participants", "fund", "3002", "500.00"])
        #expect(try cluster.gateway(as: small).transfer("out", 3_000, to: 3001).status == 200)
        #expect(try payer.transfer("in", 700, to: small).status == 200)
        try cluster.mustRun(["window", "cut-off"])
        let sums = try sponsor.caller.statement(1).json
        #expect(["deposits", "credits", "net"].map { sums[$0] as? String } == ["50000", "0", "47700"], "\(sums)")
        let camt = try sponsor.caller.get("/v1/statements/3002/1/camt.053").body
        #expect(try sponsor.read(camt, "Amt") == "0.00 477.00 500.00 30.00 7.00")
        #expect(try sponsor.read(camt, "Ntry/CdtDbtInd") == "CRDT DBIT CRDT")
        try sponsor.validate(camt)
        let csv = try sponsor.caller.get("/v1/statements/3002/1/csv").body
        #expect(csv.contains(",deposit,50000,") && csv.contains(",sponsoredDebits,3000,CNY,\(small),"), "\(csv)")
        try cluster.mustRun([
            "window", "reconcile", cluster.file("1.csv", csv), "--participant", "3002", "--window", "1",
        ])

        let day = Payment(sequence: 1).id.day.compactText
        for first in stride(from: 1, through: 100_001, by: 10_000) {
            let rows = (first...min(first + 9_999, 100_001)).map { "\(day),\($0),3002,1,A,0.01\n" }.joined()
            let file = "date,reference,creditor,account,name,amountDecimal\n" + rows
            #expect(try payer.post("/v1/batches?wait=60&format=rejected", file).status == 200)
        }
        try cluster.mustRun(["window", "cut-off"])
        var long = ""
        try eventually("the long statement") {
            let reply = try sponsor.caller.get("/v1/statements/3002/2/csv")
            long = reply.body
            return reply.status == 200
        }
        #expect(long.utf8.count { $0 == UInt8(ascii: "\n") } == 100_002)
        let list = "id,amountMinorUnits\n\(payer.id("100001")),1\n"
        #expect(
            try sponsor.caller.post("/v1/statements/3002/2/reconciliation", list).json["differences"] as? Int == 100_000
        )
        // A million lines, of which the statement has one.
        let prefix = payer.id("")
        let others = (2_000_001...3_000_000).map { "\(prefix)\($0),1\n" }.joined()
        let partial = try sponsor.caller.post("/v1/statements/3002/2/reconciliation?partial=true", list + others)
        #expect(partial.json["differences"] as? Int == 1_000_000 && partial.json["listed"] as? Int == 1_000_001)
    }
}
