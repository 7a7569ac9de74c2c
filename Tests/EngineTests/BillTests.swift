import SuanpanClearingModel
import SuanpanClientCore
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Wallets that claim one bill, and the acquirer that closes it")
struct BillTests {
    private static let terms = BillTerms(
        merchant: MerchantID(5_001), account: 77, amount: 100, currency: 156, lifetime: 600)

    private let scenario: Scenario
    private let clients = (1...5).map { TestClient([.participant(ParticipantID($0))]) }
    private var bill: Bill
    private var calendar: ClearingCalendar { scenario.cluster.topology.calendar }

    init() throws {
        scenario = try Scenario(nodes: 1, shards: 3)
        bill = try Self.register(42, in: scenario)
    }

    private static func register(_ number: UInt64, lifetime: UInt32 = 600, in scenario: Scenario) throws -> Bill {
        var terms = Self.terms
        terms.lifetime = lifetime
        let id = TransactionID.bill(of: ParticipantID(5), day: scenario.day, sequence: number)
        let record = Instruction.registration(terms, BillToken(bill: id, secret: number * 1_001))
        let decision = try #require(scenario.decide(record))
        #expect(decision.outcome == .noted)
        return try #require(Bill(record, registeredAt: decision.ledgerTime, in: scenario.cluster.topology.calendar))
    }

    /// A payment of the bill. Its bank is its own wallet.
    private func scan(
        by bank: UInt32, amount: UInt64 = 100, sequence: UInt64 = 1, kind: InstructionKind = .qrMerchantPresented
    ) -> Instruction {
        var scan = payment(bank, 5, amount, sequence: sequence, day: scenario.day, kind: kind)
        (scan.merchant, scan.creditorAccount) = (bill.terms.merchant.rawValue, bill.terms.account)
        scan.bill = bill.id
        return scan
    }

    /// Sends a request with a certificate that names only one participant, and waits for the reply.
    private func send(as sender: ParticipantID, _ encode: (UInt64, inout WireWriter) -> Void) throws
        -> (TestClient, UInt64)
    {
        let client = clients[Int(sender.rawValue) - 1]
        if client.connection == nil { scenario.cluster.connect(client, to: NodeID(1)) }
        let request = UInt64(client.frames.count + 1)
        var writer = WireWriter()
        encode(request, &writer)
        scenario.cluster.send(writer.bytes, from: client)
        try scenario.cluster.require(client.frames.contains { $0.0.request == request })
        return (client, request)
    }

    /// `nil` = the record is refused.
    private func submit(_ record: Instruction, as sender: ParticipantID) throws -> Decision? {
        let shard = scenario.cluster.topology.slots.route(record.id)
        let (client, request) = try send(as: sender) { Submit.encode(request: $0, shard: shard, record, into: &$1) }
        return client.decisions[request]?.first
    }

    private func fetch(_ fetch: FetchRequest, as sender: ParticipantID) throws -> FetchReply {
        let (client, request) = try send(as: sender) { fetch.encode(request: $0, into: &$1) }
        let reply: FetchReply? = client.reply(to: request)
        return try #require(reply)
    }

    private func walk(writing claim: Claim?, as sender: ParticipantID) throws -> BillWalk.Ending {
        var walk = BillWalk(bill, writing: claim, calendar: calendar)
        while true {
            switch walk.step {
            case .submit(let record):
                let decision = try #require(try submit(record, as: sender))
                let isTaken = decision.status == .chooseAnotherSequence
                walk.submitted(isTaken ? .refused(.chooseAnotherSequence) : .decided(decision))
            case .fetch(let request): walk.fetched(try fetch(request, as: sender))
            case .end(let ending): return ending
            }
        }
    }

    /// The payment as it may be sent.
    private func claim(_ payment: Instruction, hold: UInt16 = 10) throws -> Instruction {
        var claimed = payment
        switch try walk(writing: Claim(for: payment, hold: hold), as: payment.id.instructing) {
        case .pay(let acceptBy): claimed.acceptBy = acceptBy
        case .refuse(let refusal): throw refusal
        case let other: Issue.record("the wallet's walk has ended as \(other)")
        }
        return claimed
    }

