import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanRaft
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Damage on one disk")
struct RepairTests {
    @Test("a flipped bit in an old entry is found at start, fetched from a peer, and nothing wrong is served")
    func flippedBit() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...60)
        let shard = cluster.topology.slots.route(decided[0].0.id)
        let leader = try #require(cluster.leader(of: shard))
        let victim = try #require(cluster.machines.map(\.node).first { $0 != leader })
        cluster.kill(victim)
        let flipped = cluster.machine(victim).disk.flip(decided[9].0.id)
        #expect(flipped)
        cluster.start(victim)
        cluster.expect(cluster.isLevel, within: 20_000)
        let metrics = try #require(cluster.machine(victim).engine).metrics
        #expect(metrics.damagedRecords > 0 && metrics.repairedEntries > 0)

        // The repaired replica alone with one other decides and remembers as before.
        cluster.kill(leader)
        scenario.expectKnown(decided)
        // And the repair outlives a restart.
        cluster.kill(victim)
        cluster.start(victim)
        cluster.expect(cluster.machine(victim).engine?.isRunning == true)
        #expect(try #require(cluster.machine(victim).engine).metrics.damagedRecords == 0)
    }

    @Test("an entry of a term that the replica does not know yet is not taken from a peer")
    func laterTerm() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...20)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        let victim = try #require(cluster.machines.first { $0.node != leader })
        cluster.kill(victim.node)
        let (payment, decision) = decided[9]
        let flipped = victim.disk.flip(payment.id)
        #expect(flipped)
        cluster.start(victim.node)
        try cluster.require(victim.links[leader] != nil)
        let engine = try #require(victim.engine)
        let link = try #require(victim.links[leader])
        // What a peer that follows a later leader would reply (`RepairReply`).
        let payload = Slab([1, 2, 3])
        var writer = WireWriter()
        writer.frame(.repairReply, request: 0) {
            $0.id(ShardID(1))
            $0.u64(decision.index)
            $0.id(LogIndex.zero)
            $0.id(Term.zero)
            $0.u32(1)
            $0.u64(decision.index)
            $0.id(Term(99))
            $0.u8(EntryKind.data.rawValue)
            $0.u32(UInt32(payload.count))
            $0.u32(payload.checksum)
            $0.raw(payload.bytes)
        }
        #expect(engine.metrics.repairedEntries == 0)
        writer.bytes.withUnsafeBytes { engine.received($0, on: link, now: cluster.now) }
        #expect(engine.metrics.repairedEntries == 0)
        let level = cluster.reaches(cluster.isLevel, within: 20_000)
        #expect(level && cluster.hashesAgree)
        #expect(engine.metrics.repairedEntries > 0)
    }

    @Test("a leader whose log begins right behind the damaged entry repairs nothing: it must send a snapshot")
    func startInPlace() throws {
        let shard = ShardID(1)
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let (payment, decision) = try scenario.pay(1...20)[9]
        let leader = try #require(cluster.leader(of: shard))
        let victim = try #require(cluster.machines.first { $0.node != leader })
        cluster.kill(victim.node)
        let flipped = victim.disk.flip(payment.id)
        #expect(flipped)
        cluster.start(victim.node)
        let engine = try #require(victim.engine)
        let isInFront = cluster.reaches(
            engine.groupStatuses().contains {
                $0.shard == shard && $0.leader == leader && $0.applied.rawValue + 1 == decision.index
            }, within: 500)
        try #require(isInFront && engine.metrics.repairedEntries == 0)
        let link = try #require(victim.links[leader])
        // It knows the entry's term as that of its start, and has no more of it (`RepairReply`).
        var reply = WireWriter()
        reply.frame(.repairReply, request: 0) {
            $0.id(shard)
            $0.u64(decision.index)
            $0.id(LogIndex.zero)
            $0.id(engine.term(of: shard, at: LogIndex(decision.index)) ?? .zero)
            $0.u32(0)
        }
        reply.bytes.withUnsafeBytes { engine.received($0, on: link, now: cluster.now) }
        engine.endIteration(now: cluster.now, wall: cluster.wall)
        let seen = TestClient([])
        for case .bytes(let bytes) in engine.takeOutput(link) { seen.received(bytes) }
        #expect(seen.frames.contains { $0.0.type == .snapshotReply })
    }

    /// Found as seed 4987: no peer got a request, for the entries that name the members were damaged too.
    @Test("a replica that was taken in again is repaired although every entry that names a member is damaged")
    func unknownMembers() throws {
        // An entry or two a reply: at one request a second it would take a minute.
        let scenario = try Scenario(shards: 1) { $0.repairReplyBytes = 300 }
        let cluster = scenario.cluster
        _ = try scenario.pay(1...20)
        let victim = try #require(cluster.machines.first { cluster.leader(of: ShardID(1)) != $0.node })
        let node = victim.node
        cluster.kill(node)
        cluster.wipe(node)
        cluster.start(node)
        try scenario.awaitVotes(of: victim)
        _ = try scenario.pay(21...40)
        cluster.run(milliseconds: 3_000)
        cluster.kill(node)
        let segment = try #require(victim.disk.names.first { if case .segment = $0 { true } else { false } })
        victim.disk.edit(segment) { bytes in
            let blocks = (1..<bytes.count / 4_096).filter { bytes[$0 * 4_096] != 0 }
            // All but the last groups, which say how far the log went.
            for position in 4_096..<blocks[blocks.count - 6] * 4_096 { bytes[position] = 0 }
        }
        cluster.start(node)
        try cluster.require(victim.has(.replicaFenced))
        let level = cluster.reaches(cluster.isLevel, within: 10_000)
        #expect(level && cluster.hashesAgree)
    }

    /// A replica has led alone: its last entries were never committed, and it gets a snapshot that covers their
    /// indexes.
    @Test("a peer is not given what a snapshot came in place of, while it is read or after", arguments: [true, false])
    func obsoleteEntries(isRequestedBefore: Bool) throws {
        let shard = ShardID(1)
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...5)
        cluster.run(milliseconds: 2_000)
        let node = try #require(cluster.leader(of: shard))
        let machine = cluster.machine(node)
        let others = cluster.machines.map(\.node).filter { $0 != node }
        cluster.partitions = Set(others.map { [$0, node].sorted() })
        for number in UInt64(2001)...2003 { _ = scenario.refusal(scenario.payment(number, from: 0, to: 1)) }
        cluster.kill(node)
        _ = try SnapshotTests.expired(scenario, without: node)
        cluster.start(node)
        cluster.run(milliseconds: 100)
        let engine = try #require(machine.engine)
        func applied() -> LogIndex { engine.groupStatuses().first { $0.shard == shard }!.applied }
        let own = applied()
        try #require(own > .zero && engine.term(of: shard, at: own + 2) != nil, "nothing is obsolete")

        let requester = try #require(others.first { $0 != cluster.leader(of: shard) })
        let peer = TestPeer(cluster.machine(requester).replica, of: machine, cluster).client
        func writeRequest(of shard: ShardID, from index: LogIndex, to writer: inout WireWriter) {
            writer.frame(.repairRequest, request: 0) {
                $0.id(shard)
                $0.id(index)
                $0.id(own + 2)
            }
        }
        /// The node would take a silent peer for dead. It does not reply to a request about a shard that it does not
        /// have.
        func staySpeaking() {
            var writer = WireWriter()
            writeRequest(of: ShardID(999), from: own, to: &writer)
            cluster.send(writer.bytes, from: peer)
        }
        func sendRequest(from index: LogIndex) {
            var writer = WireWriter()
            writeRequest(of: shard, from: index, to: &writer)
            for ordinal in UInt64(0)..<20 {
                writer.frame(.recordRequest, request: 0) {
                    $0.id(shard)
                    $0.u64(ordinal)
                    $0.id(Ordinal(ordinal))
                }
            }
            cluster.send(writer.bytes, from: peer)
        }
        machine.holdsDisk = true
        if isRequestedBefore { sendRequest(from: own) }
        cluster.partitions = [[requester, node].sorted()]
        var reads: [DiskOperation] = []
        for _ in 0..<4_000 where applied() == own {
            staySpeaking()
            cluster.run(milliseconds: 5)
            reads += machine.heldOperations.filter { $0.lane == .read }
            machine.heldOperations.removeAll { $0.lane == .read }
            cluster.releaseDisk(machine)
        }
        try #require(applied() > own + 2, "no snapshot came")
        // In this very loop iteration the log's new start is not written yet.
        if !isRequestedBefore { sendRequest(from: own.next) }
        machine.heldOperations += reads
        machine.holdsDisk = false
        cluster.releaseDisk(machine)
        cluster.run(milliseconds: 50)
        // How many entries a repair reply has, and in which one a record stands.
        let repair = try #require(peer.frames.first { $0.0.type == .repairReply }?.1)
        let count = repair.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: 26, as: UInt32.self) }
        #expect(count == (isRequestedBefore ? 1 : 0), "only what was applied from this log")
        let records = peer.frames.filter { $0.0.type == .recordReply }.map(\.1)
        let positions = records.filter { $0.count > 8 }.map { record in
            record.withUnsafeBytes { LogIndex($0.loadUnaligned(fromByteOffset: 8, as: UInt64.self)) }
        }
        #expect(records.count == 20 && positions.allSatisfy { $0 <= own }, "records of \(positions)")
    }

    @Test("a request for a shard that the node does not have gets no reply, and harms nobody")
    func foreignShard() throws {
        let scenario = try Scenario(shards: 1)
        let machine = scenario.cluster.machines[0]
        let peer = TestPeer(scenario.cluster.machines[1].replica, of: machine, scenario.cluster)
        #expect(peer.repair(of: ShardID(9), LogIndex(1)) == nil)
        #expect(machine.engine?.isRunning == true)
    }

    @Test("behind an entry that was never committed no committed one is put: it would make that count as the right one")
    func obsoleteInFront() throws {
        let damaged = try DamagedEnd()
        let (hole, front) = (damaged.hole, damaged.front)
        #expect(damaged.repairs(behind: nil) == 0)
        #expect(damaged.repairs(behind: Term(front.rawValue - 1)) == 0)
        damaged.cluster.expect(damaged.lastRequested() == hole.previous, "the entry in front is requested")
        // It may be all that fits a reply.
        #expect(damaged.repairs(behind: front, withIt: false) == 0)
        damaged.cluster.expect(damaged.lastRequested() == hole, within: 100, "what is behind it is requested at once")
        #expect(damaged.repairs(behind: nil) == 1)
    }

    @Test("behind an entry that the peer has only as the end of a snapshot is repaired all the same")
    func startInFront() throws {
        let damaged = try DamagedEnd()
        let cluster = damaged.cluster
        cluster.expect(damaged.lastRequested() == damaged.hole.previous, "the entry in front is requested")
        #expect(damaged.repairs(behind: nil, withIt: false, startingWith: damaged.front.next) == 0)
        cluster.run(milliseconds: 50)
        #expect(damaged.lastRequested() == damaged.hole.previous, "another entry confirms nothing")
        #expect(damaged.repairs(behind: nil, withIt: false, startingWith: damaged.front) == 0)
        cluster.expect(damaged.lastRequested() == damaged.hole, within: 100, "what is behind it is requested at once")
        #expect(damaged.repairs(behind: nil) == 1)
    }
}

