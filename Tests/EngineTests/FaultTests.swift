import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Engines whose disks, clocks and peers fail")
struct FaultTests {
    @Test("replay only the tail behind the newest checkpoint")
    func tail() throws {
        let scenario = try Scenario(shards: 1) { $0.ledgerOptions.checkpointIntervalBytes = 16 << 10 }
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...300)
        cluster.run(milliseconds: 2_000)
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        for machine in cluster.machines { cluster.start(machine.node) }
        cluster.expect(cluster.allGroupsAreLed && cluster.isLevel)
        cluster.run(milliseconds: 500)
        for machine in cluster.running { #expect(machine.engine!.metrics.appliedRecords < 100) }
        #expect(cluster.hashesAgree)
        for (payment, decision) in decided { #expect(scenario.decide(payment)?.index == decision.index) }
    }

    @Test("restore from a chain of checkpoints over several open days, with many parts of the index")
    func chain() throws {
        let scenario = try Scenario(shards: 1) { $0.ledgerOptions.checkpointIntervalBytes = 4 << 10 }
        let cluster = scenario.cluster
        var decided = try scenario.pay(1...60)
        cluster.jump(days: 1)
        cluster.run(milliseconds: 3_000)
        decided += try scenario.pay(101...160)
        cluster.jump(days: 1)
        cluster.run(milliseconds: 3_000)
        decided += try scenario.pay(201...260)
        cluster.run(milliseconds: 2_000)
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        for machine in cluster.machines { cluster.start(machine.node) }
        #expect(cluster.machines.allSatisfy { $0.fatal == nil })
        cluster.expect(cluster.allGroupsAreLed)
        for (payment, decision) in decided {
            let again = try #require(scenario.decide(payment))
            #expect(again.outcome == .accepted && again.status == .duplicate && again.index == decision.index)
        }
    }

    @Test("write the whole index after a checkpoint that could not be written")
    func failedCheckpoint() throws {
        let scenario = try Scenario(shards: 1) { $0.ledgerOptions.checkpointIntervalBytes = 4 << 10 }
        let cluster = scenario.cluster
        for machine in cluster.machines {
            machine.disk.fault = { if case .write(.checkpointTemporary, _, _) = $0 { .unreadable } else { nil } }
        }
        var decided = try scenario.pay(1...80)
        for machine in cluster.machines {
            #expect(machine.has(.checkpointNotWritten))
            machine.disk.fault = nil
        }
        decided += try scenario.pay(101...180)
        cluster.run(milliseconds: 2_000)
        for machine in cluster.machines { cluster.kill(machine.node, power: true) }
        for machine in cluster.machines { cluster.start(machine.node) }
        #expect(cluster.machines.allSatisfy { $0.fatal == nil })
        cluster.expect(cluster.allGroupsAreLed)
        for (payment, decision) in decided { #expect(scenario.decide(payment)?.index == decision.index) }
    }

    @Test("reply to an id of a closed day with what was decided while it was open")
    func closedDay() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let paid = scenario.payment(1, from: 0, to: 1)
        let unpaid = scenario.payment(2, from: 0, to: 1)
        let first = try #require(scenario.decide(paid))
        #expect(first.outcome == .accepted)
        let day = scenario.day
        cluster.jump(days: 3)
        cluster.expect(cluster.daysAre { !$0.contains(day) })
        let again = try #require(scenario.decide(paid))
        #expect(again.status == .duplicate && again.outcome == .accepted && again.index == first.index)
        #expect(scenario.decide(unpaid)?.outcome == .dayClosed)
        #expect(scenario.decide(.queryOrVoid(unpaid.id))?.outcome == .dayClosed)
        #expect(scenario.decide(.queryOrVoid(paid.id))?.outcome == .accepted)
        var altered = paid
        altered.amount += 1
        #expect(scenario.decide(altered)?.status == .idConflict)
    }

    @Test("post credits once when both sides' leaders lose power at the same time", arguments: UInt64(1)...4)
    func bothSides(seed: UInt64) throws {
        let scenario = try Scenario(nodes: 5, shards: 4, seed: seed)
        let cluster = scenario.cluster
        let creditor = scenario.participants[7]
        var sum: UInt64 = 0
        for number in UInt64(1)...60 {
            let payment = scenario.payment(number, from: Int(number % 6), to: 7, amount: number)
            if try #require(scenario.decide(payment)).outcome == .accepted { sum += number }
            guard number % 15 == 0 else { continue }
            let home = cluster.leader(of: cluster.topology.slots.home(of: creditor))
            let source = cluster.leader(of: cluster.topology.slots.route(payment.id))
            let nodes = Set([home, source].compactMap(\.self))
            for node in nodes { cluster.kill(node, power: true) }
            cluster.run(milliseconds: Int(number) * 5)
            for node in nodes { cluster.start(node) }
        }
        cluster.expect(scenario.postedCredits(of: creditor) == Int128(sum), within: 20_000)
        cluster.run(milliseconds: 2_000)
        #expect(scenario.postedCredits(of: creditor) == Int128(sum))
        #expect(cluster.hashesAgree)
    }

    @Test("say once which shards have no leader and why the other nodes are away, and say when they are back")
    func noQuorum() throws {
        let cluster = try Scenario().cluster
        let machine = cluster.machine(NodeID(1))
        func reported() -> [[String]] {
            machine.log.filter { $0.kind == .noLeader }.map { event in event.fields.map(\.value) }
        }
        cluster.run(milliseconds: 6_000)
        cluster.kill(NodeID(2))
        cluster.kill(NodeID(3))
        machine.engine?.notReached(NodeID(3), why: "no process listens there")
        cluster.run(milliseconds: 4_000)
        #expect(reported().isEmpty)
        cluster.run(milliseconds: 20_000)
        let report = ["directory 1 2", "node 2: connection lost; node 3: no process listens there"]
        #expect(reported() == [report])
        cluster.run(milliseconds: 60_000)
        #expect(reported() == [report, report])
        #expect(!machine.has(.leadersRestored))
        #expect(machine.engine?.notVoting(ShardID(1))?.why == "it has no leader")
        cluster.start(NodeID(2))
        try cluster.require(cluster.leader(of: ShardID(1)) != nil, within: 10_000)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        #expect(cluster.machine(leader).engine?.notVoting(ShardID(1)) == nil, "a leader never says that there is none")
        cluster.expect(machine.has(.leadersRestored), within: 10_000)
    }

    @Test("say that a record is in doubt which they had logged when they lost the shard, and only then")
    func inDoubt() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...3)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let others = cluster.machines.map(\.node).filter { $0 != leader }
        for other in others { cluster.partitions.insert([leader, other].sorted()) }
        let payment = scenario.payment(10, from: 0, to: 1)
        cluster.connect(scenario.client, to: leader)
        var writer = WireWriter()
        Submit.encode(request: 900, shard: ShardID(1), payment, into: &writer)
        cluster.send(writer.bytes, from: scenario.client)
        try cluster.require(scenario.client.refusals[900] != nil, within: 3_000)
        #expect(scenario.client.refusals[900]?.code == .notLeader && scenario.client.refusals[900]?.inDoubt == true)
        // Submitted again while it follows: it takes nothing.
        writer = WireWriter()
        Submit.encode(request: 901, shard: ShardID(1), payment, into: &writer)
        cluster.send(writer.bytes, from: scenario.client)
        cluster.run(milliseconds: 50)
        #expect(scenario.client.refusals[901]?.code == .notLeader && scenario.client.refusals[901]?.inDoubt == false)
        cluster.partitions = []
        #expect(scenario.decide(payment)?.outcome == .accepted)
    }

    @Test("transfer leadership while their own disk is stalled, and lose nothing")
    func stalledDisk() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        var decided = try scenario.pay(1...10)
        let stalled = try #require(cluster.leader(of: ShardID(1)))
        cluster.machine(stalled).holdsDisk = true
        // Two other disks are a quorum.
        let during = scenario.payment(11, from: 0, to: 1)
        decided.append((during, try #require(scenario.decide(during))))
        cluster.expect(
            cluster.machines.contains { machine in
                machine.node != stalled
                    && machine.engine!.groupStatuses().contains { $0.shard == ShardID(1) && $0.part == .leader }
            }, within: 3_000)
        decided += try scenario.pay(20...30)
        cluster.machine(stalled).holdsDisk = false
        cluster.releaseDisk(cluster.machine(stalled))
        cluster.expect(cluster.isLevel)
        for (payment, decision) in decided { #expect(scenario.decide(payment)?.index == decision.index) }
        #expect(cluster.hashesAgree)
    }

    @Test("refuse new work on full disks, keep what is acknowledged, and go on when there is room")
    func diskFull() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...10)
        for machine in cluster.machines { machine.disk.freeBytes = 1_000 }
        cluster.run(milliseconds: 3_000)
        cluster.expect(cluster.allGroupsAreLed)
        #expect(scenario.refusal(scenario.payment(11, from: 0, to: 1)) == .diskFull)
        // Nor does anything that no client requested fill them: a new day waits.
        func commits() -> [LogIndex] { cluster.running.flatMap { $0.engine!.groupStatuses().map(\.commit) } }
        let committed = commits()
        let today = scenario.day
        cluster.jump(days: 1)
        cluster.run(milliseconds: 5_000)
        #expect(commits() == committed)
        for machine in cluster.machines { machine.disk.freeBytes = 1 << 40 }
        cluster.run(milliseconds: 3_000)
        for (payment, decision) in decided { #expect(scenario.decide(payment)?.index == decision.index) }
        cluster.expect(cluster.daysAre { $0.upperBound > today })
        #expect(scenario.decide(scenario.payment(11, from: 0, to: 1))?.outcome == .accepted)
    }

    /// Found in the first sweep: the peer's entries were appended to a log that had failed, which is a trap.
    @Test("end with their reason when a write failed, whatever a peer sends in the same loop iteration")
    func messageAfterFailedWrite() throws {
        let scenario = try Scenario(shards: 2)
        let cluster = scenario.cluster
        let last = try #require(cluster.machines.last)
        // A leader ends its loop iteration before the last node does, and so its entries come to that in time.
        let (debtor, shard) = try #require(
            scenario.participants.indices.map { ($0, cluster.topology.slots.home(of: scenario.participants[$0])) }
                .first { cluster.leader(of: $0.1) != last.node })
        last.holdsDisk = true
        #expect(scenario.decide(scenario.payment(1, from: debtor, to: 1))?.outcome == .accepted)
        last.disk.fault = { if case .write(.segment, _, _) = $0 { .unreadable } else { nil } }
        last.holdsDisk = false
        cluster.releaseDisk(last)
        #expect(last.fatal == nil && cluster.leader(of: shard) != nil, "its loop iteration has not ended yet")
        _ = scenario.refusal(scenario.payment(2, from: debtor, to: 1))
        #expect(last.fatal?.text.contains("the log cannot be written") == true)
        last.disk.fault = nil
        cluster.start(last.node)
        let level = cluster.reaches(cluster.isLevel)
        #expect(level && cluster.hashesAgree)
    }

    /// Found as seed 2810: an emptied node that came back to a full disk stayed in recovery for ever.
    @Test("start by themselves when a disk that was full at their first start has room")
    func fullAtStart() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let late = try #require(cluster.machines.first { cluster.leader(of: ShardID(1)) != $0.node })
        cluster.kill(late.node)
        cluster.wipe(late.node)
        late.disk.freeBytes = 1_000
        cluster.start(late.node)
        cluster.run(milliseconds: 3_000)
        #expect(late.engine?.isRunning == false && late.has(.diskFull))
        late.disk.freeBytes = 1 << 40
        cluster.expect(late.engine?.isRunning == true)
    }

    @Test(
        "end with a temporary error if the disk is full, and with a permanent one if it is read-only"
    )
    func startFails() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let machine = cluster.machines[0]
        for (code, isConfiguration) in [(DiskError.noSpaceCode, false), (DiskError.unreadableCode, false), (30, true)] {
            cluster.kill(machine.node)
            machine.fatal = nil
            let error = DiskError(code: code, message: "made to fail")
            machine.disk.fault = { if case .write(.identityTemporary, _, _) = $0 { error } else { nil } }
            cluster.start(machine.node)
            #expect(machine.fatal?.isConfiguration == isConfiguration)
            machine.disk.fault = nil
        }
        cluster.start(machine.node)
        let level = cluster.reaches(cluster.isLevel)
        #expect(level && machine.fatal?.isConfiguration == true)
    }

    @Test("give leadership away when their disk is full, and get it back only when there is room")
    func fullLeader() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let preferred = try #require(cluster.topology.placements.first { $0.shard == ShardID(1) }?.nodes.first)
        try cluster.require(cluster.leader(of: ShardID(1)) == preferred, within: 40_000)
        let other = try #require(cluster.machines.first { $0.node != preferred }?.node)
        for node in [preferred, other] { cluster.machine(node).disk.freeBytes = 1_000 }
        cluster.expect(![preferred, other, nil].contains(cluster.leader(of: ShardID(1))), within: 10_000)
        // Far longer than a preferred leader waits before it returns.
        for _ in 0..<8 {
            cluster.run(milliseconds: 5_000)
            #expect(![preferred, other].contains(cluster.leader(of: ShardID(1))))
        }
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1))?.outcome == .accepted)
        for node in [preferred, other] { cluster.machine(node).disk.freeBytes = 1 << 40 }
        cluster.expect(cluster.leader(of: ShardID(1)) == preferred, within: 60_000)
    }

    @Test("write one closing mark when there is nothing to do, and then nothing")
    func idle() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...3)
        // The first pass of the scrubber writes the map, which these disks lack.
        cluster.run(milliseconds: 12_000)
        let syncs = cluster.machines.map { $0.disk.syncs }
        let sizes = cluster.machines.map { $0.disk.written }
        cluster.run(milliseconds: 40_000)
        #expect(cluster.machines.map { $0.disk.syncs } == syncs)
        #expect(cluster.machines.map { $0.disk.written } == sizes)
        #expect(cluster.machines.allSatisfy { $0.disk.endsWithClosingMark })
    }

    @Test("remember over a restart that their log lost what it had acknowledged")
    func quarantine() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let victim = try SnapshotTests.follower(cluster)
        let old = cluster.machine(victim).disk.copy()
        _ = try scenario.pay(1...20)
        cluster.kill(victim)
        let third = try #require(cluster.machines.first { $0.node != leader && $0.node != victim }?.node)
        cluster.kill(third)
        cluster.machine(victim).disk = old
        cluster.start(victim)
        cluster.expect(cluster.machine(victim).has(.fence))
        cluster.run(milliseconds: 500)
        // A new leader that knows nothing of it: with the third replica gone the victim's word would make a quorum.
        cluster.kill(victim, power: true)
        cluster.start(victim)
        cluster.kill(leader)
        cluster.start(leader)
        #expect(scenario.decide(scenario.payment(30, from: 0, to: 1), atMost: 3_000) == nil)
        cluster.start(third)
        #expect(scenario.decide(scenario.payment(31, from: 0, to: 1))?.outcome == .accepted)
    }
}
