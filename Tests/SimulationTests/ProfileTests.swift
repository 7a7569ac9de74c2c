import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("Drawn and scripted worlds:", .needsSimulator)
struct ProfileTests {
    @Test("neighbouring seeds and similar names give different values")
    func hashes() {
        let hashes = (UInt64(0)..<100).flatMap { seed in (0..<100).map { NamedDraws(seed: seed).hash("\($0)") } }
        #expect(Set(hashes).count == hashes.count)
    }

    @Test("a new kind of fault does not change which other kinds a world has", arguments: UInt64(1)...5)
    func newKind(seed: UInt64) {
        let draws = NamedDraws(seed: seed)
        let before = draws.subset("faults", of: FaultKind.allCases.filter { $0 != .kill }, percent: 50)
        let after = draws.subset("faults", of: FaultKind.allCases, percent: 50)
        #expect(!before.isEmpty && before == after.filter { $0 != .kill })
    }

    @Test("only the ledger's have a single replica", arguments: WorldProfile.allCases)
    func replicas(profile: WorldProfile) {
        let replicas = Set((1...1_000).map { WorldParameters(seed: $0, profile: profile).replicas })
        #expect(replicas == (profile == .ledger ? [1, 3, 5] : [3, 5]))
    }

    @Test("a sweep plans every kind of fault, and has large and long worlds", arguments: [1, 1 << 48] as [UInt64])
    func sweep(first: UInt64) {
        let worlds = (first..<first + 2_000).map { WorldParameters(seed: $0, profile: WorldProfile(seed: $0)) }
        let duringRecoveries: Set<FaultKind> = [.returningDisk, .interruptedRecovery, .secondOperator, .restore]
        #expect(Set(FaultKind.allCases).subtracting(worlds.flatMap { $0.plan().map(\.kind) }) == duringRecoveries)
        #expect(worlds.map(\.nodes).max() == 9)
        #expect(worlds.map(\.shards).max() == 16)
        #expect(worlds.map(\.seconds).max() == 180)
    }

    @Test("a sweep of a thousand worlds may leave 3% undecided")
    func undecided() {
        #expect(!SweepCoverage.areTooMany(undecided: 30, of: 1_000))
        #expect(SweepCoverage.areTooMany(undecided: 31, of: 1_000))
        #expect(!SweepCoverage.areTooMany(undecided: 10, of: 100))
    }

    @Test("most worlds have faults that stay")
    func lastingFaults() {
        let plans = (1...1_000).map { WorldParameters(seed: $0, profile: WorldProfile(seed: $0)).plan() }
        #expect(plans.count { $0.contains(where: \.isOfLastingPhase) } > 600)
    }

    /// A script that misses one of its events is a violation too.
    @Test("a script reaches its race, and the cluster survives it", arguments: WorldScript.allCases, UInt64(1)...2)
    func scripts(script: WorldScript, seed: UInt64) {
        let story = Story(World(parameters: WorldParameters(seed: seed, script: script)))
        #expect(story.result.violation == nil)
        #expect(story.result.verdict == .valid && story.lines("script: ").count > 1)
    }
}
