import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// Notes and signings. The audit decides them as the ledger does.
struct ProductTests {
    private func payment(_ cluster: AuditedCluster, _ amount: UInt64) -> Instruction {
        let banks = cluster.population.banks.map(\.participant)
        return cluster.payment(from: banks[0], to: banks[1], amount)
    }

    private func decide(_ record: Instruction, _ cluster: AuditedCluster) -> Outcome? {
        let decision = cluster.decide(record)
        cluster.journal(record, decision)
        return decision.outcome
    }

    @Test func theyAreReplayedLikeTheLedgerDoes() {
        let cluster = AuditedCluster(seed: 32, rounds: 5)
        let (failed, other) = (payment(cluster, 0), payment(cluster, 5))
        let signing = Instruction.sign(
            payment(cluster, 0).id, paying: 0, currency: Population.currency, to: other.creditor, maximumAmount: 500,
            validUntil: .none, timeout: .tenths(Limits.longestTimeout))
        let steps: [(record: Instruction, outcome: Outcome)] = [
            (failed, .amountZero), (.note(other.id, resumedBy: failed.id), .notFailed),
            (.note(failed.id, resumedBy: other.id), .noted), (.note(failed.id, resumedBy: signing.id), .noted),
            (signing, .reserved), (signing.accepting, .reserved), (.note(signing.id, resumedBy: other.id), .notFailed),
            (signing.accepting(agreement: 7), .accepted), (signing, .accepted), (other, .accepted),
        ]
        for (record, outcome) in steps { #expect(decide(record, cluster) == outcome, "\(record)") }
        for shard in 1...3 { cluster.checkpointEverywhere(shard) }
        let report = cluster.expect(.valid)
        #expect(report.payments == UInt64(cluster.accepted) && report.checkpointsCompared > 0)
    }

    @Test func claimsAndInquiriesAreReplayedLikeTheLedgerDoes() {
        let cluster = AuditedCluster(seed: 33, rounds: 5)
        let (first, second) = (payment(cluster, 5).withAuthorisation(timeout: 6_000), payment(cluster, 5))
        let bill = Bill(acquirer: first.creditor, merchant: MerchantID(7), day: first.id.day, number: 1)
        let claims = [first, second].map { Instruction.claim(Claim(bill, for: $0.id, hold: 9), id: bill.claimID(0)) }
        let inquiry = Instruction.inquiry(about: first.id, to: bill.merchant, acceptBy: 1, from: second.id.instructing)
        let wrong = Instruction.claim(Claim(bill, for: first.id, hold: 0), id: bill.claimID(1))
        let steps: [(record: Instruction, outcome: Outcome)] = [
            (claims[0], .noted), (claims[1], .noted), (wrong, .unsupported), (inquiry, .notReserved),
            (first, .reserved), (inquiry, .reserved),
            (first.rejecting(.creditorAccountUnknown), .creditorAccountUnknown),
        ]
        for (record, outcome) in steps { #expect(decide(record, cluster) == outcome, "\(record)") }
        for shard in 1...3 { cluster.checkpointEverywhere(shard) }
        #expect(cluster.expect(.valid).checkpointsCompared > 0)
    }

    @Test func aPaymentThatFailedBeforeTheStartOfTheReplay() {
        let cluster = AuditedCluster(seed: 15, rounds: 60)
        let (failed, paid, next) = (payment(cluster, 0), payment(cluster, 5), payment(cluster, 5))
        #expect(decide(failed, cluster) == .amountZero && decide(paid, cluster) == .accepted)
        cluster.expire()
        cluster.journal = []
        #expect(decide(.note(failed.id, resumedBy: next.id), cluster) == .noted)
        #expect(decide(.note(paid.id, resumedBy: next.id), cluster) == .notFailed)
        for shard in 1...3 { cluster.checkpointEverywhere(shard) }
        cluster.expect(.valid)
    }
}
