import SuanpanClearingModel
import SuanpanClientCore
import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("A simulated cluster with a central bank", .needsSimulator)
struct SettlementTests {
    private func run(_ parameters: WorldParameters) -> Story {
        var parameters = parameters
        parameters.hasSettlement = true
        parameters.mayLoseNodes = false
        let story = Story(World(parameters: parameters))
        #expect(
            story.result.violation == nil,
            "\(story.result.violation.map { "\($0)" } ?? "")\n\(story.result.latest.joined(separator: "\n"))")
        return story
    }

    /// When the settlement agent has handed in a window.
    private func settlements(_ story: Story) -> [UInt64] {
        story.lines("the central bank is asked to settle window ").map(\.at)
    }

    @Test(
        "settles each window once, although the agent's program ends again and again",
        arguments: [0, 1] as [UInt32], [false, true])
    func settles(schedule: UInt32, isPrefunded: Bool) {
        var parameters = WorldParameters(seed: 1)
        parameters.seconds = 20
        parameters.scenario = []
        parameters.schedule = schedule
        parameters.isPrefunded = isPrefunded
        let story = run(parameters)
        #expect(settlements(story).count >= 5)
        #expect(!story.lines("the settlement agent's program ends").isEmpty)
        let idle = story.result.coverage.idle
        let wanted = [
            "EqualReports", "NetPositions", "ClosedWindows", "PrefundedOnly", "SettledOnce", "MoneyAtCentralBank",
        ]
        #expect(wanted.allSatisfy { !idle.contains($0) }, "\(idle)")
    }

    @Test("declares a participant in default that cannot pay what is due, and settles all the same")
    func defaults() {
        let happened = (1...20 as ClosedRange<UInt64>).contains { seed in
            var parameters = WorldParameters(seed: seed)
            parameters.seconds = 40
            parameters.shards = 2
            parameters.scenario = []
            parameters.schedule = 1
            return run(parameters).lines("participant ").contains { $0.text.hasSuffix("has defaulted") }
        }
        #expect(happened)
    }

    @Test("settles two currencies by themselves, and accepts no payment between them")
    func twoCurrencies() {
        var parameters = WorldParameters(seed: 1)
        parameters.seconds = 20
        parameters.scenario = []
        parameters.schedule = 1
        parameters.hasTwoCurrencies = true
        let story = run(parameters)
        #expect(settlements(story).count >= 5 && !story.result.coverage.idle.contains("NetPositions"))
        var currencies: [Outcome: Set<UInt16>] = [:]
        for case .submit(let payment, .decided(let decision)) in story.received.map(\.answer) {
            if let outcome = decision.outcome { currencies[outcome, default: []].insert(payment.currency) }
        }
        for outcome in [Outcome.accepted, .currencyNotAccepted] {
            #expect(currencies[outcome]?.isSuperset(of: [156, 978]) == true, "\(outcome)")
        }
    }

    @Test("settles all windows after one shard was down for more than twenty cut-offs")
    func deadShard() throws {
        var parameters = WorldParameters(seed: 1)
        parameters.nodes = 9
        parameters.shards = 2
        parameters.seconds = 32
        parameters.schedule = 1
        parameters.scenario = []
        let placements = World(parameters: parameters).topology.placements
        let nodes = placements[2].nodes
        try #require(Set(nodes).isDisjoint(with: placements[0].nodes + placements[1].nodes))
        parameters.scenario = nodes.map { Int($0.rawValue) }.map {
            PlannedFault(number: $0, kind: .kill, at: 3_000_000, lasts: 25_000_000, node: $0 - 1)
        }
        let story = run(parameters)
        let begun = try #require(story.lines("killed").first).at
        let settled = settlements(story)
        #expect(!settled.contains { (begun + 100_000..<begun + 25_000_000).contains($0) })
        #expect(settled.count { $0 > begun } >= 20)
    }
}
