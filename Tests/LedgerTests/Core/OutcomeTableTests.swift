import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// One record for each outcome, on a ledger that is made for it, and the ISO 20022 reason that goes with it.
@Suite("Golden table: cause, outcome, ISO reason, disposition")
struct OutcomeTableTests {
    struct Row: CustomTestStringConvertible {
        var outcome: Outcome
        var isoReason: String?
        var disposition: Outcome.Disposition
        var record: Instruction
        /// What is decided before the record, from noon on: one record every ten seconds.
        var before: [Instruction] = []
        var testDescription: String { outcome.name }
    }

    static func driver() -> ShardDriver {
        let driver = ShardDriver()
        driver.load(
            [
                bank(1), bank(2), bank(78), bank(3, status: .suspended), bank(4, netDebitCap: 10),
                Participant(id: ParticipantID(5), kind: .bank, currency: 840, netDebitCap: 1_000),
                Participant(id: ParticipantID(6), kind: .paymentInstitution, currency: 156, netDebitCap: 1_000),
                Participant(id: ParticipantID(7), kind: .regulator, currency: 156, netDebitCap: 1_000),
            ],
            [
                Permission(
                    instructing: ParticipantID(6), debtors: .every(.bank), maximumAmount: 500, floorLimit: 400,
                    dailyCap: 600),
                Permission(instructing: ParticipantID(3), debtors: .one(ParticipantID(1)), maximumAmount: 500),
            ])
        driver.load(blocks: [BlockRow(number: 0, block: block(78, 77))])
        driver.open(testDay)
        return driver
    }