/// A replica that was the leader, whose last entries nobody else has. The last but one cannot be read; a test speaks
/// for a peer.
private final class DamagedEnd {
    let cluster: EngineCluster
    let hole: LogIndex
    /// Term of the entry in front of the hole.
    let front: Term
    private let engine: Engine
    private let peer: TestPeer
    private let shard = ShardID(1)

    init() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        self.cluster = cluster
        _ = try scenario.pay(1...5)
        cluster.run(milliseconds: 2_000)
        let node = try #require(cluster.leader(of: shard))
        let others = cluster.machines.map(\.replica).filter { $0.node != node }
        cluster.partitions = Set(others.map { [$0.node, node].sorted() })
        let payments = (UInt64(2001)...2002).map { scenario.payment($0, from: 0, to: 1) }
        for payment in payments { _ = scenario.refusal(payment) }
        cluster.run(milliseconds: 500)
        cluster.kill(node)
        let machine = cluster.machine(node)
        let flipped = machine.disk.flip(payments[1].id)
        try #require(flipped)
        cluster.start(node)
        cluster.run(milliseconds: 100)
        let engine = try #require(machine.engine)
        self.engine = engine
        let damage = try #require(machine.log.last { $0.kind == .damagedRecords })
        hole = LogIndex(try #require(damage.details.first { $0.key == "from" }.flatMap { UInt64($0.value) }))
        front = try #require(engine.term(of: shard, at: hole.previous))
        peer = TestPeer(others[0], of: machine, cluster)
        peer.sendHeartbeat()
    }

