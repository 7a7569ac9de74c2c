import SuanpanClearingModel
import SuanpanText
import Testing

/// The guidance that people at a till get after a rejection.
struct PayerAdviceTests {
    private static let id = TransactionID(
        debtor: ParticipantID(17), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: 42)
    private static let end = ClearingCalendar().closingTime(of: id.day)

    private func advice(_ outcome: Outcome, to creditor: UInt32? = nil, until end: WallTime? = Self.end) -> String? {
        outcome.advice(
            on: Self.id, to: creditor.map { ParticipantID($0) }, resuming: "suanpan payment resume \(Self.id)",
            until: end)
    }

    @Test(arguments: Outcome.allCases)
    func everyRejectionHasItsCodeAndANextStep(outcome: Outcome) throws {
        #expect((advice(outcome) == nil) == (outcome.repairedBy == nil))
        guard let text = advice(outcome) else { return }
        let code = try #require(outcome.isoReason)
        #expect(text.contains(" (\(code)): "), "\(text)")
        #expect(text.hasSuffix("before 2026-11-23 18:00 UTC") == outcome.canBeResumed, "\(text)")
        let mayTryAgain = outcome.isKept && outcome != .blockedByAuthority
        #expect(text.hasSuffix("use a new id") == (mayTryAgain && !outcome.canBeResumed), "\(text)")
    }

    @Test func examples() {
        #expect(
            advice(.accountBlocked)
                == "declined by bank 17, account blocked (AC06): have the bank unblock it, then run "
                + "'suanpan payment resume 17-1-20261123-42' before 2026-11-23 18:00 UTC")
        #expect(
            advice(.debtorTimeout, until: nil)
                == "no response from bank 17 was recorded in time (AB11): wait a moment, and use a new id")
        #expect(
            advice(.blockedByAuthority)
                == "stopped for a regulatory reason (RR04): do not try again, and contact the bank")
        #expect(advice(.dayNotOpen, until: nil) == "business day 20261123 is not open yet (DT04): try again later")
        #expect(advice(.creditorUnknown, to: 99_999) == "unknown creditor 99999 (CNOR): correct it, and use a new id")
        #expect(advice(.creditorUnknown) == "unknown creditor (CNOR): correct it, and use a new id")
    }
}

@Test func aResponseThatWasRecordedLateBlamesNoBank() {
    let id = TransactionID("24-1-20261123-7")!
    func advice(_ outcome: Outcome, _ act: Act) -> String? {
        outcome.advice(on: id, response: act, resuming: "", until: nil)
    }
    #expect(advice(.debtorTimeout, .accept)?.hasPrefix("approved, but recorded after the deadline (AB11)") == true)
    #expect(advice(.creditorTimeout, .reject)?.hasPrefix("declined, but recorded after the deadline") == true)
    #expect(advice(.debtorTimeout, .expire)?.hasPrefix("no response from bank 24 was recorded in time") == true)
    #expect(advice(.accountBlocked, .reject)?.hasPrefix("declined by bank 24") == true)
}
