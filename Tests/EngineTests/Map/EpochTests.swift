import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A recovery after a loss")
struct EpochTests {
    private static let (one, two, three) = (NodeID(1), NodeID(2), NodeID(3))

    /// Node 3 misses what happens in `body`. Then the other two lose their disks, which are returned.
    @discardableResult
    private func lose(_ scenario: Scenario, _ body: () throws -> Void = {}) throws -> [MemoryDisk] {
        let cluster = scenario.cluster
        // Node 3 saves its commit index once a second. Subscribers go back to there.
        cluster.run(milliseconds: 1_500)
        cluster.kill(Self.three)
        try cluster.require(cluster.allGroupsAreLed)
        cluster.run(milliseconds: 50)
        try body()
        for node in [Self.one, Self.two] { cluster.kill(node) }
        let disks = [Self.one, Self.two].map { cluster.machine($0).disk }
        for node in [Self.one, Self.two] { cluster.wipe(node) }
        cluster.start(Self.three)
        return disks
    }

    /// The nodes of a shard forget what happens in `body`.
    private func forget(_ shard: ShardID, in scenario: Scenario, _ body: () throws -> Void) throws {
        let cluster = scenario.cluster
        let nodes = try #require(cluster.topology.placement(of: shard)).nodes
        let disks = nodes.map { cluster.machine($0).disk.copy() }
        try body()
        for node in nodes { cluster.kill(node) }
        for (node, disk) in zip(nodes, disks) {
            cluster.machine(node).disk = disk
            cluster.start(node)
        }
    }

    private func plan(_ step: DisasterRecovery.Step, sourceLocation: SourceLocation = #_sourceLocation) throws
        -> DisasterRecovery.Plan
    {
        let plan = if case .done(let plan) = step { plan } else { DisasterRecovery.Plan?.none }
        return try #require(plan, "\(step)", sourceLocation: sourceLocation)
    }

    private func refill(_ scenario: Scenario) throws {
        for node in [Self.one, Self.two] { scenario.cluster.start(node) }
        for node in UInt32(1)...2 { try scenario.awaitVotes(of: scenario.machine(node)) }
    }

    @Test("changes nothing while every shard has a leader, or while a disk may still come back")
    func refusals() throws {
        let scenario = try Scenario(shards: 1)
        #expect(scenario.recover() == .done(nil))
        #expect(scenario.recover(lost: [Self.two], isForced: true) == .refused(.running(Self.two)))
        for node in [Self.one, Self.two] { scenario.cluster.kill(node) }
        #expect(scenario.recover(lost: [Self.one]) == .refused(.silent([Self.two])))
        scenario.restart(scenario.machine(3), wiped: true)
        #expect(scenario.recover(lost: [Self.one, Self.two]) == .refused(.nothingLeft(.directory)))
        #expect(scenario.cluster.machines.allSatisfy { !$0.has(.epochBegins) })
    }

    @Test("tells a subscriber what was lost, and gives it every later payment")
    func subscriber() throws {
        let scenario = try Scenario(shards: 1)
        let regulator = [CertificateHolder.regulator("test")]
        let kept = try scenario.pay(1...2)
        var cursor: (next: Ordinal, epoch: Epoch)?
        var firstLost = WallTime.zero
        try lose(scenario) {
            firstLost = try scenario.pay(3...5)[0].1.ledgerTime
            let listener = Listener(scenario, regulator, from: .zero)
            scenario.cluster.expect(listener.lines.count == 5)
            cursor = listener.cursor
        }
        let done = try plan(scenario.recover(lost: [Self.one, Self.two]))
        #expect(done.map.epoch == Epoch(1) && done.sources.map(\.node) == [Self.three, Self.three])
        scenario.reopenShards()
        let new = try scenario.pay(6...11)
        let (next, epoch) = try #require(cursor)
        let back = Listener(scenario, regulator, from: next, at: Self.three, epoch: epoch)
        scenario.cluster.expect(back.lines.map(\.payment) == new.map(\.0))
        #expect(back.losses.count == 1 && back.losses.allSatisfy { (kept[1].1.ledgerTime..<firstLost).contains($0) })
        // A cursor from before the loss has lost nothing. One of a later epoch belongs to other nodes.
        let early = Listener(scenario, regulator, from: Ordinal(2), at: Self.three)
        scenario.cluster.expect(early.lines.count == 6 && early.losses.isEmpty && early.cursor?.epoch == Epoch(1))
        #expect(
            Listener(scenario, regulator, from: .zero, at: Self.three, epoch: Epoch(2)).refusal?.code == .unavailable)
        try refill(scenario)
        try scenario.expectKnown(kept + new, at: 1)
        #expect(try scenario.pay(3...3)[0].1.status == .decided)
    }

