import SuanpanToolTestKit
import Testing

/// The references of ISO 20022: each is paid once, and nobody can spoil those of another bank.
@MainActor
struct ReferenceTests {
    @Test func aMessageIsPaidOnce() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let payee = try XMLBank(caller: network.gateway(as: 4100))
        let (bank, other) = try (
            XMLBank(caller: network.gateway(as: 3001)), XMLBank(caller: network.gateway(as: 3001, number: 2))
        )
        try network.advance(minutes: 11 * 60)
        let next = network.firstDay.next.compactText.replacing(/(\d{4})(\d\d)/) { "\($0.1)-\($0.2)-" }
        func tomorrow(_ message: String) -> String { message.replacing(bank.date, with: next) }
        func message(_ txID: String, uetr: Int, _ amount: String = "1", to creditor: Int = 3002) -> String {
            bank.pacs008(bank.transfer(txID, uetr: uetr, amount, to: creditor))
        }
        try eventually("the next day") { try bank.send(tomorrow(message("0", uetr: 0))) == "200 ACSP" }

        // Two gateways get the same UETRs with two dates at once.
        let rush = bank.pacs008((100..<400).map { bank.transfer("\($0)", uetr: $0, to: 3002) })
        let sent = [(bank, rush), (other, tomorrow(rush))].map { $0.caller.start(.POST, "/v1/iso20022?wait=60", $1) }
        let statuses = try sent.map { try bank.read($0.reply().body, "TxSts").split(separator: " ") }
        #expect(zip(statuses[0], statuses[1]).count { [$0, $1].sorted() == ["ACSP", "PDNG"] } == 300)

        // A new UETR does not pay a transaction again, and is free for another one.
        #expect(try bank.send(message("a", uetr: 1)) == "200 ACSP")
        #expect(try other.send(message("a", uetr: 2)) == "202 PDNG AM05")
        #expect(try other.send(message("a", uetr: 2).replacing(/<UETR>.*<\/UETR>/, with: "")) == "202 PDNG AM05")
        #expect(try other.send(tomorrow(message("a", uetr: 2))) == "200 ACSP")
        #expect(try other.send(message("a", uetr: 1)) == "200 ACSP")
        #expect(try payee.send(payee.pacs008(payee.transfer("a", uetr: 1, to: 3002))) == "200 ACSP", "another sender")

        // A date that cannot be paid uses up no UETR.
        let stale = network.firstDay.before(10).start(offsetMinutes: 0).date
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
        let returner = XMLBank(caller: try network.gateway(as: 3002))
        try returner.awaitEvent("credit", bank.caller.id(XMLBank.uetr(1)))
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
        let network = try TestNetwork()
        defer { network.end() }
        let victim = try XMLBank(caller: network.gateway(as: 4100))
        let (payer, spoiler) = try (
            XMLBank(caller: network.gateway(as: 3001)), XMLBank(caller: network.gateway(as: 3002))
        )
        func request(from bank: XMLBank, _ txID: String, uetr: Int, _ amount: String) throws -> Int {
            let message = bank.pacs008(bank.transfer(txID, uetr: uetr, amount, to: 4100)).replacing(
                "M1", with: "M\(uetr)")
            return try bank.caller.post("/v1/iso20022?wait=\(amount == "0.00" ? 60 : 0)", message).status
        }
        func approve(_ fields: String) throws -> String {
            try victim.send(victim.pacs002(fields + "<TxSts>ACCP</TxSts>"))
        }
        for number in 100...140 {
            #expect(try request(from: spoiler, "rejected", uetr: number, "0.00") == 200)
            #expect(try request(from: spoiler, "open", uetr: 100 + number, "0.01") == 202)
        }
        _ = try request(from: spoiler, "paid", uetr: 9, "0.01")
        try victim.awaitEvent("authorisationRequest", spoiler.caller.id(XMLBank.uetr(9)))
        #expect(try approve("<OrgnlTxId>paid</OrgnlTxId>") == "200 ACSP")
        for (number, txID) in ["rejected", "open", "paid"].enumerated() {
            _ = try request(from: payer, txID, uetr: number, "5")
        }
        try victim.awaitEvent("authorisationRequest", payer.caller.id(XMLBank.uetr(2)))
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
        try victim.awaitEvent("authorisationRequest", spoiler.caller.id(XMLBank.uetr(20)))
        _ = try spoiler.caller.put("/v1/payments/\(spoiler.caller.id(XMLBank.uetr(20)))/cancellation")
        #expect(try approve("<OrgnlTxId>swap</OrgnlTxId>") == "200 RJCT DS02")
        _ = try request(from: spoiler, "swap", uetr: 21, "0.01")
        try victim.awaitEvent("authorisationRequest", spoiler.caller.id(XMLBank.uetr(21)))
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
}
