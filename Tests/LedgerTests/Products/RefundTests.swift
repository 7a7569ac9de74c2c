import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// Bank 2 has paid 100 to bank 1 in another shard, and bank 1 gives it back.
@Suite("Refunds")
struct RefundTests {
    private let paid = payment(2, 1, 100, sequence: 1)

    private func driver(days: Int = 30, runRecords: Int = 8) -> ShardDriver {
        let driver = ShardDriver(
            options: LedgerOptions(products: ProductLimits(refundDays: days)).with(runRecords: runRecords))
        driver.load([bank(1), bank(2), bank(3), sponsored(1, by: 1)])
        driver.open(testDay)
        return driver
    }

    private func refund(
        _ amount: UInt64, _ number: UInt64, of original: Instruction? = nil, by debtor: UInt32 = 1,
        day: BusinessDay = testDay
    ) -> Instruction {
        .refund(amount, of: original ?? paid, id: payment(debtor, 2, 0, sequence: number, day: day).id)
    }

    @Test("all refunds of a payment together give back no more than was paid")
    func cap() {
        let driver = driver()
        let refunds = [60, 60, 40, 1].enumerated().map { refund($1, UInt64($0)) }
        let decisions = driver.entry { builder in for refund in refunds { builder.append(refund) } }
        #expect(decisions.map(\.outcome) == [.accepted, .refundExceeded, .accepted, .refundExceeded])
        #expect(driver.money(1) == [999_900, 0] && driver.money(2) == [1_000_100, 0])
        driver.expectKnown(refunds[0], .accepted)
        // Another payment with the same sequence has its own sum.
        #expect(driver.decide(refund(100, 9, of: payment(3, 1, 100, sequence: 1))).outcome == .accepted)
    }

    @Test("the first refund says what was paid, and who was not paid cannot spoil that")
    func otherAmount() {
        let driver = driver()
        var other = paid
        other.amount = 10
        #expect(driver.decide(refund(5, 1, of: other, by: 3)).outcome == .accepted)
        #expect(driver.decide(refund(60, 2)).outcome == .accepted)
        #expect(driver.decide(refund(5, 3, of: other)).outcome == .refundExceeded)
        other.amount = 1_000
        #expect(driver.decide(refund(5, 4, of: other)).outcome == .refundExceeded)
        #expect(driver.decide(refund(40, 5)).outcome == .accepted)
    }

    @Test("a reserved refund counts, and a decline releases it")
    func reserved() {
        let driver = driver()
        let authoriser = refund(70, 1).withAuthorisation(.creditor)
        #expect(driver.decide(authoriser).outcome == .reserved)
        #expect(driver.decide(refund(40, 2)).outcome == .refundExceeded)
        #expect(driver.decide(authoriser.rejecting(.creditorAccountClosed)).outcome == .creditorAccountClosed)
        // Nothing is refunded now, so the next refund says again what was paid.
        var other = paid
        other.amount = 90
        #expect(driver.decide(refund(90, 3, of: other)).outcome == .accepted)
        #expect(driver.decide(refund(1, 4)).outcome == .refundExceeded)
    }

    @Test("a payment can be refunded for some days, and all replicas forget it with the same entry")
    func days() throws {
        let driver = driver(days: 2)
        #expect(driver.decide(refund(60, 1)).outcome == .accepted)
        let authoriser = refund(10, 2).withAuthorisation(.creditor)
        #expect(driver.decide(authoriser).outcome == .reserved)
        driver.open(testDay.next)
        let content = driver.ledger.encodeCheckpoint()
        let restored = try driver.ledger.restored(from: content)
        let replica = ShardDriver(restored)
        replica.index = driver.index
        for one in [driver, replica] {
            #expect(one.decide(refund(60, 3)).outcome == .refundExceeded)
            one.open(BusinessDay(testDay.rawValue + 2))
            #expect(one.decide(refund(1, 4)).outcome == .notRefundable)
            #expect(one.decide(authoriser.rejecting(.debitDeclined)).outcome == .debitDeclined)
            // Another shard may have opened the next day already.
            let next = payment(2, 1, 100, sequence: 1, day: BusinessDay(testDay.rawValue + 3))
            #expect(one.decide(refund(1, 5, of: next)).outcome == .accepted)
            let later = payment(2, 1, 100, sequence: 1, day: BusinessDay(testDay.rawValue + 4))
            #expect(one.decide(refund(1, 6, of: later)).outcome == .notRefundable)
        }
        #expect(replica.ledger.encodeState() == driver.ledger.encodeState())
    }

