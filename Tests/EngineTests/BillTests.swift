import SuanpanClearingModel
import SuanpanClientCore
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Wallets that claim one bill")
struct BillTests {
    private let scenario: Scenario
    private let bill: Bill

    init() throws {
        scenario = try Scenario(nodes: 1, shards: 3)
        bill = Bill(acquirer: ParticipantID(5), merchant: MerchantID(5_001), day: scenario.day, number: 42)
    }

    /// A payment of the bill. Its bank is its own wallet.
    private func scan(by bank: UInt32, amount: UInt64 = 100) -> Instruction {
        var scan = payment(bank, 5, amount, sequence: 1, day: scenario.day, kind: .qrMerchantPresented)
        scan.merchant = bill.merchant.rawValue
        return scan
    }

    /// Sends a record with a certificate that names only one participant. `nil` = it is refused.
    private func submit(_ record: Instruction, as sender: ParticipantID) throws -> Decision? {
        let client = TestClient([.participant(sender)])
        scenario.cluster.connect(client, to: NodeID(1))
        var writer = WireWriter()
        Submit.encode(request: 5, shard: scenario.cluster.topology.slots.route(record.id), record, into: &writer)
        scenario.cluster.send(writer.bytes, from: client)
        try scenario.cluster.require(client.frames.contains { $0.0.request == 5 })
        return client.decisions[5]?.first
    }

    /// The payment as it may be sent.
    private func claim(_ payment: Instruction, hold: UInt16 = 10) throws -> Instruction {
        let wallet = payment.id.instructing
        var claimer = BillClaimer(
            Claim(bill, for: payment.id, hold: hold), calendar: scenario.cluster.topology.calendar)
        while true {
            switch claimer.step {
            case .submit(let record):
                let decision = try #require(try submit(record, as: wallet))
                claimer.submitted(decision.status == .idConflict ? .conflict(decision) : .decided(decision))
            case .fetch(let id):
                let reply = try #require(scenario.fetch(id, as: .participant(wallet)))
                claimer.fetched(reply.payment, reply.decision)
            case .pay(let acceptBy):
                var claimed = payment
                claimed.acceptBy = acceptBy
                return claimed
            case .refuse(let refusal): throw refusal
            }
        }
    }

    @Test func anAcceptedPaymentBlocksTheBillForGood() throws {
        let first = try claim(scan(by: 1))
        #expect(throws: BillRefusal.beingPaid(by: first.id)) { try claim(scan(by: 2)) }
        #expect(scenario.decide(first)?.outcome == .accepted)
        scenario.cluster.run(milliseconds: 1_200)
        #expect(throws: BillRefusal.paid(by: first.id)) { try claim(scan(by: 2)) }
        // A retry has the same bytes, even if it asks for another hold.
        #expect(try claim(scan(by: 1)) == first && claim(scan(by: 1), hold: 50) == first)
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

    @Test func aWalletThatDiesBlocksTheBillUntilItsDeadline() throws {
        let late = try claim(scan(by: 1))
        scenario.cluster.run(milliseconds: 1_100)
        #expect(scenario.decide(try claim(scan(by: 2)))?.outcome == .accepted)
        #expect(scenario.decide(try claim(scan(by: 1)))?.outcome == .acceptByPassed)
        #expect(scenario.decide(late)?.status == .duplicate)
    }

    @Test func anotherPaymentUnderTheClaimedIDDoesNotPayTheBill() throws {
        #expect(scenario.decide(payment(1, 2, 7, sequence: 1, day: scenario.day))?.outcome == .accepted)
        #expect(scenario.decide(try claim(scan(by: 1)))?.status == .idConflict)
        scenario.cluster.run(milliseconds: 1_100)
        var again = scan(by: 1)
        again.id.dayAndSequence += 1 << 16
        #expect(scenario.decide(try claim(again))?.outcome == .accepted)
    }

    @Test func claimsOfOtherBillsAreSkippedUpToALimit() throws {
        let other = Bill(acquirer: bill.acquirer, merchant: bill.merchant, day: bill.day, number: 43)
        func occupy(_ position: Int) {
            let record = Instruction.claim(Claim(other, for: scan(by: 4).id, hold: 6_000), id: bill.claimID(position))
            #expect(scenario.decide(record)?.status == .decided)
        }
        occupy(0)
        #expect(scenario.decide(try claim(scan(by: 1, amount: 0)))?.outcome == .amountZero)
        for position in 2..<BillClaimer.maximumClaims { occupy(position) }
        #expect(throws: BillRefusal.tooManyClaims) { try claim(scan(by: 2)) }
    }

    @Test(arguments: [0, 20_000, .max] as [UInt16])
    func aClaimForADistantDayIsNeitherMadeNorObeyed(day: UInt16) throws {
        let distant = payment(1, 5, 100, sequence: 1, day: BusinessDay(rawValue: day))
        #expect(throws: BillRefusal.wrongDay) { try claim(distant) }
        #expect(scenario.decide(.claim(Claim(bill, for: distant.id, hold: 10), id: bill.claimID(0)))?.outcome == .noted)
        #expect(scenario.decide(try claim(scan(by: 2)))?.outcome == .accepted)
    }

    @Test func nobodyClaimsOrInquiresForAnotherOrTouchesOtherIDs() throws {
        let (own, stranger) = (ParticipantID(1), ParticipantID(2))
        let wanted = Claim(bill, for: scan(by: 1).id, hold: 10)
        #expect(try submit(.claim(wanted, id: bill.claimID(0)), as: stranger) == nil)
        #expect(
            try submit(.inquiry(about: wanted.payment, to: bill.merchant, acceptBy: 1, from: own), as: stranger) == nil)
        for id in [scan(by: 5).id, scan(by: 5).id.note, bill.claimID(0).note] {
            #expect(try submit(.claim(wanted, id: id), as: own) == nil)
        }
        #expect(scenario.refusal(.queryOrVoid(bill.claimID(0))) == .malformed)
    }

    @Test func anInquiryThatDoesNotKnowTheClaimLearnsNothing() throws {
        let paid = try claim(scan(by: 1))
        var plain = payment(1, 5, 100, sequence: 2, day: scenario.day)
        (plain.merchant, plain.acceptBy) = (paid.merchant, paid.acceptBy)
        for record in [paid, plain] { #expect(scenario.decide(record)?.outcome == .accepted) }
        let guesses = [
            (paid.id, bill.merchant, paid.acceptBy + 1), (paid.id, MerchantID(9), paid.acceptBy),
            (plain.id, bill.merchant, plain.acceptBy), (scan(by: 3).id, bill.merchant, paid.acceptBy),
        ]
        for (id, merchant, acceptBy) in guesses {
            let inquiry = Instruction.inquiry(about: id, to: merchant, acceptBy: acceptBy, from: ParticipantID(2))
            let decision = try submit(inquiry, as: ParticipantID(2))
            #expect(decision?.outcome == .notReserved && decision?.status == .decided)
        }
    }

    @Test func aPaymentOfTheNextDayGetsADeadline() {
        let calendar = scenario.cluster.topology.calendar
        let claim = Claim(bill, for: payment(1, 5, 1, sequence: 1, day: bill.day.next).id, hold: 600)
        let midnight = calendar.start(of: bill.day.next).rawValue
        #expect(claim.acceptBy(claimedAt: WallTime(rawValue: midnight - 10_000_000), in: calendar) == 50_000)
        #expect(claim.acceptBy(claimedAt: WallTime(rawValue: midnight - 60_000_000), in: calendar) == 1)
    }
}
