import SuanpanClearingModel
import SuanpanFaults
import Testing

/// A run aims drawn faults at the leaders, wherever earlier faults have left them.
struct AimedScenarioTests {
    private typealias Shards = [(leader: UInt32, replicas: [UInt32])]
    private static let cluster = Scenario.Cluster()
    private static let all: [UInt32] = [1, 2, 3, 4, 5, 6]

    private static func drawn(_ seed: UInt64, _ profile: Scenario.Profile) -> Scenario {
        .drawn(seed: seed, profile: profile, seconds: 60, rate: nil, cluster: cluster)
    }

    /// The steps that wait for the same one.
    private static func rounds(_ scenario: Scenario) -> [[Scenario.Step]] {
        Dictionary(grouping: scenario.steps) { if case .after(let number) = $0.begins { number } else { 0 } }
            .sorted { $0.key < $1.key }.map(\.value)
    }

    /// The worst case: of each three nodes that share their shards, one leads them all.
    private static func shards(_ random: inout SeededRandom) -> Shards {
        [[1, 3, 5], [2, 4, 6]].map { ($0[Int(random.below(3))], $0) }
    }

    private static func numbers(_ target: Target, _ shards: Shards) -> [UInt32] {
        switch target {
        case .node(let node): [node.rawValue]
        case .list(let nodes): nodes.map(\.rawValue)
        case .all: all
        case .site(let name): cluster.nodes(at: name).map(\.rawValue)
        case .leader, .busiest: [shards[0].leader]
        }
    }

    private static func isIdle(_ fault: Fault, _ shards: Shards) -> Bool {
        !shards.contains { fault.affects(leader: $0.leader, replicas: $0.replicas, of: all) }
    }

    @Test(arguments: Scenario.Profile.allCases)
    func everyFaultMeetsALeader(profile: Scenario.Profile) throws {
        var random = SeededRandom(seed: 1)
        var (faults, idle, idleWithoutAim) = (0, 0, 0)
        for seed in [771_226] + Array(1...UInt64(300)) {
            let scenario = Self.drawn(seed, profile)
            for round in Self.rounds(scenario) {
                let shards = Self.shards(&random)
                let aimed = try scenario.aim(round[0], at: shards) { Self.numbers($0, shards) }
                let drawn = try round.map { try $0.fault.fixed { Self.numbers($0, shards) } }
                let chosen = round.compactMap { aimed[$0.number] }
                #expect(chosen.map(\.kind) == drawn.map(\.kind))
                faults += round.count
                idle += chosen.count { Self.isIdle($0, shards) }
                idleWithoutAim += drawn.count { Self.isIdle($0, shards) }
                // So the file of a run hits the same nodes again.
                if !drawn.contains(where: { Self.isIdle($0, shards) }) { #expect(chosen == drawn, "seed \(seed)") }
                // The faults of a round still have as many nodes in common, and in as many cities.
                let common = [drawn, chosen].map { faults in
                    let nodes = faults.reduce(Set(Self.all)) { $0.intersection($1.fixedNodes(of: Self.all)) }
                    return [nodes.count, Set(nodes.map { ($0 - 1) / 2 }).count]
                }
                #expect(common[0] == common[1], "seed \(seed)")
            }
        }
        // With `all`, two faults have victims of their own, and two leaders cannot always be among both.
        #expect(idle <= (profile == .all ? faults / 100 : 0), "\(idle) of \(faults)")
        #expect(idleWithoutAim > faults / 10)
    }

    /// After an election, or without a process, the victim would have nothing to lose.
    @Test(arguments: Scenario.Profile.allCases)
    func aSecondFaultFindsItsVictimLeading(profile: Scenario.Profile) {
        for seed in 1...UInt64(300) {
            let scenario = Self.drawn(seed, profile)
            func begin(_ step: Scenario.Step) -> Double {
                if case .at(let time) = step.begins { time } else { step.wait }
            }
            for round in Self.rounds(scenario) where round.count > 1 {
                #expect(round.count == 2 && begin(round[1]) - begin(round[0]) < 0.1, "seed \(seed)")
                switch round[0].fault {
                case .partition, .slow, .disk(_, .stall), .disk(_, .slow), .clock(_, milliseconds: -500...500): break
                default: Issue.record("seed \(seed): \(round[0].fault) deposes its victim at once")
                }
            }
            for step in scenario.steps {
                if case .disk(_, .full) = step.fault { #expect(step.seconds > 1, "the node must notice it") }
            }
        }
    }

    @Test func writtenFaultsStayWhereTheyAre() throws {
        var scenario = Self.drawn(7, .minority)
        scenario.seed = nil
        #expect(try scenario.aim(scenario.steps[0], at: []) { _ in [1] }.isEmpty)
    }
}
