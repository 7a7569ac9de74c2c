import SuanpanClearingModel
import SuanpanEngine
import SuanpanFileFormats
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Sorted runs that are damaged, or cannot be written")
struct SortedRunDamageTests {
    private let shard = SortedRunScenario.shard

    /// What happens to the first run of each kind. Its last blocks are one of the filter, and one page.
    enum Damage: CaseIterable {
        case page, filter, header, missing, foreign, truncated, halfFetched

        func strike(_ disk: MemoryDisk) {
            for kind in SortedRunKind.allCases {
                let (name, next) = (FileName.run(disk.runs(kind)[0]), FileName.run(disk.runs(kind)[1]))
                switch self {
                case .page: disk.flip(name, at: -4_096 + 20)
                case .filter: disk.flip(name, at: -4_096 - 100)
                case .header: disk.flip(name, at: 40)
                case .missing: disk.delete(name)
                case .foreign:
                    let other = disk.bytes(next)
                    disk.edit(name) { $0 = other }
                case .truncated: disk.edit(name) { $0.removeLast(100) }
                case .halfFetched:
                    disk.edit(name) { $0.replaceSubrange(0..<4_096, with: repeatElement(0, count: 4_096)) }
                }
            }
        }
    }

    @Test("are repaired from peers", arguments: Damage.allCases)
    func repaired(_ damage: Damage) throws {
        let runs = try SortedRunScenario()
        let old = try runs.payLongAgo()
        let machine = try runs.leader
        try runs.restart { damage.strike(machine.disk) }
        if damage == .page {
            // Only a look-up finds it.
            try runs.makeLeader(machine.node)
            for record in [old.records[0], runs.refund(41, 2)] {
                #expect(runs.scenario.refusal(record) == .unavailable)
            }
        }
        runs.cluster.expect(runs.runsAreEqual)
        runs.cluster.run(milliseconds: 20)
        #expect(machine.has(.runRepaired) && machine.has(.runDamaged) == (damage != .missing))
        try runs.makeLeader(machine.node)
        try runs.expectKnown(old)
        #expect(try runs.decide([runs.refund(41, 2)])[0].outcome == .refundExceeded)
    }

    @Test("are put together when every replica has another damaged block")
    func allDamaged() throws {
        let runs = try SortedRunScenario { $0.scrubPeriod = .seconds(1) }
        let old = try runs.payLongAgo()
        for (machine, damage) in zip(runs.cluster.machines, [Damage.page, .filter, .header]) {
            damage.strike(machine.disk)
        }
        // No request needs these blocks, so the scrubber finds them.
        runs.cluster.expect(runs.runsAreEqual)
        #expect(runs.cluster.machines.allSatisfy { $0.engine?.metrics.damagedRuns == 2 })
        try runs.restart(power: true)
        try runs.expectKnown(old)
    }

    @Test("make their leader hand over, and it does not get the shard back until it is whole")
    func handOver() throws {
        let runs = try SortedRunScenario()
        let cluster = runs.cluster
        let old = try runs.payLongAgo()
        let machine = try runs.leader
        // Too little room to fetch runs.
        machine.disk.freeBytes = 1 << 30 + 1
        cluster.run(milliseconds: 2_000)
        Damage.page.strike(machine.disk)
        #expect(runs.scenario.refusal(old.records[0]) == .unavailable)
        try cluster.require(![nil, machine.node].contains(cluster.leader(of: shard)), within: 2_500)
        cluster.run(milliseconds: 15_000)
        #expect(try runs.leader !== machine && machine.engine?.missingRunRecords(of: shard) == 64)
        #expect(cluster.blockers.isEmpty)
        try runs.expectKnown(old)
        machine.disk.freeBytes = 1 << 40
        cluster.expect(machine.has(.runRepaired))
    }

    @Test(
        "give a single node `unavailable`: never `notFound`, and never a second decision",
        arguments: Damage.allCases.filter { $0 != .filter })
    func alone(_ damage: Damage) throws {
        let runs = try SortedRunScenario(nodes: 1)
        let (scenario, cluster, machine) = (runs.scenario, runs.cluster, runs.cluster.machines[0])
        let old = try runs.payLongAgo()
        let (paid, failed) = (old.records[0], old.records[39])
        let intact = machine.disk.copy()
        try runs.restart { damage.strike(machine.disk) }
        let credits = scenario.postedCredits(of: paid.creditor)
        // The second time, the node knows of the damage, and has tried to repair it.
        for _ in 1...2 {
            for record in [paid, .queryOrVoid(paid.id), .note(failed.id, resumedBy: paid.id), runs.refund(41, 2)] {
                #expect(scenario.refusal(record) == .unavailable)
            }
            let readers = [
                try runs.send(Query(shard: shard, ids: [paid.id])), try runs.send(FetchRequest(paid.id)),
                try runs.send(FetchRequest(runs.payments([0])[0].id), as: 7),
            ]
            cluster.run(milliseconds: 1_500)
            #expect(readers.allSatisfy { $0.refusals[1]?.code == .unavailable })
        }
        #expect(scenario.postedCredits(of: paid.creditor) == credits && cluster.blockers == [.runsMissing])
        // Ids that ascend need no run.
        try runs.fill(40)
        try runs.restart {
            for kind in SortedRunKind.allCases { machine.disk.put(.run(intact.runs(kind)[0]), from: intact) }
        }
        try runs.expectKnown(old)
        #expect(cluster.blockers.isEmpty && machine.fatal == nil)
    }

