import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

/// Recoveries from damaged disks and backups.
extension BackupTests {
    private var survivor: EngineCluster.Machine { scenario.machine(3) }

    private func pay(_ number: UInt64) throws -> SortedRunScenario.Old {
        let records = runs.payments([number])
        return SortedRunScenario.Old(records: records, decisions: try runs.decide(records))
    }

    /// Nodes 1 and 2 lose their disks, and node 3 starts on a damaged one.
    private func loseDisks(damage: (MemoryDisk) -> Void = { _ in }) {
        cluster.run(milliseconds: 1_500)
        cluster.kill(survivor.node)
        wipe([NodeID(1), NodeID(2)])
        damage(survivor.disk)
        cluster.start(survivor.node)
    }

    private func recover() throws -> DisasterRecovery.Source {
        let step = scenario.recover()
        let source = if case .done(let plan) = step { plan?.sources.last } else { DisasterRecovery.Source?.none }
        let found = try #require(source, "\(step)")
        try refill()
        return found
    }

    /// Afterwards, every replica has fetched what it can.
    private func refill() throws {
        for machine in cluster.machines { try scenario.awaitVotes(of: machine) }
        cluster.run(milliseconds: 12_000)
        #expect(cluster.hashesAgree)
    }

    private func flipInBackup(_ record: Instruction) throws {
        let bytes = withUnsafeBytes(of: record) { Array($0) }
        let found = names("log").compactMap { name in files.files[name]?.firstRange(of: bytes).map { (name, $0) } }
        let (name, range) = try #require(found.first)
        files.files[name]![range.lowerBound] ^= 1
    }