    /// What the replica last requested from the peer.
    func lastRequested() -> LogIndex? {
        peer.client.frames.last { $0.0.type == .repairRequest }?.1.withUnsafeBytes {
            LogIndex($0.loadUnaligned(fromByteOffset: 2, as: UInt64.self))
        }
    }

    /// Takes what a peer gives that has applied an entry in the hole's place, and returns how many entries were
    /// repaired since the start.
    /// - Parameters:
    ///   - term: of the entry in front of the hole, where the reply has it.
    ///   - startTerm: the same where the peer has it only as its log's start.
    func repairs(behind term: Term?, withIt: Bool = true, startingWith startTerm: Term = .zero) -> UInt64 {
        let entries = (term.map { [(hole.previous, $0)] } ?? []) + (withIt ? [(hole, front)] : [])
        peer.give(shard, from: entries.first?.0 ?? hole.previous, startTerm: startTerm, entries)
        return engine.metrics.repairedEntries
    }
}

/// A test that speaks to a node for one of its peers.
final class TestPeer {
    let client: TestClient
    private let cluster: EngineCluster
    private let machine: EngineCluster.Machine

    init(_ replica: ReplicaID, of machine: EngineCluster.Machine, _ cluster: EngineCluster) {
        client = TestClient([.node(replica.node)])
        self.cluster = cluster
        self.machine = machine
        var hello = Hello(
            cluster: cluster.topology.cluster, side: .peer, replica: replica, name: "test",
            digest: TopologyDigest(cluster.firstMap))
        hello.requiredVersion = cluster.firstMap.requiredVersion
        cluster.connect(client, to: machine.node, hello: hello)
    }

