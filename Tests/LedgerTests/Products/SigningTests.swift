import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// A payer signs an agreement at bank 1, to pay institution 2 by it.
@Suite("Signing an agreement")
struct SigningTests {
    private let driver = ReservationTests.driver()

    private func signing(_ amount: UInt64, _ number: UInt64 = 1) -> Instruction {
        .sign(
            payment(1, 2, 0, sequence: number).id, paying: amount, currency: 156, to: ParticipantID(2),
            maximumAmount: 1 << 40 | 5, validUntil: testDay.next, timeout: .tenths(10))
    }

    @Test("the bank's approval gives the agreement its number, and makes the first payment")
    func both() {
        let signing = signing(100)
        #expect(driver.decide(signing).outcome == .reserved)
        #expect(driver.money(1) == [900, 100])
        // Without a number there is no agreement.
        driver.expectKnown(signing.accepting, .reserved)
        #expect(driver.decide(signing.accepting(agreement: 77)).outcome == .accepted)
        #expect(driver.money(1) == [900, 0] && driver.money(2) == [1_100, 0])
        let approval = signing.accepting(agreement: 77)
        for again in [signing, approval] {
            driver.expectKnown(again, .accepted)
            #expect(ShardLedger.compare(new: again, stored: approval) == .duplicate)
            #expect(ShardLedger.compare(new: approval, stored: again) == .duplicate)
        }
        // The first number counts.
        let otherNumber = signing.accepting(agreement: 78)
        driver.expectKnown(otherNumber, .accepted)
        #expect(ShardLedger.compare(new: otherNumber, stored: approval) == .idConflict)
        var otherAmount = approval
        otherAmount.relatedID.parties += 1
        #expect(ShardLedger.compare(new: otherAmount, stored: signing) == .idConflict)
    }

    @Test("a decline leaves neither an agreement nor a payment")
    func neither() {
        let signing = signing(100)
        driver.decide(signing)
        #expect(driver.decide(signing.rejecting(.payerNotVerified)).outcome == .payerNotVerified)
        #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_000, 0])
    }

    @Test("without a first payment, no money moves and no payment counts")
    func free() {
        let signing = signing(0)
        #expect(driver.decide(signing).outcome == .reserved)
        #expect(driver.decide(signing.accepting(agreement: 77)).outcome == .accepted)
        #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_000, 0])
        driver.setWindows(open: 2)
        driver.entry()
        #expect(driver.ledger.report(of: WindowID(1))?.rows.isEmpty == true)
    }

    @Test("the debtor's bank authorises every signing, and only the bank's approval has an agreement number")
    func fields() {
        let good = signing(5)
        #expect(
            good.error == nil && good.signing?.maximumAmount == 1 << 40 | 5 && good.signing?.validUntil == testDay.next)
        #expect(good.accepting(agreement: 1).error == nil && good.rejecting(.debitDeclined).error == nil)
        #expect(good.expiring.error == nil && good.accepting.error == .malformed)
        let bytes = good.withBytes { Array($0[16..<32]) }
        #expect(bytes[0..<8].elementsEqual([5, 0, 0, 0, 0, 1, 0, 0]))
        #expect(bytes[8..<16].elementsEqual([0x2D, 0x51, 0, 0, 0, 0, 0, 0]))
        let changes: [(inout Instruction) -> Void] = [
            { $0.authorisedBy = .creditor }, { $0.agreement = 1 },
            { $0.relatedID.dayAndSequence |= 1 << 16 },
        ]
        for change in changes {
            var signing = good
            change(&signing)
            #expect(signing.error == .malformed && signing.productFieldError != nil, "\(signing)")
        }
    }
}
