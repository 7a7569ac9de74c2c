import Foundation
import Testing

/// The references of ISO 20022: each is paid once, and nobody can spoil those of another bank.
struct GatewayReferenceTests {
    @Test func aMessageIsPaidOnce() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 2, "--replicas", "1")
        defer { cluster.end() }
        let payee = try XMLBank(joining: cluster)
        let (bank, other) = try (
            XMLBank(caller: cluster.gateway(as: 3001)), XMLBank(caller: cluster.gateway(as: 3001, number: 2))
        )
        try cluster.mustRun(["window", "calendar", "open-next"])
        let next = Payment(sequence: 1).id.day.next.compactText.replacing(/(\d{4})(\d\d)/) { "\($0.1)-\($0.2)-" }
        func tomorrow(_ message: String) -> String { message.replacing(bank.date, with: next) }
        func message(_ txID: String, uetr: Int, _ amount: String = "1", to creditor: Int = 3002) -> String {
            bank.pacs008(bank.transfer(txID, uetr: uetr, amount, to: creditor))
        }
        try eventually("the next day") { try bank.send(tomorrow(message("0", uetr: 0))) == "200 ACSP" }

        // Two gateways get the same UETRs with two dates at once.
        let rush = bank.pacs008((100..<400).map { bank.transfer("\($0)", uetr: $0, to: 3002) })
        let sent = try [(bank, rush), (other, tomorrow(rush))].enumerated().map { number, pair in
            try cluster.launch([
                "curl", "-sSK", "\(cluster.directory)/certificates/participant-3001.curl", "--noproxy", "*",
                "--data-binary",
                "@\(cluster.file("\(number).xml", pair.1))", "\(pair.0.caller.address)/v1/iso20022?wait=60",
            ])
        }
        let statuses = try sent.map { try bank.read($0.wait(seconds: 90).out, "TxSts").split(separator: " ") }
        #expect(zip(statuses[0], statuses[1]).count { [$0, $1].sorted() == ["ACSP", "PDNG"] } == 300)

        // A new UETR does not pay a transaction again, and is free for another one.
        #expect(try bank.send(message("a", uetr: 1)) == "200 ACSP")
        #expect(try other.send(message("a", uetr: 2)) == "202 PDNG AM05")
        #expect(try other.send(message("a", uetr: 2).replacing(/<UETR>.*<\/UETR>/, with: "")) == "202 PDNG AM05")
        #expect(try other.send(tomorrow(message("a", uetr: 2))) == "200 ACSP")
        #expect(try other.send(message("a", uetr: 1)) == "200 ACSP")
        #expect(try payee.send(payee.pacs008(payee.transfer("a", uetr: 1, to: 3002))) == "200 ACSP", "another sender")

        // A date that cannot be paid uses up no UETR.
        let stale = (Date() - 10 * 86_400).formatted(.iso8601.year().month().day())
        #expect(try bank.send(message("c", uetr: 4).replacing(bank.date, with: stale)) == "410 expired")
        #expect(try bank.send(message("c", uetr: 4)) == "200 ACSP")
        for date in [stale, "2099-01-01"] {
            #expect(try bank.send(message("c", uetr: 4).replacing(bank.date, with: date)) == "202 PDNG AM05")
        }

        // Only a rejection frees the UETR of a pending payment. Then the old id must not say RJCT any more.
        let pending = message("b", uetr: 3, to: 4100)
        #expect(try bank.caller.post("/v1/iso20022?wait=0", pending).status == 202)
        #expect(try other.send(tomorrow(pending)) == "202 PDNG AM05")
        #expect(try bank.caller.put("/v1/payments/\(bank.caller.id(XMLBank.uetr(3)))/cancellation").status == 200)
        #expect(try bank.send(pending) == "200 RJCT DS02")
        #expect(try other.send(tomorrow(message("b", uetr: 3))) == "200 ACSP")
        #expect(try bank.send(pending) == "202 PDNG AM05")
        #expect(try bank.send(bank.pacs028(["<OrgnlUETR>\(XMLBank.uetr(3))</OrgnlUETR>"])) == "200 ACSP")

        // So it is with a return.
        let returner = XMLBank(caller: try cluster.gateway(as: 3002))
        _ = try returner.event("credit", bank.caller.id(XMLBank.uetr(1)))
        let payer = "<InstdAgt><FinInstnId>\(XMLBank.json)</FinInstnId></InstdAgt>"
        let back = returner.pacs004("<RtrId>R</RtrId><OrgnlUETR>\(XMLBank.uetr(1))</OrgnlUETR>" + payer, "0.10")
        #expect(try returner.send(back) == "200 ACSP" && returner.send(tomorrow(back)) == "202 PDNG AM05")
        let order = #"{"original": "\#(bank.caller.id(XMLBank.uetr(1)))", "originalAmount": "100", "amount": "1", "#
        let replies = try [bank.date, next, bank.date].map {
            try returner.caller.put(
                "/v1/refunds/3002-3002-\($0.replacing("-", with: ""))-J", order + #""currency": "CNY"}"#)
        }
        #expect(replies.map(\.status) == [200, 409, 200])
    }

    @Test func nobodySpoilsTheReferencesOfAnother() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let victim = try XMLBank(joining: cluster)
        let (payer, spoiler) = try (
            XMLBank(caller: cluster.gateway(as: 3001)), XMLBank(caller: cluster.gateway(as: 3002))
        )
        func request(from bank: XMLBank, _ txID: String, uetr: Int, _ amount: String) throws -> Int {
            let message = bank.pacs008(bank.transfer(txID, uetr: uetr, amount, to: 4100)).replacing(
                "M1", with: "M\(uetr)")
            return try bank.caller.post("/v1/iso20022?wait=0", message).status
        }
        func approve(_ fields: String) throws -> String {
            try victim.send(victim.pacs002(fields + "<TxSts>ACCP</TxSts>"))
        }
        for number in 100...140 {
            #expect(try request(from: spoiler, "rejected", uetr: number, "0.00") == 200)
            #expect(try request(from: spoiler, "open", uetr: 100 + number, "0.01") == 202)
        }
        _ = try request(from: spoiler, "paid", uetr: 9, "0.01")
        _ = try victim.event("authorisationRequest", spoiler.caller.id(XMLBank.uetr(9)))
        #expect(try approve("<OrgnlTxId>paid</OrgnlTxId>") == "200 ACSP")
        for (number, txID) in ["rejected", "open", "paid"].enumerated() {
            _ = try request(from: payer, txID, uetr: number, "5")
        }
        _ = try victim.event("authorisationRequest", payer.caller.id(XMLBank.uetr(2)))
        #expect(try approve("<OrgnlTxId>rejected</OrgnlTxId>") == "200 ACSP")
        // This may be the first approval again, which must not decide another payment.
        #expect(try approve("<OrgnlTxId>paid</OrgnlTxId>") == "202 PDNG ambiguousOriginal")
        let five = "<OrgnlTxRef><IntrBkSttlmAmt Ccy='CNY'>5</IntrBkSttlmAmt></OrgnlTxRef>"
        #expect(try approve("<OrgnlTxId>paid</OrgnlTxId>" + five) == "200 ACSP")
        // The victim has got 42 open requests with this TxId, so it must say whose it means.
        #expect(try approve("<OrgnlTxId>open</OrgnlTxId>") == "202 PDNG ambiguousOriginal")
        #expect(
            try approve("<OrgnlTxId>open</OrgnlTxId><InstdAgt><FinInstnId>\(XMLBank.json)</FinInstnId></InstdAgt>")
                == "200 ACSP")
        let queries = (0...2).map { "<OrgnlUETR>\(XMLBank.uetr($0))</OrgnlUETR>" }
        #expect(try payer.send(payer.pacs028(queries)) == "200 ACSP ACSP ACSP")
        #expect(try victim.send(victim.pacs004("<OrgnlTxId>paid</OrgnlTxId>", "5")) == "200 ACSP")

        // The approval of a cancelled request must not get the ACSP of a smaller one.
        _ = try request(from: spoiler, "swap", uetr: 20, "9000")
        _ = try victim.event("authorisationRequest", spoiler.caller.id(XMLBank.uetr(20)))
        _ = try spoiler.caller.put("/v1/payments/\(spoiler.caller.id(XMLBank.uetr(20)))/cancellation")
        #expect(try approve("<OrgnlTxId>swap</OrgnlTxId>") == "202 PDNG AG09")
        _ = try request(from: spoiler, "swap", uetr: 21, "0.01")
        _ = try victim.event("authorisationRequest", spoiler.caller.id(XMLBank.uetr(21)))
        #expect(try approve("<OrgnlTxId>swap</OrgnlTxId>") == "202 PDNG ambiguousOriginal")
        let inMessages = ["M2", "M3"].map {
            "<OrgnlGrpInf><OrgnlMsgId>\($0)</OrgnlMsgId><OrgnlMsgNmId>pacs.008.001.08</OrgnlMsgNmId></OrgnlGrpInf>"
                + "<OrgnlTxId>paid</OrgnlTxId>"
        }
        #expect(try payer.send(payer.pacs028(inMessages)) == "202 ACSP PDNG AG09")

        // A copy of a bank's own UETR does not answer its query.
        #expect(try victim.send(victim.pacs008(victim.transfer("own", uetr: 9, "0", to: 3001))) == "200 RJCT AM01")
        #expect(try victim.send(victim.pacs028(["<OrgnlUETR>\(XMLBank.uetr(9))</OrgnlUETR>"])) == "200 RJCT AM01")
    }

    /// The creditor has the usual response timeout of one second.
    @Test func aThousandTransactionsAreApproved() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, payee) = try (
            XMLBank(caller: cluster.gateway(as: 3001)), XMLBank(caller: cluster.addToGateway(3002))
        )
        let message = payer.pacs008((1...1_000).map { payer.transfer("T\($0)", uetr: $0, to: 3002) })
        #expect(try payer.caller.post("/v1/iso20022?wait=0", message).status == 202)
        var reader = EventReader(payee.caller)
        _ = try reader.next(1_000)
        let approvals = (1...1_000).map {
            "<TxInfAndSts><OrgnlTxId>T\($0)</OrgnlTxId><TxSts>ACCP</TxSts></TxInfAndSts>"
        }
        let replies = try [
            payee.post(payee.message("pacs.002.001.10", "FIToFIPmtStsRpt", approvals)), payer.post(message),
        ]
        #expect(replies.map { $0.body.ranges(of: ">ACSP<").count } == [1_000, 1_000])
    }
}
