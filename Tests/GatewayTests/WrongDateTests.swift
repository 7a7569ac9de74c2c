import SuanpanClearingModel
import SuanpanToolTestKit
import Testing

@MainActor
struct WrongDateTests {
    /// A cluster that has run with a date far ahead keeps that day open after the clocks are right again.
    @Test(arguments: [false, true]) func httpsTakesTheDayThatTheShardsHaveOpen(gatewayKeptRunning: Bool) throws {
        let network = try TestNetwork()
        defer { network.end() }
        if gatewayKeptRunning { #expect(try network.gateway(as: 20).transfer("before", 1, to: 21).status == 200) }
        network.stopGatewayClocks()
        try network.advance(minutes: 40 * 24 * 60)

        var payer = try network.gateway(as: 20)
        payer.day = try #require(try payer.get("/v1/caller")["day"].flatMap { BusinessDay(compactText: $0) })
        #expect(payer.day.before(40) == network.firstDay)
        #expect(try payer.transfer("after", 2, to: 21).summary == "200 accepted")
        #expect(try payer.get("/v1/payments/\(payer.id("after"))").body.contains(#""account":"66""#))
        payer.day = BusinessDay(payer.day.rawValue + 30)
        #expect(try payer.transfer("later", 3, to: 21).summary == "422 invalid")
    }

    @Test func anIDOfADayThatIsNotOpenLeavesNoDoubt() throws {
        let network = try TestNetwork(minute: 22 * 60 + 50)
        defer { network.end() }
        var payer = try network.gateway(as: 3001)
        #expect(try payer.transfer("1", Int(TestNetwork.netDebitCap) + 1, to: 3002).result == "insufficientFunds")
        let resuming = GatewayCaller.order(1, to: 3002, #""resumes": "\#(payer.id("1"))","#)
        let (today, stored) = (payer, try network.store.digests())
        payer.day = payer.day.next
        let bank = XMLBank(caller: payer)
        #expect(try payer.transfer("2", 1, to: 3002).summary == "422 invalid")
        #expect(try payer.put("/v1/payments/\(payer.id("2"))/cancellation").summary == "422 invalid")
        #expect(try payer.put("/v1/payments/\(payer.id("3"))", resuming).summary == "422 invalid")
        #expect(try bank.send(bank.pacs008(bank.transfer("T", uetr: 1, to: 3002))) == "422 invalid")
        let order = GatewayCaller.order(1, to: 3002)
        let items = try payer.post("/v1/payments", Bulk.payments([(payer.id("4"), order)])).items()
        #expect(items.map(\.summary) == ["422 invalid"])
        #expect(try network.store.digests() == stored)

        // The refused tries have used up neither the failed payment nor the UETR.
        #expect(try today.put("/v1/payments/\(today.id("3"))", resuming).result == "accepted")
        let right = XMLBank(caller: today)
        #expect(try right.send(right.pacs008(right.transfer("T", uetr: 1, to: 3002))) == "200 ACSP")

        network.stopGatewayClocks()
        try network.advance(minutes: 10)
        #expect(try payer.transfer("2", 1, to: 3002).summary == "200 accepted", "the shard decides, not the clock")
    }
}
