import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanText
import SuanpanWire
import Testing

/// Payments that ask a bank. The audit must decide them as the ledger does.
struct AuthorisationTests {
    /// A cluster with daily caps, low limits and an indirect participant, and the banks that answer its authorisation
    /// requests.
    private func world(seed: UInt64, rounds: Int) -> (AuditedCluster, Banks) {
        let cluster = AuditedCluster(seed: seed, participants: 40, rounds: 0)
        for bank in 20..<30 { cluster.people[bank].netDebitCap = 300_000 }
        cluster.people.append(sponsored(1, by: cluster.people[25].id.rawValue, netDebitCap: 200_000))
        cluster.commitDirectory(cluster.people[20...].map { .participant($0) })
        cluster.commitDirectory(
            (16..<30).map { bank in
                .permission(
                    Permission(
                        instructing: ParticipantID(1 + UInt32(bank % 4)), debtors: .one(cluster.people[bank].id),
                        maximumAmount: 45_000, floorLimit: 20_000, dailyCap: 150_000))
            })
        for shard in 1...cluster.shardCount { cluster.sendDirectory(shard) }
        let banks = Banks(cluster)
        for turn in 1...rounds {
            // The time for most answers is over.
            if turn % 10 == 0 { cluster.wait(1_200_000) }
            banks.round()
        }
        return (cluster, banks)
    }

    /// A payment that gives the debtor's bank ten minutes.
    private func authorisation(_ cluster: AuditedCluster, _ shard: Int) -> Instruction {
        let debtor = cluster.population.banks.map(\.participant).first {
            Int(cluster.topology.slots.route($0, sequence: 0).rawValue) == shard
        }!
        var one = cluster.payment(from: debtor, to: cluster.people.last { $0.id != debtor }!.id, 777)
        one.authorisedBy = .debtor
        one.timeoutOrReason = Limits.longestTimeout
        return one
    }

    @Test(arguments: UInt64(1)...8)
    func everyEndIsReplayedLikeTheLedgerDoes(seed: UInt64) {
        let (cluster, banks) = world(seed: seed, rounds: 55)
        for shard in 1...3 { cluster.checkpointEverywhere(shard, on: [0]) }
        let report = cluster.expect(.valid)
        #expect(report.checkpointsCompared == 3 && report.imbalance == 0)
        #expect(report.payments == UInt64(cluster.accepted))
        #expect(report.reserved == UInt64(banks.waiting.joined().count))
        // The banks have answered in all ways.
        for outcome in [
            Outcome.reserved, .voided, .accountInsufficientFunds, .debtorTimeout, .debtorOffline, .notReserved,
        ] {
            #expect(cluster.journal.contains { $0.contains("\"\(outcome.name)\"") }, "\(outcome)")
        }
    }

    @Test(arguments: [-400_000, 400_000, .min, .max] as [Int64])
    func aTimeShiftIsReplayedLikeTheLedgerDoes(shift: Int64) {
        let (cluster, banks) = world(seed: 1, rounds: 25)
        #expect(banks.waiting.joined().count > 0)
        cluster.timeShift = shift
        for shard in 1...3 {
            cluster.commit(shard) { _ in }
            cluster.checkpointEverywhere(shard, on: [0])
        }
        #expect(cluster.expect(.valid).checkpointsCompared == 3)
    }

    @Test(arguments: UInt64(1)...3)
    func theStateHasTheReservationsOfTheReplay(seed: UInt64) throws {
        let (cluster, banks) = world(seed: seed, rounds: 25)
        let (replay, logs) = try cluster.replayed()
        #expect(replay.problem == nil)
        for shard in 1...cluster.shardCount {
            let (id, waiting) = (ShardID(UInt16(shard)), banks.waiting[shard])
            let state = cluster.ledger(shard).encodeState()
            let difference = withExtendedLifetime(state) { replay.fault(inState: state.bytes, of: id) }
            #expect(difference == nil)
            #expect(replay.reservations(of: id) == waiting.count)
            for payment in waiting {
                #expect(replay.decision(of: payment.id, in: id)?.outcome == .reserved)
                let reserved = waiting.filter { $0.id.debtor == payment.id.debtor }.map { Int128($0.amount) }
                #expect(replay.position(of: payment.id.debtor, in: id)?.reserved == reserved.reduce(0, +))
            }
        }
        // The replay reads the payloads again.
        withExtendedLifetime(logs) {}
    }

    @Test func aPaymentThatWasReservedBeforeTheStartOfTheReplay() {
        let cluster = AuditedCluster(seed: 15, rounds: 60)
        let asked = authorisation(cluster, 1)
        let first = cluster.commit(1) { $0.append(asked) }[0]
        cluster.expire()
        cluster.journal = []
        #expect(cluster.expect(.valid).reserved == 1)
        let yes = cluster.commit(1) { $0.append(asked.accepting) }[0]
        cluster.journal(asked, yes)
        let again = cluster.commit(1) { $0.append(asked) }[0]
        #expect(first.outcome == .reserved && yes.outcome == .accepted && again.status == .needsDuplicateCheck)
        for shard in 1...3 { cluster.checkpointEverywhere(shard) }
        #expect(cluster.expect(.valid).reserved == 0)
    }

