import SuanpanClearingModel
import SuanpanClient
import SuanpanToolTestKit
import Testing

/// What a bank books from its events and statements is true, or says that it may not be.
@MainActor
struct BookTests {
    @Test func theReceiversGatewayMarksARefundUnlessItFindsTheOriginal() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let payer = try network.gateway(as: 3001)
        #expect(try payer.transfer("1", 100, to: 3002).result == "accepted")
        #expect(try payer.transfer("2", 100, to: 21).result == "accepted")
        #expect(try payer.transfer("3", 100, to: 3002).result == "accepted")
        #expect(try payer.transfer("4", Int(TestNetwork.netDebitCap), to: 3002).result == "insufficientFunds")
        // The original's sequence, and the amount that the refund states for it. Only the first is true.
        let stated: [(UInt64, UInt64)] = [(1, 100), (2, 100), (3, 100_000), (4, TestNetwork.netDebitCap), (5, 100)]
        let ids = try stated.map { try network.refund(of: $0, statedAs: $1) }

        try eventually("the credits") { try payer.credits().count == ids.count }
        let marks = [false, true, true, true, true]
        #expect(try payer.credits().map { $0["unverified"] as? Bool ?? false } == marks)
        #expect(try ids.map { try payer.get("/v1/payments/\($0)").json["unverified"] as? Bool ?? false } == marks)
        let events = try payer.get("/v1/events?format=iso20022").json["events"] as? [GatewayCaller.Object] ?? []
        let returns = events.compactMap { ($0["iso20022"] as? [String: String])?["pacs.004"] }
        #expect(returns.map { $0.contains("UNVERIFIED") } == marks)

        try network.perform(.cutOff(WindowID(2)))
        try eventually("the statement") { try payer.get("/v1/statements/3001/1").status == 200 }
        for (format, mark) in [("", #""unverified":true"#), ("/csv", ",true"), ("/camt.053", "UNVERIFIED")] {
            #expect(try payer.get("/v1/statements/3001/1\(format)").body.ranges(of: mark).count == 4, "\(format)")
        }
    }

    @Test func aFailedLookUpFailsThePageUntilItHasLasted() throws {
        let network = try TestNetwork()
        defer { network.end() }
        _ = try network.refund(of: 1, statedAs: 100)
        try eventually("the credit") { try network.gateway(as: 3001).credits().count == 1 }
        network.stopGatewayClocks()
        try network.withBridge { $0.refusesConnections = true }
        try network.restart(gateway: 1, timeout: .milliseconds(200))

        let payer = try network.gateway(as: 3001)
        #expect(try payer.get("/v1/events").summary == "503 unavailable")
        network.advanceGatewayClocks(minutes: 4)
        #expect(try payer.get("/v1/events").summary == "503 unavailable")
        network.advanceGatewayClocks(minutes: 2)
        #expect(try payer.credits().map { $0["unverified"] as? Bool } == [true])
    }

    @Test(arguments: [InstructionKind.deposit, .withdrawal])
    func aStatementThatMayLackCashIsRefused(kind: InstructionKind) throws {
        let network = try TestNetwork()
        defer { network.end() }
        let agent = ParticipantID(900)
        try network.change([.participant(Participant(id: agent, kind: .settlementAgent, currency: 156, netDebitCap: 0))]
        )
        let client = try network.connect(as: [agent])
        defer { client.close() }
        var window: UInt32 = 1
        func book(_ kind: InstructionKind) throws {
            let day = network.ledger.topology.calendar.day(at: network.now)
            let id = TransactionID(debtor: ParticipantID(20), instructing: agent, day: day, sequence: UInt64(window))
            let record = Instruction(id: id, kind: kind, amount: 500, currency: 156, creditor: .none)
            #expect(try blocking { try await client.pay(record) }.outcome == .accepted)
        }
        func closeWindow() throws {
            try network.perform(.cutOff(WindowID(window + 1)))
            try network.settle(WindowID(window))
            window += 1
        }
        func statement(_ window: Int, at number: Int) throws -> GatewayCaller.Reply {
            let bank = try network.gateway(as: 20, number: number)
            try eventually("a statement") { try ![409, 503].contains(bank.get("/v1/statements/20/\(window)").status) }
            return try bank.get("/v1/statements/20/\(window)")
        }
        try book(.deposit)
        try closeWindow()
        try book(kind)
        try closeWindow()
        let field = kind == .deposit ? "deposits" : "withdrawals"
        #expect(try statement(2, at: 1)[field] == "500")
        for _ in 1...5 { try network.advance(minutes: 24 * 60) }
        try closeWindow()

        // The second gateway is set up in window 4, after the nodes have forgotten the first day.
        let refusal = try statement(2, at: 2)
        #expect(refusal.summary == "410 expired" && refusal.body.contains("deposits and withdrawals"), "\(refusal)")
        #expect(try network.gateway(as: 20, number: 2).get("/v1/statements/20/2/camt.053").status == 410)
        #expect(try statement(2, at: 1)[field] == "500")
        try book(.deposit)
        try closeWindow()
        #expect(try statement(4, at: 2)["deposits"] == "500")
    }
}

extension TestNetwork {
    /// Bank 3002 refunds 1.00 to bank 3001 over the binary protocol, and says what it likes about the original.
    fileprivate func refund(of sequence: UInt64, statedAs amount: UInt64) throws -> TransactionID {
        let (payer, payee) = (ParticipantID(3001), ParticipantID(3002))
        let original = Instruction(
            id: TransactionID(debtor: payer, instructing: payer, day: firstDay, sequence: sequence), kind: .payout,
            amount: amount, currency: 156, creditor: payee)
        let id = TransactionID(debtor: payee, instructing: payee, day: firstDay, sequence: sequence)
        let client = try connect(as: [payee])
        defer { client.close() }
        #expect(try blocking { try await client.pay(.refund(100, of: original, id: id)) }.outcome == .accepted)
        return id
    }
}

extension GatewayCaller {
    fileprivate func credits() throws -> [Object] {
        let events = try get("/v1/events").json["events"] as? [Object] ?? []
        return events.filter { $0["type"] as? String == "credit" }.compactMap { $0["payment"] as? Object }
    }
}