    @Test("each cause has its outcome", arguments: rows)
    func row(_ row: Row) {
        let driver = Self.driver()
        for (number, record) in row.before.enumerated() { driver.decide(record, at: later(UInt64(number) * 10_000)) }
        let decision = driver.decide(row.record, at: noon)
        #expect(decision.outcome == row.outcome)
        #expect(decision.status == .decided)
        #expect(row.outcome.isoReason == row.isoReason)
        #expect(row.outcome.row.disposition == row.disposition)
        // The id keeps this outcome, whatever comes under it later. Nothing is stored for a day that is not open, or
        // for a response to a payment that is not reserved.
        let hit = driver.ledger.lookup(row.record.id)
        #expect(hit?.outcome == (row.outcome.isKept ? row.outcome : nil))
        let good = payment(
            row.record.id.debtor.rawValue, 2, 1, sequence: row.record.id.sequence,
            instructing: row.record.id.instructing.rawValue, day: row.record.id.day)
        let again = driver.decide(good)
        #expect(again.status == (row.outcome.isKept ? .needsDuplicateCheck : .decided))
        let next: Outcome =
            switch row.outcome {
            case .notReserved: .accepted
            // No payment has the id of a note.
            case .notFailed: .unsupported
            default: row.outcome
            }
        #expect(again.outcome == next)
        if again.status == .needsDuplicateCheck { #expect(again.index == hit?.ordinal.rawValue) }
    }

    @Test("the table has a row for every outcome")
    func complete() { #expect(Set(Self.rows.map(\.outcome)) == Set(Outcome.allCases)) }

    @Test("a day that is over never opens again, so neither a payment nor a void of it needs a record")
    func closedDay() {
        let driver = Self.driver()
        let paid = payment(1, 2, 5, sequence: 1)
        #expect(driver.decide(paid).outcome == .accepted)
        driver.entry { _ = $0.add(Marker.closeDay(testDay)) }
        for record in [paid, payment(1, 2, 5, sequence: 2), .queryOrVoid(payment(1, 2, 5, sequence: 2).id)] {
            #expect(driver.decide(record).outcome == .dayClosed)
        }
        #expect(driver.decide(.queryOrVoid(payment(1, 2, 5, sequence: 2, day: testDay.next).id)).outcome == .dayNotOpen)
        #expect(driver.ledger.lookup(paid.id)?.outcome == .accepted)
        #expect(driver.ledger.lookup(payment(1, 2, 5, sequence: 2).id) == nil)
    }

    @Test("acceptBy counts in the calendar's zone, and its last instant is in time")
    func acceptBy() {
        let driver = Self.driver()
        let midnight = testDay.start(offsetMinutes: 480).rawValue
        var record = payment(1, 2, 5, sequence: 1)
        record.acceptBy = 3_600_000
        #expect(driver.decide(record, at: WallTime(midnight + 3_600_000_000)).outcome == .accepted)
        record.id = payment(1, 2, 5, sequence: 2).id
        #expect(driver.decide(record, at: WallTime(midnight + 3_600_000_001)).outcome == .acceptByPassed)
    }

    @Test("a daily cap counts per debtor and business day")
    func dailyCap() {
        let driver = Self.driver()
        driver.open(testDay.next)
        let capped = { (debtor: UInt32, sequence: UInt64, day: BusinessDay) in
            driver.decide(payment(debtor, 2, 300, sequence: sequence, instructing: 6, day: day)).outcome
        }
        #expect(capped(1, 1, testDay) == .accepted)
        #expect(capped(1, 2, testDay) == .accepted)
        #expect(capped(1, 3, testDay) == .permissionLimitExceeded)
        #expect(capped(1, 4, testDay.next) == .accepted)
        driver.load([bank(8)])
        #expect(capped(8, 5, testDay) == .accepted)
    }

    @Test("a permission for one debtor decides alone, even if it is blocked; withdrawn, it is as if it were not there")
    func permissions() {
        let driver = Self.driver()
        let permit = { (status: PermissionStatus) in
            let permission = Permission(
                instructing: ParticipantID(6), debtors: .one(ParticipantID(1)), kinds: InstructionKinds(.payout),
                maximumAmount: 1_000, status: status)
            driver.load([], [permission])
        }
        var sequence: UInt64 = 0
        let pay = { (amount: UInt64, kind: InstructionKind) in
            sequence += 1
            return driver.decide(payment(1, 2, amount, sequence: sequence, instructing: 6, kind: kind)).outcome
        }
        permit(.active)
        #expect(pay(900, .payout) == .accepted)
        #expect(pay(5, .agreementDebit) == .noPermission)
        permit(.blocked)
        #expect(pay(5, .payout) == .noPermission)
        #expect(pay(5, .agreementDebit) == .noPermission)
        permit(.withdrawn)
        #expect(pay(900, .payout) == .permissionLimitExceeded)
        #expect(pay(5, .agreementDebit) == .accepted)
    }

    @Test("above a permission's floor limit, only the debtor itself can pay without authorisation")
    func withoutAuthorisation() {
        let driver = Self.driver()
        #expect(driver.decide(payment(1, 2, 400, sequence: 1, instructing: 6)).outcome == .accepted)
        #expect(driver.decide(payment(1, 2, 401, sequence: 2, instructing: 6)).outcome == .authorisationRequired)
        #expect(driver.decide(payment(1, 2, 401, sequence: 3)).outcome == .accepted)
        let always = Permission(
            instructing: ParticipantID(6), debtors: .one(ParticipantID(1)), maximumAmount: 500, floorLimit: 0)
        driver.load([], [always])
        #expect(driver.decide(payment(1, 2, 1, sequence: 4, instructing: 6)).outcome == .authorisationRequired)
    }

    @Test("an indirect participant is checked against its own net debit cap and its sponsor's")
    func sponsor() {
        let driver = ShardDriver()
        let indirect = sponsored(1, by: 1, netDebitCap: 80)
        let id = indirect.id.rawValue
        driver.load([bank(1, netDebitCap: 100), bank(2), indirect])
        driver.open(testDay)
        #expect(driver.decide(payment(id, 2, 81, sequence: 1)).outcome == .insufficientFunds)
        #expect(driver.decide(payment(id, 2, 60, sequence: 2)).outcome == .accepted)
        #expect(driver.ledger.position(of: ParticipantID(1)).available == 40)
        #expect(driver.decide(payment(1, 2, 41, sequence: 3)).outcome == .insufficientFunds)
        #expect(driver.decide(payment(1, 2, 30, sequence: 4)).outcome == .accepted)
        #expect(driver.decide(payment(id, 2, 11, sequence: 5)).outcome == .insufficientFunds)
        #expect(driver.decide(payment(2, id, 50, sequence: 6)).outcome == .accepted)
        #expect(driver.ledger.position(of: ParticipantID(1)).available == 60)
        #expect(driver.decide(payment(id, 2, 60, sequence: 7)).outcome == .accepted)
    }

    @Test("an indirect participant can do nothing until the page with its sponsor has come")
    func unknownSponsor() {
        let driver = ShardDriver()
        let indirect = sponsored(1, by: 1, netDebitCap: 80)
        let id = indirect.id.rawValue
        driver.load([bank(2), indirect])
        driver.open(testDay)
        #expect(driver.decide(payment(id, 2, 5, sequence: 1)).outcome == .debtorSuspended)
        #expect(driver.decide(payment(2, id, 5, sequence: 2)).outcome == .creditorSuspended)
        driver.load([bank(1, netDebitCap: 100)])
        #expect(driver.decide(payment(id, 2, 5, sequence: 3)).outcome == .accepted)
        #expect(driver.decide(payment(2, id, 5, sequence: 4)).outcome == .accepted)
    }

    @Test("comparison: same id and bytes, same id, other id, and either side of a void")
    func comparison() {
        let first = payment(1, 2, 5, sequence: 1)
        var changed = first
        changed.reference = 9
        let void = Instruction.queryOrVoid(first.id)
        #expect(ShardLedger.compare(new: first, stored: first) == .duplicate)
        #expect(ShardLedger.compare(new: changed, stored: first) == .idConflict)
        // A response has the body of its payment: it differs in the act, and in bytes 54 and 55.
        var response = first
        response.kindCode |= 2 << 5
        response.timeoutOrReason = 9
        #expect(ShardLedger.compare(new: response, stored: first) == .duplicate)
        response.kindCode += 1
        #expect(ShardLedger.compare(new: response, stored: first) == .idConflict)
        #expect(ShardLedger.compare(new: payment(1, 2, 5, sequence: 2), stored: first) == .chooseAnotherSequence)
        #expect(ShardLedger.compare(new: void, stored: first) == .duplicate)
        #expect(ShardLedger.compare(new: first, stored: void) == .duplicate)
        #expect(ShardLedger.compare(new: .queryOrVoid(changed.id), stored: void) == .duplicate)
    }
}