    /// Sends a `NodeHeartbeat` with an empty replica of shard 1. Before that, the node takes no entries from this peer.
    func sendHeartbeat() {
        var heartbeat = WireWriter()
        func zeros(_ count: Int) { heartbeat.bytes += repeatElement(0, count: count) }
        zeros(8)
        // The open window; then the settled one, six times, empty lists, and two blank marks of disks.
        heartbeat.u32(1)
        zeros(4 + 32 + 12 + 40)
        // One summary, which is blank apart from its shard; no disputes and no forks.
        heartbeat.u16(1)
        zeros(48)
        heartbeat.id(ShardID(1))
        zeros(33 + 7 + 4)
        send(.nodeHeartbeat, heartbeat.bytes)
    }

    func send(_ type: FrameType, _ body: [UInt8]) {
        var writer = WireWriter()
        writer.frame(type, request: 0) { writer in body.withUnsafeBytes { writer.raw($0) } }
        cluster.send(writer.bytes, from: client)
    }

    /// The reply with one entry as the node has it.
    func repair(of shard: ShardID, _ index: LogIndex) -> [UInt8]? {
        var writer = WireWriter()
        writer.frame(.repairRequest, request: 0) {
            $0.id(shard)
            $0.id(index)
            $0.id(index)
        }
        cluster.send(writer.bytes, from: client)
        cluster.run(milliseconds: 10)
        defer { leave() }
        return client.frames.last { $0.0.type == .repairReply }?.1
    }

    /// Replies to a repair request, with empty entries.
    func give(_ shard: ShardID, from: LogIndex, startTerm: Term = .zero, _ entries: [(index: LogIndex, term: Term)]) {
        var writer = WireWriter()
        writer.frame(.repairReply, request: 0) {
            $0.id(shard)
            $0.id(from)
            $0.id(LogIndex.zero)
            $0.id(startTerm)
            $0.u32(UInt32(entries.count))
            for (index, term) in entries {
                $0.id(index)
                $0.id(term)
                $0.u8(EntryKind.noop.rawValue)
                $0.u32(0)
                $0.u32(Slab.empty.checksum)
            }
        }
        cluster.send(writer.bytes, from: client)
    }

    func leave() {
        guard let (_, link) = client.connection else { return }
        machine.clients[link] = nil
        machine.engine?.closed(link, now: cluster.now)
        client.connection = nil
    }
}
