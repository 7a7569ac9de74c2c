import SuanpanClearingModel
import SuanpanLedger
import SuanpanSimulation
import SuanpanTestKit
import Testing

/// Whatever a correct cluster goes through, the checker stays silent, and has looked at everything.
@Suite("The checker, given a correct cluster", .needsSimulator)
struct GoodHistoryTests {
    /// Nobody subscribes here, no window is cut off, no money is given back, no payment resumed, no stranger
    /// answers, no two operators share a row, and no quorum is lost. Only a world judges the service.
    private static let unused = [
        "ServedDuringFaults", "MajorityCommits", "ShortQueues", "NotifiedPayments", "EqualReports", "NetPositions",
        "ClosedWindows", "PrefundedOnly", "SettledOnce", "MoneyAtCentralBank", "OnlyPartiesLearn", "IdentifiersStay",
        "BlocksHold", "BlocksComeLast", "EndsAreNotified", "EqualSortedRuns", "KeptEntries", "OneHistory",
        "RecoveryMakesNoMoney", "NoLostUpdate",
        "SuccessorCanWin", "OldImagesWait", "RecalledByPayer", "RefundsWithinPayment", "PaidOnce", "BillPaidOnce",
    ]

    private func expectValid(
        _ checker: Checker,
        idle: [String] = ["MembershipAfterCommit", "MembershipSteps", "RepairCompletes", "RefusalIsFinal"]
    ) {
        checker.finished()
        #expect(checker.violation == nil, "\(checker.violation!)")
        #expect(checker.verdict == .valid, "\(checker.coverage)")
        #expect(checker.coverage.idle == idle + Self.unused, "\(checker.coverage)")
    }

    @Test("finds nothing in payments, repeats, conflicts, queries, lowered caps and quiet", arguments: [1, 4])
    func payments(shards: Int) throws {
        let payments = try CheckedPayments(shards: shards, netDebitCap: 2_000)
        for number in UInt64(1)...60 {
            let payment = payments.payment(number, from: Int(number % 5), to: Int(5 + number % 7), amount: 40 + number)
            _ = try #require(payments.decide(payment))
            if number % 7 == 0 {
                #expect(payments.decide(payment)?.status == .duplicate)
                var altered = payment
                altered.amount += 1
                #expect(payments.decide(altered)?.status == .idConflict)
                #expect(payments.query(payment.id)?.status == .decided)
                #expect(payments.query(payments.payment(1_000 + number, from: 1, to: 2).id)?.status == .notFound)
            }
            if number == 30 {
                payments.scenario.change([.participant(bank(payments.participants[1].rawValue, netDebitCap: 10))])
            }
        }
        payments.cluster.run(milliseconds: 2_000)
        let quiet = ["MembershipAfterCommit", "MembershipSteps", "KeptOverRestarts", "RepairCompletes"]
        if shards == 1 {
            payments.checker.finished()
            #expect(payments.checker.violation == nil)
            #expect(payments.checker.coverage.idle == quiet + ["CreditStreamOrder", "RefusalIsFinal"] + Self.unused)
        } else {
            expectValid(payments.checker, idle: quiet + ["RefusalIsFinal"])
        }
    }

    @Test("finds nothing in killed leaders, power cuts and restarts", arguments: UInt64(1)...6)
    func restarts(seed: UInt64) throws {
        let payments = try CheckedPayments(shards: 3, seed: seed)
        let cluster = payments.cluster
        var random = SeededRandom(seed: seed)
        for number in UInt64(1)...60 {
            _ = payments.decide(
                payments.payment(number, from: Int(number % 6), to: Int(6 + number % 6), amount: number))
            guard number % 6 == 0 else { continue }
            let victim = cluster.machines[Int(random.below(3))]
            cluster.kill(victim.node, power: random.below(2) == 0)
            cluster.run(milliseconds: Int(random.below(1_500)))
            if random.below(4) == 0 {
                for machine in cluster.machines where machine.engine != nil { cluster.kill(machine.node, power: true) }
            }
            for machine in cluster.machines where machine.engine == nil { cluster.start(machine.node) }
        }
        cluster.run(milliseconds: 3_000)
        expectValid(payments.checker)
    }

    @Test("finds nothing in checkpoints and a wiped node that comes back by a snapshot")
    func snapshots() throws {
        let payments = try CheckedPayments(shards: 2, options: LedgerOptions(checkpointIntervalBytes: 4_096))
        let cluster = payments.cluster
        for number in UInt64(1)...80 {
            payments.decide(payments.payment(number, from: Int(number % 6), to: Int(6 + number % 6), amount: number))
        }
        let victim = cluster.machines[2]
        cluster.kill(victim.node)
        cluster.wipe(victim.node)
        cluster.start(victim.node)
        cluster.run(milliseconds: 8_000)
        for number in UInt64(81)...120 {
            payments.decide(payments.payment(number, from: Int(number % 6), to: Int(6 + number % 6), amount: number))
        }
        cluster.kill(cluster.machines[0].node)
        for number in UInt64(121)...130 {
            #expect(payments.decide(payments.payment(number, from: 1, to: 7))?.outcome == .accepted)
        }
        cluster.start(cluster.machines[0].node)
        cluster.run(milliseconds: 3_000)
        expectValid(payments.checker, idle: ["RepairCompletes", "RefusalIsFinal"])
    }

    @Test("finds nothing where ids are made to share fingerprints")
    func collisions() throws {
        let payments = try CheckedPayments(shards: 2, options: LedgerOptions(fingerprintMask: 31))
        var others = 0
        for number in UInt64(1)...60 {
            let decision = payments.decide(payments.payment(number, from: Int(number % 4), to: 7, amount: 1))
            if decision?.status == .chooseAnotherSequence { others += 1 }
        }
        #expect(others > 0)
        payments.cluster.run(milliseconds: 1_000)
        payments.checker.finished()
        #expect(payments.checker.violation == nil, "\(payments.checker.violation!)")
    }
}