    private func state() throws -> BillState? { try walk(writing: nil, as: bill.acquirer).state }
    private func close() throws -> BillState? { try walk(writing: .closing, as: bill.acquirer).state }

    private func record(_ claim: Claim, at position: Int = 0) -> Instruction {
        .claim(claim, id: bill.token.claimID(position), secret: bill.token.secret)
    }

    // MARK: - Paying and closing

    @Test(arguments: [InstructionKind.qrMerchantPresented, .qrConsumerPresented])
    func anAcceptedPaymentPaysTheBillPermanently(kind: InstructionKind) throws {
        #expect(try state() == .open)
        let first = try claim(scan(by: 1, kind: kind))
        #expect(throws: BillRefusal.beingPaid(by: first.id)) { try claim(scan(by: 2)) }
        #expect(try [close(), state()] == [.pending, .pending])
        #expect(scenario.decide(first)?.outcome == .accepted)
        scenario.cluster.run(milliseconds: 1_200)
        #expect(throws: BillRefusal.paid(by: first.id)) { try claim(scan(by: 2)) }
        #expect(try [close(), state()] == [.paid(by: first.id), .paid(by: first.id)])
        // A retry has the same bytes, even if it asks for another hold.
        #expect(try [claim(first), claim(first, hold: 50)] == [first, first])
    }

    @Test func aFailedPaymentLetsTheNextOneInAtOnce() throws {
        #expect(scenario.decide(try claim(scan(by: 1, amount: 0)))?.outcome == .amountZero)
        let second = try claim(scan(by: 2).withAuthorisation(), hold: 600)
        #expect(scenario.decide(second)?.outcome == .reserved)
        // An inquiry does not end the reservation, as a `queryOrVoid` would.
        #expect(throws: BillRefusal.beingPaid(by: second.id)) { try claim(scan(by: 3)) }
        #expect(scenario.decide(second.rejecting(.creditorAccountUnknown))?.outcome == .creditorAccountUnknown)
        let third = try claim(scan(by: 3))
        #expect(scenario.decide(third)?.outcome == .accepted)
        #expect(throws: BillRefusal.paid(by: third.id)) { try claim(scan(by: 4)) }
    }

    @Test func aCancelledPaymentOpensTheBillForEverybodyAtOnce() throws {
        let first = try claim(scan(by: 1).withAuthorisation(), hold: 600)
        #expect(scenario.decide(first)?.outcome == .reserved)
        #expect(scenario.decide(.queryOrVoid(first.id))?.outcome == .voided)
        #expect(try state() == .open)
        #expect(scenario.decide(try claim(scan(by: 2)))?.outcome == .accepted)
    }

    @Test func aWalletThatDiesBlocksTheBillUntilItsDeadline() throws {
        let late = try claim(scan(by: 1))
        scenario.cluster.run(milliseconds: 1_100)
        #expect(try [state(), close(), close(), state()] == [.open, .closed, .closed, .closed])
        #expect(throws: BillRefusal.closed) { try claim(scan(by: 2)) }
        #expect(scenario.decide(try claim(scan(by: 1)))?.outcome == .acceptByPassed)
        #expect(scenario.decide(late)?.status == .duplicate)
    }

    @Test(arguments: 0..<4) func aWrongPaymentClosesTheBill(field: Int) throws {
        var wrong = try claim(scan(by: 1))
        switch field {
        case 0: wrong.amount = 1
        case 1: wrong.creditor = ParticipantID(6)
        case 2: wrong.creditorAccount += 1
        default: wrong.merchant += 1
        }
        #expect(scenario.decide(wrong)?.outcome == .accepted)
        #expect(try state()?.mustRefund(wrong.id) == true)
        #expect(throws: BillRefusal.closed) { try claim(scan(by: 2)) }
    }

