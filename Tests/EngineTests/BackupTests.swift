import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanWire
import Testing

@Suite("Backup and restore")
struct BackupTests {
    let runs: SortedRunScenario
    let files = MemoryBackupFiles()
    var scenario: Scenario { runs.scenario }
    var cluster: EngineCluster { runs.cluster }

    init() throws { runs = try SortedRunScenario { $0.repairReplyBytes = 8 << 10 } }

    /// Waits for the reply.
    private func send<R: Request>(_ request: R, to node: NodeID, as holder: CertificateHolder) -> R.Reply? {
        let client = TestClient([holder])
        cluster.connect(client, to: node)
        var writer = WireWriter()
        request.encode(request: 1, into: &writer)
        cluster.send(writer.bytes, from: client)
        cluster.settle()
        _ = cluster.reaches(client.connection == nil || client.frames.contains { $0.0.request == 1 })
        return client.reply(to: 1)
    }

    func follower(seed: UInt64 = 1) throws -> BackupFollower {
        try BackupFollower(
            files, cluster: cluster.topology.cluster, nodes: cluster.topology.nodes, seed: seed, now: cluster.now)
    }

    func run(_ followers: BackupFollower...) {
        for _ in 0..<3 {
            cluster.run(milliseconds: 150)
            for follower in followers {
                follower.tick()
                while case let calls = follower.calls(now: cluster.now), !calls.isEmpty {
                    for call in calls { follower.heard(call, send(call.request, to: call.node.id, as: .backup("b"))) }
                }
            }
        }
    }

    func wipe(_ nodes: [NodeID]) {
        for node in nodes { cluster.kill(node) }
        for node in nodes {
            cluster.wipe(node)
            cluster.start(node)
        }
    }

    /// Returns the number of requests that have restored something.
    ///
    /// - Parameters:
    ///   - limit: it is interrupted after so many.
    ///   - sent: is called after each request of the recovery itself.
    @discardableResult
    func restore(isForced: Bool = false, limit: Int = .max, sent: (RecoveryRequest) -> Void = { _ in }) throws
        -> Int
    {
        let backup = try VerifiedBackup(salvaging: files)
        var recovery = DisasterRecovery(
            nodes: cluster.topology.nodes, lost: [], backup: backup.content, isForced: isForced, recorded: .zero,
            number: cluster.now.rawValue, now: cluster.now)
        var (epoch, requests, end) = (Epoch.zero, 0, cluster.now + .seconds(60))
        while true {
            try #require(cluster.now < end, "\(recovery.waitingFor)")
            switch recovery.step {
            case .send(let request, let node):
                recovery.heard(send(request, to: node.id, as: .operator("o")))
                sent(request)
            case .pause:
                cluster.run(milliseconds: 100)
                recovery.resume(now: cluster.now)
            case .confirm(let plan):
                epoch = plan.map.epoch
                try files.save(plan.map)
                recovery.confirm()
            case .restore(let source, let node):
                var restore = BackupRestore(source, epoch: epoch, from: backup)
                while case .send(let request) = restore.step {
                    if requests == limit { return requests }
                    requests += 1
                    restore.heard(send(request, to: node.id, as: .operator("o")))
                }
                if case .failed(let error) = restore.step { throw error }
                end = cluster.now + .seconds(60)
                recovery.restored()
            case .done: return requests
            case .refused(let refusal): throw refusal
            }
        }
    }

    func restoreAll(limit: Int? = nil) throws {
        wipe(cluster.machines.map(\.node))
        if let limit { try restore(limit: limit) }
        try restore()
        for machine in cluster.machines { try scenario.awaitVotes(of: machine) }
        try cluster.require(cluster.allGroupsAreLed && cluster.daysAreOpen)
    }

    func passDays(_ count: Int) throws {
        for _ in 0..<count {
            cluster.jump(days: 1)
            try cluster.require(cluster.allGroupsAreLed && cluster.daysAre { $0.contains(scenario.day) })
            cluster.run(milliseconds: 1_200)
            try runs.fill(40)
        }
    }

    private var problems: [BackupError] {
        do { _ = try VerifiedBackup(files, cluster: cluster.topology.cluster) } catch { return error.all }
        return []
    }

    func names(_ kind: String) -> [String] { files.names().filter { $0.hasPrefix(kind) } }

    @Test("old ids get their old answers after all disks were lost twice, and the backup follows")
    func allDisks() throws {
        let (old, follower) = (try runs.payLongAgo(), try follower())
        run(follower)
        #expect(follower.problem == nil && follower.lag(now: cluster.now) < .seconds(1))
        let lost = runs.payments([100])
        try runs.decide(lost)
        try restoreAll()
        try runs.expectKnown(old)
        let new = SortedRunScenario.Old(records: lost, decisions: try runs.decide(lost))
        #expect(new.decisions[0].status == .decided)
        run(follower)
        try restoreAll()
        try runs.expectKnown(new)
        #expect(try cluster.hashesAgree && runs.leader.engine?.map.epoch == Epoch(2))
    }

