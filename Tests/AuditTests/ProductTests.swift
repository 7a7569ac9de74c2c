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

    @Test func noticesAreReplayedLikeTheLedgerDoes() {
        let cluster = AuditedCluster(seed: 34, rounds: 5)
        let paid = payment(cluster, 5)
        let (payer, payee) = (paid.id.debtor, paid.creditor)
        func notice(_ subject: Notice.Subject, from sender: ParticipantID, to recipient: ParticipantID) -> Instruction {
            let id = TransactionID(
                debtor: sender, instructing: sender, dayAndSequence: payment(cluster, 0).id.dayAndSequence)
            return .notice(Notice(subject, to: recipient, about: paid.id), id: id, amount: 5, currency: paid.currency)
        }
        var (withAccount, unknown) = (notice(.recall, from: payer, to: payee), notice(.recall, from: payer, to: payee))
        withAccount.debtorAccount = 1
        unknown.purpose = 6
        let steps: [(record: Instruction, outcome: Outcome)] = [
            (notice(.recall, from: payer, to: payee), .noted), (notice(.recall, from: payee, to: payer), .unsupported),
            (notice(.recallRefusal, from: payee, to: payer), .noted), (withAccount, .unsupported),
            (notice(.recallRefusal, from: payer, to: payee), .unsupported), (unknown, .unsupported),
            (notice(.agreementEnd, from: payer, to: ParticipantID(60_000)), .creditorUnknown),
        ]
        for (record, outcome) in steps { #expect(decide(record, cluster) == outcome, "\(record)") }
        for shard in 1...3 { cluster.checkpointEverywhere(shard) }
        #expect(cluster.expect(.valid).checkpointsCompared > 0)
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

    @Test func billsClaimsAndInquiriesAreReplayedLikeTheLedgerDoes() throws {
        let cluster = AuditedCluster(seed: 33, rounds: 5)
        var (first, second) = (payment(cluster, 5).withAuthorisation(timeout: 6_000), payment(cluster, 5))
        let token = BillToken(bill: .bill(of: first.creditor, day: first.id.day, sequence: 1), secret: 9)
        let registration = Instruction.registration(
            BillTerms(merchant: MerchantID(7), account: 3, amount: 5, currency: 156, lifetime: 60), token)
        let bill = try #require(Bill(registration, registeredAt: .zero, in: ClearingCalendar()))
        (first.bill, second.bill) = (bill.id, bill.id)
        var forbidden = first
        forbidden.id.instructing = first.creditor
        func claim(_ claim: Claim, _ position: Int) -> Instruction {
            .claim(claim, id: token.claimID(position), secret: token.secret)
        }
        let inquiry = Instruction.inquiry(about: first.id, for: bill, acceptBy: 1, from: second.id.instructing)
        let steps: [(record: Instruction, outcome: Outcome)] = [
            (registration, .noted), (claim(Claim(for: forbidden, hold: 9), 0), .notReserved),
            (claim(Claim(for: first, hold: 9), 0), .noted), (claim(Claim(for: second, hold: 9), 0), .noted),
            (claim(Claim(for: first, hold: 0), 1), .unsupported), (claim(.closing, 2), .noted),
            (second, .accepted), (inquiry, .notReserved),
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
