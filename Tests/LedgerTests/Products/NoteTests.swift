import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// A purchase that fails at bank 1, and goes on at another bank.
@Suite("Notes about failed payments")
struct NoteTests {
    private let driver: ShardDriver
    private let failed = payment(1, 3, 11, sequence: 1)
    private let successors = [payment(2, 3, 11, sequence: 7), payment(4, 3, 11, sequence: 7)]

    init() {
        driver = ShardDriver()
        driver.load([bank(1, netDebitCap: 10), bank(2), bank(3), bank(4)])
        driver.open(testDay)
    }

    private func note(_ payment: Instruction, _ successor: Instruction) -> Instruction {
        .note(payment.id, resumedBy: successor.id)
    }

    @Test("the first note wins: the same one is a duplicate, another one a conflict")
    func first() {
        #expect(driver.decide(failed).outcome == .insufficientFunds)
        let notes = successors.map { note(failed, $0) }
        let decisions = driver.entry { builder in for note in notes + notes { builder.append(note) } }
        #expect(decisions.map(\.outcome) == [.noted, .noted, .noted, .noted])
        #expect(
            decisions.map(\.status) == [.decided, .needsDuplicateCheck, .needsDuplicateCheck, .needsDuplicateCheck])
        #expect(ShardLedger.compare(new: notes[0], stored: notes[0]) == .duplicate)
        #expect(ShardLedger.compare(new: notes[1], stored: notes[0]) == .idConflict)
        driver.expectKnown(failed, .insufficientFunds)
        #expect(driver.money(1) == [10, 0])
    }

    @Test("a payment that is accepted, reserved or unknown cannot be resumed, and its note may come later")
    func notFailed() {
        let authoriser = payment(2, 3, 5, sequence: 1).withAuthorisation()
        let paid = payment(2, 3, 5, sequence: 2)
        #expect(driver.decide(note(authoriser, paid)).outcome == .notFailed)
        #expect(driver.decide(authoriser).outcome == .reserved)
        #expect(driver.decide(note(authoriser, paid)).outcome == .notFailed)
        #expect(driver.decide(authoriser.rejecting(.accountBlocked)).outcome == .accountBlocked)
        #expect(driver.decide(note(authoriser, paid)).outcome == .noted)
        // The next note of the purchase is about the successor.
        #expect(driver.decide(paid).outcome == .accepted)
        #expect(driver.decide(note(paid, successors[1])).outcome == .notFailed)
    }

    @Test("a successor that was never sent is made void first")
    func voided() {
        #expect(driver.decide(failed).outcome == .insufficientFunds)
        #expect(driver.decide(note(failed, successors[0])).outcome == .noted)
        #expect(driver.decide(note(successors[0], successors[1])).outcome == .notFailed)
        #expect(driver.decide(.queryOrVoid(successors[0].id)).outcome == .voided)
        #expect(driver.decide(note(successors[0], successors[1])).outcome == .noted)
        driver.expectKnown(successors[0], .voided)
    }

    @Test("after a restart, a note is still the first one, and a payment still failed")
    func checkpoint() throws {
        driver.decide(failed)
        driver.decide(successors[0].withAuthorisation())
        driver.decide(note(failed, successors[0]))
        driver.decide(.queryOrVoid(successors[0].id))
        let content = driver.ledger.encodeCheckpoint()
        let ledger = try driver.ledger.restored(from: content)
        let replica = ShardDriver(ledger)
        replica.index = driver.index
        replica.expectKnown(note(failed, successors[1]), .noted)
        #expect(replica.decide(note(successors[0], successors[1])).outcome == .noted)
    }

    @Test("only notes have the highest bit, and a note has nothing but two ids")
    func fields() {
        let good = note(failed, successors[0])
        #expect(good.error == nil && good.id.isNote && good.id.payment == failed.id && good.id != failed.id)
        var payment = failed
        payment.id = failed.id.note
        #expect(payment.error == .notSupported && driver.decide(payment).outcome == .unsupported)
        #expect(Instruction.queryOrVoid(failed.id.note).error == .notSupported)
        let changes: [(inout Instruction) -> Void] = [
            { $0.id = failed.id }, { $0.relatedID = .none }, { $0.relatedID = failed.id },
            { $0.relatedID = successors[0].id.note }, { $0.amount = 1 }, { $0.authorisedBy = .debtor },
            { $0.reference = 1 },
        ]
        for change in changes {
            var note = good
            change(&note)
            #expect(note.error == .malformed, "\(note)")
        }
    }
}
