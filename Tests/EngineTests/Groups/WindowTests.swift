import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Settlement windows")
struct WindowTests {
    /// What all shards together report of a window.
    private func rows(of window: WindowID, in scenario: Scenario) throws -> [SettlementRow] {
        let shards = scenario.cluster.topology.placements.map(\.shard).filter { !$0.isDirectory }
        return try shards.flatMap { shard in
            let report = try #require(scenario.report(of: shard, window))
            #expect(report.result == .found && report.closed >= window && !report.hasMore)
            return report.rows
        }
    }

    /// The net positions of a window must add up to zero. Returns what was paid.
    private func paid(in window: WindowID, of scenario: Scenario) throws -> UInt128 {
        let rows = try rows(of: window, in: scenario)
        let net = rows.reduce(Int128(0)) { $0 + $1.net }
        #expect(net == 0)
        return rows.reduce(UInt128(0)) { $0 + $1.debits }
    }

    @Test("of an idle cluster close and are settled, and then nothing more is logged")
    func idle() throws {
        let scenario = try Scenario(shards: 4)
        let cluster = scenario.cluster
        // Afterwards no shard changes its leader any more.
        try cluster.require(
            cluster.topology.placements.allSatisfy { cluster.leader(of: $0.shard) == $0.preferredLeader },
            within: 90_000)
        func rests() -> Bool {
            cluster.run(milliseconds: 500)
            let entries = cluster.entries
            cluster.run(milliseconds: 5_000)
            return cluster.entries == entries
        }
        #expect(rests())
        let before = cluster.entries
        #expect(scenario.perform(.cutOff(WindowID(2)))?.windows.open == WindowID(2))
        cluster.expect(cluster.windowsAre { $0.open == 2 && $0.closed == 1 }, within: 500)
        #expect(rests())
        #expect(scenario.perform(.settled(WindowID(1), digest: 7))?.digest == 7)
        cluster.expect(cluster.windowsAre { $0.settled == 1 }, within: 500)
        #expect(rests())
        // Each shard logs the cut-off, what the others say, their confirmations, and the settlement.
        #expect(cluster.entries - before <= 4 * 8)
        #expect(try paid(in: WindowID(1), of: scenario) == 0)
    }

    @Test("wait for a dead shard while payments go on, and all close when it is back")
    func deadShard() throws {
        // Each group has three nodes of its own.
        let cluster = EngineCluster(.sample(nodes: 9, shards: 2))
        let scenario = try Scenario(cluster)
        let (source, dead, creditor) = try scenario.crossing()
        let nodes = try #require(cluster.topology.placement(of: dead)).nodes
        let others = cluster.topology.placements.filter { $0.shard != dead }.flatMap(\.nodes)
        try #require(Set(nodes).isDisjoint(with: others))
        for node in nodes { cluster.kill(node) }

        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.window == WindowID(1))
        for window in UInt32(2)...21 {
            #expect(scenario.perform(.cutOff(WindowID(window)))?.result == .done)
            let payments = (UInt64(1)...100).map {
                scenario.payment(UInt64(window) * 1_000 + $0, from: 0, to: creditor, amount: 1)
            }
            let request = scenario.submit(payments)
            cluster.run(milliseconds: 20)
            let decisions = try #require(scenario.client.decisions[request])
            #expect(decisions.allSatisfy { $0.outcome == .accepted && $0.window == WindowID(window) })
        }
        cluster.expect(cluster.windowsAre { $0.open == 21 && $0.closed == 0 && $0.waitsFor == [dead.rawValue] })
        let open = try #require(scenario.report(of: source, WindowID(1)))
        #expect(open.result == .notClosed && open.waitsFor == [dead])
        cluster.run(milliseconds: 7_000)
        #expect(cluster.machines.contains { $0.has(.windowBlocked) })

        for node in nodes { cluster.start(node) }
        cluster.expect(cluster.windowsAre { $0.closed == 20 && $0.waitsFor.isEmpty }, within: 10_000)
        for window in UInt32(1)...20 { #expect(try paid(in: WindowID(window), of: scenario) == 100) }
        #expect(cluster.hashesAgree)
    }