    @Test func aPaymentThatIgnoresItsDeadlineNeverCounts() throws {
        _ = try claim(scan(by: 1))
        #expect(scenario.decide(scan(by: 1))?.outcome == .accepted)
        #expect(try state()?.mustRefund(scan(by: 1).id) == nil)
        scenario.cluster.run(milliseconds: 1_100)
        #expect(scenario.decide(try claim(scan(by: 2)))?.outcome == .accepted)
        #expect(try [1, 2].map { try state()?.mustRefund(scan(by: $0).id) } == [true, false])
    }

    @Test mutating func onePaymentIDPaysOneOfTwoEqualBills() throws {
        let other = try Self.register(43, in: scenario)
        let first = try claim(scan(by: 1, kind: .qrConsumerPresented))
        bill = other
        let second = try claim(scan(by: 1, kind: .qrConsumerPresented))
        // Even the deadline is that of the second bill's claim.
        var paid = first
        paid.acceptBy = second.acceptBy
        #expect(scenario.decide(paid)?.outcome == .accepted && scenario.decide(second)?.status == .idConflict)
        scenario.cluster.run(milliseconds: 1_100)
        #expect(try close() == .closed)
    }

    @Test(arguments: [true, false]) func onlyTheDestinationLegPaysTheBill(isDelivered: Bool) throws {
        let order = ExchangeOrder(amount: 100, payee: bill.acquirer, provider: ParticipantID(8))
        var source = Instruction.sourceLeg(scan(by: 1).id, paying: 13, currency: 156, to: ParticipantID(7), for: order)
        source.creditorAccount = bill.terms.account
        source.bill = bill.id
        source = try claim(source, hold: 600)
        let leg = try #require(source.destinationLeg(in: 156))
        for (record, outcome) in [(source, Outcome.reserved), (source.accepting, .accepted), (leg, .reserved)] {
            #expect(scenario.decide(record)?.outcome == outcome)
            #expect(try close() == .pending)
        }
        #expect(scenario.decide(isDelivered ? leg.accepting : leg.rejecting(.debitDeclined))?.status == .decided)
        #expect(try state() == (isDelivered ? .paid(by: leg.id) : .open))
    }

    // MARK: - Limits

    @Test mutating func noHoldOutlastsTheBill() throws {
        bill = try Self.register(43, lifetime: 1, in: scenario)
        let late = try claim(scan(by: 1), hold: 6_000)
        scenario.cluster.run(milliseconds: 1_100)
        #expect(throws: BillRefusal.expired) { try claim(scan(by: 2)) }
        #expect(try state() == .closed)
        #expect(scenario.decide(late)?.outcome == .acceptByPassed)
    }

    @Test func noBillOutlastsItsBusinessDay() throws {
        let long = try Self.register(43, lifetime: .max, in: scenario)
        #expect(calendar.openDays(at: WallTime(long.expiry.rawValue - 1)).contains(long.id.day))
        #expect(!calendar.openDays(at: long.expiry).contains(long.id.day))
        // A payment after midnight has its deadline on its own day.
        let day = long.id.day.next
        let claim = Claim(for: payment(1, 5, 1, sequence: 1, day: day), hold: 600)
        #expect(claim.acceptBy(for: long, claimedAt: calendar.start(of: day), in: calendar) == 60_000)
    }

    @Test func aClaimWithoutTheRightToPayUsesNothingUp() throws {
        for debtor in [1, 99] as [UInt32] {
            var forbidden = scan(by: debtor)
            forbidden.id.instructing = ParticipantID(2)
            #expect(throws: BillRefusal.notAllowed) { try claim(forbidden) }
        }
        for day in [.none, scenario.day.before(2), scenario.day.next, BusinessDay(rawValue: .max)] {
            #expect(throws: BillRefusal.wrongDay) { try claim(payment(1, 5, 100, sequence: 1, day: day)) }
        }
        #expect(scenario.query(bill.token.claimID(0))?.status == .notFound)
    }

