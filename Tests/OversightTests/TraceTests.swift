import Foundation
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanText
import SuanpanWire
import Testing

/// Payments between accounts, one a second. Account `n` has the token `-n`, and belongs to bank `100 + n`.
struct Transfers {
    static let day = BusinessDay(year: 2026, month: 11, day: 23)!

    private(set) var lines: [PaymentNotification] = []

    @discardableResult
    mutating func add(_ payment: Instruction, _ outcome: Outcome = .accepted, window: UInt32 = 1) -> Instruction {
        lines.append(PaymentNotification(payment, outcome, second: Double(lines.count), window: window))
        return payment
    }

    func id(_ debtor: UInt32, by instructing: UInt32? = nil, day: BusinessDay = day) -> TransactionID {
        TransactionID(
            debtor: ParticipantID(debtor), instructing: ParticipantID(instructing ?? debtor), day: day,
            sequence: UInt64(lines.count + 1))
    }

    @discardableResult
    mutating func pay(
        _ amount: UInt64, from: UInt32, to: UInt32, _ outcome: Outcome = .accepted, window: UInt32 = 1
    ) -> Instruction {
        var payment = Instruction(
            id: id(100 + from), kind: .gatewayPayment, amount: amount, currency: 156, creditor: ParticipantID(100 + to))
        (payment.debtorAccount, payment.creditorAccount) = (0 &- UInt64(from), 0 &- UInt64(to))
        return add(payment, outcome, window: window)
    }
}

extension Archive {
    func trace(
        _ stolen: Instruction..., hops: Int = 100, seconds: Double = 1e6, minimum: Int64 = 0, payments: Int = 1_000,
        suspectsMerchants: Bool = false
    ) async throws -> Trace {
        var trace = try await Trace(stolen.map(\.id), in: self)
        let bounds = Trace.Bounds(
            hops: hops, seconds: seconds, minimum: minimum, payments: payments, suspectsMerchants: suspectsMerchants)
        try await trace.follow(within: bounds, in: self)
        return trace
    }
}

extension Trace.Account {
    fileprivate var number: Int64 { -Int64(bitPattern: UInt64(account.rawValue.dropFirst(2), radix: 16)!) }
}

extension Trace {
    /// What may be left, by the number of the account.
    fileprivate var left: [Int64: Int64] {
        Dictionary(
            uniqueKeysWithValues: accounts.filter { $0.mayBeLeft != 0 }.map {
                ($0.number, $0.mayBeLeft)
            })
    }

    fileprivate var unfollowed: Set<Int64> {
        Set(accounts.filter { !$0.isFollowed }.map { $0.number })
    }
}

