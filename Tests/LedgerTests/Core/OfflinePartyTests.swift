import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// docs/reference/entries.md, "Authorisations", and the days that wait for responses.
@Suite("A bank that does not respond")
struct OfflinePartyTests {
    private let driver = ReservationTests.driver()

    /// The debtor has a second to respond.
    private func request(_ sequence: UInt64, from debtor: UInt32 = 1) -> Instruction {
        payment(debtor, debtor == 2 ? 3 : 2, 10, sequence: sequence).withAuthorisation()
    }

    private func submit(_ sequence: UInt64, from debtor: UInt32 = 1, at milliseconds: UInt64) -> Outcome? {
        driver.decide(request(sequence, from: debtor), at: later(milliseconds)).outcome
    }

    @Test("gets one probe a second, until it responds to one in time", arguments: [true, false])
    func silence(approves: Bool) {
        #expect(submit(1, at: 0) == .reserved)
        #expect(driver.decide(request(1).expiring, at: later(1_500)).outcome == .debtorTimeout)
        #expect(submit(2, at: 2_000) == .debtorOffline)
        #expect(driver.decide(payment(1, 2, 10, sequence: 3)).outcome == .accepted, "this one needs no authorisation")
        #expect(submit(4, from: 3, at: 2_000) == .reserved, "others are not concerned")
        #expect(submit(5, at: 2_500) == .reserved)
        #expect(submit(6, at: 3_000) == .debtorOffline)
        #expect(submit(7, at: 3_500) == .reserved)

        let response = approves ? request(7).accepting : request(7).rejecting(.accountBlocked)
        #expect(driver.decide(response, at: later(4_000)).outcome == (approves ? .accepted : .accountBlocked))
        #expect(submit(8, at: 4_010) == .reserved && submit(9, at: 4_020) == .reserved)
        // An older request that ends now says nothing about the bank.
        #expect(driver.decide(request(5).expiring, at: later(4_100)).outcome == .debtorTimeout)
        #expect(submit(10, at: 4_110) == .reserved)
    }

    @Test("still gets one probe a second when the probes time out too")
    func longSilence() {
        #expect(submit(1, at: 0) == .reserved)
        driver.decide(request(1).expiring, at: later(1_500))
        #expect(submit(2, at: 2_500) == .reserved)
        #expect(driver.decide(request(2).expiring, at: later(3_600)).outcome == .debtorTimeout)
        #expect(submit(3, at: 3_600) == .reserved)
        #expect(submit(4, at: 4_500) == .debtorOffline)
    }

    @Test("is not offline if its response was only late; but a late response does not bring it back online")
    func lateResponse() {
        #expect(submit(1, at: 0) == .reserved)
        #expect(driver.decide(request(1).accepting, at: later(1_500)).outcome == .debtorTimeout)
        #expect(submit(2, at: 1_600) == .reserved)
        #expect(driver.decide(request(2).expiring, at: later(2_700)).outcome == .debtorTimeout)
        #expect(submit(3, at: 2_800) == .debtorOffline && submit(4, at: 3_700) == .reserved)
        #expect(driver.decide(request(4).accepting, at: later(4_710)).outcome == .debtorTimeout)
        #expect(submit(5, at: 4_720) == .reserved && submit(6, at: 4_800) == .debtorOffline)
        #expect(driver.decide(.queryOrVoid(request(5).id), at: later(4_900)).outcome == .voided)
        #expect(submit(7, at: 5_000) == .debtorOffline)
    }

    @Test("is back when it responds, even if somebody has cancelled the payment")
    func cancelled() {
        #expect(submit(1, at: 0) == .reserved)
        driver.decide(request(1).expiring, at: later(1_500))
        #expect(submit(2, at: 2_500) == .reserved)
        driver.decide(.queryOrVoid(request(2).id))
        #expect(submit(3, at: 2_600) == .debtorOffline)
        driver.expectKnown(request(2).accepting, .voided)
        #expect(submit(4, at: 2_700) == .reserved && submit(5, at: 2_700) == .reserved)
    }

