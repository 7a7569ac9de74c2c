import SuanpanClearingModel
import SuanpanWire

/// One of each message, filled with values that differ from one another.
enum Samples {
    static let nodes = [node(1), node(2), node(3)]

    static func node(_ number: UInt16) -> TopologyNode {
        TopologyNode(
            id: NodeID(UInt32(number)), city: "city-\(number)", dataCentre: "dc-\(number)",
            address: "127.77.1.\(number)", port: 7_400 + number, adminPort: 7_500 + number,
            machine: number == 2 ? "m1" : nil)
    }

    static func placement(_ shard: UInt16) -> ShardPlacement {
        ShardPlacement(shard: ShardID(shard), nodes: [NodeID(1), NodeID(2), NodeID(3)])
    }

    static let topology = ClusterTopology(
        cluster: ClusterID(high: 0x0123_4567_89AB_CDEF, low: 0xFEDC_BA98_7654_3210), nodes: nodes,
        placements: (0...4).map { placement($0) },
        slots: SlotMap(shardCount: 4, largest: [(ParticipantID(1), 0.26), (ParticipantID(2), 0.08)]),
        calendar: ClearingCalendar(zoneOffsetMinutes: -60, nextDayOpens: 1_300, previousDayCloses: 90))
    static let map = {
        var map = ClusterMap(topology, bootstrapID: 0x1122_3344_5566_7788)
        (map.number, map.edits, map.deadAfterSeconds, map.wantsRebalance) = (9, 4, 77, true)
        map.topology.nodes.append(node(5))
        map.topology.placements[2].nodes[1] = NodeID(5)
        map.topology.retainedDays = 3
        map.topology.distances = [CityDistance(from: "city-1", to: "city-2", milliseconds: 15)]
        map.give(ReplicaID(node: NodeID(4), incarnation: Incarnation(6)))
        map.leaving = [NodeID(2)]
        (map.requiredVersion, map.activeVersion) = (.first, .first)
        return map
    }()
    static let edits: [MapEdit] = [
        .add([node(6), node(7)], rebalance: false), .add([node(6)], rebalance: true), .decommission([NodeID(2)]),
        .keep([NodeID(2), NodeID(3)]), .rebalance(true), .rebalance(false), .deadAfter(seconds: 90),
        .readdress([node(3), node(2)]),
    ]
    static let census = {
        var leader = ReplicaReport(shard: ShardID(2))
        (leader.progress, leader.applied, leader.missingEntries) = (.copying, LogIndex(40), 11)
        (leader.diskBytes, leader.memoryBytes, leader.recordsPerSecond, leader.leadsIn) = (12, 13, 14, Term(15))
        (leader.voters, leader.others) = ([replica], [ReplicaID(node: NodeID(5), incarnation: .first)])
        var report = NodeReport(replica: replica, mapNumber: 8, replicas: [ReplicaReport(shard: ShardID(1)), leader])
        (report.freeDiskBytes, report.freeMemoryBytes) = (16, 17)
        report.highestVersion = .first
        return Census(map: map, reports: [report], dead: [NodeID(3)])
    }()
    static let prepare = {
        var map = ClusterMap(topology, bootstrapID: 5)
        (map.requiredVersion, map.activeVersion) = (.first, .first)
        return BootstrapRequest(.prepare, map, to: NodeID(2))
    }()
    static let bank = Participant(
        id: ParticipantID(104), kind: .bank, status: .sendSuspended, currency: 156, netDebitCap: 1 << 50)
    static let permissions = [
        Permission(
            instructing: ParticipantID(7), debtors: .every(.bank), kinds: .plain, maximumAmount: 5_000,
            floorLimit: 300, dailyCap: 1 << 40),
        Permission(
            instructing: ParticipantID(8), debtors: .one(ParticipantID(104)), kinds: InstructionKinds(.payout),
            maximumAmount: 1, status: .blocked),
    ]
    static let replica = ReplicaID(node: NodeID(2), incarnation: Incarnation(3))
    static let hello = Hello(
        cluster: topology.cluster, side: .peer, replica: replica, name: "suanpan ünï", mapNumber: 9)
    static let refusal = Refusal(
        .notLeader, shard: ShardID(3), record: 17, retryAfterMilliseconds: 250, leader: NodeID(2),
        leaderAddress: "127.77.1.2:7402", message: "ask node 2")
    static let position = PositionReply(
        participant: ParticipantID(104), shard: ShardID(2), status: .active, currency: 156, applied: LogIndex(99),
        directoryVersion: DirectoryVersion(12), settled: -5, prefunded: 6, netDebitCap: 7, reserved: 8,
        available: -(1 << 100), rows: [PositionRow(window: WindowID(4), postedDebits: 1 << 90, postedCredits: 3)])
    static let clusterReply = ClusterReply(
        replica: replica, map: map,
        groups: [
            GroupStatus(
                shard: ShardID(1), part: .leader, leader: NodeID(2), term: Term(5), commit: LogIndex(10),
                applied: LogIndex(9), lastIndex: LogIndex(12), lastTerm: Term(4), ledgerTime: WallTime(7),
                directoryVersion: DirectoryVersion(8), openDays: BusinessDay(20_000)...BusinessDay(20_001),
                replicas: [
                    ReplicaStatus(replica: replica, part: .voter, match: LogIndex(10)),
                    ReplicaStatus(
                        replica: ReplicaID(node: NodeID(1), incarnation: Incarnation(1)), part: .learner,
                        match: .zero),
                ]),
            GroupStatus(
                shard: .directory, part: .none, leader: nil, term: .zero, commit: .zero, applied: .zero, replicas: []),
        ])
    static let subscribe = Subscribe(
        shard: ShardID(3), filter: [.debits, .instructed], participant: ParticipantID(104), cluster: topology.cluster,
        next: Ordinal(1_000_000))
    static let windowOperations: [WindowOperation] = [
        .cutOff(WindowID(3)), .settled(WindowID(2), digest: 0x0123_4567_89AB_CDEF), .schedule(seconds: 7_200),
    ]
    static let windowReply = WindowReply(
        .backlog, windows: WindowState(open: WindowID(66), settled: WindowID(2)), digest: 77, scheduleSeconds: 7_200,
        cutOffAt: WallTime(rawValue: 1_790_000_000_000_000))
    static let reportRequest = ReportRequest(shard: ShardID(3), window: WindowID(2), after: ParticipantID(104))
    static let reportReply = ReportReply(
        .found, shard: ShardID(3), windows: WindowState(open: WindowID(5), settled: WindowID(1)), closed: WindowID(3),
        waitsFor: [ShardID(2), ShardID(4)], hash: 0xFEDC_BA98_7654_3210,
        rows: [
            SettlementRow(
                participant: ParticipantID(104), currency: 156, debits: 1 << 90, credits: 3, debitCount: 4,
                creditCount: 5, due: 6),
            SettlementRow(
                participant: ParticipantID(104 | 1 << 20), currency: 156, debits: 7, credits: 8, debitCount: 9,
                creditCount: 10),
        ], hasMore: true)
    static let operations: [Operation] = [
        .transferLeadership(shard: ShardID(3), to: NodeID(1)), .transferLeadership(shard: ShardID(3), to: nil),
        .confirmDate(shard: ShardID(2), today: BusinessDay(20_780)),
    ]

