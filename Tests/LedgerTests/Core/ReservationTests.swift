import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/reference/entries.md, "What reserving does" and "Ends".
@Suite("A payment that waits for authorisation")
struct ReservationTests {
    /// Banks 1 to 5 with 1,000 each, a participant that bank 1 sponsors, and institution 6, which may debit the banks.
    static func driver(reservations: Int = Limits.reservations, ceilings: Int = Limits.ceilings) -> ShardDriver {
        var options = LedgerOptions(reservations: reservations)
        options.ceilings = ceilings
        let driver = ShardDriver(options: options)
        let banks = (1...5).map { bank($0, netDebitCap: 1_000) }
        let institution = Participant(id: ParticipantID(6), kind: .paymentInstitution, currency: 156, netDebitCap: 0)
        let permission = Permission(
            instructing: ParticipantID(6), debtors: .every(.bank), maximumAmount: 1_000, floorLimit: 100, dailyCap: 600
        )
        driver.load(banks + [institution, sponsored(1, by: 1, netDebitCap: 500)], [permission])
        driver.open(testDay)
        // The ordinal of the first record is 0, which also stands for "no response yet". So no request gets it.
        driver.decide(.queryOrVoid(payment(5, 5, 1, sequence: 1_000).id))
        return driver
    }

    /// The participant that bank 1 sponsors.
    static let indirect = sponsored(1, by: 1).id.rawValue

    private let driver = Self.driver()
    /// Bank 1 pays 300 to bank 2, and has a second to respond.
    private let request = payment(1, 2, 300, sequence: 1).withAuthorisation()

    // MARK: - Ends

    @Test("is paid after an approval")
    func approval() {
        let reserved = driver.decide(request, at: noon)
        #expect(reserved.outcome == .reserved && reserved.status == .decided)
        #expect(driver.ledger.reservationCount == 1)
        #expect(driver.money(1) == [700, 300] && driver.money(2) == [1_000, 0])
        driver.expectKnown(request, .reserved)

        let end = driver.decide(request.accepting, at: later(500))
        #expect(end.outcome == .accepted && end.status == .decided && end.index == driver.index.rawValue)
        #expect(driver.ledger.reservationCount == 0)
        #expect(driver.money(1) == [700, 0] && driver.money(2) == [1_300, 0])
        // The index names the response now, which has the bytes of the payment.
        #expect(driver.ledger.lookup(request.id)?.ordinal == Ordinal(3))
        #expect(ShardLedger.compare(new: request, stored: request.accepting) == .duplicate)
    }

    @Test(
        "costs nothing after a decline, and keeps the bank's reason",
        arguments: Outcome.allCases.filter { Outcome.declineReasons.contains($0) })
    func no(reason: Outcome) {
        driver.decide(request, at: noon)
        #expect(driver.decide(request.rejecting(reason)).outcome == reason)
        #expect(driver.ledger.lookup(request.id)?.outcome == reason)
        #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_000, 0])
        #expect(driver.ledger.reservationCount == 0)
    }

    @Test("is found after thousands of later reservations have used the rows and buckets of the table")
    func longLived() {
        let driver = Self.driver(reservations: 64)
        var random = SeededRandom(seed: 5)
        var open: [Instruction] = []
        driver.decide(request, at: noon)
        for sequence in 2...3_000 as ClosedRange<UInt64> {
            open.append(payment(3, 4, 1, sequence: sequence).withAuthorisation())
            #expect(driver.decide(open[open.count - 1], at: noon).outcome == .reserved)
            while open.count > 15 || !open.isEmpty && random.below(2) == 0 {
                let ended = open.remove(at: Int(random.below(UInt64(open.count))))
                #expect(driver.decide(ended.rejecting(.debitDeclined), at: noon).outcome == .debitDeclined)
                #expect(!driver.ledger.isReserved(ended.id))
            }
        }
        #expect(driver.ledger.reservationCount == open.count + 1)
        #expect(open.allSatisfy { driver.ledger.isReserved($0.id) })
        #expect(driver.decide(request.accepting, at: noon).outcome == .accepted && driver.money(2) == [1_300, 0])
    }

    @Test("can be made void")
    func void() {
        driver.decide(request, at: noon)
        #expect(driver.decide(.queryOrVoid(request.id)).outcome == .voided)
        #expect(driver.money(1) == [1_000, 0] && driver.ledger.reservationCount == 0)
    }

    @Test("ends by itself, but not before its time")
    func timeout() {
        driver.decide(request, at: noon)
        driver.expectKnown(request.expiring, .reserved, at: later(1_000))
        #expect(driver.money(1) == [700, 300])
        #expect(driver.decide(request.expiring).outcome == .debtorTimeout)
        #expect(driver.money(1) == [1_000, 0] && driver.ledger.reservationCount == 0)
    }

