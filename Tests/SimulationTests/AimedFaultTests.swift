import SuanpanClearingModel
import SuanpanSimulation
import Testing

@Suite("A fault of a scenario")
struct AimedFaultTests {
    private func run(_ faults: [PlannedFault], nodes: Int = 3, seconds: Int, omitting omitted: [Int] = []) -> Story {
        var parameters = WorldParameters(seed: 1)
        parameters.nodes = nodes
        parameters.seconds = seconds
        parameters.mayLoseNodes = false
        parameters.scenario = faults
        let story = Story(World(parameters: parameters, omitting: omitted))
        #expect(
            story.result.violation == nil,
            "\(story.result.violation.map { "\($0)" } ?? "")\n\(story.result.latest.joined(separator: "\n"))")
        #expect(story.result.verdict == .valid)
        return story
    }

    private static func fault(_ kind: FaultKind, _ aim: FaultAim) -> PlannedFault {
        PlannedFault(number: 1, kind: kind, at: 2_000_000, lasts: 3_000_000, aim: aim)
    }

    private static func node(_ number: UInt32) -> FaultAim.Nodes { .these([NodeID(number)]) }

    /// Every kind of fault that a scenario can have.
    static let faults: [PlannedFault] = [
        fault(.kill, FaultAim(.busiest)), fault(.pause, FaultAim(.leader(ShardID(1)))),
        fault(.powerOff, FaultAim(.these([NodeID(1), NodeID(2)]))),
        fault(.isolate, FaultAim(.busiest, peers: .others)), fault(.pair, FaultAim(node(1), peers: .nodes(node(2)))),
        fault(.oneWay, FaultAim(node(1), peers: .nodes(node(2)), isOneWay: true)),
        fault(.ring, FaultAim(.these((1...UInt32(5)).map { NodeID($0) }), peers: .distant)),
        fault(.pair, FaultAim(.busiest, peers: .clients)),
        fault(.slow, FaultAim(node(1), peers: .others, microseconds: 100_000)),
        fault(.resetLinks, FaultAim(node(3), peers: .others)), fault(.diskStall, FaultAim(.busiest)),
        fault(.slowDisk, FaultAim(node(2), microseconds: 50_000)), fault(.diskFull, FaultAim(.busiest)),
        fault(.failWrite, FaultAim(node(1))), fault(.failSync, FaultAim(node(2))),
        fault(.clock, FaultAim(.busiest, microseconds: 3_000_000)), fault(.restart, FaultAim(node(3))),
        fault(.wipe, FaultAim(node(2))),
    ]

    @Test("strikes, and breaks no rule", arguments: faults)
    func strikes(_ fault: PlannedFault) {
        let result = run([fault], nodes: fault.kind == .ring ? 5 : 3, seconds: 12).result
        #expect(result.idle.isEmpty)
        let injected = result.faults.first { $0.name == "\(fault.kind)" }?.count ?? 0
        #expect(injected > 0)
    }

    @Test("hits the node that leads the most shards at that moment")
    func busiest() throws {
        let story = run([Self.fault(.kill, FaultAim(.busiest))], seconds: 8)
        let hit = try #require(story.lines("#1 hits node ").first)
        let led = (1...3).map { node in story.led(by: node, at: hit.at).filter { $0 != "directory" }.count }
        #expect(led[hit.node - 1] == led.max())
        #expect(story.lines("killed").map(\.node) == [hit.node])
    }

    /// A fault that is left out takes its time, so the others begin as before.
    @Test("can wait until another one is over and its nodes are back", arguments: [[], [1]] as [[Int]])
    func waits(omitted: [Int]) throws {
        let first = PlannedFault(number: 1, kind: .kill, at: 2_000_000, lasts: 4_000_000, aim: FaultAim(Self.node(2)))
        let second = PlannedFault(number: 2, kind: .pause, at: 0, after: 1, lasts: 500_000, aim: FaultAim(.busiest))
        let story = run([first, second], seconds: 15, omitting: omitted)
        let phase = try #require(story.lines("safety phase").first)
        let begun = try #require(story.lines("#2 pause of ").first)
        let started = try #require(story.lines("started", node: 2).last { $0.at < phase.at + 15_000_000 })
        #expect(begun.at >= phase.at + 6_000_000 && begun.at > started.at)
        #expect(story.lines("killed").count == (omitted.isEmpty ? 1 : 0))
    }

    @Test("restarts nodes one after the other")
    func restartsInTurn() {
        let all = FaultAim(.these([NodeID(1), NodeID(2), NodeID(3)]))
        let story = run([PlannedFault(number: 1, kind: .restart, at: 2_000_000, lasts: 0, aim: all)], seconds: 25)
        let stops = story.lines("stopping in order")
        #expect(stops.map(\.node) == [1, 2, 3])
        for (stop, next) in zip(stops, stops.dropFirst()) {
            #expect(story.lines("started", node: stop.node).contains { (stop.at..<next.at).contains($0.at) })
        }
    }

    @Test("that finds nothing to break is named")
    func idle() {
        let alone = FaultAim(.these([NodeID(1), NodeID(2), NodeID(3)]), peers: .others)
        #expect(run([Self.fault(.isolate, alone)], seconds: 6).result.idle == [1])
    }
}