    @Test("a disk that is lost again during a restore does not give its incarnation to the next one")
    func lostAgain() throws {
        _ = try runs.payLongAgo()
        run(try follower())
        wipe(cluster.machines.map(\.node))
        try restore(limit: 0)
        let machine = try #require(cluster.machines.first { $0.engine != nil })
        let request = RecoveryRequest(to: machine.node, map: machine.engine?.map, leads: [.directory])
        wipe([machine.node])
        cluster.run(milliseconds: 100)
        #expect(send(request, to: machine.node, as: .operator("o")) != nil)
        #expect(!cluster.reaches(machine.engine != nil, within: 500))
    }

    @Test("a restore offers an incarnation once, and the next restore offers another")
    func offeredOnce() throws {
        _ = try runs.payLongAgo()
        run(try follower())
        wipe(cluster.machines.map(\.node))
        var taken: ReplicaID?
        do {
            try restore { request in
                guard taken == nil, let map = request.map else { return }
                taken = ReplicaID(node: request.node, incarnation: map.incarnation(of: request.node))
                cluster.run(milliseconds: 100)
                wipe([request.node])
            }
            Issue.record("the restore went on with another disk")
        } catch let refusal as DisasterRecovery.Refusal {
            #expect(refusal == .overtaken)
        }
        let lost = try #require(taken)
        let machine = try #require(cluster.machines.first { $0.node == lost.node })
        #expect(machine.engine == nil)
        try restore()
        try cluster.require(machine.engine != nil)
        let map = try #require(machine.engine?.map)
        #expect(map.epoch == Epoch(2))
        #expect(map.incarnation(of: lost.node) > lost.incarnation)
    }

