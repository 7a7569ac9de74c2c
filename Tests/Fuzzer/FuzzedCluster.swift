import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire

/// Real engines with two shards, and a connection of participants that sends whatever an input says.
///
/// An input is a stream of the clients' frames. Mutations would seldom keep a frame's length, its number of records and
/// its shard in agreement, so `send` puts them right. It takes the two reserved bytes of each header as an `Event` and
/// a `Manner`.
final class FuzzedCluster {
    /// What happens after a frame. Other values let 10 ms pass.
    enum Event: UInt8 {
        case nothing = 1
        /// Long enough for the authorisations of the seeds to time out.
        case timeouts
        case settlement
        case nextDay
        case restart
    }

    /// How a frame is sent.
    struct Manner: OptionSet {
        let rawValue: UInt8
        /// The settlement agent sends it, and not the bureau that has the certificate of all other participants.
        static let byAgent = Manner(rawValue: 1)
        /// It goes out as it is, with all the bytes after it.
        static let unrepaired = Manner(rawValue: 2)
    }

    static let topology = ClusterTopology.sample(nodes: 1, shards: 2)
    static let agent = ParticipantID(900)

    /// Small tables, so that a few records reach checkpoints, sorted runs and full tables.
    static var ledgerOptions: LedgerOptions {
        var options = LedgerOptions(checkpointIntervalBytes: 2 << 10, reservations: 64)
        options.runRecords = 8
        options.ceilings = 4
        return options
    }

    /// Those of the bureau, beside the banks 1 to 12 of the scenario.
    private static let members = [
        bank(103, status: .suspended), bank(104, netDebitCap: 10), bank(113, netDebitCap: 2 * Limits.maximumAmount),
        Participant(id: ParticipantID(105), kind: .bank, currency: 978, netDebitCap: 1_000),
        Participant(id: ParticipantID(106), kind: .paymentInstitution, currency: 156, netDebitCap: 1_000),
        Participant(id: ParticipantID(107), kind: .fxProvider, currency: 978, netDebitCap: 1_000_000),
        Participant(id: ParticipantID(108), kind: .fxProvider, currency: 156, netDebitCap: 1_000_000),
        sponsored(1, by: 1, netDebitCap: 80),
    ]
    /// Banks on both shards, for which no input can speak.
    private static let bystanders = (UInt32(201)...208).map { bank($0) }

    let scenario: Scenario
    var cluster: EngineCluster { scenario.cluster }
    private let bureau: TestClient
    private let agent = TestClient([.participant(FuzzedCluster.agent)])
    private var window = WindowID(1)

    init(nodes: Int = 1) throws {
        let cluster = EngineCluster(.sample(nodes: nodes, shards: 2)) {
            $0.ledgerOptions = Self.ledgerOptions
            $0.logOptions.segmentBytes = 256 << 10
            $0.logOptions.batchBytes = 64 << 10
            $0.horizonDelay = .milliseconds(20)
        } watch: { _, _ in
        }
        scenario = try Scenario(cluster)
        bureau = TestClient((scenario.participants + Self.members.map(\.id)).map { .participant($0) })
        let settler = Participant(id: Self.agent, kind: .settlementAgent, currency: 156, netDebitCap: 0)
        scenario.change((Self.members + Self.bystanders + [settler]).map { .participant($0) })
        let permission = Permission(
            instructing: ParticipantID(106), debtors: .every(.bank), maximumAmount: 500, floorLimit: 400, dailyCap: 600)
        scenario.change([
            .permission(permission), .merchant(merchant(7, of: 2)), .standIn(ParticipantID(104), true),
            .block(AccountBlock(participant: ParticipantID(9), account: 77, scope: .both)),
            .defaulted(ParticipantID(12), true),
        ])
        cluster.run(milliseconds: 50)
    }

    /// Sends the frames of an input.
    func send(_ input: [UInt8]) {
        var rest = input[...]
        while rest.count >= FrameHeader.size {
            let length = min(max(Int(Array(rest.prefix(4)).load(at: 0) as UInt32), FrameHeader.size), rest.count)
            var frame = Array(rest.prefix(length))
            let (event, manner) = (Event(rawValue: frame[6]), Manner(rawValue: frame[7]))
            if manner.contains(.unrepaired) { frame = Array(rest) }
            rest = rest.dropFirst(frame.count)
            frame.store(UInt16(0), at: 6)
            let shard = manner.contains(.unrepaired) ? .directory : repair(&frame)
            let client = manner.contains(.byAgent) ? agent : bureau
            if let leader = cluster.leader(of: shard), client.connection?.node != leader {
                cluster.connect(client, to: leader)
            }
            cluster.send(frame, from: client)
            perform(event)
        }
    }

