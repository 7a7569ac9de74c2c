import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLogTestKit
import Testing

/// Node 3 is away while nodes 1 and 2 acknowledge payments. These idle, and lose power. Something happens to a file of
/// node 2. Nodes 2 and 3 start, and node 1 some seconds later.
struct OneBadDiskTests {
    enum Kind: CaseIterable { case activeSegment, sealedSegment, firstSegment, spare, checkpoint, run, identity, map }
    enum Harm: CaseIterable { case cut, deleted, emptied, oneBit }

    @Test(arguments: Kind.allCases, Harm.allCases)
    func nothingIsLost(kind: Kind, harm: Harm) throws {
        let runs = try SortedRunScenario { $0.logOptions.segmentBytes = 256 << 10 }
        let (cluster, nodes) = (runs.cluster, (1...3).map { NodeID($0) })
        let disk = cluster.machine(nodes[1]).disk
        // The first nodes of a test cluster get no file with the first map.
        disk.put(.map, MapFile(try #require(cluster.machine(nodes[1]).engine).map).encoded)
        cluster.kill(nodes[2])
        try cluster.require(cluster.allGroupsAreLed)
        var paid = try runs.scenario.pay(1...100)
        // The last payments are in the active segment alone.
        while paid.suffix(5).contains(where: { !disk.isInActiveSegment($0.0) }) {
            paid += try runs.scenario.pay(UInt64(paid.count + 1)...UInt64(paid.count + 1))
        }
        cluster.run(milliseconds: 2_000)
        for node in nodes.prefix(2) { cluster.kill(node, power: true) }

        let file = try #require(disk.file(kind))
        let place = min(disk.bytes(file).count / 2, 8_200)
        switch harm {
        case .cut: disk.edit(file) { $0.removeLast($0.count - place) }
        case .deleted: disk.delete(file)
        case .emptied: disk.put(file, [])
        case .oneBit: disk.flip(file, at: place)
        }

        for node in nodes.suffix(2) { cluster.start(node) }
        cluster.run(milliseconds: 4_000)
        let mayHaveLostItsEnd = kind == .activeSegment && harm != .oneBit
        if mayHaveLostItsEnd { #expect(cluster.leader(of: SortedRunScenario.shard) == nil) }
        if [.spare, .checkpoint, .run, .identity, .map].contains(kind) { #expect(cluster.allGroupsAreLed) }
        cluster.start(nodes[0])
        try cluster.require(cluster.allGroupsAreLed && cluster.isLevel, within: 30_000)
        runs.scenario.expectKnown(paid)
        cluster.expect(cluster.running.count { $0.engine?.unreadiness == [] } == 3, within: 60_000)
        cluster.expect(cluster.isLevel && cluster.hashesAgree)
    }

    @Test("a leader that cannot read an entry which a checkpoint covers goes on leading", arguments: [1, 3])
    func oldDamage(nodes: Int) throws {
        let runs = try SortedRunScenario(nodes: nodes)
        let (payment, decision) = try runs.scenario.pay(1...100)[0]
        let leader = try runs.leader
        let engine = try #require(leader.engine)
        let elections = engine.metrics.elections
        try #require(leader.disk.flip(payment.id))
        #expect(runs.scenario.query(payment.id)?.index == (nodes == 1 ? nil : decision.index))
        #expect(try runs.scenario.pay(101...101)[0].1.outcome == .accepted && leader.has(.damagedRecords))
        if nodes > 1 { runs.cluster.expect(engine.metrics.backfilledEntries == 1) }
        #expect(try runs.leader === leader && engine.metrics.elections == elections)
    }

    @Test("the directory's leader goes on leading with a damaged entry that a checkpoint covers", arguments: [1, 3])
    func oldDamageOfTheDirectory(nodes: Int) throws {
        let runs = try SortedRunScenario(nodes: nodes)
        let cluster = runs.cluster
        for number: UInt64 in 1...200 {
            let shop = Merchant(
                id: MerchantID(number), acquirer: ParticipantID(1), account: 1, category: 1, name: "Shop",
                city: "Hangzhou")
            runs.scenario.change([.merchant(shop)])
            cluster.run(milliseconds: 10)
        }
        let node = try #require(cluster.leader(of: .directory))
        let (leader, engine) = (cluster.machine(node), try #require(cluster.machine(node).engine))
        let elections = engine.metrics.elections
        leader.disk.flip(
            .segment(1), at: try #require(leader.disk.bytes(.segment(1)).firstRange(of: "Shop".utf8)).lowerBound)
        _ = engine.scrubber.hurry()
        for _ in 1...300 {
            cluster.run(milliseconds: 10)
            try #require(cluster.leader(of: .directory) == node)
        }
        #expect(leader.has(.damagedRecords) && engine.metrics.elections == elections)
        cluster.kill(node, power: true)
        cluster.start(node)
        cluster.expect(cluster.allGroupsAreLed && cluster.isLevel)
    }
}

extension MemoryDisk {
    fileprivate func file(_ kind: OneBadDiskTests.Kind) -> FileName? {
        switch kind {
        case .activeSegment: segmentNumbers.last.map { .segment($0) }
        case .sealedSegment: segmentNumbers.dropLast().last.map { .segment($0) }
        case .firstSegment: segmentNumbers.first.map { .segment($0) }
        case .spare: .spareSegment
        case .checkpoint: names.last { if case .checkpoint = $0 { true } else { false } }
        case .run: names.first { if case .run = $0 { true } else { false } }
        case .identity: .identity
        case .map: .map
        }
    }

    fileprivate func isInActiveSegment(_ payment: Instruction) -> Bool {
        let id = withUnsafeBytes(of: payment.id) { Array($0) }
        return file(.activeSegment).map { bytes($0).firstRange(of: id) != nil } ?? false
    }
}
