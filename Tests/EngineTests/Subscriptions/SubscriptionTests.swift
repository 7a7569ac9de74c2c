import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A subscriber")
struct SubscriptionTests {
    private let shard = ShardID(1)

    // MARK: - Live and late

    /// Payments of many outcomes, repeated and altered ones, and ids that are made void. Returns those that decided an
    /// id.
    private func payOfAllKinds(_ scenario: Scenario) throws -> [PaymentNotification] {
        var decided: [PaymentNotification] = []
        for number in UInt64(1)...60 {
            let payment = scenario.payment(number, from: Int(number % 4), to: Int(1 + number % 5), amount: number % 7)
            decided.append(PaymentNotification(try #require(scenario.decide(payment)), payment))
            if number % 5 == 0 { #expect(scenario.decide(payment)?.status == .duplicate) }
            guard number % 9 == 0 else { continue }
            var altered = payment
            altered.amount += 1
            #expect(scenario.decide(altered)?.status == .idConflict)
            let void = Instruction.queryOrVoid(scenario.payment(1_000 + number, from: 1, to: 2).id)
            decided.append(PaymentNotification(try #require(scenario.decide(void)), void))
            #expect(scenario.decide(.queryOrVoid(payment.id))?.status == .duplicate)
        }
        #expect(Set(decided.map(\.decision.outcomeCode)).count > 3)
        return decided
    }

    @Test("hears the same payments live and late, at every replica, and only those that concern it")
    func liveAndLate() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let (me, other) = (scenario.participants[1], scenario.participants[2])
        let live = Listener(scenario, [.participant(me)], from: Subscribe.now)
        let decided = try payOfAllKinds(scenario)
        func concerns(_ line: PaymentNotification, _ one: ParticipantID) -> Bool {
            guard line.decision.outcome == .accepted else { return line.payment.id.instructing == one }
            return line.payment.id.debtor == one || line.payment.creditor == one
        }
        let mine = decided.filter { concerns($0, me) }
        try #require(mine.count > 10)
        try cluster.require(cluster.isLevel)
        cluster.run(milliseconds: 100)
        #expect(live.lines == mine)

        for node in cluster.machines.map(\.node) {
            let late = Listener(scenario, [.participant(me)], from: .zero, at: node)
            let bureau = Listener(scenario, [.participant(me), .participant(other)], from: .zero, at: node)
            let regulator = Listener(scenario, [.regulator("r")], from: .zero, at: node)
            let debits = Listener(scenario, [.regulator("r")], to: me, filter: .debits, from: .zero, at: node)
            cluster.run(milliseconds: 100)
            #expect(late.lines == mine)
            #expect(bureau.lines == decided.filter { concerns($0, me) || concerns($0, other) })
            #expect(regulator.lines == decided)
            #expect(debits.lines == mine.filter { $0.payment.id.debtor == me && $0.decision.outcome == .accepted })
        }
    }

    @Test("hears no more after it has ended its subscription, and cannot end another one")
    func unsubscribe() throws {
        let scenario = try Scenario(shards: 1)
        let listeners = (0..<2).map { _ in Listener(scenario, [.regulator("r")], from: Subscribe.now) }
        listeners[0].unsubscribe()
        listeners[0].unsubscribe()
        listeners[1].unsubscribe(request: Listener.request + 1)
        _ = try #require(scenario.decide(scenario.payment(1, from: 0, to: 1)))
        scenario.cluster.run(milliseconds: 100)
        #expect(listeners.map(\.lines.count) == [0, 1] && listeners.allSatisfy { $0.client.refusals.isEmpty })
    }

    @Test("is notified of a payment at once from the leader, and within 10 ms from every replica")
    func soon() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: shard))
        let payer = CertificateHolder.participant(scenario.participants[0])
        let listeners = cluster.machines.map { Listener(scenario, [payer], from: Subscribe.now, at: $0.node) }
        for number in 1...5 {
            cluster.run(milliseconds: 200)
            _ = try #require(scenario.decide(scenario.payment(UInt64(number), from: 0, to: 1)))
            #expect(listeners.contains { $0.node == leader && $0.lines.count == number })
            cluster.run(milliseconds: 10)
            #expect(listeners.allSatisfy { $0.lines.count == number })
        }
    }

    @Test("hears everything once when payments go on while it catches up")
    func overlap() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        var paid = try scenario.pay(1...20)
        let leader = cluster.machine(try #require(cluster.leader(of: shard)))
        leader.holdsDisk = true
        let listener = Listener(scenario, [.participant(scenario.participants[0])], from: .zero, at: leader.node)
        cluster.run(milliseconds: 10)
        #expect(leader.heldOperations.contains { if case .read = $0.kind { true } else { false } })
        paid += try scenario.pay(21...25)
        #expect(listener.lines.isEmpty)
        leader.holdsDisk = false
        cluster.releaseDisk(leader)
        cluster.run(milliseconds: 50)
        paid += try scenario.pay(26...30)
        cluster.run(milliseconds: 20)
        #expect(listener.lines.map(\.payment) == paid.map(\.0))
        #expect(listener.lines.map(\.decision) == paid.map(\.1))
    }

    @Test("is sent to another replica if a follower's disk does not read its backlog")
    func stalledDisk() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...20)
        cluster.run(milliseconds: 200)
        let follower = try #require(cluster.machines.first { $0.node != cluster.leader(of: shard) })
        follower.holdsDisk = true
        let listener = Listener(scenario, [.participant(scenario.participants[0])], from: .zero, at: follower.node)
        cluster.run(milliseconds: 900)
        #expect(listener.lines.isEmpty && listener.refusal == nil)
        cluster.run(milliseconds: 300)
        #expect(listener.refusal?.code == .unavailable)
    }

    @Test("hears everything once when a node needs many ticks for the past, and payments go on meanwhile")
    func slowly() throws {
        let scenario = try Scenario(shards: 1) { $0.feedRecords = 3 }
        let cluster = scenario.cluster
        _ = try #require(scenario.decide(scenario.payment(1, from: 0, to: 1)))
        let numbers = UInt64(2)...200
        let old = scenario.submit(numbers.map { scenario.payment($0, from: 0, to: 1) })
        cluster.run(milliseconds: 20)
        #expect(scenario.client.decisions[old]?.count == numbers.count)

        let payer = CertificateHolder.participant(scenario.participants[0])
        let leader = try #require(cluster.leader(of: shard))
        let listeners = [0, 50, 199, 200].map { Listener(scenario, [payer], from: Ordinal($0), at: leader) }
        cluster.run(milliseconds: 20)
        #expect(listeners.allSatisfy { $0.lines.isEmpty })
        for number in UInt64(201)...260 { _ = try #require(scenario.decide(scenario.payment(number, from: 0, to: 1))) }
        cluster.run(milliseconds: 500)
        for (listener, first) in zip(listeners, [1, 51, 200, 201] as [UInt64]) {
            #expect(listener.lines.map(\.payment.id.sequence) == Array(first...260))
        }
    }

    @Test("that does not read costs nothing, and hears the rest when it reads again")
    func slowReader() throws {
        let scenario = try Scenario(shards: 1) { $0.feedWindowBytes = 1_000 }
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: shard))
        let engine = try #require(cluster.machine(leader).engine)
        let listener = Listener(scenario, [.participant(scenario.participants[0])], from: Subscribe.now, at: leader)
        let id = try #require(listener.client.connection?.id)
        engine.unsent(2_000, on: id)
        let paid = try scenario.pay(1...50)
        cluster.run(milliseconds: 2_000)
        #expect(listener.lines.isEmpty && engine.slowReaders == [id])
        engine.unsent(0, on: id)
        cluster.run(milliseconds: 100)
        #expect(listener.lines.map(\.payment) == paid.map(\.0))
        #expect(engine.slowReaders.isEmpty)
    }

    /// Ten entries with 1,000 payments each. The log reads two of them at a time.
    private func payThousands(_ scenario: Scenario, to creditor: Int) throws {
        _ = try #require(scenario.decide(scenario.payment(1, from: 0, to: creditor, amount: 1)))
        for entry in UInt64(1)...10 {
            let numbers = entry * 1_000..<(entry + 1) * 1_000
            let request = scenario.submit(numbers.map { scenario.payment($0, from: 0, to: creditor, amount: 1) })
            scenario.cluster.run(milliseconds: 10)
            #expect(scenario.client.decisions[request]?.count == 1_000)
        }
    }

    @Test("is served while another one begins again and again")
    func roundRobin() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        try payThousands(scenario, to: 1)
        let leader = try #require(cluster.leader(of: shard))
        let listener = Listener(
            scenario, [.participant(scenario.participants[0])], from: Ordinal(3_001), at: leader)
        let greedy = CertificateHolder.participant(scenario.participants[5])
        for _ in 0..<30 {
            let others = [Ordinal.zero, Ordinal(10_000)].map { Listener(scenario, [greedy], from: $0, at: leader) }
            cluster.run(milliseconds: 5)
            for other in others { other.close() }
        }
        #expect(listener.lines.count == 7_000)
    }

    @Test("stays with its replica when only entries without payments are left")
    func creditsOnly() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let (_, destination, creditor) = try scenario.crossing()
        _ = try #require(scenario.decide(scenario.payment(1, from: creditor, to: 0)))
        // The destination logs credits, also in a later segment than its only payment.
        try payThousands(scenario, to: creditor)
        let leader = try #require(cluster.leader(of: destination))
        let listener = Listener(scenario, [.regulator("r")], from: .zero, at: leader, shard: destination)
        cluster.run(milliseconds: 100)
        #expect(listener.refusal == nil && listener.lines.count == 1)
        _ = try #require(scenario.decide(scenario.payment(2, from: creditor, to: 0)))
        cluster.run(milliseconds: 20)
        #expect(listener.lines.count == 2)
    }

    // MARK: - Replicas that are not in sync

    @Test("goes to another replica where a snapshot brought the state without the old payments")
    func snapshot() throws {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let cluster = scenario.cluster
        let dead = try SnapshotTests.follower(cluster)
        cluster.kill(dead)
        let kept = try SnapshotTests.expired(scenario, without: dead)
        // Too little room to fetch old entries.
        cluster.machine(dead).disk.freeBytes = 1 << 30 + 1
        cluster.start(dead)
        try cluster.require(cluster.isLevel, within: 20_000)
        cluster.run(milliseconds: 2_000)
        let me = scenario.participants[0]
        let first = Ordinal(80)
        let refused = Listener(scenario, [.participant(me)], from: first, at: dead)
        cluster.run(milliseconds: 100)
        #expect(refused.refusal?.code == .unavailable)

        // Before these payments there were others, of a day that nobody keeps.
        let leader = try #require(cluster.leader(of: shard))
        let listener = Listener(scenario, [.participant(me)], from: .zero, at: leader)
        cluster.run(milliseconds: 1_000)
        #expect(listener.missesSome && listener.lines.map(\.payment) == kept.map(\.0))
        let whole = Listener(scenario, [.participant(me)], from: first, at: leader)
        cluster.run(milliseconds: 1_000)
        #expect(!whole.missesSome && whole.lines == listener.lines)
    }

    enum Partition: CaseIterable { case follower, leader, followerFromLeader }

    @Test(
        "is left by a replica that is partitioned, while a bank still has time to respond",
        arguments: Partition.allCases)
    func partitioned(_ partition: Partition) throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: shard))
        let node = partition == .leader ? leader : try SnapshotTests.follower(cluster)
        let listener = Listener(scenario, [.regulator("r")], from: Subscribe.now, at: node)
        cluster.run(milliseconds: 3_000)
        #expect(listener.refusal == nil && listener.frames > 2)
        let others = partition == .followerFromLeader ? [leader] : cluster.machines.map(\.node).filter { $0 != node }
        cluster.silent = Set(others.map { [$0, node].sorted() })
        cluster.expect(listener.refusal?.code == .unavailable, within: 460)
        // It takes nobody else, also just after it has stepped down as the leader.
        for _ in 0..<10 {
            let next = Listener(scenario, [.regulator("r")], from: Subscribe.now, at: node)
            #expect(next.refusal?.code == .unavailable)
            cluster.run(milliseconds: 100)
        }
    }

    @Test("stays during an ordinary election", arguments: [false, true])
    func election(isSilent: Bool) throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: shard))
        let others = cluster.machines.map(\.node).filter { $0 != leader }
        let listeners = others.map { Listener(scenario, [.regulator("r")], from: Subscribe.now, at: $0) }
        if isSilent { cluster.silent = Set(others.map { [$0, leader].sorted() }) } else { cluster.kill(leader) }
        cluster.run(milliseconds: 2_000)
        #expect(listeners.allSatisfy { $0.refusal == nil && $0.frames > 1 })
    }

    // MARK: - Bad requests

    @Test("is refused with a reason")
    func badRequests() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...5)
        try cluster.require(cluster.isLevel)
        let me = scenario.participants[0]
        let leader = try #require(cluster.leader(of: shard))
        func refusal(
            _ role: CertificateHolder, to participant: ParticipantID = .none, from next: Ordinal = .zero,
            at node: NodeID? = nil, cluster other: ClusterID? = nil, shard: ShardID = ShardID(1)
        ) -> RefusalCode? {
            let listener = Listener(
                scenario, [role], to: participant, from: next, at: node ?? leader, cluster: other, shard: shard)
            cluster.run(milliseconds: 50)
            return listener.refusal?.code
        }
        #expect(refusal(.participant(me)) == nil && refusal(.participant(me), to: me) == nil)
        #expect(refusal(.participant(me), to: scenario.participants[1]) == .unauthorised)
        #expect(refusal(.operator("o")) == .unauthorised)
        #expect(refusal(.participant(me), cluster: ClusterID(high: 1, low: 2)) == .wrongCluster)
        #expect(refusal(.participant(me), shard: ShardID(7)) == .wrongShard)
        #expect(refusal(.participant(me), shard: .directory) == .wrongShard)
        #expect(refusal(.participant(me), from: Ordinal(5)) == nil)
        #expect(refusal(.participant(me), from: Ordinal(6)) == .cursorAhead)
        let follower = try SnapshotTests.follower(cluster)
        #expect(refusal(.participant(me), from: Ordinal(6), at: follower) == .notLeader)
        let counts = try #require(cluster.machine(leader).engine).distributions
        #expect(counts.refused[Int(RefusalCode.cursorAhead.rawValue)] == 1)
    }

    @Test("may have only so many subscriptions")
    func tooMany() throws {
        let scenario = try Scenario(shards: 1)
        let engine = try #require(scenario.cluster.machines[0].engine)
        let listener = Listener(scenario, [.regulator("r")], from: Subscribe.now, at: scenario.cluster.machines[0].node)
        for request in UInt64(1)...1_000 {
            listener.subscribe(to: ParticipantID(UInt32(request)), request: 100 + request)
        }
        #expect(listener.client.refusals.count == 1_001 - Limits.connectionSubscriptions)
        #expect(listener.client.refusals.values.allSatisfy { $0.code == .tooManySubscriptions })
        #expect(engine.subscriptionCount == Limits.connectionSubscriptions)

        let same = (0...Limits.listenerSubscriptions).map { _ in
            Listener(scenario, [.participant(ParticipantID(900))], from: Subscribe.now, at: listener.node)
        }
        #expect(same.compactMap(\.refusal).map(\.code) == [.tooManySubscriptions])
    }
}
