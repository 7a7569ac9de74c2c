import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// docs/reference/entries.md, "Ends" and rules 8 and 15.
@Suite("An institution that reserves the money of a bank")
struct ReservedFundsTests {
    /// What an operator may do while a payment waits.
    enum Stop: CaseIterable {
        case blocked, withdrawn, blockedForOne, otherKinds, institution, debtor, debtorInDefault, creditor
    }

    private let driver = ReservationTests.driver()

    private func permission(
        over debtors: Permission.Debtors = .every(.bank), kinds: InstructionKinds = .payments, cap: UInt64 = 250,
        _ status: PermissionStatus = .active
    ) -> Permission {
        Permission(
            instructing: ParticipantID(6), debtors: debtors, kinds: kinds, maximumAmount: 1_000, dailyCap: 600,
            reservedCap: cap, status: status)
    }

    /// Institution 6 debits a bank in favour of bank 2.
    private func debit(
        _ amount: UInt64, _ sequence: UInt64, of bank: UInt32 = 1, authoriser party: AuthorisingSide = .creditor
    )
        -> Instruction
    {
        payment(bank, 2, amount, sequence: sequence, instructing: 6).withAuthorisation(party, timeout: 6_000)
    }

    private func apply(_ stop: Stop) -> Outcome {
        var debtor = bank(1, netDebitCap: 1_000)
        switch stop {
        case .blocked: driver.load([], [permission(.blocked)])
        case .withdrawn: driver.load([], [permission(.withdrawn)])
        case .blockedForOne: driver.load([], [permission(over: .one(debtor.id), .blocked)])
        case .otherKinds: driver.load([], [permission(kinds: InstructionKinds(.payout))])
        case .institution:
            driver.load([
                Participant(
                    id: ParticipantID(6), kind: .paymentInstitution, status: .suspended, currency: 156, netDebitCap: 0)
            ])
            return .instructingSuspended
        case .debtor, .debtorInDefault:
            if stop == .debtor { debtor.status = .sendSuspended } else { debtor.isInDefault = true }
            driver.load([debtor])
            return .debtorSuspended
        case .creditor:
            driver.load([bank(2, netDebitCap: 1_000, status: .suspended)])
            return .creditorSuspended
        }
        return .noPermission
    }

    @Test(
        "gets nothing for an approval after an operator has stopped the payment", arguments: Stop.allCases,
        [AuthorisingSide.debtor, .creditor])
    func stopped(_ stop: Stop, party: AuthorisingSide) {
        let debit = debit(100, 1, authoriser: party)
        #expect(driver.decide(debit, at: noon).outcome == .reserved)
        let outcome = apply(stop)
        #expect(driver.decide(debit.accepting).outcome == outcome)
        #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_000, 0])
        driver.expectKnown(debit.accepting, outcome)
    }

    @Test("gets nothing of an indirect participant whose sponsor has defaulted since")
    func sponsor() {
        let request = payment(ReservationTests.indirect, 2, 100, sequence: 1).withAuthorisation()
        #expect(driver.decide(request, at: noon).outcome == .reserved)
        #expect(driver.decide(request.accepting).outcome == .accepted)
        let second = payment(ReservationTests.indirect, 2, 100, sequence: 2).withAuthorisation()
        driver.decide(second)
        #expect(apply(.debtorInDefault) == driver.decide(second.accepting).outcome)
    }

    @Test("keeps no more of each debtor reserved than its permission allows, also after a restore")
    func cap() throws {
        driver.load([], [permission()])
        #expect(driver.decide(debit(100, 1), at: noon).outcome == .reserved)
        #expect(driver.decide(debit(100, 2, authoriser: .debtor)).outcome == .reserved)
        try driver.restart()
        #expect(driver.decide(debit(51, 3)).outcome == .permissionLimitExceeded)
        #expect(driver.decide(debit(50, 4)).outcome == .reserved)
        #expect(driver.decide(debit(250, 5, of: 3)).outcome == .reserved, "another debtor")
        #expect(
            driver.decide(payment(1, 2, 500, sequence: 6).withAuthorisation()).outcome == .reserved, "the bank's own")
        driver.decide(debit(100, 1).accepting)
        #expect(driver.decide(debit(100, 7)).outcome == .reserved)
    }

    @Test("loses a reservation that the debtor cancels, and that is no response of the authoriser")
    func cancel() {
        let (silent, debit) = (debit(1, 1).withAuthorisation(.creditor, timeout: 1), debit(100, 2))
        driver.decide(silent, at: noon)
        driver.decide(debit)
        driver.decide(silent.expiring, at: later(2_000))
        driver.expectKnown(self.debit(99, 2).cancelling, .reserved)
        #expect(driver.decide(debit.cancelling).outcome == .voided && driver.money(1) == [1_000, 0])
        #expect(driver.decide(self.debit(1, 3)).outcome == .creditorOffline)
        driver.expectKnown(debit.accepting, .voided)
        // Nobody can take an id before its payment comes.
        #expect(driver.decide(self.debit(1, 4).cancelling).outcome == .notReserved)
        #expect(self.debit(1, 5, authoriser: .debtor).cancelling.error == .malformed)
    }

    @Test("learns nothing about a debtor without a permission")
    func stranger() {
        _ = apply(.debtorInDefault)
        #expect(driver.decide(payment(1, 2, 1, sequence: 1, instructing: 3)).outcome == .noPermission)
    }
}