    @Test("takes new payments only with the lost transfers and a second voter, after each loss anew")
    func waits() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        func pays(_ sequence: UInt64) -> Bool {
            scenario.decide(scenario.payment(sequence, from: 0, to: 1), atMost: 2_000) != nil
        }
        try lose(scenario)
        _ = try plan(scenario.recover(lost: [Self.one, Self.two], hasCentralBank: true))
        #expect(!pays(1) && Set(cluster.blockers) == [.transfersAwaited, .voterAwaited])
        scenario.reopenShards(.transfersAreBack)
        #expect(!pays(2) && cluster.blockers == [.voterAwaited])
        try refill(scenario)
        #expect(pays(3))

        // Old disk images have all their voters. A late message of the first repair ends no wait.
        _ = try plan(scenario.recover(isForced: true, hasCentralBank: true))
        scenario.operate(.reopen(shard: shard, epoch: Epoch(1), .transfersAreBack), shard: shard)
        #expect(!pays(4) && cluster.blockers == [.transfersAwaited])
        scenario.reopenShards(.transfersAreBack)
        cluster.kill(try #require(cluster.leader(of: shard)))
        #expect(pays(5))
    }

    @Test("stops a lost disk that comes back, and leaves it as it is")
    func lostDisk() throws {
        let scenario = try Scenario(shards: 1)
        let disks = try lose(scenario) { _ = try scenario.pay(1...3) }
        _ = try plan(scenario.recover(lost: [Self.one, Self.two]))
        let machine = scenario.machine(1)
        (machine.disk, machine.startsAsNewcomer) = (disks[0], false)
        scenario.cluster.start(machine.node)
        scenario.cluster.expect(machine.fatal?.text.contains("recovered without this disk") == true)
        #expect(machine.disk.map?.epoch ?? .zero == .zero)
        #expect(try scenario.log(of: machine).allSatisfy { $0.raft.hardState.term.epoch == .zero })
        scenario.reopenShards()
        #expect(try scenario.pay(1...1)[0].1.status == .decided)
    }

    @Test("that is run twice from one state gives two histories, which never mix", arguments: UInt16(0)...1)
    func siblings(recorded: UInt16) throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        func start(on disks: [MemoryDisk]) {
            for machine in cluster.machines { cluster.kill(machine.node) }
            for (machine, disk) in zip(cluster.machines, disks) {
                (machine.disk, machine.startsAsNewcomer) = (disk, true)
                cluster.start(machine.node)
            }
        }
        let common = try plan(scenario.recover(isForced: true)).map.epoch
        let images = cluster.machines.map { $0.disk.copy() }
        // Its map lists the very disks of the other history, and its number may be higher.
        let rehearsed = try plan(scenario.recover(isForced: true, recorded: Epoch(common.rawValue + recorded)))
        let other = rehearsed.map.lineage.newest
        let left = scenario.machine(3).disk
        start(on: images)
        let real = try plan(scenario.recover(isForced: true)).map.lineage.newest
        start(on: images.prefix(2) + [left])
        cluster.expect(cluster.machines.allSatisfy { $0.engine?.splits.first?.kind == .otherHistory })
        try cluster.require(cluster.allGroupsAreLed)
        cluster.run(milliseconds: 500)
        #expect(try scenario.pay(1...1)[0].1.outcome == .accepted)
        #expect(cluster.machines.map { $0.engine?.map.lineage.newest } == [real, real, other])
        #expect(scenario.machine(1).engine?.isConnected(to: Self.three) == false)
        let refusals = [real, other].map {
            Listener(scenario, [.regulator("test")], from: .zero, at: Self.one, epoch: real.number, random: $0.random)
                .refusal?.code
        }
        #expect(refusals == [nil, .wrongCluster])
        #expect(scenario.recover(isForced: true) == .refused(.otherHistory(Self.three, other)))