    @Test("hide no payment when only a filter is damaged")
    func filter() throws {
        let runs = try SortedRunScenario(nodes: 1)
        let old = try runs.payLongAgo()
        try runs.restart { Damage.filter.strike(runs.cluster.machines[0].disk) }
        try runs.expectKnown(old)
        #expect(try runs.decide([runs.refund(41, 2)])[0].outcome == .refundExceeded)
        #expect(try runs.leader.has(.runDamaged))
    }

    @Test("send a subscriber away if their outcomes cannot be read")
    func outcomes() throws {
        let runs = try SortedRunScenario(nodes: 1)
        _ = try runs.payLongAgo()
        let disk = try runs.leader.disk
        disk.flip(.run(disk.runs[0]), at: 4_096 + 20)
        let listener = Listener(runs.scenario, [.regulator("r")], from: .zero)
        runs.cluster.run(milliseconds: 100)
        #expect(listener.refusal?.code == .unavailable && listener.lines.isEmpty)
    }

    // MARK: Writing

    /// Lets the writes of runs from this size on fail.
    private func fillDisk(_ disk: MemoryDisk, from size: UInt64) {
        disk.fault = {
            guard case .write(.runTemporary(let name), _, _) = $0, name.size >= size else { return nil }
            return .noSpace
        }
    }

    @Test("keep their inputs when the disk is full during a merge, and merge later")
    func fullDisk() throws {
        let runs = try SortedRunScenario(nodes: 1)
        let machine = try runs.leader
        fillDisk(machine.disk, from: 32)
        let old = try runs.payLongAgo()
        #expect(machine.has(.runNotWritten) && machine.disk.runs.allSatisfy { $0.size == 16 } && runs.runsAreEqual)
        try runs.expectKnown(old)
        machine.disk.fault = nil
        runs.cluster.expect(machine.disk.runs[0].size == 64)
        try runs.expectKnown(old)
    }

    @Test("lose nothing when the power fails at any step of a merge", arguments: 0..<10)
    func powerLoss(step: Int) throws {
        let runs = try SortedRunScenario(nodes: 1)
        let (cluster, machine) = (runs.cluster, try runs.leader)
        fillDisk(machine.disk, from: 32)
        let old = try runs.payLongAgo()
        machine.disk.fault = nil
        var left = step * 3
        machine.stopsDisk = { _ in
            left -= 1
            return left < 0
        }
        // The merges begin again a second after they have failed.
        cluster.run(milliseconds: 5)
        try cluster.require(machine.holdsDisk)
        var random = SeededRandom(seed: UInt64(step))
        try runs.restart {
            machine.disk.losePower(&random)
            (machine.stopsDisk, machine.holdsDisk) = ({ _ in false }, false)
        }
        try runs.expectKnown(old)
        #expect(try runs.decide([runs.refund(41, 2)])[0].outcome == .refundExceeded)
        cluster.expect(runs.runsAreEqual && machine.disk.runs[0].size == 64)
        #expect(!machine.has(.runDamaged))
    }

    @Test("stop new payments when they are far behind, but not authorisation responses")
    func farBehind() throws {
        let runs = try SortedRunScenario(nodes: 1)
        let (cluster, machine) = (runs.cluster, try runs.leader)
        let request = runs.payments([1])[0].withAuthorisation(timeout: 6_000)
        try runs.decide([request])
        fillDisk(machine.disk, from: 16)
        try runs.fill(16 * UInt64(Limits.runBacklog))
        cluster.run(milliseconds: 10)
        let next = runs.payments([2])
        #expect(runs.scenario.refusal(next[0]) == .overloaded && cluster.blockers == [.runsBehind])
        // A response must not carry payments past the limit.
        let mixed = runs.scenario.submit([request.accepting] + next)
        cluster.expect(runs.scenario.client.refusals[mixed]?.code == .overloaded)
        #expect(try runs.decide([request.accepting])[0].outcome == .accepted)
        machine.disk.fault = nil
        cluster.expect(cluster.blockers.isEmpty)
        #expect(try runs.decide(next)[0].outcome == .accepted)
    }

    @Test("make a follower leave its entries in the log when they are far behind, and it does not get the shard back")
    func followerFarBehind() throws {
        let runs = try SortedRunScenario { $0.runOptions.memtableWeight = Limits.memtableWeight }
        // It is the preferred leader.
        let (cluster, follower) = (runs.cluster, try runs.leader)
        fillDisk(follower.disk, from: 16)
        try runs.makeLeader(try #require(cluster.machines.first { $0 !== follower }).node)
        for _ in 0..<20 {
            try runs.fill(16)
            cluster.run(milliseconds: 100)
        }
        cluster.run(milliseconds: 15_000)
        #expect(try runs.leader !== follower)
        let memtables = try #require(follower.engine?.metrics.appliedRecords) / 16
        #expect(memtables == Limits.runBacklog / Limits.memtableWeight)
        follower.disk.fault = nil
        cluster.expect(cluster.isLevel && runs.runsAreEqual)
    }
}