    /// Returns the shard whose leader has to get the frame.
    private func repair(_ frame: inout [UInt8]) -> ShardID {
        let head = FrameHeader.size + 8
        var shard = ShardID.directory
        if frame[4] == FrameType.submit.rawValue, frame.count >= head + Instruction.size {
            let count = (frame.count - head) / Instruction.size
            frame.removeLast((frame.count - head) % Instruction.size)
            shard = Self.topology.slots.route((frame.load(at: head) as Instruction).id)
            frame.store(shard.rawValue, at: FrameHeader.size)
            frame.store(UInt32(count), at: head - 4)
        }
        frame.store(UInt32(frame.count), at: 0)
        return shard
    }

    /// The outcomes that the ledger has given to the records of the input.
    var outcomes: Set<Outcome> {
        let replies = (bureau.frames + agent.frames).filter { $0.0.type == .submitReply }
        return Set(
            replies.flatMap { _, body in
                body.withUnsafeBytes { (try? Decisions.decode($0)).map { all in (0..<all.count).map { all[$0] } } }
                    ?? []
            }.compactMap(\.outcome))
    }

    private func perform(_ event: Event?) {
        switch event {
        case nil: cluster.run(milliseconds: 10)
        case .nothing: break
        case .timeouts: cluster.run(milliseconds: 1_200)
        case .settlement:
            _ = scenario.perform(.cutOff(window.next))
            _ = cluster.reaches(cluster.windowsAre { $0.closed >= window.rawValue }, within: 500)
            _ = scenario.perform(.settled(window, digest: 1))
            window = window.next
        case .nextDay:
            cluster.jump(days: 1)
            cluster.run(milliseconds: 200)
        case .restart: restart()
        }
    }

    private func restart() {
        cluster.kill(NodeID(1))
        cluster.start(NodeID(1))
        _ = cluster.reaches(cluster.allGroupsAreLed)
    }

    /// Traps unless other banks can pay each other across all shards, before and after a restart. A record that had
    /// reached the log could otherwise stop every replica, at each start again.
    func requireService() {
        for round in UInt64(0)..<2 {
            cluster.run(milliseconds: 20)
            for shard in [ShardID(1), ShardID(2)] {
                let banks = Self.bystanders.map(\.id)
                let debtor = banks.first { Self.topology.slots.home(of: $0) == shard }!
                let creditor = banks.first { Self.topology.slots.home(of: $0) != shard }!
                let client = TestClient([.participant(debtor)])
                let record = payment(debtor.rawValue, creditor.rawValue, 1, sequence: 1 + round, day: scenario.day)
                var writer = WireWriter()
                Submit.encode(request: 1, shard: shard, record, into: &writer)
                let (posted, other) = (cluster.appliedBatches, Self.topology.slots.home(of: creditor))
                let before = posted(shard, other)
                cluster.connect(client, to: cluster.leader(of: shard) ?? NodeID(1))
                cluster.send(writer.bytes, from: client)
                _ = cluster.reaches(client.decisions[1] != nil, within: 1_000)
                require(client.decisions[1]?.first?.outcome == .accepted, "\(client.decisions) \(client.refusals)")
                require(cluster.reaches(posted(shard, other) > before), "no credit leaves shard \(shard)")
            }
            if round == 0 { restart() }
        }
    }

    /// Also requires that no node has ended, or has logged an error.
    private func require(_ condition: Bool, _ problem: @autoclosure () -> String) {
        let failures = cluster.machines.compactMap(\.fatal)
        let errors = cluster.machines.flatMap(\.log).filter { $0.severity == .error }
        if !failures.isEmpty || !errors.isEmpty { fatalError("\(failures) \(errors)") }
        if !condition { fatalError(problem()) }
    }
}

extension [UInt8] {
    func load<Value>(at offset: Int) -> Value {
        withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Value.self) }
    }

    mutating func store(_ value: some FixedWidthInteger, at offset: Int) {
        Swift.withUnsafeBytes(of: value.littleEndian) { replaceSubrange(offset..<offset + $0.count, with: $0) }
    }
}