    static func instruction(_ n: UInt64) -> Instruction {
        var instruction = Instruction(
            id: TransactionID(
                debtor: ParticipantID(104), instructing: ParticipantID(7), day: BusinessDay(20_000), sequence: n),
            kind: .payout, amount: 1_000 + n, currency: 156, creditor: ParticipantID(9))
        instruction.digest = (n, 2, 3, 4)
        return instruction
    }

    static func decision(_ n: Int) -> Decision {
        Decision(
            outcome: n % 2 == 0 ? .accepted : .insufficientFunds, status: .decided, slot: UInt16(n),
            window: WindowID(2), index: LogIndex(UInt64(40 + n)), shard: ShardID(3),
            ledgerTime: WallTime(rawValue: 1_790_000_000_000_000))
    }

    static var all: [any ClientMessage] {
        let orders = CalendarOverrides(heldFrom: BusinessDay(20_000), openedThrough: BusinessDay(20_002))
        let changes = [DirectoryChange.participant(bank)] + permissions.map { .permission($0) } + [.calendar(orders)]
        return [
            hello, Hello(cluster: topology.cluster, side: .client, name: ""), refusal, Refusal(.overloaded),
            Refusal(.notLeader, inDoubt: true, shard: ShardID(3)),
            PositionRequest(participant: ParticipantID(104)), position, ClusterRequest(), clusterReply,
            DirectoryChangeRequest(changes: changes),
            DirectoryChangeReply(
                version: DirectoryVersion(4),
                failures: [DirectoryChangeReply.Failure(change: 2, error: .unknownDebtor)]),
            DirectoryListRequest(.permissions, cursor: 77, maximumItems: 100),
            DirectoryListReply(version: DirectoryVersion(4), next: 78, items: changes),
            OperateReply(.notNow, message: "not before the own term has committed"), subscribe,
            WindowRequest(), WindowRequest(windowOperations[0]), WindowRequest(windowOperations[1]),
            WindowRequest(windowOperations[2]), windowReply, reportRequest, reportReply,
        ] + operations.map { OperateRequest($0) } + reads + growth + recovery
    }