    @Test("the cap is exact when the sum is in a run, also for two refunds that were looked up together")
    func capInRuns() {
        let driver = driver()
        #expect(driver.decide(refund(30, 1)).outcome == .accepted)
        driver.moveToRuns()
        #expect(driver.decide(refund(10, 2)).outcome == .accepted)
        driver.moveToRuns()
        let requests = [refund(50, 3), refund(11, 4), refund(10, 5)].map {
            driver.lookUp([$0], horizon: driver.sequence.horizon)
        }
        #expect(requests.allSatisfy { $0.facts.count == 1 })
        let outcomes = requests.map { request in driver.entry { request.append(to: &$0) }[0].outcome }
        #expect(outcomes == [.accepted, .refundExceeded, .accepted])
    }

    @Test("a void frees the amount of a reserved refund whose row the horizon has passed", arguments: [false, true])
    func reservedBelowHorizon(restarts: Bool) throws {
        let driver = driver()
        let waiting = refund(70, 2).withAuthorisation(.creditor)
        #expect(driver.decide([refund(20, 1), waiting]).map(\.outcome) == [.accepted, .reserved])
        driver.moveToRuns()
        if restarts { try driver.restart() }
        #expect(driver.decide(refund(11, 3)).outcome == .refundExceeded)
        // The leader looks these up while the refund is still reserved.
        let next = driver.lookUp([refund(81, 4), refund(79, 5)], horizon: driver.sequence.horizon)
        #expect(driver.decide(.queryOrVoid(waiting.id)).outcome == .voided)
        #expect(driver.entry { next.append(to: &$0) }.map(\.outcome) == [.refundExceeded, .accepted])
        driver.moveToRuns()
        #expect(driver.decide([refund(2, 6), refund(1, 7)]).map(\.outcome) == [.refundExceeded, .accepted])
        #expect(driver.money(1) == [999_900, 0])
    }

    @Test("any number of payments can be refunded, and the state does not grow with them")
    func many() {
        let driver = driver(runRecords: 4_096)
        let size = driver.ledger.encodeState().count
        func refunds(_ amount: UInt64, _ originals: some Sequence<UInt64>) -> [Instruction] {
            originals.map { refund(amount, amount << 20 + $0, of: payment(2, 1, 3, sequence: $0)) }
        }
        for start in stride(from: UInt64(0), to: 40_000, by: 8_000) {
            #expect(driver.decide(refunds(1, start..<start + 8_000)).allSatisfy { $0.outcome == .accepted })
            driver.moveToRuns()
        }
        #expect(driver.ledger.encodeState().count < size + 200 && driver.ledger.encodeCheckpoint().index.count == 1)
        let some = stride(from: UInt64(0), to: 40_000, by: 97)
        #expect(driver.decide(refunds(3, some)).allSatisfy { $0.outcome == .refundExceeded })
        #expect(driver.decide(refunds(2, some)).allSatisfy { $0.outcome == .accepted })
    }

    @Test("nobody refunds for somebody else, also if it may debit this participant")
    func strangers() {
        let driver = driver()
        driver.load([], [Permission(instructing: ParticipantID(3), debtors: .every(.bank), maximumAmount: 1_000)])
        #expect(driver.decide(payment(1, 2, 5, sequence: 1, instructing: 3)).outcome == .accepted)
        // The stranger says that 1 was paid. If the shard believed that, bank 1 could refund nothing more.
        var small = paid
        small.amount = 1
        var stranger = refund(1, 2, of: small)
        stranger.id.instructing = ParticipantID(3)
        #expect(stranger.error == .malformed && stranger.productFieldError != nil)
        #expect(driver.decide(stranger).outcome == .unsupported)
        #expect(driver.decide(refund(100, 3)).outcome == .accepted)
        // A sponsored participant refunds what it was paid itself, and its sponsor cannot do it in its own name.
        let indirect = sponsored(1, by: 1).id
        var own = refund(5, 4, of: payment(2, indirect.rawValue, 100, sequence: 2), by: indirect.rawValue)
        #expect(own.error == nil && driver.decide(own).outcome == .accepted)
        own.id.instructing = ParticipantID(1)
        #expect(own.error == .malformed)
    }

    @Test("a refund goes to who has paid, and names the payment")
    func fields() {
        let good = refund(5, 1)
        #expect(
            good.error == nil && good.withAuthorisation().error == nil
                && good.withAuthorisation().accepting.error == nil)
        var bad = good
        bad.creditor = ParticipantID(3)
        #expect(bad.error == .malformed && bad.productFieldError != nil)
        bad = good
        bad.relatedID = .none
        #expect(bad.error == .malformed)
        bad = paid
        bad.relatedID = good.relatedID
        #expect(bad.error == .notSupported)
        #expect(driver().decide(bad).outcome == .unsupported)
    }
}
