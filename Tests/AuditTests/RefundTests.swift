import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanText
import SuanpanWire
import Testing

/// Refunds. The audit decides them as the ledger does, and then compares them with the payments.
struct RefundTests {
    private let cluster = AuditedCluster(seed: 31, rounds: 5)

    private func decide(_ record: Instruction) -> Outcome? { cluster.decide(record).outcome }

    /// A payment of 100 from one bank to another. The institution that sends it may debit the first one.
    private func paid() throws -> Instruction {
        let banks = cluster.population.banks.map(\.participant)
        let payment = cluster.payment(from: banks[0], to: banks[1], 100)
        try #require(decide(payment) == .accepted)
        return payment
    }

    private func refund(_ amount: UInt64, of payment: Instruction) -> Instruction {
        cluster.nextSequence += 1
        let id = TransactionID(
            debtor: payment.creditor, instructing: payment.creditor, day: cluster.day, sequence: cluster.nextSequence)
        return .refund(amount, of: payment, id: id)
    }

    @Test func refundsAreReplayedLikeTheLedgerDoes() throws {
        let payment = try paid()
        // The institution may debit the bank, but it was not paid.
        var stranger = refund(1, of: payment)
        stranger.id.instructing = payment.id.instructing
        #expect(stranger.id.instructing != stranger.id.debtor && decide(stranger) == .unsupported)
        let asked = refund(30, of: payment).withAuthorisation(
            .creditor, timeout: Limits.longestTimeout)
        let outcomes = [refund(60, of: payment), refund(60, of: payment), asked, refund(20, of: payment)].map(decide)
        #expect(outcomes == [.accepted, .refundExceeded, .reserved, .refundExceeded])
        let owner = Int(cluster.topology.slots.route(payment.creditor, sequence: 0).rawValue)
        func expectEqualState() throws {
            cluster.settle()
            let (replay, logs) = try cluster.replayed()
            let state = cluster.ledger(owner).encodeState()
            let fault = withExtendedLifetime((state, logs)) {
                replay.fault(inState: state.bytes, of: ShardID(UInt16(owner)))
            }
            #expect(replay.problem == nil && fault == nil)
        }
        try expectEqualState()
        #expect(decide(asked.rejecting(.debitDeclined)) == .debitDeclined)
        #expect(decide(refund(40, of: payment)) == .accepted)
        try expectEqualState()
        cluster.checkpointEverywhere(owner)
        #expect(!cluster.expect(.valid).notes.contains { $0.contains("refunded") })
    }

    /// The participant has done this with its own money, so the cluster is sound.
    private func expectOverRefund(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) {
        let report = cluster.expect(.valid, sourceLocation: sourceLocation)
        let isTold = report.overRefundCount == 1 && report.overRefunds.allSatisfy { $0.contains(text) }
        #expect(isTold && report.text.contains(text), "\(report.text)", sourceLocation: sourceLocation)
        #expect(JSON.text(report).contains("\"overRefundCount\":1,"), sourceLocation: sourceLocation)
    }

    @Test func moreIsRefundedThanWasPaid() throws {
        var payment = try paid()
        payment.amount = 1_000
        #expect(decide(refund(101, of: payment)) == .accepted)
        expectOverRefund("\(payment.id), from which it has received CNY 1.00")
    }

    @Test func whatWasNeverPaidIsRefunded() throws {
        var payment = try paid()
        payment.id.dayAndSequence += 1 << 40
        #expect(decide(refund(1, of: payment)) == .accepted)
        expectOverRefund("from which it has received CNY 0.00")
    }

    /// The first entries are deleted, so the replay starts from checkpoints.
    @Test func aLaterStartAlsoKnowsWhatWasNeverPaid() throws {
        let payment = try paid()
        cluster.expire()
        cluster.journal = []
        #expect(decide(refund(100, of: payment)) == .accepted)
        // The checkpoint says that the payment was accepted, but not how much it was.
        let report = cluster.expect(.valid)
        #expect(report.notes.contains { $0.contains("refunds of 1 payment could not be compared") }, "\(report.text)")
        var other = payment
        other.id.dayAndSequence += 1 << 40
        #expect(decide(refund(1, of: other)) == .accepted)
        expectOverRefund("from which it has received CNY 0.00")
    }

    @Test func anotherAmountThatHarmsNobodyIsOnlyNoted() throws {
        var payment = try paid()
        payment.amount = 99
        #expect(decide(refund(99, of: payment)) == .accepted)
        #expect(
            cluster.expect(.valid).notes.contains { $0.contains("says that the payment was CNY 0.99: it was CNY 1.00") }
        )
    }
}
