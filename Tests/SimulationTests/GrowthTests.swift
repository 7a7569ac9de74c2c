import SuanpanClearingModel
import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("A simulated cluster whose nodes come and go", .needsSimulator)
struct GrowthTests {
    private func run(
        _ faults: [PlannedFault], seed: UInt64 = 1, seconds: Int = 8,
        _ adjust: (inout WorldParameters) -> Void = { _ in }
    ) -> Story {
        var parameters = WorldParameters(seed: seed)
        (parameters.spares, parameters.shards, parameters.rate, parameters.seconds) = (3, 2, 40, seconds)
        parameters.scenario = faults
        adjust(&parameters)
        let story = Story(World(parameters: parameters))
        #expect(story.result.violation == nil, "\(story.result.latest.joined(separator: "\n"))")
        #expect(story.result.verdict == .valid)
        return story
    }

    private func fault(_ kind: FaultKind, seed: UInt64 = 1, lasts: UInt64 = 1_000_000) -> PlannedFault {
        PlannedFault(number: 1, kind: kind, at: 1_000_000, lasts: lasts, node: 0, seed: seed)
    }

    @Test("is bootstrapped although the command and the nodes crash", arguments: UInt64(1)...3)
    func bootstrap(seed: UInt64) {
        let story = run([], seed: seed, seconds: 1) { ($0.nodes, $0.interruptsBootstrap) = (5, true) }
        #expect(!(story.lines("crash at ") + story.lines("bootstrap interrupted")).isEmpty)
        #expect(Set(story.lines("runs as ").map(\.text)) == Set((1...5).map { "runs as \($0).1" }))
    }

    @Test("moves from three nodes to three others, and takes a dropped id back")
    func replacesAllNodes() {
        let faults = [
            PlannedFault(number: 1, kind: .addNode, at: 1_000_000, lasts: 0, targets: [3, 4, 5]),
            PlannedFault(number: 2, kind: .decommission, at: 6_000_000, lasts: 0, targets: [0, 1, 2]),
            PlannedFault(number: 3, kind: .comeBack, at: 15_000_000, lasts: 0, node: 0),
        ]
        let story = run(faults, seconds: 20) { $0.mayLoseNodes = false }
        #expect(Set(story.lines(.nodeDropped).map(\.node)) == [1, 2, 3])
        #expect(story.lines(.replicaRemoved).count >= 9 && story.lines("edit done: add").count == 2)
        #expect(story.result.coverage.rows.contains { $0.invariant == "KeptEntries" && $0.checks >= 9 })
    }

    @Test("settles although its only node was replaced and lost while the settlement agent was away")
    func agentReturnsToOtherNodes() throws {
        let story = Story(World(parameters: WorldParameters(seed: 76_100_074, profile: .ledger)))
        let left = try #require(story.lines("the settlement agent's program ends").first)
        let dropped = try #require(story.lines(.nodeDropped).first)
        #expect(left.at < dropped.at && story.result.violation == nil)
    }

    @Test("takes a removed replica back at once, and finds no entry lost")
    func backAtOnce() {
        let story = Story(World(parameters: WorldParameters(seed: 1, script: .replicaReturnsAtOnce)))
        #expect(story.result.violation == nil && story.lines(.replicaQuarantined).isEmpty)
        #expect(!story.lines(.replicaRemoved).isEmpty)
    }

    @Test("replaces a node that is permanently dead")
    func death() throws {
        let story = run([fault(.death)])
        let dead = try #require(story.lines("permanently dead").first).node
        #expect(story.lines(.mapPlanned).count { $0.text.contains("from node \(dead) ") } == 3)
    }

    @Test("admits nobody while all disks are unmounted")
    func allUnmounted() {
        // The first draw of the fault chooses all nodes.
        let story = run([fault(.unmount, seed: SeededRandom.seeds(1) { $0.below(3) == 0 }[0], lasts: 3_000_000)])
        #expect(story.lines("disk mounted again").count == 3 && story.lines(.nodeAdmitted).isEmpty)
    }

    @Test("goes on when a disk comes back that was replaced")
    func oneUnmounted() {
        let story = run([fault(.unmount, seed: SeededRandom.seeds(1) { $0.below(3) != 0 }[0], lasts: 4_000_000)])
        #expect(story.lines("runs as ").suffix(3).map(\.text.last) == ["2", "1", "3"])
    }
}
