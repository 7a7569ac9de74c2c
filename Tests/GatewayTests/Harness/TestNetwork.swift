import Foundation
import Logging
import NIOCore
import NIOPosix
import SuanpanAudit
import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanEngineTestKit
import SuanpanGateway
import SuanpanGatewayStore
import SuanpanTLS
import SuanpanTestKit
import SuanpanWire
import Synchronization
import Testing

/// Real gateways with the real client library over an engine, all in the test's process.
///
/// ```
///  GatewayCaller ──▶ Gateway 1, 2, … ══ TLS ══▶ EngineBridge ──▶ EngineCluster
///                      └── TestStore
/// ```
/// Gateways and engine share a simulated clock. It never runs faster than a real one, and each authoriser has ten
/// minutes. So an authorisation times out only if the test calls `advance`.
///
/// The calls block their thread. Mark the suite `@MainActor`, so that it takes no thread away from the gateways.
final class TestNetwork: Sendable {
    /// The banks that the gateways serve. They stand in for 3001 and 3002.
    static let banks: [UInt32] = [18, 20, 21, 3001, 3002, 4100]
    /// The gateways serve institution 3, which may debit every bank, but not institution 4.
    static let members = (banks + [3]).map { ParticipantID($0) } + [indirect.id]
    /// Bank 20 sponsors it. It has no BIC at first.
    static let indirect = {
        var participant = sponsored(2, by: 20)
        participant.responseTimeout = Limits.longestTimeout
        return participant
    }()
    static let netDebitCap: UInt64 = 100_000_000
    /// The timeout of clients. It only ends a test that hangs.
    static let patience = Duration.seconds(120)
    private static let standIns = [ParticipantID(3001), ParticipantID(3002)]
    private static let validity = CertificateValidity(
        notBefore: WallTime(milliseconds: 1_577_836_800_000), notAfter: WallTime(milliseconds: 5_364_662_400_000))

    private struct Running {
        let gateway: Gateway
        let inbox: Inbox
        let inboxPath: String
        let client: SuanpanClient
        let following: Task<Void, Never>
    }

    /// The day on which the clock starts. It is far ahead, because the client library proposes no day that is over
    /// by the machine's own clock.
    let firstDay = BusinessDay(compactText: "20800610")!
    let key = AccountKey()
    let store: TestStore
    /// An operator's client, which reads the ledger without a gateway.
    let ledger: SuanpanClient

    /// No `TemporaryDirectory`, which traps if a store's thread still makes or deletes a file during the removal.
    private let folder = "/tmp/suanpan-test-\(UUID())"
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let bridge: NIOLoopBound<EngineBridge>
    private let authority: IssuedCertificate
    private let wall: Mutex<WallTime>
    private let gatewayTime = Mutex<WallTime?>(nil)
    private let gateways = Mutex<[Int: Running]>([:])

