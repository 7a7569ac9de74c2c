import SuanpanClearingModel
import SuanpanEngine
import SuanpanGrowth
import SuanpanTestKit
import SuanpanWire
import Testing

/// A cluster of engines with some banks in its directory, a client that finds leaders, and payments by number.
package final class Scenario {
    package let cluster: EngineCluster
    package let client: TestClient
    package let operatorClient = TestClient([.operator("test")])
    package let participants: [ParticipantID]
    private var nextRequest: UInt64 = 1

    package convenience init(
        nodes: Int = 3, shards: Int = 2, seed: UInt64 = 1, calendar: ClearingCalendar = ClearingCalendar(),
        configure: @escaping (inout EngineConfiguration) -> Void = { _ in }
    ) throws {
        let topology = ClusterTopology.sample(nodes: nodes, shards: shards, seed: seed, calendar: calendar)
        try self.init(EngineCluster(topology, seed: seed, configure: configure))
    }

    /// Waits until the cluster has leaders, its banks and open days.
    package init(_ cluster: EngineCluster, netDebitCap: UInt64 = 1_000_000) throws {
        self.cluster = cluster
        participants = (1...12).map { ParticipantID($0) }
        client = TestClient(participants.map { .participant($0) })
        try cluster.require(cluster.allGroupsAreLed)
        change(participants.map { .participant(bank($0.rawValue, netDebitCap: netDebitCap)) })
        try cluster.require(cluster.directoryReached(UInt64(participants.count)) && cluster.daysAreOpen)
    }

    package var day: BusinessDay { cluster.topology.calendar.day(at: cluster.wall) }

    package func payment(_ number: UInt64, from debtor: Int, to creditor: Int, amount: UInt64 = 100) -> Instruction {
        SuanpanTestKit.payment(
            participants[debtor].rawValue, participants[creditor].rawValue, amount, sequence: number, day: day,
            kind: .payout)
    }

    // MARK: - Payments that are decided

    /// Pays once per number and gives what was decided.
    package func pay(_ numbers: ClosedRange<UInt64>) throws -> [(Instruction, Decision)] {
        try numbers.map { number in
            let payment = payment(number, from: 0, to: 1, amount: 1)
            return (payment, try #require(decide(payment)))
        }
    }

    /// Pays once more: every payment is known, with what was decided at first.
    package func expectKnown(
        _ decided: some Sequence<(Instruction, Decision)>, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        for (payment, decision) in decided {
            let again = decide(payment)
            #expect(again?.status == .duplicate && again?.index == decision.index, sourceLocation: sourceLocation)
            #expect(again?.outcome == decision.outcome, sourceLocation: sourceLocation)
        }
    }

    /// Sends a request to the leader of the id's shard, following leadership, until there is a reply.
    package func decide(_ instruction: Instruction, atMost milliseconds: Int = 5_000) -> Decision? {
        sendRequest(cluster.topology.slots.route(instruction.id), atMost: milliseconds) { submit(instruction) }
    }

    /// What is known of an id, queried in the same way.
    package func query(_ id: TransactionID) -> Decision? {
        let shard = cluster.topology.slots.route(id)
        return sendRequest(shard, atMost: 5_000) {
            send { Query(shard: shard, ids: [id]).encode(request: $0, into: &$1) }
        }
    }

    package func fetch(_ id: TransactionID, as holder: CertificateHolder) -> FetchReply? {
        reply(to: FetchRequest(id), from: cluster.topology.slots.route(id), as: holder)
    }

    private func sendRequest(_ shard: ShardID, atMost milliseconds: Int, _ send: () -> UInt64) -> Decision? {
        var waited = 0
        while waited < milliseconds {
            guard let leader = cluster.leader(of: shard) else {
                cluster.run(milliseconds: 5)
                waited += 5
                continue
            }
            if client.connection?.node != leader { cluster.connect(client, to: leader) }
            let request = send()
            cluster.settle()
            for _ in 0..<200 {
                if let decision = client.decisions[request]?.first { return decision }
                // After a refusal too time has to pass, or one that only time ends would be repeated for ever.
                let isOver = client.refusals[request] != nil || client.connection == nil
                cluster.run(milliseconds: 5)
                waited += 5
                if isOver { break }
            }
        }
        return nil
    }

    // MARK: - Single requests

    /// What one attempt is refused with, if it is.
    package func refusal(_ instruction: Instruction) -> RefusalCode? {
        guard let leader = cluster.leader(of: cluster.topology.slots.route(instruction.id)) else { return nil }
        cluster.connect(client, to: leader)
        let request = submit(instruction)
        cluster.run(milliseconds: 50)
        return client.refusals[request]?.code
    }

    /// Sends a payment to the node that the client is connected to, and gives the request's number. No time passes.
    @discardableResult
    package func submit(_ instruction: Instruction) -> UInt64 { submit([instruction]) }

    /// Sends payments of one shard in one request.
    package func submit(_ instructions: [Instruction]) -> UInt64 {
        let shard = cluster.topology.slots.route(instructions[0].id)
        return send { Submit.encode(request: $0, shard: shard, instructions, into: &$1) }
    }

    private func send(_ encode: (_ request: UInt64, inout WireWriter) -> Void) -> UInt64 {
        let request = nextRequest
        nextRequest += 1
        var writer = WireWriter()
        encode(request, &writer)
        cluster.send(writer.bytes, from: client)
        return request
    }

    /// Credits posted to a participant, as its shard's leader says.
    package func postedCredits(of participant: ParticipantID) -> Int128? {
        let home = cluster.topology.slots.home(of: participant)
        guard let leader = cluster.leader(of: home) else { return nil }
        let reader = TestClient([.regulator("test")])
        cluster.connect(reader, to: leader)
        var writer = WireWriter()
        PositionRequest(participant: participant).encode(request: 9, into: &writer)
        cluster.send(writer.bytes, from: reader)
        cluster.run(milliseconds: 100)
        for (header, body) in reader.frames where header.type == .positionReply {
            let reply = body.withUnsafeBytes { try? PositionReply.decode($0) }
            return reply?.rows.reduce(0) { $0 + $1.postedCredits }
        }
        return nil
    }

    /// The shard that decides what the first participant pays, and a participant that another one credits.
    package func crossing() throws -> (source: ShardID, destination: ShardID, creditor: Int) {
        let slots = cluster.topology.slots
        let source = slots.route(payment(1, from: 0, to: 1).id)
        let creditor = try #require(participants.indices.first { slots.home(of: participants[$0]) != source })
        return (source, slots.home(of: participants[creditor]), creditor)
    }

    // MARK: - Windows

    /// Requests a window operation, and repeats it until there is a reply.
    package func perform(_ operation: WindowOperation) -> WindowReply? {
        reply(to: WindowRequest(operation), from: .directory)
    }

    /// Cuts off the first window and settles it. The days of its payments may be forgotten then.
    package func settleFirstWindow() throws {
        try #require(perform(.cutOff(WindowID(2)))?.result == .done)
        try #require(perform(.settled(WindowID(1), digest: 1))?.result == .done)
        cluster.run(milliseconds: 500)
    }

    /// What a shard reports of a window.
    package func report(
        of shard: ShardID, _ window: WindowID, as holder: CertificateHolder = .operator("test")
    ) -> ReportReply? {
        reply(to: ReportRequest(shard: shard, window: window), from: shard, as: holder)
    }

    /// Sends a request to the leader of a group, following leadership, until there is a reply.
    private func reply<Reply: ClientMessage>(
        to message: some ClientMessage, from shard: ShardID, as holder: CertificateHolder = .operator("test")
    ) -> Reply? {
        let client = TestClient([holder])
        for request in UInt64(1)...500 {
            guard let leader = cluster.leader(of: shard) else {
                cluster.run(milliseconds: 10)
                continue
            }
            if client.connection?.node != leader { cluster.connect(client, to: leader) }
            var writer = WireWriter()
            message.encode(request: request, into: &writer)
            cluster.send(writer.bytes, from: client)
            cluster.run(milliseconds: 10)
            if let reply: Reply = client.reply(to: request) { return reply }
        }
        return nil
    }

    // MARK: - Operators

    /// Sends a command to the leader of a group.
    package func operate(_ operation: Operation, shard: ShardID) { perform(OperateRequest(operation), shard) }

    /// Ends the wait of all recovered shards that have a leader.
    package func reopenShards(_ reason: ReopenReason = .forced) {
        let epoch = cluster.running.compactMap { $0.engine?.map.epoch }.max() ?? .zero
        for shard in cluster.topology.placements.map(\.shard) {
            operate(.reopen(shard: shard, epoch: epoch, reason), shard: shard)
        }
        cluster.run(milliseconds: 50)
    }

    /// Waits until a machine that has started on an empty disk votes in all its groups.
    package func awaitVotes(
        of machine: EngineCluster.Machine, sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try cluster.require(
            machine.engine?.map.shards(of: machine.node).allSatisfy { cluster.isVoter(machine.replica, of: $0) } == true
                && cluster.isLevel, within: 60_000, sourceLocation: sourceLocation)
    }

    /// Changes the map, and repeats the request until there is a reply.
    ///
    /// - Parameter edits: of the map that the operator has seen; by default of the newest one.
    package func edit(_ edit: MapEdit, after edits: UInt64? = nil) -> MapEditReply? {
        let newest = cluster.running.compactMap { $0.engine?.map.edits }.max() ?? 0
        return reply(to: MapEditRequest(edit, after: edits ?? newest), from: .directory)
    }

    /// Runs the steps of `admin recover`, and returns the last one.
    ///
    /// - Parameter interrupts: ends the recovery before a step.
    package func recover(
        lost: [NodeID] = [], isForced: Bool = false, recorded: Epoch = .zero,
        hasCentralBank: Bool = false, interrupts: (DisasterRecovery.Step) -> Bool = { _ in false }
    ) -> DisasterRecovery.Step {
        cluster.recover(
            lost: lost, isForced: isForced, recorded: recorded, hasCentralBank: hasCentralBank, interrupts: interrupts)
    }

    package func change(_ changes: [DirectoryChange]) { perform(DirectoryChangeRequest(changes: changes), .directory) }

    private func perform(_ message: some ClientMessage, _ shard: ShardID) {
        guard let leader = cluster.leader(of: shard) else { return }
        cluster.connect(operatorClient, to: leader)
        var writer = WireWriter()
        message.encode(request: 77, into: &writer)
        cluster.send(writer.bytes, from: operatorClient)
        cluster.settle()
    }
}

extension EngineCluster {
    /// See `Scenario.recover`.
    package func recover(
        lost: [NodeID] = [], isForced: Bool = false, recorded: Epoch = .zero,
        hasCentralBank: Bool = false, interrupts: (DisasterRecovery.Step) -> Bool = { _ in false }
    ) -> DisasterRecovery.Step {
        var recovery = DisasterRecovery(
            nodes: topology.nodes, lost: lost, isForced: isForced, recorded: recorded,
            number: now.rawValue, now: now)
        recovery.hasCentralBank = hasCentralBank
        let end = now + .seconds(30)
        while now < end, !interrupts(recovery.step) {
            switch recovery.step {
            case .send(let request, _): recovery.heard(reply(to: request))
            case .pause:
                run(milliseconds: 100)
                recovery.resume(now: now)
            case .confirm: recovery.confirm()
            case .restore, .done, .refused: return recovery.step
            }
        }
        return recovery.step
    }

    private func reply(to request: RecoveryRequest) -> RecoveryReply? {
        let client = TestClient([.operator("test")])
        connect(client, to: request.node)
        var writer = WireWriter()
        request.encode(request: 1, into: &writer)
        send(writer.bytes, from: client)
        settle()
        return client.reply(to: 1)
    }
}
