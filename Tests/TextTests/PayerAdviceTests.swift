import ClearingModel
import Testing
import Text

/// What people at a till hear after a payment was rejected.
struct PayerAdviceTests {
    private static let id = TransactionID(
        debtor: ParticipantID(17), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: 42)
    private static let end = ClearingCalendar().closingTime(of: id.day)

    private func advice(_ outcome: Outcome, until end: WallTime? = Self.end) -> String? {
        outcome.advice(on: Self.id, resuming: "suanpan payment resume \(Self.id)", until: end)
    }

    @Test(arguments: Outcome.allCases)
    func everyRejectionSaysWhoCanDoWhat(outcome: Outcome) {
        let isRejection = ![.accepted, .reserved, .noted, .notReserved, .notFailed].contains(outcome)
        guard isRejection, let text = advice(outcome) else {
            #expect(!isRejection && advice(outcome) == nil)
            return
        }
        let others = ["participant 17", "participant 1", "the payee's side", "the operator"]
        let isForOthers = others.contains { text.hasPrefix("The payer can do nothing about it, but \($0) can ") }
        #expect(isForOthers == (outcome.row.guidance == .none), "\(text)")
        #expect(text.hasPrefix("The payer can ") && text.hasSuffix("."), "\(text)")
        #expect(text.contains("until 2026-11-23 18:00 UTC") == outcome.canBeResumed, "\(text)")
    }

    @Test func examples() {
        let resume = "Then 'suanpan payment resume 17-1-20261123-42' goes on, until 2026-11-23 18:00 UTC."
        #expect(advice(.accountBlocked) == "The payer can have the account unlocked by participant 17. \(resume)")
        #expect(
            advice(.debtorTimeout, until: nil)
                == "The payer can try again later. It depends on participant 17. A new try needs a new id.")
        #expect(advice(.dayNotOpen, until: nil) == "The payer can try again later.")
        #expect(
            advice(.creditorUnknown)
                == "The payer can do nothing about it, but participant 1 can correct the payee's side, because there "
                + "is no such participant. A new try needs a new id.")
        #expect(
            advice(.noPermission)
                == "The payer can do nothing about it, but the operator can permit participant 1 to debit participant "
                + "17. A new try needs a new id.")
    }
}
