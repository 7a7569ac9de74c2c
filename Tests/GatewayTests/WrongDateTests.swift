import SuanpanClearingModel
import Testing

/// A cluster that has run with a date far ahead keeps that day open after the clocks are right again.
@MainActor
struct WrongDateTests {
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
        #expect(try payer.transfer("later", 3, to: 21).result == "dayNotOpen")
    }
}