        // Without its map, the disk still knows its history.
        cluster.kill(Self.three)
        left.delete(.map)
        cluster.start(Self.three)
        cluster.run(milliseconds: 3_000)
        #expect(scenario.machine(3).engine == nil && left.map == nil)
        images[2].delete(.map)
        start(on: images)
        cluster.expect(scenario.machine(3).engine?.map.lineage.newest == real)
    }

    /// Node 4 replaces node 1. Then nodes 3 and 4 are lost, and `damage` hits the disk of node 2. The recovery
    /// continues with node 2, and leaves node 1 out.
    private func leaveOutNodeOne(_ scenario: Scenario, damage: (MemoryDisk) -> Void) throws {
        let cluster = scenario.cluster
        try scenario.addNodes()
        try scenario.perform(.deadAfter(seconds: 1))
        cluster.kill(Self.one)
        try cluster.require(cluster.census?.map.shards(of: Self.one).isEmpty == true, within: 10_000)
        try scenario.awaitRest()
        // Otherwise the replicas of the lost nodes would soon move back to node 1.
        try scenario.perform(.deadAfter(seconds: 600))
        let lost = [Self.three, NodeID(4)]
        for node in lost + [Self.two] { cluster.kill(node) }
        damage(scenario.machine(2).disk)
        for node in [Self.one, Self.two] { cluster.start(node) }
        #expect(try plan(scenario.recover(lost: lost)).sources.allSatisfy { $0.node == Self.two })
    }

    @Test("copies the old entries of a replica that it leaves out, however late that one replies")
    func lastCopyOfEntries() throws {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let (cluster, leftOut, chosen) = (scenario.cluster, scenario.machine(1), scenario.machine(2))
        _ = try scenario.pay(1...150)
        try leaveOutNodeOne(scenario) { $0.delete(.segment(1)) }
        leftOut.delaysDisk = { if case .read = $0 { true } else { false } }
        cluster.run(milliseconds: 10_000)
        try #require(chosen.engine?.missingEntries.contains { $0.entries > 0 } == true)
        #expect(!chosen.has(.backfillEnds))
        leftOut.delaysDisk = { _ in false }
        cluster.performDelayed(leftOut)
        cluster.expect(chosen.engine?.missingEntries.allSatisfy { $0.entries == 0 } == true)
    }

    @Test("copies the runs of a replica that it leaves out, before that one is removed")
    func lastCopy() throws {
        let runs = try SortedRunScenario()
        let (scenario, cluster, chosen) = (runs.scenario, runs.cluster, runs.scenario.machine(2))
        let old = try runs.payLongAgo()
        try leaveOutNodeOne(scenario) { disk in for run in disk.runs { disk.delete(.run(run)) } }
        try cluster.require(chosen.engine?.missingRunRecords(of: SortedRunScenario.shard) == 0, within: 10_000)
        scenario.reopenShards()
        try runs.expectKnown(old)
    }

    @Test("can be interrupted before any step, and begun again", arguments: 0..<12)
    func interrupted(before step: Int) throws {
        let scenario = try Scenario(shards: 1)
        let kept = try scenario.pay(1...2)
        try lose(scenario)
        var (steps, recorded) = (0, Epoch.zero)
        _ = scenario.recover(lost: [Self.one, Self.two]) { next in
            if case .confirm(let plan) = next { recorded = plan.map.epoch }
            steps += 1
            return steps > step
        }
        let last = scenario.recover(lost: [Self.one, Self.two], recorded: recorded)
        if last != .done(nil) { #expect(try plan(last).map.epoch == recorded.next) }
        try refill(scenario)
        scenario.expectKnown(kept)
    }

    @Test("corrects the creditor when its shard or the debtor's has lost entries", arguments: [false, true])
    func credits(ofSource: Bool) throws {
        // Each group has three nodes of its own.
        let scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2)))
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let participant = scenario.participants[creditor]
        func pay(_ numbers: ClosedRange<UInt64>) {
            for number in numbers {
                #expect(scenario.decide(scenario.payment(number, from: 0, to: creditor))?.outcome == .accepted)
            }
            cluster.expect(scenario.postedCredits(of: participant) == Int128(numbers.upperBound) * 100)
            cluster.run(milliseconds: 500)
        }
        pay(1...5)
        let victim = ofSource ? source : destination
        try forget(victim, in: scenario) {
            pay(6...10)
            #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
            cluster.expect(cluster.windowsAre { $0.closed == 1 })
        }
        // The other nodes know that these disks were further.
        cluster.run(milliseconds: 2_000)
        #expect(cluster.leader(of: victim) == nil && cluster.machines.count { $0.has(.oldImage) } == 3)
        #expect(try plan(scenario.recover()).sources.map(\.shard) == [victim])
        cluster.expect(cluster.machines.flatMap(\.log).count { $0.kind == .creditsCorrected } == 1)
        #expect(scenario.perform(.cutOff(WindowID(3)))?.result == .done)
        cluster.expect(cluster.windowsAre { $0.closed == 2 && $0.halted.isEmpty })
        let rows = try [source, destination].flatMap { shard in
            try (1...2).flatMap { try #require(scenario.report(of: shard, WindowID($0))).rows }
        }
        #expect(rows.map(\.net).reduce(0, +) == 0)
        #expect(rows.filter { $0.participant == participant }.map(\.net).reduce(0, +) == (ofSource ? 500 : 1_000))
        // The next settlement is one difference of this epoch.
        #expect(scenario.perform(.settled(WindowID(1), digest: 1))?.result == .otherEpoch)
        #expect(scenario.perform(.settled(WindowID(2), digest: 1, epoch: Epoch(1)))?.settledEpoch == Epoch(1))
        try scenario.awaitRest()
    }

    @Test("changes no position if nothing was lost")
    func withoutLoss() throws {
        let scenario = try Scenario()
        let (_, _, creditor) = try scenario.crossing()
        for epoch in UInt16(1)...3 {
            #expect(scenario.decide(scenario.payment(UInt64(epoch), from: 0, to: creditor))?.outcome == .accepted)
            let done = try plan(scenario.recover(isForced: true))
            #expect(done.map.epoch == Epoch(epoch) && done.sources.isEmpty && done.lostDisks.isEmpty)
            scenario.cluster.expect(scenario.postedCredits(of: scenario.participants[creditor]) == Int128(epoch) * 100)
        }
        #expect(scenario.cluster.machines.allSatisfy { !$0.has(.creditsHalted) && !$0.has(.directoryResynced) })
        try scenario.awaitRest()
    }

    @Test("gives the directory back what only the shards know, and its next change reaches them")
    func directory() throws {
        let scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2)))
        let cluster = scenario.cluster
        func suspend(_ position: Int) {
            var suspended = bank(scenario.participants[position].rawValue)
            suspended.status = .suspended
            scenario.change([.participant(suspended)])
            cluster.run(milliseconds: 200)
        }
        try forget(.directory, in: scenario) {
            scenario.change((20...24).map { .participant(bank($0)) })
            suspend(0)
            #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
            cluster.expect(cluster.windowsAre { $0.open == 2 })
        }
        #expect(try plan(scenario.recover()).sources.map(\.shard) == [.directory])
        suspend(1)
        for debtor in 0...2 {
            let outcome = scenario.decide(scenario.payment(1, from: debtor, to: 5))?.outcome
            #expect((outcome == .accepted) == (debtor == 2), "\(debtor): \(String(describing: outcome))")
        }
        #expect(scenario.perform(.cutOff(WindowID(3)))?.result == .done)
        scenario.operatorClient.frames = []
        scenario.change([.defaulted(ParticipantID(24), true)])
        cluster.run(milliseconds: 100)
        #expect((scenario.operatorClient.reply(to: 77) as DirectoryChangeReply?)?.failures == [])
    }

    /// A shard's leader logs something alone. The others go on without it, and lose their disks. Then it is recovered.
    private func recoverFromDeposedLeader(
        of shard: ShardID, in scenario: Scenario, alone: () -> Void, others: () throws -> Void
    ) throws {
        let cluster = scenario.cluster
        cluster.run(milliseconds: 1_500)
        let deposed = try #require(cluster.leader(of: shard))
        let lost = try #require(cluster.topology.placement(of: shard)).nodes.filter { $0 != deposed }
        cluster.silent = Set(lost.map { [$0, deposed].sorted() })
        alone()
        cluster.run(milliseconds: 20)
        cluster.kill(deposed)
        cluster.silent = []
        try cluster.require(cluster.allGroupsAreLed)
        cluster.run(milliseconds: 100)
        try others()
        for node in lost { cluster.kill(node) }
        for node in lost { cluster.wipe(node) }
        cluster.start(deposed)
        #expect(try plan(scenario.recover(lost: lost)).sources.map(\.node) == [deposed])
        scenario.reopenShards()
    }

    @Test("tells a subscriber of payments whose ordinals a deposed leader has used too")
    func deposedLeader() throws {
        let scenario = try Scenario(nodes: 6, shards: 1)
        let (shard, regulator) = (ShardID(1), [CertificateHolder.regulator("test")])
        _ = try scenario.pay(1...2)
        let unseen = (10...14).map { scenario.payment($0, from: 0, to: 1) }
        try recoverFromDeposedLeader(of: shard, in: scenario) {
            _ = scenario.submit(unseen)
        } others: {
            _ = try scenario.pay(3...5)
        }
        let back = Listener(scenario, regulator, from: Ordinal(5), at: scenario.cluster.leader(of: shard))
        scenario.cluster.expect(back.losses.count == 1 && back.lines.map(\.payment).suffix(5) == unseen[...])
    }

    @Test("gets back a change whose version a deposed leader of the directory has used too")
    func deposedDirectory() throws {
        let scenario = try Scenario(nodes: 6, shards: 1)
        try recoverFromDeposedLeader(of: .directory, in: scenario) {
            scenario.change((20...24).map { .participant(bank($0)) })
        } others: {
            var suspended = bank(scenario.participants[0].rawValue)
            suspended.status = .suspended
            scenario.change([.participant(suspended)])
            scenario.cluster.run(milliseconds: 200)
        }
        scenario.cluster.run(milliseconds: 500)
        let outcomes = (0...1).map { scenario.decide(scenario.payment(1, from: $0, to: 2))?.outcome }
        #expect(outcomes.map { $0 == .accepted } == [false, true], "\(outcomes)")
    }

    @Test("keeps a day open that operators have held while the shard was down")
    func heldDay() throws {
        let scenario = try Scenario(nodes: 6, shards: 1)
        let (cluster, today) = (scenario.cluster, scenario.day)
        let nodes = cluster.topology.placements[1].nodes
        for node in nodes { cluster.kill(node) }
        for node in nodes.dropFirst() { cluster.wipe(node) }
        scenario.change([.calendar(CalendarOverrides(heldFrom: today))])
        cluster.run(milliseconds: 100)
        cluster.jump(days: 1)
        cluster.start(nodes[0])
        _ = try plan(scenario.recover(lost: Array(nodes.dropFirst())))
        scenario.reopenShards()
        cluster.expect(cluster.daysAre { $0 == today...today.next })
    }

    @Test("waits for the date after days, and is not taken for finished meanwhile")
    func afterDays() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, lost) = (scenario.cluster, [Self.one, Self.two])
        try lose(scenario)
        cluster.kill(Self.three)
        cluster.jump(days: 3)
        cluster.start(Self.three)
        for _ in 1...2 { if case .done = scenario.recover(lost: lost) { Issue.record("no epoch has begun") } }
        // The command awaits each shard's entry, and begins with the directory.
        for shard in cluster.topology.placements.map(\.shard) {
            func applied() -> LogIndex? { scenario.machine(3).engine?.groupStatuses()[Int(shard.rawValue)].applied }
            let before = applied()
            scenario.operate(.confirmDate(shard: shard, today: scenario.day), shard: shard)
            cluster.expect(applied() != before)
        }
        #expect(scenario.recover(lost: lost) == .done(nil))
        cluster.expect(cluster.daysAre { $0.contains(scenario.day) })
    }

    @Test("is not needed if one node starts from an old image: it does not vote before it has caught up")
    func oldImage() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, machine) = (scenario.cluster, scenario.machine(3))
        let image = machine.disk.copy()
        // An ordinary restart is none.
        scenario.restart(machine)
        cluster.run(milliseconds: 500)
        #expect(!machine.has(.oldImage))
        cluster.kill(Self.two)
        let decided = try scenario.pay(1...3)
        cluster.run(milliseconds: 200)
        // Only node 1 has these payments now. Nodes 2 and 3 must not elect a leader without it.
        cluster.kill(machine.node)
        machine.disk = image
        cluster.start(machine.node)
        cluster.expect(machine.has(.oldImage))
        cluster.kill(Self.one)
        cluster.start(Self.two)
        #expect(!cluster.reaches(cluster.leader(of: ShardID(1)) != nil, within: 3_000))
        #expect(machine.engine?.notVoting(ShardID(1))?.why == "its disk is an old image")
        cluster.start(Self.one)
        cluster.expect(machine.engine?.notVoting(ShardID(1)) == nil)
        scenario.expectKnown(decided)
    }
}
