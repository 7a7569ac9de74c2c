import SuanpanClearingModel
import SuanpanFaults
import SuanpanScenarios
import Testing

/// Schedules that are drawn from a seed.
struct DrawnScenarioTests {
    private static func drawn(
        _ seed: UInt64, _ profile: Scenario.Profile, nodes: Int = 6, replicas: Int = 3
    ) -> Scenario {
        var cluster = Scenario.Cluster()
        cluster.nodes = nodes
        cluster.replicas = replicas
        return .drawn(seed: seed, profile: profile, seconds: 60, rate: 20_000, cluster: cluster)
    }

    /// When a fault begins, and when its nodes have caught up, in milliseconds from the beginning of the load.
    private struct Absence {
        var begin: Int
        var end: Int
        /// The effects of the fault are gone if one of these victims is taken out of the cluster.
        var suspects: Set<String>
    }

    /// A model of a run that shares no code with the draw: every fault needs 700 ms until its nodes have caught up, and
    /// a restart takes a second.
    private static func absences(_ scenario: Scenario) -> [Absence] {
        func milliseconds(_ seconds: Double) -> Int { Int((seconds * 1_000).rounded()) }
        var absences: [Absence] = []
        for step in scenario.steps {
            let begin =
                switch step.begins {
                case .at(let seconds): milliseconds(seconds)
                case .after(let earlier): absences[earlier - 1].end + milliseconds(step.wait)
                }
            let length = step.fault.kind == .restart ? 1_000 : milliseconds(step.seconds)
            absences.append(Absence(begin: begin, end: begin + length + 700, suspects: suspects(step.fault)))
        }
        return absences
    }

    private static func suspects(_ fault: Fault) -> Set<String> {
        let targets: [Target]
        switch fault {
        case .kill(let target), .pause(let target), .powerOff(let target), .restart(let target, _), .wipe(let target):
            targets = [target]
        case .disk(let target, _), .clock(let target, _): targets = [target]
        case .partition(let links), .reset(let links), .slow(let links, _):
            switch links {
            case .around(let target), .clients(let target): targets = [target]
            case .between(let one, let other, _): targets = [one, other]
            case .ring: targets = []
            }
        case .bank, .centralBank, .gateway, .day, .addNode, .decommission, .rebalance, .recover, .upgrade: targets = []
        case .pauseGateway, .insideGateways, .command: targets = []
        }
        // Several nodes, or all of them, are more than one victim.
        let single = targets.filter { target in
            switch target {
            case .node, .city, .dataCentre, .machine, .busiest, .leader: true
            case .list, .all, .follower, .random: false
            }
        }
        return Set(single.map(\.description))
    }

    @Test(arguments: [Scenario.Profile.minority, .city, .disk])
    func neverTwoVictimsAtOneTime(profile: Scenario.Profile) {
        for seed in 1...1_000 {
            let scenario = Self.drawn(UInt64(seed), profile, nodes: seed % 2 == 0 ? 3 : 6)
            let absences = Self.absences(scenario)
            let tooMany = absences.filter { absence in
                let present = absences.filter { $0.begin <= absence.begin && absence.begin < $0.end }
                return present.reduce(absence.suspects) { $0.intersection($1.suspects) }.isEmpty
            }
            #expect(tooMany.isEmpty, "seed \(seed)")
        }
    }

    @Test(arguments: Scenario.Profile.allCases)
    func drawnSchedulesAreReadBack(profile: Scenario.Profile) throws {
        for seed in 1...50 {
            for (nodes, replicas) in [(1, 1), (3, 3), (5, 5), (6, 3)] {
                let scenario = Self.drawn(UInt64(seed), profile, nodes: nodes, replicas: replicas)
                #expect(try ScenarioFile.read(scenario.yaml, file: "seed \(seed)") == scenario)
                #expect((5...70).contains(scenario.plannedEnd) && !scenario.steps.isEmpty)
            }
        }
    }

    @Test func theSameSeedGivesTheSameSchedule() {
        for profile in Scenario.Profile.allCases {
            #expect(Self.drawn(7, profile) == Self.drawn(7, profile))
            #expect(Self.drawn(7, profile).steps != Self.drawn(8, profile).steps)
        }
    }

    /// Only what varies finds bugs.
    @Test func schedulesVary() {
        let scenarios = (1...200).map { Self.drawn(UInt64($0), .minority) }
        let steps = scenarios.flatMap(\.steps)
        let kinds = Fault.Kind.allCases.filter { ![.participant, .map, .unknown].contains($0.part) }
        #expect(Set(steps.map(\.fault.kind)) == Set(kinds))
        // Other nodes elect a leader after an election timeout of 150 to 600 ms.
        let freezes = steps.filter { $0.fault.kind == .pause }.map(\.seconds)
        #expect(freezes.contains { $0 < 0.15 } && freezes.contains { $0 > 0.6 })
        // Some faults end before an older one, and some after it.
        let pairs = scenarios.flatMap { scenario in
            let absences = Self.absences(scenario)
            return zip(absences, absences.dropFirst()).filter { $0.end > $1.begin }
        }
        #expect(pairs.contains { $0.end < $1.end } && pairs.contains { $0.end > $1.end })
    }

    /// So every shard must recover in the end.
    @Test func beyondTheBudgetNoDiskIsLost() {
        for seed in 1...200 {
            let scenario = Self.drawn(UInt64(seed), .all)
            #expect(!scenario.mayStop && !scenario.steps.contains { $0.fault.kind == .wipe })
        }
    }
}

extension DrawnScenarioTests {
    /// After an election, or without a process, the victim would have nothing to lose.
    @Test(arguments: Scenario.Profile.allCases)
    func aSecondFaultFindsItsVictimLeading(profile: Scenario.Profile) {
        for seed in 1...UInt64(300) {
            let scenario = Scenario.drawn(seed: seed, profile: profile, seconds: 60, rate: nil, cluster: .init())
            func begin(_ step: Scenario.Step) -> Double {
                if case .at(let time) = step.begins { time } else { step.wait }
            }
            let rounds = Dictionary(grouping: scenario.steps) {
                if case .after(let number) = $0.begins { number } else { 0 }
            }
            for round in rounds.values where round.count > 1 {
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

    @Test(arguments: Scenario.Profile.allCases)
    func aClusterThatExistsGetsItsOwnNodesAndOnlyWhatItAllows(profile: Scenario.Profile) throws {
        let ids = [2, 5, 9].map { NodeID($0) }
        let layout = Scenario.Layout(nodes: zip(ids, ["Xian", "Wuhan", "Jinan"]).map { ($0, $1) }, kinds: [.kill])
        let scenario = Scenario.drawn(seed: 3, profile: profile, seconds: 300, rate: nil, on: layout)
        #expect(scenario.cluster == nil && scenario.windows == nil && scenario.steps.isEmpty == (profile == .disk))
        for step in scenario.steps {
            guard case .kill(let target) = step.fault else { return #expect(step.fault.kind == .kill) }
            #expect(target.description.wholeMatch(of: /[259,]+|all|leader:busiest|city:(Xian|Wuhan|Jinan)/) != nil)
        }
    }
}