    @Test("pruning keeps the refunds of forgotten days, also for an interrupted restore", arguments: [nil, 4, 12, 20])
    func pruning(limit: Int?) throws {
        let follower = try follower()
        _ = try runs.payLongAgo()
        try scenario.settleFirstWindow()
        var firstLog: String?
        for day in 0..<8 {
            run(follower)
            if day == 0 {
                // The directory has no checkpoint, so the files with its entries stay.
                try runs.fill(1)
                run(follower)
                firstLog = names("log").last
            }
            try passDays(1)
            try #require(scenario.perform(.cutOff(WindowID(UInt32(day + 3))))?.result == .done)
            try #require(scenario.perform(.settled(WindowID(UInt32(day + 2)), digest: 1))?.result == .done)
        }
        let records = runs.payments(200...210)
        let recent = SortedRunScenario.Old(records: records, decisions: try runs.decide(records))
        run(follower)
        #expect(names("base-00001").count == 2 && names("checkpoint-00001").count == 2 && !names("refunds").isEmpty)
        #expect(try VerifiedBackup(files).shards[1].checkpoint > .zero)
        #expect(files.files[try #require(firstLog)] == nil)

        for kind in ["refunds", "checkpoint-00001"] {
            let (name, bytes) = try #require(names(kind).first.map { ($0, files.files[$0]) })
            files.files[name]![20] ^= 1
            #expect(problems == [.damaged(name)])
            files.files[name] = nil
            #expect(problems.contains { if case .missing(name, _) = $0 { true } else { false } })
            files.files[name] = bytes
        }
        try restoreAll(limit: limit)
        try runs.expectKnown(recent)
        #expect(
            try runs.decide([runs.refund(41, 2), runs.refund(40, 3)]).map(\.outcome) == [.refundExceeded, .accepted])
    }

    @Test("a damaged, missing or foreign file is named, and the next process fetches what is missing")
    func badFiles() throws {
        #expect(problems == [.noMap])
        let follower = try follower()
        for _ in 0..<3 {
            try runs.fill(3)
            run(follower)
        }
        let (logs, good) = (names("log"), files.files)
        try #require(logs.count >= 3 && problems == [])
        for name in logs + names("map") {
            for offset in [0, 12, 50, good[name]!.count - 1] {
                files.files[name]![offset] ^= 1
                #expect(problems.contains(.damaged(name)), "\(name) at \(offset)")
                files.files = good
            }
        }
        var other = try VerifiedBackup(files).content.map
        (other.topology.cluster.low, other.number) = (other.topology.cluster.low &+ 1, other.number + 1)
        try files.save(other)
        #expect(!problems.isEmpty && problems.allSatisfy { if case .foreign = $0 { true } else { false } })
        files.files = good
        files.files[logs[1]] = nil
        #expect(problems.contains(.gap(SortedRunScenario.shard, before: logs[2])))
        run(try self.follower(seed: 2))
        #expect(problems == [])
    }

    @Test("the scrub after a finding also reads the files that were written since")
    func damageInTwoTicks() throws {
        let follower = try follower()
        run(follower)
        files.files[try #require(names("map").last)]![20] ^= 1
        follower.tick()
        let old = names("log")
        try runs.fill(3)
        for call in follower.calls(now: cluster.now) {
            follower.heard(call, send(call.request, to: call.node.id, as: .backup("b")))
        }
        follower.flush()
        let new = try #require(names("log").last { !old.contains($0) })
        files.files[new]![20] ^= 1
        follower.tick()
        #expect(follower.takeLostFiles().contains(new) && follower.ends == nil)
    }

    /// The days pass with a cut-off and a settlement each, and with one payment.
    private func passQuietDays(_ days: Range<UInt32>, _ follower: BackupFollower) throws {
        for day in days {
            cluster.jump(days: 1)
            try cluster.require(cluster.allGroupsAreLed && cluster.daysAre { $0.contains(scenario.day) })
            cluster.run(milliseconds: 2_200)
            try runs.fill(1)
            try #require(scenario.perform(.cutOff(WindowID(day + 3)))?.result == .done)
            try #require(scenario.perform(.settled(WindowID(day + 2), digest: 1))?.result == .done)
            run(follower)
        }
    }

    @Test("quiet shards keep no old file, and every kind of file is fetched again")
    func quietShards() throws {
        let follower = try follower()
        follower.place = "vault:/saved"
        _ = try runs.payLongAgo()
        try runs.fill(200)
        try scenario.settleFirstWindow()
        run(follower)
        try passQuietDays(0..<1, follower)
        let old = names("log")
        try passQuietDays(1..<10, follower)
        #expect(old.allSatisfy { files.files[$0] == nil } && problems == [] && follower.takeLostFiles() == [])

        for kind in ["refunds", "checkpoint-00001", "checkpoint-00000", "base", "map", "log"] {
            for isDeleted in [false, true] {
                let name = try #require(filesInUse(kind).last, "\(kind)")
                if isDeleted { files.remove(name) } else { files.files[name]![20] ^= 1 }
                expectRepair(by: follower, of: name)
            }
        }
        files.remove(try #require(filesInUse("log").first))
        expectRepair(by: follower, of: "entries that the nodes need no more")
        files.files = [:]
        expectRepair(by: follower, of: "all files")
        try restoreAll()
        #expect(
            try runs.decide([runs.refund(41, 2), runs.refund(40, 3)]).map(\.outcome) == [.refundExceeded, .accepted])
    }

    /// Without those that were set aside, and without checkpoints that no base names.
    private func filesInUse(_ kind: String) -> [String] {
        let bases = names("base").map { "checkpoint\($0.dropFirst(4)).state" }
        return names(kind).filter { !$0.hasSuffix(".damaged") && (!$0.hasPrefix("check") || bases.contains($0)) }
    }

    private func expectRepair(by follower: BackupFollower, of what: String) {
        follower.tick()
        #expect(follower.ends == nil && follower.age(now: cluster.now) == nil, "\(what)")
        #expect(!follower.takeLostFiles().isEmpty, "\(what)")
        run(follower)
        #expect(follower.ends != nil, "\(what)")
        #expect(problems == [], "\(what)")
    }

    @Test("only the lost entries are fetched again, and a damaged file stays until then")
    func scrub() throws {
        let follower = try follower()
        for count: UInt64 in [1, 1, 60] {
            try runs.fill(count)
            run(follower)
        }
        let (name, written) = (names("log")[1], follower.writtenBytes)
        let size = try #require(files.files[name]).count
        files.files[name]![size - 1] ^= 1
        for _ in 0..<2 { follower.tick() }
        #expect(files.files[name] != nil)
        expectRepair(by: follower, of: name)
        #expect(files.files[name + ".damaged"] != nil && follower.writtenBytes - written < 2 * size)

        var other = try VerifiedBackup(files).content.map
        (other.bootstrapID, other.number) = (other.bootstrapID &+ 1, other.number + 1)
        try files.save(other)
        run(follower)
        let foreign = try #require(names("map").last)
        #expect(follower.ends == nil && follower.problem == .foreign(foreign))
        files.remove(foreign)
        run(follower)
        #expect(follower.ends != nil)
    }

    @Test("the nodes know the age of the backup, and remember its place")
    func knownToTheCluster() throws {
        let (one, two) = (try follower(), try follower(seed: 2))
        (one.place, two.place) = ("vault:/one", "vault:/two")
        #expect(try runs.leader.engine?.backup == nil)
        for _ in 0..<4 { run(one, two) }
        try cluster.require(cluster.machines.allSatisfy { $0.engine?.map.backup == one.place })
        #expect(try runs.leader.engine?.map.number == 2)
        cluster.run(milliseconds: 12_000)
        #expect(try #require(runs.leader.engine?.backup?.ageSeconds) >= 12)
        run(two)
        try cluster.require(cluster.machines.allSatisfy { $0.engine?.map.backup == two.place })
        #expect(try #require(runs.leader.engine?.backup?.ageSeconds) < 3)
        try runs.restart {}
        #expect(try runs.leader.engine?.backup == NodeStatus.Backup(place: "vault:/two", ageSeconds: nil))
    }

    @Test("two processes, and a target that is full for a while, lose nothing")
    func twoProcesses() throws {
        let (one, two) = (try follower(), try follower(seed: 2))
        run(one)
        let old = try runs.payLongAgo()
        files.isFull = true
        run(one, two)
        #expect(one.problem != nil && one.lag(now: cluster.now) > .milliseconds(450))
        files.isFull = false
        run(two)
        try runs.fill(5)
        run(one, two)
        #expect(one.problem == nil && one.ends != nil && one.ends?[1] == two.ends?[1])
        try restoreAll()
        try runs.expectKnown(old)
    }

    @Test(
        "a survivor gets what the backup has more; without that, the backup follows the new history",
        arguments: [true, false])
    func survivor(usesBackup: Bool) throws {
        let (follower, kept) = (try follower(), NodeID(3))
        try cluster.require(cluster.isLevel)
        cluster.kill(kept)
        try cluster.require(cluster.allGroupsAreLed)
        run(follower)
        let records = runs.payments(1...5)
        let saved = SortedRunScenario.Old(records: records, decisions: try runs.decide(records))
        run(follower)
        wipe([NodeID(1), NodeID(2)])
        cluster.start(kept)
        if usesBackup { try restore() } else { _ = scenario.recover() }
        for machine in cluster.machines { try scenario.awaitVotes(of: machine) }
        if usesBackup { return try runs.expectKnown(saved) }
        try runs.fill(7)
        run(follower)
        #expect(try VerifiedBackup(files).shards[1].records == 7)
    }

    @Test("the backup stays a witness of old images, however many elections lengthen their logs", arguments: 0...5)
    func witness(elections: Int) throws {
        try runs.fill(1)
        try cluster.require(cluster.isLevel)
        let (follower, disks) = (try follower(), cluster.machines.map { $0.disk.copy() })
        follower.place = "vault:/saved"
        try runs.fill(1)
        run(follower)
        for round in 0...elections {
            for machine in cluster.machines { cluster.kill(machine.node) }
            if round == 0 { for (machine, disk) in zip(cluster.machines, disks) { machine.disk = disk } }
            cluster.jump(seconds: 3_600)
            for machine in cluster.machines { cluster.start(machine.node) }
            cluster.run(milliseconds: 3_000)
        }
        run(follower)
        let shards = cluster.topology.placements.map(\.shard)
        #expect(cluster.blockers == [.clockAheadOfLog] && follower.problem != nil)
        #expect(cluster.machines.contains { machine in shards.contains { machine.engine?.isBehindBackup($0) == true } })
    }

    @Test("the mark of an entry without a time has that of the last data entry, which old images do not share")
    func markOfAnElection() throws {
        try runs.fill(1)
        for _ in 1...2 { try runs.restart {} }
        try runs.fill(1)
        let (shard, node) = (ShardID(1), try #require(cluster.leader(of: ShardID(1))))
        func reply(after index: UInt64) throws -> BackupReply {
            let request = BackupRequest(to: node, shard: shard, mapNumber: .max, part: .entries(after: LogIndex(index)))
            return try #require(send(request, to: node, as: .backup("b")))
        }
        let marks = try (1...reply(after: 0).applied.index.rawValue).map { try reply(after: $0).previous }
        let times = marks.map(\.ledgerTime).drop { $0 == .zero }
        #expect(Set(marks.map(\.term)).count >= 3 && times.count > 3 && Array(times) == times.sorted(), "\(times)")
    }

    @Test("a cluster that was copied back is refused until it has begun an epoch")
    func copiedBack() throws {
        let (follower, disks) = (try follower(), cluster.machines.map { $0.disk.copy() })
        try runs.fill(5)
        run(follower)
        try runs.restart { for (machine, disk) in zip(cluster.machines, disks) { machine.disk = disk } }
        try runs.fill(9)
        run(follower)
        let isRefused = if case .copiedBack = follower.problem { true } else { false }
        #expect(try isRefused && VerifiedBackup(files).shards[1].records == 5)
        try restore(isForced: true)
        run(follower)
        #expect(try follower.problem == nil && VerifiedBackup(files).shards[1].records == 9)
    }
}
