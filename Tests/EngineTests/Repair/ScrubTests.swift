import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanWire
import Testing

struct ScrubTests {
    enum Place: CaseIterable { case oldEntry, newestEntry, table, checkpointHeader, checkpointState, run }

    @Test("one bit that nobody reads is found, and is gone in the next pass", arguments: Place.allCases, [1, 3])
    func oneBit(place: Place, nodes: Int) throws {
        let runs = try SortedRunScenario(nodes: nodes) { $0.logOptions.segmentBytes = 256 << 10 }
        let paid = try runs.scenario.pay(1...100)
        let (cluster, machine) = (runs.cluster, try runs.leader)
        let (disk, engine) = (machine.disk, try #require(machine.engine))
        func scrub() throws -> Int {
            let pass = engine.scrubber.hurry()
            try cluster.require(engine.scrubber.progress.finished == pass)
            return engine.scrubber.progress.damaged
        }
        #expect(try scrub() == 0)
        let checkpoint = try #require(disk.names.last { if case .checkpoint = $0 { true } else { false } })
        switch place {
        case .oldEntry: try #require(disk.flip(paid[0].0.id))
        case .newestEntry: try #require(disk.flip(paid[99].0.id))
        case .table: disk.flip(.segment(1), at: -100)
        case .checkpointHeader: disk.flip(checkpoint, at: 40)
        case .checkpointState: disk.flip(checkpoint, at: 4_200)
        case .run: disk.flip(.run(try #require(engine.soundRuns(of: SortedRunScenario.shard).first)), at: 100)
        }
        #expect(try scrub() == 1)
        cluster.run(milliseconds: 6_000)
        #expect(try scrub() == 1 && cluster.allGroupsAreLed)
        #expect(try runs.scenario.pay(101...101)[0].1.outcome == .accepted)
        guard nodes > 1 else { return }
        #expect(engine.unreadiness == [] && engine.missingEntries.isEmpty)
        runs.scenario.expectKnown(paid)
    }

    @Test func passesArePacedAndWriteALostMapAgain() throws {
        let runs = try SortedRunScenario { $0.scrubPeriod = .seconds(5) }
        _ = try runs.scenario.pay(1...100)
        let machine = try runs.leader
        machine.disk.delete(.map)
        runs.cluster.run(milliseconds: 30_000)
        #expect((2...6).contains(try #require(machine.engine).scrubber.progress.finished))
        #expect(machine.disk.map == machine.engine?.map)
        machine.disk.flip(.epoch, at: 30)
        runs.cluster.expect(machine.disk.bytes(.epoch) == machine.disk.bytes(.map), within: 30_000)
    }
}
