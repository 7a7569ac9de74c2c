import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Three engines on memory disks")
struct ClusterTests {
    @Test("decide a payment once: the same id gets the original result, another body a conflict")
    func decideOnce() throws {
        let scenario = try Scenario()
        let payment = scenario.payment(1, from: 0, to: 1)
        let first = try #require(scenario.decide(payment))
        #expect(first.outcome == .accepted && first.status == .decided)
        let again = try #require(scenario.decide(payment))
        #expect(again.outcome == .accepted && again.status == .duplicate)
        #expect(again.index == first.index && again.slot == first.slot && again.ledgerTime == first.ledgerTime)
        var altered = payment
        altered.amount += 1
        #expect(scenario.decide(altered)?.status == .idConflict)
    }

    @Test("keep every decision when the leader is killed, and detect duplicates on the next one")
    func leaderKilled() throws {
        let scenario = try Scenario()
        let decided = try scenario.pay(1...20)
        let shard = scenario.cluster.topology.slots.route(decided[0].0.id)
        let leader = try #require(scenario.cluster.leader(of: shard))
        scenario.cluster.kill(leader)
        scenario.expectKnown(decided)
        #expect(scenario.decide(scenario.payment(21, from: 0, to: 1))?.outcome == .accepted)
        scenario.cluster.start(leader)
        scenario.cluster.expect(scenario.cluster.isLevel)
    }

