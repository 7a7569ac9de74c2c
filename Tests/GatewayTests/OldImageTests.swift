import SuanpanClearingModel
import SuanpanGrowth
import SuanpanLogTestKit
import Testing

/// A gateway that keeps running while its cluster goes back to an old image. Bank 20 pays bank 21.
@MainActor
struct OldImageTests {
    @Test func aGatewayWaitsForANewEpochAndThenTellsEveryLossAndCredit() throws {
        let network = try TestNetwork()
        defer { network.end() }
        var payee = try network.forgetPayments(losing: [10, 20, 30])

        // Another gateway lets the log grow past the first one's cursor, also under a lost id.
        let new = [20, 100, 200, 300, 400]
        try network.pay(new, at: 2)
        try network.restart(gateway: 1)
        #expect(try network.gateway(as: 21).get("/v1/events").summary == "503 unavailable")
        #expect(try network.gateway(as: 20).transfer("refused", 7, to: 21).summary == "503 unavailable")

        try network.beginEpoch()
        #expect(try payee.next(8) == ["lost 30", "lost 20", "lost 10"] + new.map { "credit \($0)" })
        try network.pay([500])
        #expect(try payee.next(1) == ["credit 500"])
    }

    @Test func theRightDiskEndsTheWait() throws {
        let network = try TestNetwork()
        defer { network.end() }
        var payee = try network.forgetPayments(losing: [10])
        try eventually("the search for the lost credit") {
            try blocking { await network.inbox(ofGateway: 1).halt?.hasMissedEvents == true }
        }
        try network.withBridge { $0.swapDisk() }
        try eventually("service") { try network.gateway(as: 21).get("/v1/caller").status == 200 }
        try network.pay([100])
        #expect(try payee.next(1) == ["credit 100"])
    }

    @Test func aCallersCursorStopsNothing() throws {
        let network = try TestNetwork()
        defer { network.end() }
        var payee = Payee(network: network)
        try network.pay([1])
        #expect(try payee.next(1) == ["credit 1"])
        let fields = try #require(payee.cursor).split(separator: ".")
        let forged = (fields.prefix(2) + fields.dropFirst(2).map { _ in "zzzzzz" }).joined(separator: ".")
        #expect(try network.gateway(as: 21).get("/v1/events?after=\(forged)").status == 200)
        try network.pay([2])
        #expect(try payee.next(1) == ["credit 2"])
    }
}

/// The events of bank 21 at gateway 1.
private struct Payee {
    let network: TestNetwork
    var cursor: String?

    mutating func next(_ count: Int) throws -> [String] {
        var events: [String] = []
        try eventually("\(count) events") {
            let reply = try network.gateway(as: 21).get("/v1/events" + (cursor.map { "?after=\($0)" } ?? ""))
            if reply.status == 503 { return false }
            let page = try #require(reply.json["events"] as? [GatewayCaller.Object], "\(reply)")
            events += page.map { "\($0["type"] ?? "") \(($0["payment"] as? GatewayCaller.Object)?["amount"] ?? "")" }
            cursor = reply["next"]
            return events.count >= count
        }
        return events
    }
}

extension TestNetwork {
    fileprivate func pay(_ amounts: [Int], at number: Int = 1) throws {
        for amount in amounts {
            #expect(try gateway(as: 20, number: number).transfer("\(amount)", amount, to: 21).result == "accepted")
        }
    }

    /// Returns when the gateway has noticed the old image. The payee has heard of these amounts, and before them of a
    /// payment of 1 that the image has.
    fileprivate func forgetPayments(losing lost: [Int]) throws -> Payee {
        var payee = Payee(network: self)
        // The newest payment that stays has two records, and must not be reported as lost.
        let order = GatewayCaller.order(1, to: 21, #""authorisedBy": "debtor", "authorisationTimeout": 300,"#)
        let debit = "/v1/payments/20-3-\(firstDay.compactText)-kept"
        #expect(try gateway(as: 3).put("\(debit)?wait=0", order).result == "reserved")
        #expect(try gateway(as: 20).put("\(debit)/authorisation", #"{"approved": true}"#).result == "accepted")
        try withBridge { $0.otherDisk = $0.cluster.machines[0].disk.copy() }
        try pay(lost)
        #expect(try payee.next(1 + lost.count) == ([1] + lost).map { "credit \($0)" })
        try withBridge { $0.swapDisk() }
        try eventually("503") { try gateway(as: 21).get("/v1/events").status == 503 }
        return payee
    }

    /// Does what `admin recover --copied-back` does.
    fileprivate func beginEpoch() throws {
        let isDone = try withBridge {
            if case .done(.some) = $0.cluster.recover(isForced: true) { true } else { false }
        }
        try #require(isDone)
    }
}