    /// Sends a command, and kills the leader of a group some time later. The command is then repeated.
    private func perform(_ operation: WindowOperation, _ scenario: Scenario, killing shard: ShardID, at step: Int)
        throws
    {
        let cluster = scenario.cluster
        // In step 0, the command is on its way to the disks when the leader dies.
        for machine in cluster.machines { machine.holdsDisk = step == 0 }
        let client = TestClient([.operator("test")])
        cluster.connect(client, to: try #require(cluster.leader(of: .directory)))
        var writer = WireWriter()
        WindowRequest(operation).encode(request: 1, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.run(milliseconds: 5 * max(1, step))
        let victim = try #require(cluster.leader(of: shard))
        cluster.kill(victim)
        for machine in cluster.machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        #expect(scenario.perform(operation)?.result == .done)
        cluster.start(victim)
    }

    @Test("close and are settled once, whichever leader dies at each step", arguments: [UInt16(0), 1, 2])
    func leadersDie(group: UInt16) throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let creditor = try scenario.crossing().creditor
        for step in 0...5 {
            let window = WindowID(UInt32(step) + 1)
            #expect(scenario.decide(scenario.payment(UInt64(step) + 1, from: 0, to: creditor))?.window == window)
            try perform(.cutOff(window.next), scenario, killing: ShardID(group), at: step)
            cluster.expect(cluster.windowsAre { $0.open == window.next.rawValue && $0.closed == window.rawValue })
            #expect(try paid(in: window, of: scenario) == 100)
            try perform(.settled(window, digest: 7), scenario, killing: ShardID(group), at: step)
            cluster.expect(cluster.windowsAre { $0.settled == window.rawValue })
        }
        try cluster.require(cluster.isLevel)
        #expect(cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil })
    }

    @Test("follow their schedule, also when the directory has another leader")
    func schedule() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        func open() -> UInt32 { cluster.running.map { $0.engine!.windows.open.rawValue }.max() ?? 0 }
        #expect(scenario.perform(.schedule(seconds: 1))?.scheduleSeconds == 1)
        cluster.run(milliseconds: 4_000)
        #expect((4...7).contains(open()))
        cluster.kill(try #require(cluster.leader(of: .directory)))
        let before = open()
        cluster.expect(cluster.windowsAre { $0.closed > before + 2 }, within: 10_000)
        #expect(scenario.perform(.schedule(seconds: 0))?.result == .done)
        let last = open()
        cluster.run(milliseconds: 3_000)
        #expect(open() == last)
    }

    @Test("wait when 56 are not settled: the log says so, payments go on, and a settlement makes room")
    func backlog() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        for window in UInt32(2)...56 { #expect(scenario.perform(.cutOff(WindowID(window)))?.result == .done) }
        #expect(scenario.perform(.cutOff(WindowID(57)))?.result == .backlog)
        cluster.run(milliseconds: 2_000)
        #expect(cluster.machines.contains { $0.has(.settlementBacklog) })
        #expect(scenario.decide(scenario.payment(1, from: 0, to: 1))?.window == WindowID(56))
        #expect(scenario.perform(.settled(WindowID(1), digest: 7))?.result == .done)
        #expect(scenario.perform(.cutOff(WindowID(57)))?.result == .done)
    }

    // MARK: - Rights

    /// What the leader of a group replies to a request with number 5.
    private func response(
        _ cluster: EngineCluster, _ shard: ShardID, to holder: CertificateHolder, _ request: (inout WireWriter) -> Void
    ) throws -> TestClient {
        let client = TestClient([holder])
        cluster.connect(client, to: try #require(cluster.leader(of: shard)))
        var writer = WireWriter()
        request(&writer)
        cluster.send(writer.bytes, from: client)
        cluster.run(milliseconds: 50)
        return client
    }

    @Test("are cut off by operators, and settled by the settlement agent")
    func rights() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let agent = Participant(id: ParticipantID(900), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        scenario.change([.participant(agent)])
        try cluster.require(cluster.directoryReached(UInt64(scenario.participants.count) + 1))
        func result(_ operation: WindowOperation?, _ holder: CertificateHolder) throws -> WindowReply.Result? {
            let client = try response(cluster, .directory, to: holder) {
                WindowRequest(operation).encode(request: 5, into: &$0)
            }
            #expect(client.refusals[5].map { $0.code == .unauthorised } ?? true)
            let reply: WindowReply? = client.reply(to: 5)
            return reply?.result
        }
        let (bank, central) = (CertificateHolder.participant(ParticipantID(1)), CertificateHolder.participant(agent.id))
        let settled = WindowOperation.settled(WindowID(1), digest: 7)
        #expect(try result(nil, bank) == .done)
        for holder in [bank, central, .regulator("test")] {
            #expect(try result(.cutOff(WindowID(2)), holder) == nil)
            #expect(try result(.schedule(seconds: 1), holder) == nil)
        }
        #expect(try result(settled, central) == .notNext)
        #expect(try result(.cutOff(WindowID(3)), .operator("test")) == .notNext)
        #expect(try result(.cutOff(WindowID(2)), .operator("test")) == .done)
        #expect(try result(settled, bank) == nil)
        #expect(try result(settled, central) == .done)
        #expect(try result(settled, central) == .done)
        #expect(try result(.settled(WindowID(1), digest: 8), central) == .otherDigest)
    }

    @Test("are reported to participants only as far as they are concerned")
    func reports() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        let agent = Participant(id: ParticipantID(900), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        scenario.change([.participant(agent), .participant(sponsored(1, by: 1))])
        try cluster.require(cluster.directoryReached(UInt64(scenario.participants.count) + 2))
        let indirect = ParticipantID(1 | 1 << 20)
        // Participant 2 pays participant 3, and one that participant 1 sponsors.
        var payments = [scenario.payment(1, from: 1, to: 2), scenario.payment(2, from: 1, to: 2)]
        payments[1].creditor = indirect
        for payment in payments { #expect(scenario.decide(payment)?.outcome == .accepted) }
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.expect(cluster.windowsAre { $0.closed == 1 })

        func seen(by holder: CertificateHolder) throws -> [ParticipantID] {
            try #require(scenario.report(of: shard, WindowID(1), as: holder)).rows.map(\.participant)
        }
        let all = [ParticipantID(2), ParticipantID(3), indirect]
        for holder in [CertificateHolder.operator("test"), .regulator("test"), .participant(agent.id)] {
            #expect(try seen(by: holder) == all)
        }
        for id in all { #expect(try seen(by: .participant(id)) == [id]) }
        #expect(try seen(by: .participant(ParticipantID(1))) == [indirect])
        #expect(try seen(by: .participant(ParticipantID(4))).isEmpty)

        let client = try response(cluster, shard, to: .operator("test")) {
            ReportRequest(shard: shard, window: WindowID(1), after: ParticipantID(2)).encode(request: 5, into: &$0)
        }
        let reply: ReportReply? = client.reply(to: 5)
        let page = try #require(reply)
        #expect(page.rows.map(\.participant) == [ParticipantID(3), indirect])
        #expect(scenario.report(of: shard, WindowID(2))?.result == .notClosed)
        #expect(scenario.report(of: shard, .zero)?.closed == WindowID(1))
    }

    @Test("leave out deposits and withdrawals, which only the settlement agent reports")
    func cash() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        let agent = Participant(id: ParticipantID(900), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        scenario.change([.participant(agent)])
        try cluster.require(cluster.directoryReached(UInt64(scenario.participants.count) + 1))
        func outcome(
            _ kind: InstructionKind, _ amount: UInt64, _ number: UInt64, by sender: ParticipantID
        ) throws -> Outcome? {
            let id = TransactionID(debtor: ParticipantID(1), instructing: sender, day: scenario.day, sequence: number)
            let record = Instruction(id: id, kind: kind, amount: amount, currency: 156, creditor: .none)
            let client = try response(cluster, shard, to: .participant(sender)) {
                Submit.encode(request: 5, shard: shard, record, into: &$0)
            }
            return client.decisions[5]?.first?.outcome
        }
        #expect(try outcome(.deposit, 500, 1, by: ParticipantID(1)) == .noPermission)
        #expect(try outcome(.deposit, 500, 2, by: agent.id) == .accepted)
        #expect(try outcome(.withdrawal, 501, 3, by: agent.id) == .insufficientFunds)
        #expect(try outcome(.withdrawal, 200, 4, by: agent.id) == .accepted)
        let client = try response(cluster, shard, to: .participant(ParticipantID(1))) {
            PositionRequest(participant: ParticipantID(1)).encode(request: 5, into: &$0)
        }
        let reply: PositionReply? = client.reply(to: 5)
        let position = try #require(reply)
        #expect(position.prefunded == 300 && position.available == 1_000_300)
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.expect(cluster.windowsAre { $0.closed == 1 })
        #expect(try rows(of: WindowID(1), in: scenario).isEmpty)
    }
}
