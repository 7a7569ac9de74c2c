import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// docs/reference/entries.md: the rules of "Records" for authorisations, and which records end a reservation.
@Suite("Authorisation requests and responses")
struct AuthorisationResponseTests {
    private let driver = ReservationTests.driver()
    /// Bank 1 pays 300 to bank 2, and has a second to respond.
    private let request = payment(1, 2, 300, sequence: 1).withAuthorisation()

    // MARK: - Requests

    @Test("a request to both sides, or with no timeout or too long a one, is unsupported")
    func errors() {
        let errors = [
            request.withAuthorisation(AuthorisingSide(rawValue: 3)), request.withAuthorisation(timeout: 0),
            request.withAuthorisation(timeout: 6_001),
            payment(1, 2, 300, sequence: 1).accepting,
        ]
        for error in errors {
            let driver = ReservationTests.driver()
            #expect(driver.decide(error).outcome == .unsupported)
            driver.expectKnown(request, .unsupported)
        }
        #expect(driver.decide(request.withAuthorisation(timeout: 6_000)).outcome == .reserved)
    }

    @Test("above a permission's floor limit, the debtor's bank must authorise")
    func confirmation() {
        let debit = { (amount: UInt64, sequence: UInt64) in payment(1, 2, amount, sequence: sequence, instructing: 6) }
        #expect(driver.decide(debit(100, 1)).outcome == .accepted)
        #expect(driver.decide(debit(101, 2)).outcome == .authorisationRequired)
        #expect(
            driver.decide(debit(101, 3).withAuthorisation(.creditor)).outcome
                == .authorisationRequired)
        #expect(driver.decide(debit(101, 4).withAuthorisation()).outcome == .reserved)
        #expect(driver.decide(payment(1, 2, 101, sequence: 5)).outcome == .accepted)
    }

    struct Time: CustomTestStringConvertible {
        /// In units of 100 ms.
        var timeout: UInt16
        var responseTimeout: UInt16
        /// In milliseconds after noon; `nil` = there is none.
        var acceptBy: UInt32?
        /// The last moment for a response, in milliseconds after noon.
        var last: UInt64
        var testDescription: String { "timeout \(timeout), response timeout \(responseTimeout), \(last) ms" }
    }

    @Test(
        "the longer of the payment's timeout and the bank's response timeout applies, but acceptBy comes first",
        arguments: [
            Time(timeout: 30, responseTimeout: 10, last: 3_000), Time(timeout: 1, responseTimeout: 10, last: 1_000),
            Time(timeout: 30, responseTimeout: 50, last: 5_000), Time(timeout: 1, responseTimeout: 0, last: 100),
            Time(timeout: 30, responseTimeout: 10, acceptBy: 1_500, last: 1_500),
            Time(timeout: 30, responseTimeout: 10, acceptBy: 60_000, last: 3_000),
        ])
    func deadline(_ time: Time) {
        let parties: [(side: AuthorisingSide, timedOut: Outcome)] = [
            (.debtor, .debtorTimeout), (.creditor, .creditorTimeout),
        ]
        for (party, timedOut) in parties {
            for isLate in [false, true] {
                let driver = ReservationTests.driver()
                var authoriser = bank(party == .debtor ? 1 : 2, netDebitCap: 1_000)
                authoriser.responseTimeout = time.responseTimeout
                driver.load([authoriser])
                var request = request.withAuthorisation(party, timeout: time.timeout)
                if let acceptBy = time.acceptBy { request.acceptBy = 12 * 3_600_000 + acceptBy }
                #expect(driver.decide(request, at: noon).outcome == .reserved)
                let wall = WallTime(later(time.last).rawValue + (isLate ? 1 : 0))
                #expect(driver.decide(request.accepting, at: wall).outcome == (isLate ? timedOut : .accepted))
            }
        }
    }

    @Test("the creditor's side authorises, also if it belongs to another shard")
    func creditor() throws {
        let slots = SlotMap(shardCount: 2)
        let driver = ShardDriver(shard: 1, shardCount: 2, slots: slots)
        let ids = Array(UInt32(1)...10)
        let debtor = try #require(ids.first { slots.home(of: ParticipantID($0)) == ShardID(1) })
        let creditor = try #require(ids.first { slots.home(of: ParticipantID($0)) == ShardID(2) })
        driver.load(ids.map { bank($0, netDebitCap: 1_000) })
        driver.open(testDay)
        let request = { (sequence: UInt64) in
            payment(debtor, creditor, 300, sequence: sequence).withAuthorisation(.creditor)
        }
        let sent = { driver.ledger.creditsInFlight(to: ShardID(2), after: .zero) }
        #expect(driver.decide(request(1), at: noon).outcome == .reserved)
        #expect(driver.money(debtor) == [700, 300] && sent() == 0)
        #expect(driver.decide(request(1).accepting).outcome == .accepted)
        #expect(driver.money(debtor) == [700, 0] && sent() == 300)

        driver.decide(request(2))
        #expect(driver.decide(request(2).expiring, at: later(2_000)).outcome == .creditorTimeout)
        #expect(driver.decide(request(3)).outcome == .creditorOffline)
        #expect(driver.money(debtor) == [700, 0] && sent() == 300)
    }

    // MARK: - Responses

    @Test("a response that differs from the payment changes nothing, and the right one still counts")
    func altered() {
        driver.decide(request, at: noon)
        let changes: [(inout Instruction) -> Void] = [
            { $0.amount += 1 }, { $0.creditor = ParticipantID(3) }, { $0.currency = 840 }, { $0.kindCode += 1 },
            { $0.authorisedBy = .creditor }, { $0.acceptBy = 86_000_000 }, { $0.purpose = 9 },
            { $0.debtorAccount = 9 }, { $0.creditorAccount = 9 }, { $0.merchant = 9 }, { $0.reference = 9 },
            { $0.agreement = 9 }, { $0.digest.3 = 9 },
        ]
        for change in changes {
            for var response in [request.accepting, request.rejecting(.debitDeclined)] {
                change(&response)
                driver.expectKnown(response, .reserved)
            }
        }
        #expect(driver.money(1) == [700, 300])
        // The time-out does not belong to the body.
        var response = request.accepting
        response.timeoutOrReason = 0
        #expect(driver.decide(response).outcome == .accepted)
    }

    @Test("a time-out that differs from the payment does not end it")
    func alteredTimeout() {
        driver.decide(request, at: noon)
        var other = request.expiring
        other.amount += 1
        driver.expectKnown(other, .reserved, at: later(2_000))
        #expect(driver.decide(request.expiring).outcome == .debtorTimeout)
    }

    @Test("a response to a payment that nobody has sent changes nothing, and its id stays free")
    func unknown() {
        for response in [request.accepting, request.rejecting(.debitDeclined), request.expiring] {
            let decision = driver.decide(response)
            #expect(decision.outcome == .notReserved && decision.status == .decided)
            #expect(driver.ledger.lookup(request.id) == nil)
        }
        #expect(driver.money(1) == [1_000, 0] && driver.ledger.reservationCount == 0)
        #expect(driver.decide(request).outcome == .reserved)
    }

    @Test("a response for a day that is not open gets dayNotOpen first")
    func otherDay() {
        let response = { (day: BusinessDay) in payment(1, 2, 300, sequence: 1, day: day).withAuthorisation().accepting }
        #expect(driver.decide(response(testDay.next)).outcome == .dayNotOpen)
        #expect(driver.decide(response(testDay.before(1))).outcome == .dayClosed)
    }

    @Test("a payment without authorisation takes no response")
    func withoutAuthorisation() {
        let plain = payment(1, 2, 300, sequence: 1)
        driver.decide(plain)
        driver.expectKnown(request.accepting, .accepted)
        driver.expectKnown(request.rejecting(.debitDeclined), .accepted)
        #expect(driver.money(1) == [700, 0])
    }
}
