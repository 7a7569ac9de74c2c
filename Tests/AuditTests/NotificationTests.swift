import SuanpanAudit
import SuanpanClearingModel
import Testing

/// What subscribers have heard, compared with the log.
struct NotificationTests {
    private let cluster = AuditedCluster(seed: 5, rounds: 15)

    /// One subscriber received for all payers and institutions, and another one for all payees.
    private var notifications: [String] {
        decided.flatMap { line -> [String] in
            let told = line.contains("\"accepted\"") ? [5, 2] : [4]
            return told.map { line.replacing("}", with: ",\"roles\":\($0)}") }
        }
    }

    /// Nobody hears of payments whose day is not open, because they may be decided later.
    private var decided: [String] { cluster.journal.filter { !$0.contains("\"dayNotOpen\"") } }

    private func expect(
        _ notifications: [String], wrong: UInt64 = 0, missingNotifications: UInt64 = 0, _ text: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let report = cluster.audit(notifications: notifications)
        let isRight =
            report.verdict == .invalid && report.problemCount == Int(wrong + missingNotifications)
            && report.wrongNotifications == wrong
            && report.missingNotifications == missingNotifications && report.problems.contains { $0.contains(text) }
        #expect(isRight, "'\(text)' in \(report.text)", sourceLocation: sourceLocation)
    }

    @Test func everybodyWasTold() {
        let notifications = notifications
        let report = cluster.audit(notifications: notifications)
        #expect(report.verdict == .valid, "\(report.text)")
        #expect(
            report.notifications == UInt64(notifications.count) && report.notifications > report.payments * 2
                && report.missingNotifications == 0)
    }

    /// A step that is cut short must not look like lost payments or missing notifications, nor like a valid audit.
    @Test func aCancelledAuditEndsEarlyAndProvesNothing() {
        let notifications = notifications
        func audit(cancelledAfter limit: Int) -> (report: AuditReport, questions: Int) {
            var questions = 0
            let isCancelled = {
                questions += 1
                return questions > limit
            }
            return (cluster.audit(notifications: notifications, isCancelled: isCancelled), questions)
        }
        let all = audit(cancelledAfter: .max).questions
        for limit in [0, all / 4, all / 2, all - 5, all - 1] {
            let (report, questions) = audit(cancelledAfter: limit)
            #expect(report.verdict == .unknown && report.unchecked == ["the audit was cancelled"], "\(report.text)")
            #expect(questions < limit + 20 && all > 60, "\(questions) of \(all) questions, cancelled after \(limit)")
        }
    }

    /// `suanpan payment subscribe` prints more about each payment.
    @Test func aRegulatorHearsForEverybody() {
        let more = ", \"isoReason\": null, \"kind\": \"payout\", \"amount\": 5}"
        let notifications = decided.map { $0.replacing("}", with: more) }
        let report = cluster.audit(notifications: notifications)
        #expect(report.verdict == .valid && report.notifications == UInt64(notifications.count), "\(report.text)")
    }

    @Test func aPayeeWhomNobodyTold() throws {
        var notifications = notifications
        let at = try #require(notifications.firstIndex { $0.contains("\"roles\":2}") })
        notifications.remove(at: at)
        expect(notifications, missingNotifications: 1, "is accepted, and nobody notified its payee")
    }

    @Test func aSubscriberThatHeardNothing() {
        expect([], missingNotifications: UInt64(decided.count), "nobody notified its payer and payee and institution")
    }

    @Test func aPaymentThatWasToldTwice() throws {
        let again = try #require(notifications.first { $0.contains("\"roles\":5}") })
        expect(notifications + [again], wrong: 1, "notified twice to its payer and institution")
    }

    @Test func aLossTakesBackOnlyEarlierLinesOfItsSubscriber() throws {
        let line = try #require(notifications.first { $0.contains("\"shard\":1,") })
        let lost = line.replacing("\"index\":", with: "\"index\":99").replacing("}", with: ",\"subscriber\":1}")
        let loss = #"{"lostAfter": 1, "shard": 1, "subscriber": 1}"#
        let report = cluster.audit(notifications: notifications + [lost, loss])
        #expect(report.verdict == .valid, "\(report.text)")
        let others = [loss.replacing("1}", with: "2}"), loss.replacing(": 1, \"sh", with: ": \(UInt64.max), \"sh")]
        expect(notifications + [loss, lost] + others, wrong: 1, "which decided something else")
    }

    @Test func anotherOutcomeThanTheOneInTheLog() throws {
        var notifications = notifications
        let at = try #require(notifications.firstIndex { $0.contains("\"roles\":2}") })
        notifications[at] = notifications[at].replacing("accepted", with: "insufficientFunds")
        expect(notifications, wrong: 1, missingNotifications: 1, "which decided something else")
    }

    @Test func aRejectionThatThePayeeHeardOf() throws {
        var notifications = notifications
        let at = try #require(notifications.firstIndex { $0.contains("\"roles\":4}") })
        notifications[at] = notifications[at].replacing("\"roles\":4}", with: "\"roles\":6}")
        expect(notifications, wrong: 1, missingNotifications: 1, "a participant that it does not concern")
    }

    @Test func aPaymentThatIsNotInTheLog() throws {
        let line = try #require(notifications.first)
        let stranger = line.replacing("\"shard\":", with: "\"shard\":9")
        expect(notifications + [stranger], wrong: 1, "which decided something else")
    }
}