    @Test func aDayClosesAfterItsLastReservation() {
        let cluster = AuditedCluster(seed: 16, rounds: 5)
        let asked = authorisation(cluster, 1)
        func close() {
            cluster.commit(1) { builder in
                let added = builder.add(Marker.closeDay(cluster.day))
                precondition(added)
            }
        }
        cluster.commit(1) { $0.append(asked) }
        close()
        let no = cluster.commit(1) { $0.append(asked.rejecting(.accountBlocked)) }[0]
        close()
        let late = cluster.commit(1) { $0.append(authorisation(cluster, 1)) }[0]
        #expect(no.outcome == .accountBlocked && late.outcome == .dayClosed)
        cluster.checkpointEverywhere(1)
        cluster.expect(.valid)
    }

    @Test func aReservationIsNoFinalOutcome() {
        let cluster = AuditedCluster(seed: 17, rounds: 5)
        let asked = authorisation(cluster, 2)
        let reserved = cluster.commit(2) { $0.append(asked) }[0]
        cluster.journal(asked, reserved)
        // Another attempt has got no reply.
        cluster.journal.append(
            "{\"id\":\"\(asked.id)\",\"outcome\":\"unknown\",\"shard\":2,\"index\":0,\"slot\":0,\"window\":0,\"ledgerTime\":0}"
        )
        let before = cluster.expect(.valid)
        #expect(before.reserved == 1 && before.unknownRejected == 1 && before.unknownAccepted == 0)
        #expect(before.text.contains("still reserved") && JSON.text(before).contains("\"reserved\":1,"))

        cluster.journal(asked, cluster.commit(2) { $0.append(asked.accepting) }[0])
        let after = cluster.expect(.valid)
        #expect(after.reserved == 0 && after.unknownRejected == 0 && after.unknownAccepted == 1)
        #expect(after.payments == UInt64(cluster.accepted) && after.duplicated == 0)
        #expect(!after.text.contains("still reserved"))

        // A client received "accepted" before the bank had answered.
        cluster.journal(asked, reserved, outcome: "accepted")
        let wrong = cluster.expect(.invalid)
        #expect(wrong.problems.contains { $0.contains("acknowledged as accepted") && $0.contains("gives reserved") })
    }

    @Test func subscribersHearTheEndOfAQuestion() throws {
        let (cluster, _) = world(seed: 18, rounds: 15)
        let others = ["dayNotOpen", "notReserved", "reserved"]
        let results = cluster.journal.filter { line in !others.contains { line.contains("\"\($0)\"") } }
        let right = cluster.audit(notifications: results)
        #expect(right.verdict == .valid && right.notifications == UInt64(results.count), "\(right.text)")

        let authorisation = try #require(cluster.journal.first { $0.contains("\"reserved\"") })
        let wrong = cluster.audit(notifications: results + [authorisation])
        #expect(wrong.wrongNotifications == 1 && wrong.missingNotifications == 0, "\(wrong.text)")
    }
}

/// Banks that answer in time, too late, twice, wrongly or never.
private final class Banks {
    private let cluster: AuditedCluster
    /// For each shard, the payments that wait for an answer.
    private(set) var waiting: [[Instruction]]

    init(_ cluster: AuditedCluster) {
        self.cluster = cluster
        waiting = Array(repeating: [], count: cluster.shardCount + 1)
    }

    /// Every shard decides new payments, and what the banks say of earlier ones.
    func round() {
        for shard in 1...cluster.shardCount {
            let records = cluster.records(shard, 12).map(asking) + waiting[shard].flatMap(answers)
            let decisions = cluster.commit(shard, flush: true) { builder in
                cluster.addCredits(shard, &builder)
                for record in records { builder.append(record) }
            }
            for (record, decision) in zip(records, decisions) where decision.status == .decided {
                cluster.journal(record, decision)
                waiting[shard].removeAll { $0.id == record.id }
                if decision.outcome == .reserved { waiting[shard].append(record) }
            }
        }
        cluster.settle()
    }

    /// Most payments ask somebody. Some records answer an authorisation request that nobody has asked.
    private func asking(_ payment: Instruction) -> Instruction {
        guard payment.kind != .queryOrVoid, !payment.needsAuthorisation, cluster.random.below(4) > 0 else {
            return payment
        }
        var asked = payment
        asked.authorisedBy = cluster.random.below(3) == 0 ? .creditor : .debtor
        asked.timeoutOrReason = 1 + UInt16(cluster.random.below(20))
        return cluster.random.below(20) == 0 ? asked.accepting : asked
    }

    private func answers(_ payment: Instruction) -> [Instruction] {
        switch cluster.random.below(14) {
        case 0...3: return [payment.accepting]
        case 4: return [payment.rejecting(.accountInsufficientFunds)]
        case 5: return [payment.rejecting(.debitDeclined), payment.accepting]
        case 6: return [.queryOrVoid(payment.id)]
        case 7: return [payment.expiring]
        case 8: return [payment]
        case 9:
            var other = payment.accepting
            other.amount += 1
            return [other]
        default: return []
        }
    }
}