    @Test("stays online if it has responded with another body, although the request times out")
    func signOfLife() {
        #expect(submit(1, at: 0) == .reserved)
        var other = request(1).rejecting(.debitDeclined)
        other.reference += 1
        driver.expectKnown(other, .reserved)
        #expect(driver.decide(request(1).expiring, at: later(1_500)).outcome == .debtorTimeout)
        #expect(submit(2, at: 1_600) == .reserved)
    }

    @Test("can have no more requests pending than the shard has room for others")
    func quota() {
        // Each of these requests counts twice, because the bank is both sender and authoriser.
        let driver = ReservationTests.driver(reservations: 12)
        var sequence: UInt64 = 0
        let submit = { (debtor: UInt32) in
            sequence += 1
            return driver.decide(request(sequence, from: debtor)).outcome
        }
        // A sponsor and those that it sponsors count together.
        for debtor in [1, ReservationTests.indirect, 1, ReservationTests.indirect] {
            #expect(submit(debtor) == .reserved)
        }
        #expect(submit(1) == .debtorOffline && submit(ReservationTests.indirect) == .debtorOffline)
        #expect([2, 2, 2, 2].map(submit) == [.reserved, .reserved, .reserved, .debtorOffline])
        #expect([3, 3, 3, 4, 4].map(submit) == [.reserved, .reserved, .debtorOffline, .reserved, .debtorOffline])
        #expect([5, 5].map(submit) == [.reserved, .debtorOffline] && driver.ledger.reservationCount == 11)
        #expect(driver.decide(payment(5, 2, 10, sequence: 100)).outcome == .accepted)
        // A response makes room.
        for number in UInt64(1)...3 {
            driver.decide(request(number, from: number == 2 ? ReservationTests.indirect : 1).accepting)
        }
        #expect(submit(5) == .reserved && driver.ledger.reservationCount == 9)
    }

    @Test("can be reached by others, however many requests one participant has sent it")
    func quotaAgainstOneBank() {
        let driver = ReservationTests.driver(reservations: 90)
        func fill(by sender: UInt32) -> Int {
            (UInt64(1)...90).count {
                driver.decide(payment(sender, 5, 1, sequence: $0).withAuthorisation(.creditor))
                    .outcome == .reserved
            }
        }
        #expect([1, 2, 3].map(fill) == [30, 10, 4])
    }

    @Test("takes no room from others, however many offline parties one participant sends requests to")
    func quotaOfSenders() {
        let driver = ReservationTests.driver(reservations: 8)
        let submit = { (debtor: UInt32, creditor: UInt32, sequence: UInt64) in
            let request = payment(debtor, creditor, 10, sequence: sequence).withAuthorisation(
                .creditor)
            return driver.decide(request).outcome
        }
        for creditor in UInt32(2)...5 { #expect(submit(1, creditor, UInt64(creditor)) == .reserved) }
        #expect(submit(1, 2, 6) == .creditorOffline && submit(ReservationTests.indirect, 2, 7) == .creditorOffline)
        #expect(submit(3, 2, 8) == .reserved)
    }

    @Test("holds its business day open until the reservation has ended; meanwhile the day takes no new requests")
    func closingDay() {
        let closing = WallTime(testDay.next.start(offsetMinutes: 480).rawValue + 2 * 3_600_000_000)
        let last = request(1).withAuthorisation(timeout: 600)
        func closeDay() { driver.entry { _ = $0.add(Marker.closeDay(testDay)) } }
        #expect(driver.decide(last, at: WallTime(closing.rawValue - 1)).outcome == .reserved)
        #expect(driver.decide(request(2), at: closing).outcome == .acceptByPassed)
        #expect(driver.decide(payment(1, 2, 10, sequence: 3)).outcome == .accepted)
        #expect(!driver.ledger.admits(.closeDay(testDay)))
        #expect(!driver.ledger.dueMarkers(at: closing).contains(.closeDay(testDay)))
        closeDay()
        #expect(driver.ledger.openDays == [testDay])

        #expect(driver.decide(last.accepting).outcome == .accepted)
        #expect(driver.ledger.dueMarkers(at: closing).contains(.closeDay(testDay)))
        closeDay()
        #expect(driver.ledger.openDays.isEmpty)
        #expect(driver.decide(last.accepting).outcome == .dayClosed)
        #expect(driver.ledger.lookup(last.id)?.outcome == .accepted)
    }
}