    @Test("a hole above the checkpoint ends the log, and its payments are decided anew")
    func holeEndsLog() throws {
        let paid = try (1...3).map(pay)
        loseDisks { #expect($0.flip(paid[1].records[0].id)) }
        let source = try recover()
        #expect(source.end.index.next.rawValue == paid[1].decisions[0].index && source.cutThrough != nil)
        try runs.restart(power: true)
        try runs.expectKnown(paid[0])
        #expect(try runs.decide(paid[1].records + paid[2].records).map(\.status) == [.decided, .decided])
    }

    @Test("a damaged disk and a damaged backup fill each other's gaps", arguments: [0, 2, 3], [false, true])
    func gapsAreFilled(hole: Int, isBackupAhead: Bool) throws {
        let follower = try follower()
        var paid = try (UInt64(1)...4).map { number in
            defer { run(follower) }
            return try pay(number)
        }
        if isBackupAhead {
            cluster.kill(survivor.node)
            try cluster.require(cluster.allGroupsAreLed)
            cluster.run(milliseconds: 100)
        }
        paid.append(try pay(5))
        if isBackupAhead { run(follower) }
        try flipInBackup(paid[1].records[0])
        loseDisks { #expect($0.flip(paid[hole].records[0].id)) }
        try restore()
        try refill()
        for one in paid { try runs.expectKnown(one) }
    }

    @Test("a wrong bit in the head of each file costs nothing")
    func headsAreMended() throws {
        let paid = try pay(1)
        run(try follower())
        for name in names("log") + names("map") { files.files[name]![name.hasPrefix("log") ? 13 : 60] ^= 4 }
        try restoreAll()
        try runs.expectKnown(paid)
    }

    @Test("ids in a given-up entry keep their outcomes, and a subscriber is told and goes on")
    func entryIsGivenUp() throws {
        let old = try runs.payLongAgo()
        loseDisks { #expect($0.flip(old.records[0].id)) }
        #expect(try recover().missing.entries == 1)
        let again = try runs.decide(old.records)
        #expect(again.map(\.outcome) == old.decisions.map(\.outcome) && again.allSatisfy { $0.status == .duplicate })
        for machine in cluster.machines {
            let listener = Listener(scenario, [.regulator("test")], from: .zero, at: machine.node)
            cluster.expect(listener.missesSome && listener.lines.count == 201)
        }
        #expect(cluster.blockers.isEmpty && scenario.recover() == .done(nil))
    }

    @Test("an id in a given-up run is never decided anew, and holds up nothing else", arguments: [false, true])
    func runsAreGivenUp(hasQuorum: Bool) throws {
        let old = try runs.payLongAgo()
        func erase(_ disk: MemoryDisk) { disk.delete(.run(disk.runs(.ids)[0])) }
        if hasQuorum {
            try runs.restart { for machine in cluster.machines { erase(machine.disk) } }
            cluster.run(milliseconds: 8_000)
            let early = Listener(scenario, [.regulator("test")], from: .zero)
            cluster.expect(early.refusal?.code == .unavailable)
        } else {
            loseDisks { disk in
                erase(disk)
                // With all entries, the new replicas would build the run again.
                #expect(disk.flip(old.records[0].id))
            }
        }
        #expect(try recover().missing.idDays.contains(scenario.day))
        let new = try pay(1_000)
        let request = scenario.submit(runs.payments([1_001]) + old.records.prefix(1))
        cluster.expect(scenario.client.refusals[request] != nil)
        let refusal = scenario.client.refusals[request]
        #expect(refusal?.code == .unavailableForGood && refusal?.record == 1)
        let listener = Listener(scenario, [.regulator("test")], from: .zero)
        cluster.expect(listener.missesSome && listener.lines.last?.payment == new.records[0])
        #expect(scenario.recover() == .done(nil))
    }

    @Test("a backup that is behind the survivor still gives it old entries and sorted runs")
    func pastComesFromBackup() throws {
        let old = try runs.payLongAgo()
        run(try follower())
        let new = try pay(1_000)
        loseDisks { disk in
            #expect(disk.flip(old.records[0].id))
            for run in disk.runs { disk.delete(.run(run)) }
        }
        try restore()
        try refill()
        for one in [old, new] { try runs.expectKnown(one) }
    }

    @Test(
        "damage in a backup below its checkpoint costs no later payment", arguments: ["log", "refunds", "checkpoint"])
    func oldFileIsDamaged(kind: String) throws {
        let follower = try follower()
        _ = try runs.payLongAgo()
        try scenario.settleFirstWindow()
        for window in UInt32(2)...9 {
            run(follower)
            try passDays(1)
            try #require(scenario.perform(.cutOff(WindowID(window + 1)))?.result == .done)
            try #require(scenario.perform(.settled(WindowID(window), digest: 1))?.result == .done)
        }
        let recent = try pay(200)
        run(follower)
        let victims = kind == "log" ? names(kind).prefix(2) : names(kind).suffix(kind == "refunds" ? .max : 1)
        for name in victims { files.files[name] = nil }
        #expect(try !VerifiedBackup(salvaging: files).problems.isEmpty)
        try restoreAll()
        try runs.expectKnown(recent)
    }
}

@Suite("A group of which nothing is left")
struct LostGroupTests {
    /// Each group has three nodes of its own.
    private let scenario: Scenario
    private var cluster: EngineCluster { scenario.cluster }

    init() throws { scenario = try Scenario(EngineCluster(.sample(nodes: 9, shards: 2))) }

    private func lose(_ shard: ShardID) throws {
        let nodes = try #require(cluster.topology.placement(of: shard)).nodes
        for node in nodes { scenario.restart(cluster.machine(node), wiped: true) }
        let step = scenario.recover()
        guard case .done(_?) = step else { return _ = Issue.record("\(step)") }
        try cluster.require(nodes.allSatisfy { cluster.machine($0).engine != nil }, within: 20_000)
    }

    @Test("stays down, and the others keep its credits, open their days and pay")
    func shardStaysDown() throws {
        let (source, _, creditor) = try scenario.crossing()
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.expect(scenario.postedCredits(of: scenario.participants[creditor]) == 100)
        try lose(source)
        cluster.jump(days: 1)
        cluster.run(milliseconds: 3_000)
        #expect(scenario.decide(scenario.payment(1, from: creditor, to: 0))?.outcome == .accepted)
        #expect(scenario.postedCredits(of: scenario.participants[creditor]) == 100)
        #expect(cluster.leader(of: source) == nil && cluster.blockers.contains(.shardLost))
        #expect(scenario.recover() == .refused(.nothingLeft(source)))
    }

    @Test("is resynced from the shards if it is the directory")
    func directoryIsResynced() throws {
        try lose(.directory)
        scenario.change([.defaulted(scenario.participants[0], true)])
        cluster.run(milliseconds: 500)
        let outcomes = (0...1).map { scenario.decide(scenario.payment(1, from: $0, to: 2))?.outcome }
        #expect(outcomes.map { $0.map { $0 == .accepted } } == [false, true], "\(outcomes)")
    }
}
