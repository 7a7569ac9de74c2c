import SuanpanClearingModel
import Testing

struct PlainRecordTests {
    @Test("the short checks of plain payments and approvals agree with the full check")
    func shortChecks() {
        let id = TransactionID(debtor: ParticipantID(1), instructing: ParticipantID(2), dayAndSequence: 7)
        let plain = Instruction(id: id, kind: .payout, amount: 5, currency: 156, creditor: ParticipantID(3))
        let changes: [(inout Instruction) -> Void] = [
            { _ in }, { $0.id.debtor = .none }, { $0.id.instructing = .none }, { $0.id = id.note },
            { $0.relatedID.debtor = id.debtor }, { $0.relatedID.dayAndSequence = 1 },
        ]
        for change in changes {
            for kindCode in 0...UInt8.max {
                for side in 0...3 as ClosedRange<UInt8> {
                    for timeout in [0, 1, Limits.longestTimeout, Limits.longestTimeout + 1] {
                        var record = plain
                        change(&record)
                        record.kindCode = kindCode
                        record.authorisedBy = AuthorisingSide(rawValue: side)
                        record.timeoutOrReason = timeout
                        let isPlain = record.error == nil && record.kind?.isPlain == true && record.relatedID == .none
                        #expect(record.isPlainPayment == (isPlain && record.act == .payment))
                        #expect(record.isPlainApproval == (isPlain && record.act == .accept))
                    }
                }
            }
        }
    }
}
