import SuanpanClearingModel
import SuanpanToolTestKit
import Testing

/// A pacs.008 whose instructed agent, bank 20, sponsors its creditor agent.
@MainActor
struct SponsorTests {
    private let network: TestNetwork
    private let payer, sponsor, small: XMLBank
    private let smallID = TestNetwork.indirect.id

    init() throws {
        network = try TestNetwork()
        payer = try XMLBank(caller: network.gateway(as: 3001))
        sponsor = try XMLBank(caller: network.gateway(as: 20))
        small = try XMLBank(caller: network.gateway(as: Int(smallID.rawValue), number: 2))
    }

    private func agent(_ role: String, _ participant: Int) -> String {
        "<\(role)><FinInstnId>\(XMLBank.agent(participant))</FinInstnId></\(role)>"
    }

    private func pacs008(_ number: Int, to name: String, through instructed: Int = 20) -> String {
        let transfer = payer.transfer("T\(number)", uetr: number, to: instructed)
            .replacing(agent("CdtrAgt", instructed), with: "<CdtrAgt><FinInstnId>\(name)</FinInstnId></CdtrAgt>")
            .replacing("<Dbtr>", with: agent("InstgAgt", 3001) + agent("InstdAgt", instructed) + "<Dbtr>")
        return payer.pacs008(transfer)
    }

    private func original(_ number: Int) -> String { "<OrgnlUETR>\(XMLBank.uetr(number))</OrgnlUETR>" }

    /// Sends the message, and lets this bank approve it.
    private func pay(_ message: String, _ number: Int, approvedBy bank: XMLBank) throws {
        let toSponsor = bank.participant == 20 ? "" : agent("InstdAgt", 20)
        let sent = payer.caller.start(.POST, "/v1/iso20022?wait=60", message)
        try bank.awaitEvent("authorisationRequest", payer.caller.id(XMLBank.uetr(number)))
        #expect(try bank.send(bank.pacs002(original(number) + "<TxSts>ACCP</TxSts>" + toSponsor)) == "200 ACSP")
        #expect(try payer.read(sent.reply().body, "TxSts") == "ACSP")
    }

    private func setBIC() throws {
        try network.change([.profile(ParticipantProfile(participant: smallID, name: "Hill", bic: "HILLCNBJ"))])
    }