    @Test("has timed out when the response is late, whatever it says")
    func late() {
        for response in [request.accepting, request.rejecting(.accountBlocked), .queryOrVoid(request.id)] {
            let driver = Self.driver()
            driver.decide(request, at: noon)
            #expect(driver.decide(response, at: later(1_001)).outcome == .debtorTimeout)
            #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_000, 0])
        }
    }

    @Test("ends once: later records get its outcome")
    func endsOnce() throws {
        let records = [
            request, request.accepting, request.rejecting(.accountBlocked), .queryOrVoid(request.id),
            request.expiring,
        ]
        for (end, wall) in zip(records, [noon, noon, noon, noon, later(2_000)]).dropFirst() {
            let driver = Self.driver()
            driver.decide(request, at: noon)
            let outcome = try #require(driver.decide(end, at: wall).outcome)
            let money = driver.money(1)
            for record in records { driver.expectKnown(record, outcome) }
            driver.expectKnown(request.accepting, outcome, at: later(5_000))
            #expect(driver.money(1) == money && money[1] == 0)
        }
    }

    // MARK: - Money

    @Test("takes its money from the sponsor too")
    func sponsor() {
        let request = { (sequence: UInt64) in payment(Self.indirect, 2, 300, sequence: sequence).withAuthorisation() }
        #expect(driver.decide(request(1)).outcome == .reserved)
        #expect(driver.money(Self.indirect) == [200, 300] && driver.money(1) == [700, 0])
        #expect(driver.decide(payment(1, 2, 701, sequence: 2)).outcome == .insufficientFunds)
        #expect(driver.decide(payment(Self.indirect, 2, 201, sequence: 3)).outcome == .insufficientFunds)
        #expect(driver.decide(request(1).rejecting(.debitDeclined)).outcome == .debitDeclined)
        #expect(driver.money(Self.indirect) == [500, 0] && driver.money(1) == [1_000, 0])
        driver.decide(request(4))
        #expect(driver.decide(request(4).accepting).outcome == .accepted)
        #expect(driver.money(Self.indirect) == [200, 0] && driver.money(1) == [700, 0])
    }

    @Test("belongs to the window in which it is accepted")
    func windows() {
        driver.setWindows(open: 7)
        #expect(driver.decide(request, at: noon).window == WindowID(7))
        driver.setWindows(open: 8)
        let end = driver.decide(request.accepting)
        #expect(end.outcome == .accepted && end.window == WindowID(8))
        let rows = driver.ledger.position(of: ParticipantID(1)).rows
        #expect(rows == [PositionRow(window: WindowID(8), postedDebits: 300, postedCredits: 0)])
    }

    @Test("is paid after an approval, whatever has become of the caps")
    func promised() {
        driver.decide(request, at: noon)
        driver.load([bank(1, netDebitCap: 100)])
        #expect(driver.money(1) == [-200, 300])
        #expect(driver.decide(request.accepting).outcome == .accepted)
        #expect(driver.money(1) == [-200, 0] && driver.money(2) == [1_300, 0])
    }

    // MARK: - Daily caps

    /// Institution 6 debits bank 1 with authorisation. The cap is 600.
    private func debit(_ amount: UInt64, _ sequence: UInt64) -> Instruction {
        payment(1, 2, amount, sequence: sequence, instructing: 6).withAuthorisation()
    }

    @Test("counts under the daily cap, unless it is not paid in the end")
    func dailyCap() {
        #expect(driver.decide(debit(400, 1)).outcome == .reserved)
        #expect(driver.decide(debit(300, 2)).outcome == .permissionLimitExceeded)
        driver.decide(debit(400, 1).rejecting(.accountInsufficientFunds))
        #expect(driver.decide(debit(300, 3)).outcome == .reserved)
        driver.decide(debit(300, 3).accepting)
        #expect(driver.decide(debit(301, 4)).outcome == .permissionLimitExceeded)
        #expect(driver.decide(debit(300, 5)).outcome == .reserved)
    }

    @Test("is taken from the sum that has counted it, even if another permission counts now")
    func otherPermission() {
        func permit(_ status: PermissionStatus) {
            let permission = Permission(
                instructing: ParticipantID(6), debtors: .one(ParticipantID(1)), maximumAmount: 1_000, dailyCap: 600,
                status: status)
            driver.load([], [permission])
        }
        driver.decide(debit(400, 1))
        permit(.active)
        #expect(driver.decide(debit(500, 2)).outcome == .reserved)
        driver.decide(debit(400, 1).rejecting(.accountInsufficientFunds))
        #expect(driver.decide(debit(200, 3)).outcome == .permissionLimitExceeded)
        permit(.withdrawn)
        #expect(driver.decide(debit(500, 4)).outcome == .reserved)
    }
}