    @Test func oneWalletLeavesClaimsToOthers() throws {
        for position in 0..<BillWalk.claimsPerWallet {
            let claim = Claim(for: scan(by: 1, sequence: 2 + UInt64(position)), hold: 1)
            #expect(scenario.decide(record(claim, at: position))?.outcome == .noted)
        }
        scenario.cluster.run(milliseconds: 200)
        #expect(throws: BillRefusal.tooManyClaims) { try claim(scan(by: 1)) }
        #expect(scenario.decide(try claim(scan(by: 2)))?.outcome == .accepted)
    }

    @Test func claimsOfOtherBillsAreSkippedAndABillWithNoClaimLeftIsClosed() throws {
        func occupy(_ position: Int) {
            #expect(scenario.decide(.claim(.closing, id: bill.token.claimID(position), secret: 1))?.status == .decided)
        }
        occupy(0)
        #expect(scenario.decide(try claim(scan(by: 1, amount: 0)))?.outcome == .amountZero)
        #expect(try state() == .open)
        for position in 2..<BillWalk.maximumClaims { occupy(position) }
        #expect(throws: BillRefusal.closed) { try claim(scan(by: 2)) }
        #expect(try state() == .closed)
    }

    // MARK: - Strangers

    @Test func nobodyWritesForAnotherOrTouchesOtherIDs() throws {
        let (own, stranger) = (ParticipantID(1), ParticipantID(2))
        let wanted = Claim(for: scan(by: 1), hold: 10)
        let next = BillToken(bill: .bill(of: bill.acquirer, day: scenario.day, sequence: 43), secret: 1)
        let inquiry = Instruction.inquiry(about: wanted.payment, for: bill, acceptBy: 1, from: own)
        for record in [record(wanted), record(.closing), .registration(bill.terms, next), inquiry] {
            #expect(try submit(record, as: stranger) == nil)
        }
        for id in [scan(by: 5).id, scan(by: 5).id.note, next.bill] {
            #expect(try submit(.claim(wanted, id: id, secret: 1), as: own) == nil)
        }
        for id in [next.bill, bill.token.claimID(0)] { #expect(scenario.refusal(.queryOrVoid(id)) == .malformed) }
    }

    @Test func onlyTheTokenShowsABillAndItsClaims() throws {
        _ = try claim(scan(by: 1))
        let (stranger, token) = (ParticipantID(2), bill.token)
        #expect(BillToken(token.text, acquirer: bill.acquirer) == token)
        let unknown = try fetch(FetchRequest(token.claimID(1)), as: stranger)
        for id in [bill.id, token.claimID(0)] {
            #expect(try fetch(FetchRequest(id), as: stranger) == unknown)
            #expect(try fetch(FetchRequest(id, secret: token.secret + 1), as: stranger) == unknown)
            #expect(try fetch(FetchRequest(id, secret: token.secret), as: stranger).payment?.id == id)
        }
    }

    @Test func anInquiryThatDoesNotKnowTheClaimLearnsNothing() throws {
        let other = try Self.register(43, in: scenario)
        let paid = try claim(scan(by: 1))
        var plain = scan(by: 1, sequence: 2)
        (plain.bill, plain.acceptBy) = (nil, paid.acceptBy)
        for record in [paid, plain] { #expect(scenario.decide(record)?.outcome == .accepted) }
        let guesses = [
            (paid.id, bill, paid.acceptBy + 1), (paid.id, other, paid.acceptBy), (plain.id, bill, plain.acceptBy),
            (scan(by: 3).id, bill, paid.acceptBy),
        ]
        for (id, bill, acceptBy) in guesses {
            let inquiry = Instruction.inquiry(about: id, for: bill, acceptBy: acceptBy, from: ParticipantID(2))
            let decision = try submit(inquiry, as: ParticipantID(2))
            #expect(decision?.outcome == .notReserved && decision?.status == .decided)
        }
    }
}
