import SuanpanClearingModel
import SuanpanEngine
import SuanpanFileFormats
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Payments that are only in runs")
struct SortedRunTests {
    private let shard = SortedRunScenario.shard

    enum Event: CaseIterable { case nothing, kill, powerLoss, newLeader }

    @Test("are repeated, queried, fetched, noted and refunded like new ones", arguments: Event.allCases)
    func known(after event: Event) throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster) = (runs.scenario, runs.cluster)
        let old = try runs.payLongAgo()
        switch event {
        case .nothing: break
        case .kill, .powerLoss: try runs.restart(power: event == .powerLoss)
        case .newLeader:
            cluster.kill(try runs.leader.node)
            try cluster.require(cluster.allGroupsAreLed)
            cluster.run(milliseconds: 20)
        }
        try runs.expectKnown(old)
        let (paid, failed) = (old.records[0], old.records[39])
        #expect(scenario.fetch(paid.id, as: .participant(paid.creditor)) == FetchReply(old.decisions[0], paid))
        var altered = paid
        altered.amount += 1
        #expect(try runs.decide([altered, .queryOrVoid(paid.id)]).map(\.status) == [.idConflict, .duplicate])
        let unused = runs.payments([0])[0]
        #expect(scenario.query(unused.id)?.status == .notFound)
        let records = [
            .note(paid.id, resumedBy: unused.id), .note(failed.id, resumedBy: unused.id), runs.refund(41, 2),
            runs.refund(40, 3), runs.refund(1, 4), unused,
        ]
        let outcomes: [Outcome] = [.notFailed, .noted, .refundExceeded, .accepted, .refundExceeded, .accepted]
        #expect(try runs.decide(records).map(\.outcome) == outcomes)
        cluster.expect(cluster.isLevel)
        #expect(cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil && !$0.has(.runDamaged) })
    }

    @Test("are known on a closed day, and their runs expire with it; those of refunds stay for 30 days")
    func days() throws {
        let runs = try SortedRunScenario(nodes: 1) { $0.ledgerOptions.retainedClosedDays = 1 }
        let (scenario, cluster, disk) = (runs.scenario, runs.cluster, runs.cluster.machines[0].disk)
        func pass(days: Int) throws {
            cluster.jump(days: days)
            let today = scenario.day
            try cluster.require(cluster.daysAre { $0 == today...today })
            cluster.run(milliseconds: 20)
        }
        var old = try runs.payLongAgo()
        let (recent, unused) = (runs.payments([41]), runs.payments([42]))
        (old.records, old.decisions) = (old.records + recent, old.decisions + (try runs.decide(recent)))
        let first = (ids: disk.runs(.ids)[0], refunds: disk.runs(.refunds)[0])
        try scenario.settleFirstWindow()
        try pass(days: 1)
        try runs.expectKnown(old)
        #expect(try runs.decide(unused)[0].outcome == .dayClosed)

        try pass(days: 28)
        #expect(!disk.runs.contains(first.ids) && scenario.query(old.records[0].id)?.status == .expired)
        #expect(
            try runs.decide([runs.refund(41, 2), runs.refund(1, 3)]).map(\.outcome) == [.refundExceeded, .accepted])
        try pass(days: 2)
        #expect(!disk.runs.contains(first.refunds))
        #expect(try runs.decide([runs.refund(1, 4)])[0].outcome == .notRefundable)
        #expect(runs.runsAreEqual && cluster.blockers.isEmpty)
    }

    @Test("are merged into few files, which are equal on all nodes; new ids that ascend read none of them")
    func merges() throws {
        let runs = try SortedRunScenario {
            $0.ledgerOptions.runRecords = 256
            $0.ledgerOptions.checkpointIntervalBytes = 256 << 10
            $0.runOptions.fanIn = 4
            $0.logOptions.segmentBytes = 4 << 20
        }
        var old = SortedRunScenario.Old(records: runs.payments(1...5_500), decisions: [])
        for start in stride(from: 0, to: 5_500, by: 500) {
            old.decisions += try runs.decide(Array(old.records[start..<start + 500]))
            runs.cluster.run(milliseconds: 20)
        }
        runs.cluster.run(milliseconds: 50)
        let leader = try runs.leader
        #expect(runs.runsAreEqual && leader.disk.runs(.ids).map(\.size) == [4_096, 1_024, 256])
        #expect(leader.engine?.metrics.pageReads == 0 && leader.engine?.metrics.facts == 0)
        try runs.expectKnown(old)
        #expect(try #require(leader.engine).metrics.facts >= 5_376 && !leader.has(.idDecidedTwice))
    }

    @Test("are not decided again when the horizon rises and runs merge while a request waits for a page")
    func waitingRequest() throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster) = (runs.scenario, runs.cluster)
        let old = try runs.payLongAgo()
        let leader = try runs.leader
        // Only the reads of the first run wait.
        let first = FileName.run(leader.disk.runs[0])
        leader.delaysDisk = { if case .read(first, _, _) = $0 { true } else { false } }
        let (new, refund) = (runs.payments([41])[0], runs.refund(30, 2))
        let request = scenario.submit([old.records[0], new, runs.refund(11, 3)])
        let passing = try runs.decide([new])
        leader.delaysDisk = { _ in false }
        try runs.decide([refund])
        try runs.moveToRuns(refund.id)
        #expect(scenario.client.decisions[request] == nil)
        cluster.performDelayed(leader)
        try cluster.require(scenario.client.decisions[request] != nil)
        let decisions = try #require(scenario.client.decisions[request])
        #expect(decisions.map(\.status) == [.duplicate, .duplicate, .decided])
        #expect(decisions[1].index == passing[0].index && decisions[2].outcome == .refundExceeded)
    }

    @Test("are refused at once if their page has not come when the leadership ends")
    func stalledPage() throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster) = (runs.scenario, runs.cluster)
        let old = try runs.payLongAgo()
        let leader = try runs.leader
        leader.delaysDisk = { if case .read(.run, _, _) = $0 { true } else { false } }
        let request = scenario.submit([old.records[0]])
        cluster.run(milliseconds: 100)
        try #require(scenario.client.refusals[request] == nil && scenario.client.decisions[request] == nil)
        leader.holdsDisk = true
        _ = scenario.submit(runs.payments([41]))
        cluster.expect(scenario.client.refusals[request]?.code == .notLeader, within: 2_000)
        (leader.holdsDisk, leader.delaysDisk) = (false, { _ in false })
        cluster.performDelayed(leader)
        try runs.expectKnown(old)
    }

    @Test("come to a wiped node, which can lead when it is whole")
    func wiped() throws {
        let runs = try SortedRunScenario { configuration in
            SnapshotTests.small(&configuration)
            SortedRunScenario.small(&configuration)
        }
        let cluster = runs.cluster
        let machine = cluster.machine(try SnapshotTests.follower(cluster))
        cluster.kill(machine.node)
        let kept = try SnapshotTests.expired(runs.scenario, without: machine.node)
        try runs.moveToRuns(kept[kept.count - 1].0.id)
        cluster.wipe(machine.node)
        cluster.start(machine.node)
        try runs.scenario.awaitVotes(of: machine)
        cluster.expect(runs.runsAreEqual)
        #expect(try #require(machine.engine).metrics.fetchedRunBytes > 0 && machine.has(.snapshotApplied))
        cluster.run(milliseconds: 1_000)
        try runs.makeLeader(machine.node)
        try runs.expectKnown(SortedRunScenario.Old(records: kept.map(\.0), decisions: kept.map(\.1)))
    }

    @Test("reach a subscriber of the past exactly once, with the reservations that still wait")
    func subscriber() throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster) = (runs.scenario, runs.cluster)
        let requests = runs.payments(101...102).map { $0.withAuthorisation(timeout: 6_000) }
        let old = try runs.payLongAgo()
        var wanted = zip(old.decisions, old.records).map { PaymentNotification($0, $1) }
        let refund = runs.refund(60, 1)
        wanted.append(
            PaymentNotification(try #require(scenario.fetch(refund.id, as: .regulator("r"))).decision, refund))
        // Repeats, and a reservation that has ended, give no notification.
        let records = [old.records[3]] + requests + [requests[0].accepting, requests[1], old.records[39]]
        let decisions = try runs.decide(records)
        wanted += [2, 3].map { PaymentNotification(decisions[$0], records[$0]) }
        try runs.moveToRuns(requests[0].id)
        let payer = CertificateHolder.participant(scenario.participants[0])
        for (machine, first) in zip(cluster.machines, [0, 17, 39]) {
            let listener = Listener(scenario, [payer], from: Ordinal(UInt64(first)), at: machine.node)
            cluster.run(milliseconds: 100)
            #expect(listener.lines == Array(wanted[first...]) && !listener.missesSome)
        }
    }

    @Test("cost a stranger as many page reads as a payment in memory, and as an unknown id")
    func stranger() throws {
        let runs = try SortedRunScenario(nodes: 1)
        _ = try runs.payLongAgo()
        try runs.decide(runs.payments([41]))
        let engine = try #require(try runs.leader.engine)
        let reads = try runs.payments([1, 41, 42]).map { payment in
            let before = engine.metrics.pageReads
            let reply = try #require(runs.scenario.fetch(payment.id, as: .participant(runs.scenario.participants[7])))
            #expect(reply.decision.status == .notFound)
            return engine.metrics.pageReads - before
        }
        #expect(reads[0] > 1 && reads == [reads[0], reads[0], reads[0]])
    }

    @Test("do not hold up another participant's page when a client repeats thousands of them")
    func fairReads() throws {
        let runs = try SortedRunScenario(nodes: 1)
        let other = runs.payments([1], from: 3)
        try runs.decide(other)
        let old = try runs.payLongAgo()
        let leader = try runs.leader
        let engine = try #require(leader.engine)
        leader.holdsDisk = true
        let before = engine.metrics.pageReads
        for _ in 0..<50 { _ = runs.scenario.submit(old.records) }
        let client = try runs.send(Query(shard: shard, ids: [other[0].id]), as: 3)
        #expect(engine.inspectResources().pageReads == Limits.pageReads)
        for _ in 0..<100 where client.decisions[1] == nil {
            runs.cluster.releaseDisk(leader)
            runs.cluster.settle()
        }
        #expect(client.decisions[1]?.first?.outcome == .accepted)
        #expect(engine.metrics.pageReads - before <= 5 * Limits.pageReads)
    }
}