    @Test("give a shard back to its preferred leader, however often it was away")
    func preferredLeaderReturns() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        let preferred = try #require(cluster.topology.placements.first { $0.shard == shard }?.nodes.first)
        let other = try #require(cluster.machines.first { $0.node != preferred }?.node)
        for _ in 0..<9 {
            try cluster.require(cluster.leader(of: shard) == preferred, within: 90_000)
            scenario.operate(.transferLeadership(shard: shard, to: other), shard: shard)
            try cluster.require(cluster.leader(of: shard) == other)
        }
    }

    @Test("keep every decision when all power fails at once")
    func powerCut() throws {
        let scenario = try Scenario()
        var decided: [(Instruction, Decision)] = []
        for number in UInt64(1)...20 {
            let payment = scenario.payment(number, from: Int(number % 5), to: 6)
            decided.append((payment, try #require(scenario.decide(payment))))
        }
        for machine in scenario.cluster.machines { scenario.cluster.kill(machine.node, power: true) }
        for machine in scenario.cluster.machines { scenario.cluster.start(machine.node) }
        scenario.cluster.expect(scenario.cluster.allGroupsAreLed)
        scenario.expectKnown(decided)
    }

    @Test("keep their open days when a node that started days ahead wins an election", arguments: [false, true])
    func clockAhead(thirdIsDown: Bool) throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let shard = ShardID(1)
        let leader = try #require(cluster.leader(of: shard))
        let others = cluster.machines.map(\.node).filter { $0 != leader }
        let today = scenario.day
        #expect(cluster.daysAre { $0.contains(today) })
        cluster.kill(others[0])
        cluster.machine(others[0]).daysAhead = 3
        cluster.start(others[0])
        try cluster.require(cluster.isLevel)
        scenario.operate(.transferLeadership(shard: shard, to: others[0]), shard: shard)
        if thirdIsDown { cluster.kill(leader) }
        // Whoever leads meanwhile, what is decided is decided in true time.
        let first = scenario.payment(1, from: 0, to: 1)
        #expect(scenario.decide(first)?.outcome == .accepted)
        #expect(cluster.machine(others[0]).log.contains { $0.kind == .leader && $0.shard == ShardID(1) })
        cluster.run(milliseconds: 3_000)
        #expect(cluster.leader(of: shard) != others[0])
        #expect(cluster.daysAre { $0.contains(today) && $0.upperBound <= today.next })
        #expect(scenario.decide(scenario.payment(2, from: 0, to: 1))?.outcome == .accepted)
    }

    @Test("keep their open days when the clock of a leader jumps")
    func clockJumps() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let today = scenario.day
        cluster.run(milliseconds: 1_000)
        cluster.machine(leader).daysAhead = 3
        for number in UInt64(1)...50 {
            #expect(scenario.decide(scenario.payment(number, from: 0, to: 1))?.outcome == .accepted)
        }
        cluster.run(milliseconds: 3_000)
        #expect(cluster.daysAre { $0.contains(today) && $0.upperBound <= today.next })
    }

    @Test("open their first day by the calendar of their own topology")
    func ownCalendar() throws {
        // 22:00 of the day before, where Beijing has noon.
        let scenario = try Scenario(calendar: ClearingCalendar(zoneOffsetMinutes: -360))
        #expect(scenario.cluster.daysAre { $0 == scenario.day...scenario.day })
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1))?.outcome == .accepted)
    }

    @Test("post every accepted credit exactly once, across shards and a change of leader")
    func creditsCross() throws {
        let scenario = try Scenario(shards: 4)
        let cluster = scenario.cluster
        let creditor = 7
        var sum: UInt64 = 0
        for number in UInt64(1)...60 {
            let amount = number * 3
            let payment = scenario.payment(number, from: Int(number % 6), to: creditor, amount: amount)
            if try #require(scenario.decide(payment)).outcome == .accepted { sum += amount }
            if number == 30 {
                let home = cluster.topology.slots.home(of: scenario.participants[creditor])
                cluster.kill(try #require(cluster.leader(of: home)))
            }
            if number == 45 {
                for machine in cluster.machines where machine.engine == nil { cluster.start(machine.node) }
            }
        }
        #expect(sum > 0)
        let participant = scenario.participants[creditor]
        cluster.expect(scenario.postedCredits(of: participant) == Int128(sum))
        cluster.run(milliseconds: 2_000)
        #expect(scenario.postedCredits(of: participant) == Int128(sum))
    }

    @Test("log two entries for a payment from one shard to another, and one for all confirmations at the end")
    func entriesOfCredits() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let creditor = try scenario.crossing().creditor
        cluster.run(milliseconds: 500)
        let before = cluster.entries
        for number in UInt64(1)...20 {
            #expect(scenario.decide(scenario.payment(number, from: 0, to: creditor))?.outcome == .accepted)
            cluster.run(milliseconds: Int(Limits.flushInterval.milliseconds))
        }
        cluster.run(milliseconds: 20)
        #expect(cluster.entries - before == 2 * 20)
        cluster.run(milliseconds: 100)
        #expect(cluster.entries - before == 2 * 20 + 1)
        #expect(scenario.postedCredits(of: scenario.participants[creditor]) == Int128(2_000))
    }

    @Test("send credits that a full window held back as soon as that is confirmed")
    func fullWindow() throws {
        let scenario = try Scenario(nodes: 9)
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let window = UInt64(Limits.maximumUnconfirmedBatches)
        var paid: UInt64 = 0
        func pay() {
            paid += 1
            #expect(scenario.decide(scenario.payment(paid, from: 0, to: creditor))?.outcome == .accepted)
        }
        func applied() -> UInt64 { cluster.appliedBatches(from: source, to: destination) }
        cluster.separate(try #require(cluster.topology.placement(of: destination)).nodes)
        while paid < window + 2 {
            cluster.run(milliseconds: Int(Limits.flushInterval.milliseconds))
            pay()
        }
        #expect(applied() == 0)
        cluster.partitions = []
        // Entries go on until the window arrives, so that the last one is young when its confirmation comes back.
        while applied() == 0, paid < 200 {
            pay()
            cluster.run(milliseconds: 5)
        }
        #expect(applied() == window)
        // The destination waits for payments that the next batch could join.
        cluster.run(milliseconds: Int(Limits.flushInterval.milliseconds) + 10)
        #expect(applied() > window)
        #expect(scenario.postedCredits(of: scenario.participants[creditor]) == Int128(paid) * 100)
    }

    @Test("send credits also while a shard is given more than it can take")
    func overload() throws {
        let scenario = try Scenario {
            $0.logOptions.segmentBytes = 16 << 20
            $0.logOptions.batchBytes = 4 << 20
        }
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        _ = scenario.decide(scenario.payment(1, from: 0, to: 0))
        var paid: UInt64 = 1
        var requests: [UInt64] = []
        for _ in 0..<20 {
            // As many full entries as a connection may have in flight: some always wait for the pipeline.
            while requests.count < 7 {
                let payments = (1...UInt64(Limits.maximumRecords)).map {
                    scenario.payment(paid + $0, from: 0, to: creditor, amount: 1)
                }
                paid += UInt64(payments.count)
                requests.append(scenario.submit(payments))
            }
            for machine in cluster.machines {
                machine.holdsDisk = true
                cluster.releaseDisk(machine)
            }
            cluster.run(milliseconds: 5)
            requests.removeAll { scenario.client.decisions[$0] != nil }
            #expect(requests.allSatisfy { scenario.client.refusals[$0] == nil })
            #expect(requests.count > 3)
        }
        #expect(cluster.appliedBatches(from: source, to: destination) > 0)
    }

    @Test("refuse what no certificate, shard or format allows, and decide nothing of it")
    func refusals() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let payment = scenario.payment(1, from: 0, to: 1)
        let shard = cluster.topology.slots.route(payment.id)
        let leader = try #require(cluster.leader(of: shard))
        func refused(_ roles: [CertificateHolder], _ instruction: Instruction, shard: ShardID) -> Refusal? {
            let client = TestClient(roles)
            cluster.connect(client, to: leader)
            var writer = WireWriter()
            Submit.encode(request: 5, shard: shard, instruction, into: &writer)
            cluster.send(writer.bytes, from: client)
            cluster.settle()
            return client.refusals[5]
        }
        func refusal(_ roles: [CertificateHolder], _ instruction: Instruction, shard: ShardID) -> RefusalCode? {
            refused(roles, instruction, shard: shard)?.code
        }
        #expect(refusal([.participant(ParticipantID(999))], payment, shard: shard) == .unauthorised)
        #expect(refusal([.operator("x")], payment, shard: shard) == .unauthorised)
        var flagged = payment
        flagged.authorisedBy = .debtor
        #expect(refusal([.participant(payment.id.debtor)], flagged, shard: shard) == .malformed)
        let kinds: [(UInt8, RefusalCode, String)] = [
            (36, .notSupported, "no kind 36"), (33, .malformed, "the highest bit"),
            (2 << 5 | 1, .malformed, "takes no response"),
        ]
        for (kind, code, text) in kinds {
            var other = payment
            other.kindCode = kind
            let refusal = refused([.participant(payment.id.debtor)], other, shard: shard)
            #expect(refusal?.code == code && refusal?.message.contains(text) == true)
        }
        // Who may not send a payment may not say either which one takes its place.
        let note = Instruction.note(payment.id, resumedBy: scenario.payment(2, from: 3, to: 4).id)
        #expect(refusal([.participant(ParticipantID(999))], note, shard: shard) == .unauthorised)
        #expect(refusal([.participant(payment.id.debtor)], payment, shard: ShardID(77)) == .wrongShard)
        #expect(try #require(scenario.decide(payment)).status == .decided)
    }
}
