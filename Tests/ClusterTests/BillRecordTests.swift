import SuanpanClearingModel
import SuanpanClient
import Testing

/// Bills in the client library. Acquirer and wallets each have only their own certificate.
extension RealProcesses {
    @Test func aRegisteredBillIsPaidOnceOrClosed() async throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        for bank in ["17", "18"] { try cluster.mustRun(["participants", "certify", bank]) }
        let till = try await cluster.connect(as: 2)
        let wallet = try await cluster.connect(as: 17)
        let hostile = try await cluster.connect(as: 18)
        let day = Payment(sequence: 1).id.day
        let shop = Merchant(
            id: MerchantID(5_001), acquirer: ParticipantID(2), account: 77, category: 5_462, name: "Tea", city: "Wuxi")
        func register(_ number: UInt64, amount: UInt64 = 25_000, lifetime: UInt32 = 600) async throws -> Bill {
            try await till.register(
                BillTerms(merchant: shop.id, account: 77, amount: amount, currency: 156, lifetime: lifetime),
                as: .bill(of: shop.acquirer, day: day, sequence: number))
        }
        func claim(_ bill: Bill, _ id: String, _ sequence: Int, by client: SuanpanClient) async throws -> Instruction {
            let id = try #require(TransactionID("\(id)-\(day.compactText)-\(sequence)"))
            let payment = shop.payment(id, kind: .qrConsumerPresented, amount: 25_000, currency: 156, from: 9)
            return try await client.claim(bill, for: payment, timeout: .zero)
        }

        let bill = try await register(1)
        #expect(try await register(1) == bill)
        await #expect(throws: ClientError.self) { try await register(1, amount: 1) }
        #expect(try await wallet.bill(bill.token) == bill)
        #expect(try await hostile.bill(bill.id) == nil)
        await #expect(throws: ClientError.self) { try await hostile.close(bill) }

        // Neither requests without permission nor failed payments kill the bill.
        for sequence in 1...32 {
            let refusal = await #expect(throws: (any Error).self) {
                try await claim(bill, "17-18", sequence, by: hostile)
            }
            #expect("\(try #require(refusal))".contains("may not debit"))
            var failing = try await claim(bill, "17-17", sequence, by: wallet)
            failing.amount = 0
            #expect(try await wallet.pay(failing).outcome == .amountZero)
        }
        let paid = try await claim(bill, "17-17", 100, by: wallet)
        #expect(try await till.close(bill) == .pending)
        async let awaited = till.state(of: bill, waiting: .seconds(60))
        #expect(try await wallet.pay(paid).outcome == .accepted)
        #expect(try await awaited == .paid(by: paid.id))
        #expect(try await claim(bill, "17-17", 100, by: wallet) == paid)

        // The same payer's code neither pays nor holds a second bill. A payment of CNY 0.01 closes that one.
        let second = try await register(2)
        let again = try await claim(second, "17-17", 100, by: wallet)
        await #expect(throws: ClientError.self) { try await wallet.pay(again) }
        #expect(try await till.state(of: second) == .open)
        var cent = try await claim(second, "18-18", 1, by: hostile)
        cent.amount = 1
        #expect(try await hostile.pay(cent).outcome == .accepted)
        #expect(try await till.state(of: second) == .closed)

        #expect(try await till.state(of: register(3, lifetime: 1), waiting: .seconds(60)) == .closed)
        try cluster.mustRun(["audit"])
    }
}