    private static var recovery: [any ClientMessage] {
        var map = map
        map.number = 2 << 40 | 1
        map.lineage = Lineage([EpochID(Epoch(1), random: 7), EpochID(Epoch(2), random: 0x8877_6655_4433_2211)])
        map.restoredIn = Epoch(1)
        map.survivors = [ClusterMap.Survivor(replica, since: Epoch(1))]
        map.losses = [ClusterMap.Loss(ShardID(3), in: Epoch(2), kept: LogIndex(40))]
        let end = LogEnd(ShardID(3), index: LogIndex(41), term: Term(6), ledgerTime: WallTime(7))
        let left = RecoveryReply.Replica(end: end, isUsable: true, leads: false, epoch: Epoch(1), voters: [replica])
        var (subscribe, windows, report) = (subscribe, windowReply, reportReply)
        (subscribe.epoch, windows.epoch, windows.settledEpoch) = (map.lineage.newest, Epoch(2), Epoch(1))
        (report.epoch, report.epochWindow) = (Epoch(2), WindowID(4))
        return [
            RecoveryRequest(to: NodeID(2)), RecoveryRequest(to: NodeID(2), map: map, leads: [.directory, ShardID(3)]),
            RecoveryReply(ReplicaID(node: NodeID(2), incarnation: .zero)),
            RecoveryReply(replica, map: map, replicas: [left]), subscribe, windows, report,
            WindowRequest(.settled(WindowID(7), digest: 8, epoch: Epoch(2))),
            ReportRequest(shard: ShardID(3), window: WindowID(2), isCumulative: true),
        ]
    }

    private static var growth: [any ClientMessage] {
        [
            Hello(cluster: topology.cluster, side: .newcomer, name: ""), BootstrapRequest(.inspect, to: NodeID(2)),
            prepare,
            BootstrapReply(node: NodeID(2), state: .prepared, bootstrapID: 5),
            MapEditReply(.refused, number: 9, message: "no"), CensusRequest(), census,
            NodeRequest(.events, "20", to: .zero), NodeReply("ünï"),
        ] + edits.map { MapEditRequest($0, after: 4) }
    }

    private static var reads: [any ClientMessage] {
        [
            Query(shard: ShardID(3), ids: [instruction(0).id, instruction(1).id]),
            QueryReply(shard: ShardID(3), decisions: [FetchReply.blank.decision]), FetchRequest(instruction(0).id),
            FetchReply.blank, FetchReply(FetchReply.blank.decision, instruction(0)),
        ]
    }
}
