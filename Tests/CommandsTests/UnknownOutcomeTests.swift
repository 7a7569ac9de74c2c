import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanCommands
import SuanpanSettlement
import Testing

/// The exit code 1 is never said of a transfer that may be booked.
struct UnknownOutcomeTests {
    @Test func theSameTransferIsNotFinished() throws {
        var bank = CentralBank()
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        func deposit(_ amount: UInt64) throws {
            _ = try bank.begin(amount, of: owner, by: ParticipantID(30), isWithdrawal: false, on: BusinessDay(20_780))
        }
        try deposit(500)
        let failure = #expect(throws: Failure.self) { try deposit(500) }
        #expect(failure?.code == .outcomeUnknown && failure?.exitCode == 2)
        #expect(bank.balance(of: owner.id) == 500)
        bank.behaviour.short = [owner.id]
        #expect(throws: CentralBank.Refusal.short(owner.id)) { try deposit(7) }
    }
}