    @Test(arguments: ["number", "<BICFI>HILLCNBJ</BICFI>", "<BICFI>HILLCNBJ123</BICFI>"])
    func theSponsoredBankIsTheCreditor(name: String) throws {
        defer { network.end() }
        try setBIC()
        let name = name == "number" ? XMLBank.agent(small.participant) : name
        try pay(pacs008(1, to: name), 1, approvedBy: small)
        try small.awaitEvent("credit", payer.caller.id(XMLBank.uetr(1)))
        #expect(try sponsor.send(sponsor.pacs002(original(1) + "<TxSts>RJCT</TxSts>")) == "202 PDNG AG09")

        for (instructed, status) in [(20, "200 ACSP"), (small.participant, "200 ACSP"), (21, "202 PDNG AG09")] {
            #expect(try payer.send(payer.pacs028([original(1) + agent("InstdAgt", instructed)])) == status)
        }
        let recall = payer.camt056(original(1))
            .replacing("<CreDtTm>", with: "<Assgne>\(agent("Agt", 20))</Assgne><CreDtTm>")
        #expect(try payer.send(recall) == "200 RCVD")
        try eventually("the recall") { try small.caller.get("/v1/events").body.contains(#""type":"recall""#) }

        let refund = "<RtrId>R</RtrId>" + original(1) + agent("InstdAgt", 3001)
        #expect(try sponsor.send(sponsor.pacs004(refund, "1")) == "422 AG09")
        #expect(try small.send(small.pacs004(refund.replacing("3001", with: "21"), "1")) == "422 AG09")
        let returned = name.contains("BIC") ? refund : refund.replacing("3001", with: "20")
        #expect(try small.send(small.pacs004(returned, "1")) == "200 ACSP")
        #expect(try network.debits(of: smallID.rawValue) == 100 && network.debits(of: 3001) == 100)
        #expect(try sponsor.caller.get("/v1/events").body.contains(#""events":[]"#))
        try network.expectValidAudit()
    }

    @Test func theLedgerChecksTheBlockOfTheSponsoredBank() throws {
        defer { network.end() }
        let name = XMLBank.agent(small.participant)
        try network.block("62220001", at: 20)
        try pay(pacs008(1, to: name), 1, approvedBy: small)
        try network.block("62220001", at: smallID.rawValue)
        #expect(try payer.send(pacs008(2, to: name)) == "200 RJCT \(Outcome.blockedByAuthority.isoReason ?? "")")
        #expect(try network.debits(of: 3001) == 100)
    }

    @Test func aQueryThroughTheSponsorMeansNoDirectPayment() throws {
        defer { network.end() }
        try pay(pacs008(1, to: "<BICFI>ELSECNBJ</BICFI>", through: small.participant), 1, approvedBy: small)
        #expect(try payer.send(payer.pacs028(["<OrgnlTxId>T1</OrgnlTxId>" + agent("InstdAgt", 20)])) == "202 PDNG AG09")
    }

    @Test func aCancelledRequestIsRejectedForItsCreditor() throws {
        defer { network.end() }
        let id = payer.caller.id(XMLBank.uetr(1))
        _ = try payer.caller.post("/v1/iso20022?wait=0", pacs008(1, to: XMLBank.agent(small.participant)))
        try small.awaitEvent("authorisationRequest", id)
        #expect(try payer.caller.put("/v1/payments/\(id)/cancellation").result == "voided")
        #expect(try small.send(small.pacs002(original(1) + "<TxSts>RJCT</TxSts>")) == "200 RJCT DS02")
        // A gateway that starts only now has never seen the request. Its reply in JSON is final.
        let late = try XMLBank(caller: network.gateway(as: small.participant, number: 3))
        #expect(try late.send(late.pacs002(original(1) + "<TxSts>RJCT</TxSts>")) == "202 PDNG AG09")
        #expect(try late.caller.put("/v1/payments/\(id)/authorisation", #"{"approved": false}"#).result == "voided")
    }

    @Test func otherDetoursAreRejected() throws {
        defer { network.end() }
        let number = XMLBank.agent(small.participant)
        let detours = [
            (number, 21), (XMLBank.agent(21), 20), (XMLBank.agent(20), small.participant),
            // The identifiers contradict each other, or the number is one of another clearing system.
            ("<BICFI>TESTCNBJ021</BICFI>" + number, 20), (number.replacing("SUANPAN", with: "CNAPS"), 20),
        ]
        for (position, (name, instructed)) in detours.enumerated() {
            #expect(try payer.send(pacs008(position, to: name, through: instructed)) == "200 RJCT AGNT", "\(name)")
        }
    }

    @Test func aSponsorIsNotPaidForABankThatNobodyRecognises() throws {
        defer { network.end() }
        let names = [
            "<Nm>Hill</Nm>", "<LEI>529900T8BM49AURSDO55</LEI>", "<BICFI>ELSECNBJ</BICFI>", "<Othr><Id>7</Id></Othr>",
            "<BICFI>ELSECNBJ</BICFI><ClrSysMmbId><MmbId>402100000017</MmbId></ClrSysMmbId>",
        ]
        for (number, name) in names.enumerated() {
            #expect(try payer.send(pacs008(number, to: name)) == "200 RJCT AGNT", "\(name)")
            #expect(try payer.send(pacs008(number + 10, to: name, through: 3002)) == "200 ACSP", "it sponsors nobody")
        }
        try pay(pacs008(20, to: "<BICFI>TESTCNBJ020</BICFI><Nm>Test</Nm>"), 20, approvedBy: sponsor)
    }

    @Test func aRetryAfterAChangeOfTheDirectoryIsPaidOnce() throws {
        defer { network.end() }
        let name = "<BICFI>HILLCNBJ</BICFI>"
        #expect(try payer.send(pacs008(1, to: name)) == "200 RJCT AGNT")
        try setBIC()
        // A new gateway has the new directory at once.
        let later = try XMLBank(caller: network.gateway(as: 3001, number: 3))
        let sent = later.caller.start(.POST, "/v1/iso20022?wait=60", pacs008(2, to: name))
        try small.awaitEvent("authorisationRequest", payer.caller.id(XMLBank.uetr(2)))
        #expect(try small.send(small.pacs002(original(2) + "<TxSts>ACCP</TxSts>")) == "200 ACSP")
        #expect(try later.read(sent.reply().body, "TxSts") == "ACSP")

        try network.block("62220001", at: smallID.rawValue)
        for bank in [payer, later] {
            #expect(try bank.send(pacs008(1, to: name)).hasPrefix("200 RJCT"))
            #expect(try bank.send(pacs008(2, to: name)) == "200 ACSP")
            #expect(try bank.send(bank.pacs028([original(2) + agent("InstdAgt", 20)])) == "200 ACSP")
        }
        #expect(try network.debits(of: 3001) == 100)
    }
}
