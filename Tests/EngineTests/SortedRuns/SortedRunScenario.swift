import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

/// One shard whose runs have 16, 32 and 64 ordinals. Participant 0 pays, and participant 5 fills the memtables.
final class SortedRunScenario {
    static let shard = ShardID(1)

    static func small(_ configuration: inout EngineConfiguration) {
        (configuration.ledgerOptions.runRecords, configuration.ledgerOptions.ceilings) = (16, 256)
        (configuration.runOptions.fanIn, configuration.runOptions.levels) = (2, 3)
        configuration.runOptions.memtableWeight = 1
        configuration.horizonDelay = .milliseconds(10)
        // So a start does not replay the old records, and write their runs again.
        configuration.ledgerOptions.checkpointIntervalBytes = 4 << 10
    }

    let scenario: Scenario
    let cluster: EngineCluster
    private var nextFiller: UInt64 = 1

    init(nodes: Int = 3, configure: @escaping (inout EngineConfiguration) -> Void = { _ in }) throws {
        scenario = try Scenario(nodes: nodes, shards: 1) {
            Self.small(&$0)
            configure(&$0)
        }
        cluster = scenario.cluster
    }

    var leader: EngineCluster.Machine {
        get throws { cluster.machine(try #require(cluster.leader(of: Self.shard))) }
    }

    func payments(_ numbers: some Sequence<UInt64>, from debtor: Int = 0) -> [Instruction] {
        numbers.map { scenario.payment($0, from: debtor, to: 1, amount: 1) }
    }

    /// A refund of a payment of 100 that participant 1 has got.
    func refund(_ amount: UInt64, _ number: UInt64) -> Instruction {
        let original = payment(1, 2, 100, sequence: 999, day: firstDay)
        return .refund(amount, of: original, id: scenario.payment(number, from: 1, to: 0).id)
    }

    private lazy var firstDay = scenario.day

    // MARK: Requests

    /// Sends one request to the leader, and returns its decisions.
    @discardableResult
    func decide(_ records: [Instruction], sourceLocation: SourceLocation = #_sourceLocation) throws -> [Decision] {
        let (client, node) = (scenario.client, try leader.node)
        if client.connection?.node != node { cluster.connect(client, to: node) }
        let request = scenario.submit(records)
        cluster.expect(client.decisions[request] != nil || client.refusals[request] != nil)
        return try #require(
            client.decisions[request], "\(String(describing: client.refusals[request]))", sourceLocation: sourceLocation
        )
    }

    /// Sends a message to the leader over a new connection, as request 1. No time passes.
    func send(_ message: some ClientMessage, as participant: Int = 0) throws -> TestClient {
        let client = TestClient([.participant(scenario.participants[participant])])
        cluster.connect(client, to: try leader.node)
        var writer = WireWriter()
        message.encode(request: 1, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        return client
    }

    /// The records get their first decisions when they are sent again, and when they are queried.
    func expectKnown(_ old: Old, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let again = try decide(old.records, sourceLocation: sourceLocation)
        let querier = try send(Query(shard: Self.shard, ids: old.records.map(\.id)))
        cluster.expect(querier.decisions[1] != nil, sourceLocation: sourceLocation)
        for (decisions, status) in [(again, SubmitStatus.duplicate), (querier.decisions[1] ?? [], .decided)] {
            let isSame = decisions.elementsEqual(old.decisions) {
                $0.status == status && ($0.outcome, $0.index, $0.slot) == ($1.outcome, $1.index, $1.slot)
            }
            #expect(isSame, sourceLocation: sourceLocation)
        }
    }

    // MARK: Old payments

    struct Old {
        var records: [Instruction]
        var decisions: [Decision]
    }

    /// Payments 1 to 40, of which the last one is rejected, and a refund of 60. All are in the first runs of the top
    /// level, and nowhere in memory or in the newest checkpoint.
    func payLongAgo() throws -> Old {
        let records = payments(1...39) + [scenario.payment(40, from: 0, to: 1, amount: 2_000_000)]
        let old = Old(records: records, decisions: try decide(records))
        try #require(try decide([refund(60, 1)])[0].outcome == .accepted)
        try moveToRuns(records[39].id)
        return old
    }

    /// Decides other payments, until no node has this one in memory.
    func moveToRuns(_ id: TransactionID) throws {
        for _ in 0..<5 {
            try fill(40)
            cluster.run(milliseconds: 40)
        }
        try #require(cluster.running.allSatisfy { $0.engine!.indexHit(of: id, in: Self.shard) == nil })
    }

    func fill(_ count: UInt64) throws {
        defer { nextFiller += count }
        let decisions = try decide(payments(nextFiller..<nextFiller + count, from: 5))
        #expect(decisions.allSatisfy { $0.outcome == .accepted && $0.status == .decided })
    }

    // MARK: Nodes

    func makeLeader(_ node: NodeID) throws {
        try cluster.require(cluster.allGroupsAreLed && cluster.isLevel)
        if try leader.node != node {
            scenario.operate(.transferLeadership(shard: Self.shard, to: node), shard: Self.shard)
        }
        try cluster.require(cluster.leader(of: Self.shard) == node)
        cluster.run(milliseconds: 20)
    }

    /// Stops all nodes, and starts them again.
    func restart(power: Bool = false, meanwhile: () throws -> Void = {}) throws {
        for machine in cluster.machines { cluster.kill(machine.node, power: power) }
        try meanwhile()
        for machine in cluster.machines { cluster.start(machine.node) }
        try cluster.require(cluster.allGroupsAreLed && cluster.isLevel)
        cluster.run(milliseconds: 20)
    }

    /// Whether all nodes are whole, and have the same files with the same bytes.
    var runsAreEqual: Bool {
        let first = cluster.machines[0].disk
        return cluster.machines.allSatisfy { machine in
            machine.engine?.missingRunRecords(of: Self.shard) == 0 && !machine.disk.hasTemporaryRun
                && machine.disk.runs == first.runs
                && first.runs.allSatisfy { machine.disk.bytes(.run($0)) == first.bytes(.run($0)) }
        }
    }
}

extension MemoryDisk {
    /// The ids come first. Each kind ascends.
    var runs: [SortedRunName] { names.compactMap { if case .run(let name) = $0 { name } else { nil } } }
    func runs(_ kind: SortedRunKind) -> [SortedRunName] { runs.filter { $0.kind == kind } }
    var hasTemporaryRun: Bool { names.contains { if case .runTemporary = $0 { true } else { false } } }
}

extension SortedRunName {
    var size: UInt64 { ordinals.upperBound.rawValue - ordinals.lowerBound.rawValue }
}