@Suite(.needsDuckDB)
struct TraceTests {
    /// The model goes through all payments in the order of time, and knows no hops. With six accounts, the money comes
    /// back and meets itself all the time.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func agreesWithAModel(seed: UInt64) async throws {
        var (random, transfers) = (SeededRandom(seed: seed), Transfers())
        var (held, traced, stolen): ([Int64: Int64], [String: Int64], [Instruction]) = ([:], [:], [])
        for index in 0..<60 {
            var from = Int64(random.below(6))
            if index == 20, stolen[0].creditor.rawValue == 101 + from { from = (from + 1) % 6 }
            let to = (from + 1 + Int64(random.below(5))) % 6
            let (isStolen, isAccepted) = (index == 5 || index == 20, index % 7 != 0)
            let amount = Int64(isStolen ? 1_500 : 1 + random.below(1_000))
            let payment = transfers.pay(
                UInt64(amount), from: UInt32(from + 1), to: UInt32(to + 1), isAccepted ? .accepted : .debitDeclined)
            let part = isStolen ? amount : min(amount, held[from + 1, default: 0])
            guard isAccepted, part > 0 else { continue }
            if isStolen { stolen.append(payment) } else { held[from + 1]! -= part }
            held[to + 1, default: 0] += part
            traced["\(payment.id)"] = part
        }
        let trace = try await withArchive(transfers.lines) { try await $0.trace(stolen[0], stolen[1]) }
        #expect(Dictionary(uniqueKeysWithValues: trace.payments.map { ($0.id, $0.traced) }) == traced)
        #expect(trace.left == held.filter { $0.value != 0 })
        #expect(traced.count > 10 && trace.left.values.reduce(0, +) == 3_000 && trace.unfollowed.isEmpty)
    }

    @Test func endsAtEachBoundAndSaysSo() async throws {
        var transfers = Transfers()
        transfers.pay(900, from: 2, to: 9)
        let theft = transfers.pay(1_000, from: 1, to: 2)
        transfers.pay(50, from: 2, to: 3)
        transfers.pay(700, from: 2, to: 4)
        transfers.pay(50, from: 3, to: 5)
        transfers.pay(5_000, from: 4, to: 6)
        let declined = transfers.pay(1, from: 1, to: 2, .debitDeclined)
        try await withArchive(transfers.lines) { archive in
            #expect(try await archive.trace(theft).left == [2: 250, 5: 50, 6: 700])
            #expect(try await archive.trace(theft, seconds: 3).left == [2: 250, 5: 50, 4: 700])
            let near = try await archive.trace(theft, hops: 1)
            #expect(near.left == [2: 250, 3: 50, 4: 700] && near.unfollowed == [3, 4])
            let large = try await archive.trace(theft, minimum: 51)
            #expect(large.left == [2: 250, 3: 50, 6: 700] && large.unfollowed == [3])
            let short = try await archive.trace(theft, payments: 2)
            #expect(short.left == [2: 950, 3: 50] && short.unfollowed == [2, 3] && short.warnings.count == 2)
            #expect(short.suspectsCSV.contains(",950,not followed + cut short + archive ends,"))
            #expect(short.extracts.values.allSatisfy { $0.contains("not followed + cut short") })
            let (covered, open) = (
                try await archive.trace(theft, seconds: 5), try await archive.trace(theft, seconds: 6)
            )
            #expect(covered.warnings.isEmpty && open.endsEarly && open.coverage.hasSuffix("T00:00:06.000Z"))
            #expect(try await !archive.trace(theft, payments: 5).isCutShort)
            await #expect(throws: Failure.self) { try await archive.trace(theft, declined) }
        }
    }

    /// Neither the victim nor the payee of an exchange may end up in a list of accounts to block.
    @Test func endsAtARefundAndAtAnExchange() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        transfers.add(.refund(300, of: theft, id: transfers.id(102)))
        transfers.pay(300, from: 1, to: 7)
        let order = ExchangeOrder(amount: 50, payee: ParticipantID(108), provider: ParticipantID(301))
        var leg = Instruction.sourceLeg(
            transfers.id(102), paying: 400, currency: 156, to: ParticipantID(302), for: order)
        (leg.debtorAccount, leg.creditorAccount) = (theft.creditorAccount, 8)
        transfers.add(leg)
        let disguised = try await withArchive(transfers.lines) { try await $0.trace(theft) }
        #expect(disguised.left == [2: 300, -8: 400], "only the directory makes an FX provider")
        let state = NetworkState(participants: [.init(id: .init(302), kind: .fxProvider, currency: 156, netDebitCap: 0)]
        )
        let trace = try await withArchive(transfers.lines, state: state) { try await $0.trace(theft) }
        #expect(trace.refunded == 300 && trace.left == [2: 300, 0: 400] && trace.unfollowed == [0])
        let row: Substring = "102,0xfffffffffffffffe,relay,CNY,300,archive ends,2026-11-23T00:00:03.000Z,"
        #expect(trace.suspectsCSV.split(separator: "\n").dropFirst() == [row])
        #expect(JSON.text(trace).contains(#""account":"0xfffffffffffffffe""#))
    }

    /// Account 3 is a shop. The directory also has the token of account 4, but at another acquirer.
    private static let shops = NetworkState(
        merchants: [UInt64(3), 4].map {
            Merchant(
                id: .init($0), acquirer: .init(103), account: 0 &- $0, category: 5_462, name: "Bakery", city: "Xi'an")
        })

    @Test func listsTheMuleAndNamesTheShop() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(8_000, from: 1, to: 2)
        transfers.pay(5, from: 2, to: 3)
        var disguised = Instruction(
            id: transfers.id(102), kind: .qrMerchantPresented, amount: 7_995, currency: 156, creditor: .init(104))
        (disguised.debtorAccount, disguised.creditorAccount, disguised.merchant) = (theft.creditorAccount, 0 &- 4, 4)
        transfers.add(disguised)
        transfers.pay(900, from: 3, to: 5)
        try await withArchive(transfers.lines, state: Self.shops) { archive in
            let trace = try await archive.trace(theft)
            #expect(trace.accounts.map(\.role) == [.relay, .merchant, .holder])
            #expect(trace.accounts.map(\.merchant) == [nil, "Bakery", nil])
            #expect(trace.suspects.map(\.number) == [2, 4])
            let recalls = trace.recalls.map { "\($0.sender) asks \($0.recall.to) for \($0.recall.amount)" }
            #expect(recalls == ["102 asks 104 for 7995", "102 asks 103 for 5", "101 asks 102 for 8000"])
            let wide = try await archive.trace(theft, suspectsMerchants: true)
            #expect(wide.suspects.map(\.number) == [2, 3, 4, 5])
        }
    }

    @Test func followsRefundsBackAndRecallsOnlyTheRest() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        let purchase = transfers.pay(400, from: 2, to: 3)
        let passed = transfers.pay(600, from: 2, to: 4)
        transfers.add(.refund(100, of: purchase, id: transfers.id(103)))
        transfers.add(.refund(600, of: passed, id: transfers.id(104)))
        transfers.add(.refund(650, of: theft, id: transfers.id(102)))
        let trace = try await withArchive(transfers.lines, state: Self.shops) { try await $0.trace(theft) }
        #expect(trace.refunded == 650 && trace.left == [2: 50, 3: 300])
        #expect(trace.accounts.map(\.received) == [1_000, 400, 600])
        #expect(trace.suspects.map(\.number) == [2])
        #expect(trace.recalls.map(\.recall.amount) == ["300", "350"])
    }

    @Test func aRefundToAnotherAccountIsFollowed() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        var stray = Instruction.refund(900, of: theft, id: transfers.id(102))
        stray.creditorAccount = 0 &- 9
        transfers.add(stray)
        transfers.pay(100, from: 2, to: 1)
        let trace = try await withArchive(transfers.lines) { try await $0.trace(theft) }
        #expect(trace.refunded == 0 && trace.left == [9: 900, 1: 100])
        #expect(trace.strayRefunds.map(\.id) == ["\(stray.id)"])
        #expect(trace.recalls.map(\.recall.amount) == ["100", "1000"])
        #expect(trace.suspects.filter(trace.mayBeVictim).map(\.number) == [1])
    }

    @Test func aRefundOfMoreThanItsOriginalIsFollowed() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        let bait = transfers.pay(1, from: 3, to: 2)
        transfers.add(.refund(1_001, of: bait, id: transfers.id(102)))
        let trace = try await withArchive(transfers.lines) { try await $0.trace(theft, bait) }
        #expect(trace.refunded == 0 && trace.suspects.map(\.number) == [2, 3])
    }

    @Test func namesAShardThatEndsEarly() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        var later = PaymentNotification(transfers.pay(1, from: 3, to: 4), second: 61)
        later.decision.shard = ShardID(2)
        let trace = try await withArchive([transfers.lines[0], later]) { try await $0.trace(theft) }
        #expect(trace.silentShards == [ShardID(1)])
    }

    @Test func refusesToCountMoneyTwice() async throws {
        var transfers = Transfers()
        let before = transfers.pay(10, from: 2, to: 3)
        let theft = transfers.pay(1_000, from: 1, to: 2)
        let after = transfers.pay(800, from: 2, to: 3)
        try await withArchive(transfers.lines) { archive in
            await #expect(throws: Failure.self) { try await archive.trace(after, theft) }
            let trace = try await archive.trace(before, theft)
            #expect(trace.left == [2: 200, 3: 810])
        }
    }

    @Test func anExtractHasOnlyTheBanksOwnPart() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        transfers.pay(800, from: 2, to: 3)
        transfers.pay(900, from: 3, to: 4)
        let extracts = try await withArchive(transfers.lines) { try await $0.trace(theft).extracts }
        #expect(extracts.keys.map(\.rawValue).sorted() == [102, 103, 104])
        let end = "archive ends,2026-11-23T00:00:02.000Z,"
        #expect(
            extracts[ParticipantID(103)]?.split(separator: "\n").dropFirst() == [
                "0xfffffffffffffffd,relay,0,102-102-20261123-2,2026-11-23T00:00:01.000Z,credit,102,CNY,800,800,\(end)",
                "0xfffffffffffffffd,relay,0,103-103-20261123-3,2026-11-23T00:00:02.000Z,debit,104,CNY,900,800,\(end)",
            ])
    }
}
