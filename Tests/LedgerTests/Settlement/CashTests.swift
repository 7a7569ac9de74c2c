import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/reference/entries.md, "Cash".
@Suite("Deposits and withdrawals")
struct CashTests {
    /// Banks 1 and 2 with a net debit cap of 1,000, bank 3 without one, a participant that bank 1 sponsors, regulator
    /// 7, and the settlement agents 8 (suspended) and 9.
    static func driver() -> ShardDriver {
        let driver = ShardDriver()
        func other(_ id: UInt32, _ kind: ParticipantKind, _ status: ParticipantStatus = .active) -> Participant {
            Participant(id: ParticipantID(id), kind: kind, status: status, currency: 156, netDebitCap: 0)
        }
        driver.load([
            bank(1, netDebitCap: 1_000), bank(2, netDebitCap: 1_000), bank(3, netDebitCap: 0),
            sponsored(1, by: 1, netDebitCap: 500),
            other(7, .regulator), other(8, .settlementAgent, .suspended), other(9, .settlementAgent),
        ])
        driver.open(testDay)
        return driver
    }

    /// The participant that bank 1 sponsors.
    static let indirect = sponsored(1, by: 1).id.rawValue

    private let driver = Self.driver()

    private func outcome(
        _ kind: InstructionKind, _ amount: UInt64, _ sequence: UInt64, of bank: UInt32 = 3
    ) -> Outcome? {
        driver.decide(cash(kind, amount, of: bank, by: 9, sequence: sequence)).outcome
    }

    @Test("change what a bank may pay, once, and belong to no window")
    func money() {
        let deposit = cash(.deposit, 100, of: 3, by: 9, sequence: 1)
        #expect(driver.decide(deposit).outcome == .accepted)
        driver.expectKnown(deposit, .accepted)
        #expect(driver.money(3) == [100, 0])
        #expect(driver.decide(payment(3, 1, 101, sequence: 2)).outcome == .insufficientFunds)
        #expect(outcome(.withdrawal, 101, 3) == .insufficientFunds && outcome(.withdrawal, 40, 4) == .accepted)
        let position = driver.ledger.position(of: ParticipantID(3))
        #expect(position.prefunded == 60 && position.settled == 0 && position.available == 60)
        #expect(position.rows == [PositionRow(window: WindowID(1), postedDebits: 0, postedCredits: 0)])
    }

    @Test("that were paid out need no cover, are booked once, and become due")
    func paidOut() throws {
        driver.load([bank(3, netDebitCap: 0, status: .suspended)])
        var withdrawal = cash(.withdrawal, 70, of: 3, by: 9, sequence: 1)
        var deposit = cash(.deposit, 70, of: 3, by: 9, sequence: 2)
        (withdrawal.isPaidOut, deposit.timeoutOrReason) = (true, 1)
        #expect(driver.decide([withdrawal, deposit]).map(\.outcome) == [.accepted, .unsupported])
        withdrawal.isPaidOut = false
        driver.expectKnown(withdrawal, .accepted)
        #expect(driver.money(3) == [-70, 0])

        // The cumulative report has the due before and after its settlement.
        driver.decide(payment(1, 2, 30, sequence: 3))
        driver.setWindows(open: 2)
        driver.decide(payment(2, 1, 10, sequence: 4))
        driver.setWindows(open: 3)
        var hashes: Set<UInt64> = []
        for settled in UInt32(0)...2 {
            driver.setWindows(open: 3, settled: settled)
            driver.entry()
            try driver.restart()
            let report = try #require(driver.ledger.cumulativeReport(through: WindowID(2)))
            #expect(report.rows.map(\.net) == [-20, 20, 0] && report.rows.map(\.due) == [30, 0, 70])
            hashes.insert(report.hash)
        }
        #expect(hashes.count == 1 && driver.money(3) == [0, 0])
        #expect([1, 3].allSatisfy { driver.ledger.cumulativeReport(through: WindowID($0)) == nil })
    }

