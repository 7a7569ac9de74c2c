import ClearingModel
import Ledger
import TestKit
import Testing

/// docs/reference/entries.md, "Questions", and the days that wait for answers.
@Suite("A bank that does not answer")
struct OfflinePartyTests {
    private let driver = ReservationTests.driver()

    /// The debtor has a second to answer.
    private func question(_ sequence: UInt64, from debtor: UInt32 = 1) -> Instruction {
        payment(debtor, debtor == 2 ? 3 : 2, 10, sequence: sequence).asking()
    }

    private func ask(_ sequence: UInt64, from debtor: UInt32 = 1, at milliseconds: UInt64) -> Outcome? {
        driver.decide(question(sequence, from: debtor), at: later(milliseconds)).outcome
    }

    @Test("gets one question a second, until it answers one in time", arguments: [true, false])
    func silence(saysYes: Bool) {
        #expect(ask(1, at: 0) == .reserved)
        #expect(driver.decide(question(1).expiring, at: later(1_500)).outcome == .debtorTimeout)
        #expect(ask(2, at: 2_000) == .debtorOffline)
        #expect(driver.decide(payment(1, 2, 10, sequence: 3)).outcome == .accepted, "this one asks nobody")
        #expect(ask(4, from: 3, at: 2_000) == .reserved, "others are not concerned")
        #expect(ask(5, at: 2_500) == .reserved)
        #expect(ask(6, at: 3_000) == .debtorOffline)
        #expect(ask(7, at: 3_500) == .reserved)

        let answer = saysYes ? question(7).accepting : question(7).rejecting(.accountBlocked)
        #expect(driver.decide(answer, at: later(4_000)).outcome == (saysYes ? .accepted : .accountBlocked))
        #expect(ask(8, at: 4_010) == .reserved && ask(9, at: 4_020) == .reserved)
        // An older question that ends now says nothing about the bank.
        #expect(driver.decide(question(5).expiring, at: later(4_100)).outcome == .debtorTimeout)
        #expect(ask(10, at: 4_110) == .reserved)
    }

    @Test("is still asked once a second when the next questions time out too")
    func longSilence() {
        #expect(ask(1, at: 0) == .reserved)
        driver.decide(question(1).expiring, at: later(1_500))
        #expect(ask(2, at: 2_500) == .reserved)
        #expect(driver.decide(question(2).expiring, at: later(3_600)).outcome == .debtorTimeout)
        #expect(ask(3, at: 3_600) == .reserved)
        #expect(ask(4, at: 4_500) == .debtorOffline)
    }

    @Test("is not silent if its answer was only late; but a late answer does not end a silence")
    func lateAnswer() {
        #expect(ask(1, at: 0) == .reserved)
        #expect(driver.decide(question(1).accepting, at: later(1_500)).outcome == .debtorTimeout)
        #expect(ask(2, at: 1_600) == .reserved)
        #expect(driver.decide(question(2).expiring, at: later(2_700)).outcome == .debtorTimeout)
        #expect(ask(3, at: 2_800) == .debtorOffline && ask(4, at: 3_700) == .reserved)
        #expect(driver.decide(question(4).accepting, at: later(4_710)).outcome == .debtorTimeout)
        #expect(ask(5, at: 4_720) == .reserved && ask(6, at: 4_800) == .debtorOffline)
        #expect(driver.decide(.queryOrVoid(question(5).id), at: later(4_900)).outcome == .voided)
        #expect(ask(7, at: 5_000) == .debtorOffline)
    }

    @Test("is back when it answers, even if somebody has cancelled the question")
    func cancelled() {
        #expect(ask(1, at: 0) == .reserved)
        driver.decide(question(1).expiring, at: later(1_500))
        #expect(ask(2, at: 2_500) == .reserved)
        driver.decide(.queryOrVoid(question(2).id))
        #expect(ask(3, at: 2_600) == .debtorOffline)
        driver.expectKnown(question(2).accepting, .voided)
        #expect(ask(4, at: 2_700) == .reserved && ask(5, at: 2_700) == .reserved)
    }

    @Test("can have no more questions open than the shard has room for others")
    func quota() {
        // Each of these questions counts twice, because the bank asks itself.
        let driver = ReservationTests.driver(reservations: 12)
        var sequence: UInt64 = 0
        let ask = { (debtor: UInt32) in
            sequence += 1
            return driver.decide(question(sequence, from: debtor)).outcome
        }
        // A sponsor and those that it sponsors count together.
        for debtor in [1, ReservationTests.indirect, 1, ReservationTests.indirect] { #expect(ask(debtor) == .reserved) }
        #expect(ask(1) == .debtorOffline && ask(ReservationTests.indirect) == .debtorOffline)
        #expect([2, 2, 2, 2].map(ask) == [.reserved, .reserved, .reserved, .debtorOffline])
        #expect([3, 3, 3, 4, 4].map(ask) == [.reserved, .reserved, .debtorOffline, .reserved, .debtorOffline])
        #expect([5, 5].map(ask) == [.reserved, .debtorOffline] && driver.ledger.reservationCount == 11)
        #expect(driver.decide(payment(5, 2, 10, sequence: 100)).outcome == .accepted)
        // An answer makes room.
        for number in UInt64(1)...3 {
            driver.decide(question(number, from: number == 2 ? ReservationTests.indirect : 1).accepting)
        }
        #expect(ask(5) == .reserved && driver.ledger.reservationCount == 9)
    }

    @Test("can be asked by others, however many questions one participant has sent it")
    func quotaAgainstOneBank() {
        let driver = ReservationTests.driver(reservations: 90)
        func fill(by sender: UInt32) -> Int {
            (UInt64(1)...90).count {
                driver.decide(payment(sender, 5, 1, sequence: $0).asking(Instruction.creditorAuthorises)).outcome == .reserved
            }
        }
        #expect([1, 2, 3].map(fill) == [30, 10, 4])
    }

    @Test("takes no room from others, however many silent parties one participant asks")
    func quotaOfAskers() {
        let driver = ReservationTests.driver(reservations: 8)
        let ask = { (debtor: UInt32, creditor: UInt32, sequence: UInt64) in
            let question = payment(debtor, creditor, 10, sequence: sequence).asking(Instruction.creditorAuthorises)
            return driver.decide(question).outcome
        }
        for creditor in UInt32(2)...5 { #expect(ask(1, creditor, UInt64(creditor)) == .reserved) }
        #expect(ask(1, 2, 6) == .creditorOffline && ask(ReservationTests.indirect, 2, 7) == .creditorOffline)
        #expect(ask(3, 2, 8) == .reserved)
    }

    @Test("holds its business day open until the question has ended; meanwhile the day takes no new questions")
    func closingDay() {
        let closing = WallTime(testDay.next.start(offsetMinutes: 480).rawValue + 2 * 3_600_000_000)
        let last = question(1).asking(timeout: 600)
        func closeDay() { driver.entry { _ = $0.add(Marker.closeDay(testDay)) } }
        #expect(driver.decide(last, at: WallTime(closing.rawValue - 1)).outcome == .reserved)
        #expect(driver.decide(question(2), at: closing).outcome == .acceptByPassed)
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
