import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanLogTestKit
import SuanpanWire
import Testing

/// The real engine, as the only node of a fixture's cluster.
final class FixtureNode {
    private let cluster: EngineCluster
    private let node = NodeID(1)
    private var clients: [CertificateHolder: TestClient] = [:]
    private var lastRequest: UInt64 = 0

    /// It waits on an empty disk.
    ///
    /// - Parameter minutes: the time since the history has begun.
    init(_ topology: ClusterTopology, minutes: Int64) {
        cluster = EngineCluster(
            topology, isBootstrapped: false,
            configure: { configuration in
                configuration.logOptions.segmentBytes = 256 << 10
                configuration.ledgerOptions.runRecords = AuditedCluster.runRecords
                configuration.ledgerOptions.ceilings = AuditedCluster.ceilings
                configuration.ledgerOptions.checkpointIntervalBytes = 8 << 10
            })
        cluster.secondsAhead = minutes * 60
    }

    func start(on disk: MemoryDisk) throws {
        cluster.kill(node)
        cluster.machine(node).disk = disk
        cluster.start(node)
        try awaitLeaders()
    }

    private func awaitLeaders() throws {
        let isLed = cluster.reaches(cluster.allGroupsAreLed)
        cluster.run(milliseconds: 2_000)
        let machine = cluster.machine(node)
        try #require(isLed && machine.fatal == nil, "\(String(describing: machine.fatal)) \(machine.log)")
    }

    /// Returns the connection when it has the reply to this message, which is `lastRequest`.
    private func send(_ message: some ClientMessage, as holder: CertificateHolder) -> TestClient {
        let client = clients[holder] ?? TestClient([holder])
        clients[holder] = client
        if client.connection == nil { cluster.connect(client, to: node) }
        lastRequest += 1
        var writer = WireWriter()
        message.encode(request: lastRequest, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        _ = cluster.reaches(client.connection == nil || client.frames.contains { $0.0.request == lastRequest })
        return client
    }

    private func reply<R: Request>(to request: R, as holder: CertificateHolder) -> R.Reply? {
        send(request, as: holder).reply(to: lastRequest)
    }

    func backUp() throws -> [String: [UInt8]] {
        let files = MemoryBackupFiles()
        let follower = try BackupFollower(
            files, cluster: cluster.topology.cluster, nodes: cluster.topology.nodes, seed: 1, now: cluster.now)
        for _ in 0..<5 {
            cluster.run(milliseconds: 150)
            follower.tick()
            while case let calls = follower.calls(now: cluster.now), !calls.isEmpty {
                for call in calls { follower.heard(call, reply(to: call.request, as: .backup("test"))) }
            }
        }
        return files.files
    }

    func verifyAndRestore(_ contents: [String: [UInt8]]) throws {
        let files = MemoryBackupFiles()
        files.files = contents
        let backup = try VerifiedBackup(files, cluster: cluster.topology.cluster)
        var recovery = DisasterRecovery(
            nodes: cluster.topology.nodes, lost: [], backup: backup.content, isForced: false, recorded: .zero,
            number: cluster.now.rawValue, now: cluster.now)
        var epoch = Epoch.zero
        let end = cluster.now + .seconds(120)
        while true {
            try #require(cluster.now < end, "\(recovery.waitingFor)")
            switch recovery.step {
            case .send(let request, _): recovery.heard(reply(to: request, as: .operator("test")))
            case .pause:
                cluster.run(milliseconds: 100)
                recovery.resume(now: cluster.now)
            case .confirm(let plan):
                epoch = plan.map.epoch
                try files.save(plan.map)
                recovery.confirm()
            case .restore(let source, _):
                var restore = BackupRestore(source, epoch: epoch, from: backup)
                while case .send(let request) = restore.step {
                    restore.heard(reply(to: request, as: .operator("test")))
                }
                if case .failed(let error) = restore.step { throw error }
                recovery.restored()
            case .done: return try awaitLeaders()
            case .refused(let refusal): throw refusal
            }
        }
    }

    /// The node finds each payment that was accepted at once, where the replay has it. Most are only in sorted runs.
    func expectPayments(of replay: FixtureReplay) {
        let paid = replay.decided.filter { record, decision, _ in
            record.act == .payment && decision.status == .decided && decision.outcome == .accepted
        }
        #expect(paid.count > 500)
        for (shard, ofShard) in Dictionary(grouping: paid, by: { $0.decision.shard }) {
            for (sender, sent) in Dictionary(grouping: ofShard, by: { $0.record.id.instructing }) {
                let client = send(Query(shard: shard, ids: sent.map { $0.record.id }), as: .participant(sender))
                let expected: [Decision] = sent.map { $0.decision }
                let isSame = client.decisions[lastRequest] == expected
                #expect(isSame, "the payments of \(sender) in shard \(shard); refusals: \(client.refusals)")
            }
        }
    }

    /// The outcome of a query does not show whether the node has first replaced a file that it could not read.
    func expectNoDamage() {
        let damage: Set<EngineEvent.Kind> = [.checkpointDamaged, .runDamaged, .damagedRecords, .stateLost]
        let found = damage.intersection(cluster.machine(node).log.map { $0.kind })
        #expect(found == [])
    }
}