    @Test(
        "leave only if the bank is active or closing, and not in default", arguments: ParticipantStatus.allCases,
        [false, true])
    func stopped(_ status: ParticipantStatus, isInDefault: Bool) {
        var owner = bank(3, netDebitCap: 0, status: status)
        owner.isInDefault = isInDefault
        driver.load([owner])
        #expect(outcome(.deposit, 100, 1) == .accepted)
        let isFree = !isInDefault && [.active, .closing].contains(status)
        #expect(outcome(.withdrawal, 100, 2) == (isFree ? .accepted : .debtorSuspended))
        #expect(driver.ledger.position(of: owner.id).isInDefault == isInDefault)
    }

    @Test("are decided by the first rule that applies")
    func rules() {
        let good = cash(.deposit, 5, of: 1, by: 9, sequence: 1)
        func changed(_ change: (inout Instruction) -> Void) -> Instruction {
            var record = good
            change(&record)
            return record
        }
        let rows: [(Instruction, Outcome)] = [
            (good, .accepted), (changed { $0.amount = 0 }, .amountZero),
            (changed { $0.amount = Limits.maximumAmount + 1 }, .amountOverLimit),
            (cash(.deposit, 5, of: 99, by: 9, sequence: 1), .debtorUnknown),
            (cash(.deposit, 5, of: 1, by: 99, sequence: 1), .instructingUnknown),
            (cash(.deposit, 5, of: 1, by: 8, sequence: 1), .instructingSuspended),
            (cash(.deposit, 5, of: 1, by: 7, sequence: 1), .instructingSuspended),
            (cash(.deposit, 5, of: 1, by: 1, sequence: 1), .noPermission),
            (cash(.deposit, 5, of: Self.indirect, by: 9, sequence: 1), .unsupported),
            (cash(.deposit, 5, of: 7, by: 9, sequence: 1), .unsupported),
            (cash(.deposit, 5, of: 9, by: 9, sequence: 1), .unsupported),
            (changed { $0.currency = 840 }, .currencyNotAccepted),
            (changed { $0.creditor = ParticipantID(2) }, .unsupported), (changed { $0.acceptBy = 1 }, .unsupported),
            (good.withAuthorisation(), .unsupported), (good.withAuthorisation().accepting, .unsupported),
            (changed { $0.id = payment(1, 2, 5, sequence: 1, instructing: 9, day: testDay.next).id }, .dayNotOpen),
        ]
        for (record, outcome) in rows {
            let driver = Self.driver()
            #expect(driver.decide(record).outcome == outcome, "\(record)")
            #expect(driver.money(1) == [outcome == .accepted ? 1_005 : 1_000, 0])
        }
    }

    @Test("a withdrawal leaves enough for each settlement that is still to come")
    func ruleB() {
        #expect(outcome(.deposit, 100, 1) == .accepted)
        driver.decide(payment(3, 1, 80, sequence: 2))
        driver.setWindows(open: 2)
        driver.decide(payment(1, 3, 90, sequence: 3))
        #expect(driver.money(3) == [110, 0])
        #expect(outcome(.withdrawal, 21, 4) == .insufficientFunds)
        // The first settlement leaves 20, and the second one 110. Then the bank can have what it was paid.
        driver.setWindows(open: 3, settled: 1)
        driver.entry()
        #expect(outcome(.withdrawal, 21, 5) == .insufficientFunds)
        driver.setWindows(open: 3, settled: 2)
        driver.entry()
        #expect(outcome(.withdrawal, 111, 6) == .insufficientFunds && outcome(.withdrawal, 110, 7) == .accepted)
        #expect(driver.ledger.position(of: ParticipantID(3)).prefunded == -10)
    }

    @Test("a bank cannot withdraw what is reserved, what its participants have paid, or its net debit cap")
    func otherClaims() {
        #expect(outcome(.deposit, 100, 1, of: 1) == .accepted)
        #expect(driver.decide(payment(1, 2, 30, sequence: 2).withAuthorisation(), at: noon).outcome == .reserved)
        #expect(outcome(.withdrawal, 71, 3, of: 1) == .insufficientFunds)
        driver.decide(payment(Self.indirect, 2, 50, sequence: 4))
        #expect(outcome(.withdrawal, 21, 5, of: 1) == .insufficientFunds)
        #expect(outcome(.withdrawal, 20, 6, of: 1) == .accepted)
        #expect(driver.money(1) == [1_000, 30])
    }
}