    /// Call `end` afterwards.
    ///
    /// - Parameter minute: when the clock starts, in minutes after the midnight of the business day.
    init(
        shards: Int = 2, minute: UInt64 = 12 * 60, retainedDays: Int = Limits.usualRetainedDays,
        version: ClusterVersion = .highest
    ) throws {
        TLSContext.keepLibraryAtExit()
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        store = try TestStore(folder: "\(folder)/messages")
        authority = try CertificateAuthority(name: "test", validity: Self.validity).stored

        // The engine's map has the port, so the port comes first.
        let loop = group.next()
        let promise = loop.makePromise(of: NIOLoopBound<EngineBridge>.self)
        let listener = try ServerBootstrap(group: loop)
            .childChannelInitializer { channel in promise.futureResult.flatMapThrowing { try $0.value.accept(channel) }
            }
            .bind(host: "127.0.0.1", port: 0).wait()
        var topology = ClusterTopology.sample(nodes: 1, shards: shards)
        topology.nodes[0].address = "127.0.0.1"
        topology.nodes[0].port = UInt16(listener.localAddress!.port!)
        topology.retainedDays = retainedDays
        let start = WallTime(topology.calendar.start(of: firstDay).rawValue + minute * 60_000_000)
        let node = try Self.credentials([.node(NodeID(1))], in: topology, by: authority)
        loop.submit { [topology] in
            try NIOLoopBound(EngineBridge(topology, credentials: node, wall: start, version: version), eventLoop: loop)
        }.cascade(to: promise)
        bridge = try promise.futureResult.wait()
        ledger = try Self.client([.operator("test")], in: topology, by: authority)
        wall = Mutex(start)

        loop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(10)) { [weak self] _ in self?.tick() }
        try change(Self.firstChanges)
    }

    func end() {
        for number in gateways.withLock({ Array($0.keys) }) { stop(gateway: number) }
        ledger.close()
        try? group.syncShutdownGracefully()
        for _ in 1...3 { try? FileManager.default.removeItem(atPath: folder) }
    }

    // MARK: - The cluster

    private static var firstChanges: [DirectoryChange] {
        let participants = (banks + [3, 4]).flatMap { number -> [DirectoryChange] in
            let participant = Participant(
                id: ParticipantID(number), kind: banks.contains(number) ? .bank : .paymentInstitution, currency: 156,
                netDebitCap: netDebitCap, responseTimeout: Limits.longestTimeout)
            let bic = number == 4100 ? "XMLBCNBJ" : "TESTCNBJ" + "00\(number)".suffix(3)
            return [.participant(participant), .profile(.init(participant: participant.id, name: "Test", bic: bic))]
        }
        let debits = Permission(instructing: ParticipantID(3), debtors: .every(.bank), maximumAmount: netDebitCap)
        return participants + standIns.map { .standIn($0, true) } + [.permission(debits), .participant(indirect)]
    }

    private static func credentials(
        _ roles: [CertificateHolder], in topology: ClusterTopology, by stored: IssuedCertificate
    ) throws -> TLSCredentials {
        let authority = try CertificateAuthority(stored)
        return try TLSCredentials(
            authority: authority, issued: authority.issue(roles, cluster: topology.cluster, validity: validity))
    }

    private static func client(
        _ roles: [CertificateHolder], in topology: ClusterTopology, by authority: IssuedCertificate,
        timeout: Duration = patience
    ) throws -> SuanpanClient {
        let identity = try ClientIdentity(credentials: credentials(roles, in: topology, by: authority))
        return try SuanpanClient(topology: topology, identities: [identity], timeout: timeout)
    }

    /// A client of the cluster whose certificate names these participants.
    func connect(as participants: [ParticipantID], timeout: Duration = patience) throws -> SuanpanClient {
        try Self.client(participants.map { .participant($0) }, in: ledger.topology, by: authority, timeout: timeout)
    }

    /// Runs `body` on the engine's event loop.
    func withBridge<Value: Sendable>(_ body: @escaping @Sendable (EngineBridge) throws -> Value) throws -> Value {
        try bridge.eventLoop.submit { try body(self.bridge.value) }.wait()
    }

    /// Changes the directory, and waits until all shards know it.
    func change(_ changes: [DirectoryChange]) throws {
        let reply = try blocking { try await self.ledger.send(DirectoryChangeRequest(changes: changes)) }
        try #require(reply.failures == [])
        try eventually("the change in all shards") {
            try withBridge { $0.cluster.directoryReached(reply.version.rawValue - 1) && $0.cluster.daysAreOpen }
        }
    }

    func block(_ account: String, at participant: UInt32, _ scope: AccountBlock.Scope = .both) throws {
        let id = ParticipantID(participant)
        try change([.block(AccountBlock(participant: id, account: key.token(of: account, at: id), scope: scope))])
    }

    func perform(_ operation: WindowOperation) throws {
        try eventually("\(operation)") {
            try blocking { try await self.ledger.send(WindowRequest(operation)).result == .done }
        }
    }

    /// Marks a closed window as settled, so that the shards may forget its days.
    func settle(_ window: WindowID) throws {
        for shard in ledger.clearingShards {
            try eventually("the report") {
                try blocking { try await self.ledger.report(of: shard, window: window).result == .found }
            }
        }
        try perform(.settled(window, digest: 1, epoch: .zero))
    }

    /// What a participant has paid in the windows that are not settled, in minor units.
    func debits(of participant: UInt32) throws -> Int {
        let position = try blocking { try await self.ledger.position(of: ParticipantID(participant)) }
        return position.rows.reduce(0) { $0 + Int($1.postedDebits) }
    }

    func expectValidAudit(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let copy = TemporaryDirectory()
        try withBridge { bridge in
            bridge.cluster.run(milliseconds: 500)
            let disk = bridge.cluster.machines[0].disk
            for name in disk.names { try Data(disk.bytes(name)).write(to: URL(filePath: "\(copy.path)/\(name)")) }
        }
        let report = withExtendedLifetime(copy) {
            Auditor.run(topology: ledger.topology, directories: [NodeID(1): copy.path], journal: nil)
        }
        #expect(report.verdict == .valid, "\(report.text)", sourceLocation: sourceLocation)
    }

    // MARK: - Time

    var now: WallTime { wall.withLock { $0 } }

    private func tick() {
        bridge.value.cluster.run(milliseconds: 10)
        wall.withLock { $0 = bridge.value.cluster.wall }
        bridge.value.flush()
    }

    /// Moves the clock, and waits until the shards have opened and closed their days.
    func advance(minutes: Int) throws {
        try withBridge { bridge in
            bridge.cluster.jump(seconds: 60 * minutes)
            self.tick()
        }
        try eventually("the days of the new time") {
            let days = ledger.topology.calendar.usualDays(at: now)
            return try withBridge { bridge in bridge.cluster.daysAre { $0 == days } }
        }
    }

    /// From now on, only the clock of the engine moves.
    func stopGatewayClocks() { gatewayTime.withLock { $0 = now } }

    /// Moves the clocks that `stopGatewayClocks` has stopped.
    func advanceGatewayClocks(minutes: UInt64) {
        gatewayTime.withLock { $0 = WallTime($0!.rawValue + minutes * 60_000_000) }
    }

    // MARK: - Gateways

    /// A caller with this participant's certificate.
    ///
    /// - Parameter number: the gateway. If it does not run, it starts with empty caches and an empty inbox.
    func gateway(as participant: Int, number: Int = 1, hasTestAccounts: Bool = false, faults: (any FaultSource)? = nil)
        throws -> GatewayCaller
    {
        let running = try gateways.withLock { $0[number] } ?? startGateway(hasTestAccounts: hasTestAccounts, faults)
        gateways.withLock { $0[number] = running }
        return GatewayCaller(gateway: running.gateway, participant: participant, day: firstDay)
    }

    /// Its open requests lose the cluster, as if the process had died.
    func stop(gateway number: Int) {
        guard let running = gateways.withLock({ $0.removeValue(forKey: number) }) else { return }
        running.following.cancel()
        running.client.close()
        try? blocking { await running.following.value }
    }

    func inbox(ofGateway number: Int) -> Inbox { gateways.withLock { $0[number]!.inbox } }

    /// Starts a gateway again, with a copy of the files that its inbox has now.
    func restart(gateway number: Int, timeout: Duration = patience) throws {
        let old = gateways.withLock { $0[number]! }
        stop(gateway: number)
        let path = "\(folder)/inbox-\(UUID()).sqlite"
        for suffix in ["", "-wal"] {
            try FileManager.default.copyItem(atPath: old.inboxPath + suffix, toPath: path + suffix)
        }
        let running = try startGateway(hasTestAccounts: false, nil, inboxPath: path, timeout: timeout)
        gateways.withLock { $0[number] = running }
    }

    private func startGateway(
        hasTestAccounts: Bool, _ faults: (any FaultSource)?, inboxPath: String? = nil, timeout: Duration = patience
    ) throws
        -> Running
    {
        let inboxPath = inboxPath ?? "\(folder)/inbox-\(UUID()).sqlite"
        let inbox = try Inbox(path: inboxPath, topology: ledger.topology)
        let client = try connect(as: Self.members, timeout: timeout)
        let members = Self.members.map { ($0, Member(client: client, standsIn: Self.standIns.contains($0))) }
        let gateway = try Gateway(
            members: Dictionary(uniqueKeysWithValues: members), reader: client, key: key,
            messages: MessageStore(location: store.location, share: 1 << 30),
            inbox: inbox,
            hasTestAccounts: hasTestAccounts, faults: faults, clock: { self.gatewayTime.withLock { $0 } ?? self.now },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        return Running(
            gateway: gateway, inbox: inbox, inboxPath: inboxPath, client: client,
            following: Task.detached { await gateway.follow() })
    }
}

/// Blocks this thread until the work is done.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
    try MultiThreadedEventLoopGroup.singleton.next().makeFutureWithTask(work).wait()
}

/// Waits for a condition. The time limit only ends a test that hangs.
func eventually(
    _ what: String, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () throws -> Bool
) throws {
    let end = ContinuousClock.now + .seconds(120)
    while try !condition() {
        try #require(ContinuousClock.now < end, "\(what) did not come about", sourceLocation: sourceLocation)
        usleep(10_000)
    }
}
