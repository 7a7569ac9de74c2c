import SuanpanClearingModel
import SuanpanGateway
import Testing

struct NoticeQuotaTests {
    @Test func eachSenderRecipientAndSubjectHasItsOwnForAMinute() {
        var quota = NoticeQuota()
        let start = ContinuousClock.now
        func take(_ subject: Notice.Subject, from: UInt32, to: UInt32, after seconds: Int = 0) -> Bool {
            quota.take(subject, from: ParticipantID(from), to: ParticipantID(to), now: start + .seconds(seconds))
        }
        let taken = (0..<1_100).count { _ in take(.recall, from: 1, to: 2) }
        #expect(taken == 1_000)
        let others = [take(.recall, from: 3, to: 2), take(.recall, from: 1, to: 3), take(.payerCode, from: 1, to: 2)]
        #expect(others == [true, true, true])
        let later = [10, 60].map { take(.recall, from: 1, to: 2, after: $0) }
        #expect(later == [false, true])
    }
}
