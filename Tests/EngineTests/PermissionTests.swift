import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Who may send what")
struct PermissionTests {
    /// The columns of the table.
    private static let certificates: [(mark: Character, roles: [CertificateHolder])] = [
        ("D", [.participant(ParticipantID(1))]),  // the debtor
        ("C", [.participant(ParticipantID(2))]),  // the creditor
        ("I", [.participant(ParticipantID(3))]),  // the instructing participant
        ("X", [.participant(ParticipantID(4))]),  // another bank
        ("M", [.participant(ParticipantID(1)), .participant(ParticipantID(900))]),  // the debtor and the agent
        ("A", [.participant(ParticipantID(900))]),  // the settlement agent
        ("S", [.participant(ParticipantID(901))]),  // a suspended settlement agent
        ("O", [.operator("o")]),
        ("R", [.regulator("r")]),
        ("N", [.node(NodeID(1))]),
    ]

    @Test("every request against every kind of certificate")
    func table() throws {
        let scenario = try Scenario(nodes: 1, shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        scenario.change(
            [(900, ParticipantStatus.active), (901, .suspended)].map { id, status in
                .participant(
                    Participant(
                        id: ParticipantID(id), kind: .settlementAgent, status: status, currency: 156, netDebitCap: 0))
            })
        try cluster.require(cluster.directoryReached(UInt64(scenario.participants.count) + 2))
        let debit = payment(1, 2, 100, sequence: 1, instructing: 3, day: scenario.day)
        var tested: Set<FrameType> = []

        /// - Parameter expected: the marks of the certificates that are not refused.
        func expect(_ expected: String, _ name: String, _ encode: (inout WireWriter) -> Void) throws {
            var writer = WireWriter()
            encode(&writer)
            tested.insert(try #require(FrameType(rawValue: writer.bytes[4])))
            var allowed = ""
            for (mark, roles) in Self.certificates {
                let client = TestClient(roles)
                cluster.connect(client, to: NodeID(1))
                cluster.send(writer.bytes, from: client)
                try cluster.require(client.frames.contains { $0.0.request == 5 })
                if let refusal = client.refusals[5] { #expect(refusal.code == .unauthorised, "\(name)") }
                allowed.append(client.refusals[5] == nil ? mark : ".")
            }
            #expect(allowed == expected, "\(name)")
        }
        func expect(_ expected: String, _ message: some ClientMessage) throws {
            try expect(expected, "\(message)") { message.encode(request: 5, into: &$0) }
        }
        func expect(_ expected: String, submit record: Instruction) throws {
            try expect(expected, "\(record)") { Submit.encode(request: 5, shard: shard, record, into: &$0) }
        }

        try expect("DCIXMASORN", ClusterRequest())
        try expect("DCIXMASORN", FetchRequest(debit.id))
        try expect("D.I.M..OR.", Query(shard: shard, ids: [debit.id]))
        try expect("D...M..OR.", Query(shard: shard, ids: [debit.id, scenario.payment(1, from: 0, to: 1).id]))
        try expect("D...M..OR.", PositionRequest(participant: ParticipantID(1)))
        try expect("DCIXMASORN", ReportRequest(shard: shard, window: WindowID(1)))
        try expect("DCIXMASORN", WindowRequest())
        try expect(".......O..", WindowRequest(.cutOff(WindowID(9))))
        try expect(".......O..", WindowRequest(.schedule(seconds: 0)))
        try expect(".....A.O..", WindowRequest(.settled(WindowID(9), digest: 1)))
        try expect(".......O..", DirectoryChangeRequest(changes: [.participant(bank(20))]))
        let own = DirectoryChange.ownMerchant(merchant(1_000_001))
        try expect("D...M.....", DirectoryChangeRequest(changes: [own]))
        try expect(".......O..", DirectoryChangeRequest(changes: [own, .participant(bank(20))]))
        try expect(".......O..", DirectoryChangeRequest(changes: [.merchant(merchant(1_000_001))]))
        func adding(_ items: DirectoryChange...) -> ConditionalChangeRequest {
            ConditionalChangeRequest(changes: items.map { ConditionalChange(from: nil, to: $0) })
        }
        try expect("D...M.....", adding(own))
        try expect(".......O..", adding(own, .participant(bank(20))))
        try expect(".......O..", adding(.participant(bank(20))))
        try expect(".......OR.", DirectoryListRequest(.calendar))
        try expect("DCIXMASORN", DirectoryListRequest(.wallets))
        try expect(".......OR.", DirectoryListRequest(.participants))
        try expect(".......OR.", DirectoryListRequest(.permissions))
        try expect("DCIXMASORN", DirectoryListRequest(.merchants))
        try expect("DCIXMASORN", DirectoryListRequest(.profiles))
        try expect(".......OR.", CensusRequest())
        try expect(".......O..", MapEditRequest(.rebalance(true), after: 9))
        try expect(".......O..", BootstrapRequest(.inspect, to: NodeID(1)))
        try expect(".......O..", RecoveryRequest(to: NodeID(1)))
        try expect("..........", BackupRequest(to: NodeID(1), shard: shard, mapNumber: 1, part: .base))
        // No replica waits for a restore.
        try expect("..........", RestoreRequest(to: NodeID(1), epoch: .zero, stretch: .blank, base: .blank))
        try expect("DCIXMASORN", RevocationsRequest(to: NodeID(1)))
        try expect(".......O..", NodeRequest(.status, to: NodeID(1)))
        let absent = ShardID(9)
        for operation in [
            Operation.transferLeadership(shard: absent, to: nil), .confirmDate(shard: absent, today: scenario.day),
        ] {
            try expect(".......O..", OperateRequest(operation))
        }
        try expect("DCIXMAS.R.", Subscribe(shard: shard, cluster: cluster.topology.cluster))
        try expect(
            "D...M...R.", Subscribe(shard: shard, participant: debit.id.debtor, cluster: cluster.topology.cluster))
        let ofCreditor = debit.withAuthorisation(.creditor)
        try expect("..I.......", submit: debit)
        try expect("..I.......", submit: .queryOrVoid(debit.id))
        try expect("D...M.....", submit: debit.withAuthorisation().accepting)
        try expect(".C........", submit: ofCreditor.rejecting(.debitDeclined))
        try expect("D...M..O..", submit: ofCreditor.cancelling)

        // A new request needs a row.
        let others: Set<FrameType> = [.hello, .goodbye, .refusal, .feed, .suspicion, .unsubscribe]
        let requests = FrameType.allCases.filter { $0.rawValue < 64 && !"\($0)".hasSuffix("Reply") }
        #expect(tested == Set(requests).subtracting(others))
    }

    @Test("a replica that does not lead the directory does not judge a settlement agent")
    func agentAtFollower() throws {
        let cluster = try Scenario(shards: 1).cluster
        let client = TestClient([.participant(ParticipantID(900))])
        cluster.connect(
            client, to: try #require(cluster.machines.first { $0.node != cluster.leader(of: .directory) }).node)
        var writer = WireWriter()
        WindowRequest(.settled(WindowID(1), digest: 1)).encode(request: 5, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.expect(client.refusals[5]?.code == .notLeader)
    }
}
