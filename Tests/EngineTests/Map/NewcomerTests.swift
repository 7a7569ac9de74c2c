import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanGrowth
import SuanpanWire
import Testing

@Suite("A node on an empty disk")
struct NewcomerTests {
    /// Makes so many steps of `cluster init`.
    private func bootstrap(_ cluster: EngineCluster, number: UInt64, steps: Int = 20) throws -> ClusterBootstrap.Step {
        var process = ClusterBootstrap(cluster.topology, number: number)
        for _ in 0..<steps {
            guard case .send(let request) = process.step else { break }
            let client = TestClient([.operator("test")])
            cluster.connect(client, to: request.node)
            var writer = WireWriter()
            request.encode(request: 1, into: &writer)
            cluster.send(writer.bytes, from: client)
            cluster.settle()
            process.heard(try #require(client.reply(to: 1), "\(client.refusals)"))
        }
        return process.step
    }

    @Test("bootstraps nothing by itself, and cluster init goes on after a power cut", arguments: [0, 4, 6, 7])
    func interruptedInit(steps: Int) throws {
        let cluster = EngineCluster(.sample(shards: 1), isBootstrapped: false)
        #expect(try bootstrap(cluster, number: 5, steps: steps) != .done)
        for machine in cluster.machines {
            cluster.kill(machine.node, power: true)
            cluster.start(machine.node)
        }
        cluster.run(milliseconds: 1_000)
        // A node that has started proves to its peers that all were prepared.
        #expect(cluster.running.count == (steps == 7 ? 3 : 0))
        if steps < 7 { #expect(try bootstrap(cluster, number: 6) == .done) }
        let scenario = try Scenario(cluster)
        #expect(try scenario.pay(1...1)[0].1.outcome == .accepted)
        #expect(cluster.machines.allSatisfy { $0.disk.map?.bootstrapID == (steps == 0 ? 6 : 5) })
        for node in UInt32(1)...2 { scenario.restart(scenario.machine(node), wiped: true) }
        #expect("\(try bootstrap(cluster, number: 7))".contains("the cluster exists"))
        #expect(scenario.machine(1).disk.names.isEmpty)
    }

    @Test("returns by itself, each time with the next incarnation")
    func wiped() throws {
        let scenario = try Scenario(shards: 2)
        let decided = try scenario.pay(1...20)
        for (node, incarnation) in [(1, 2), (2, 2), (3, 2), (1, 3)] as [(UInt32, UInt32)] {
            scenario.restart(scenario.machine(node), wiped: true)
            try scenario.awaitVotes(of: scenario.machine(node))
            try scenario.awaitRest()
            #expect(scenario.machine(node).replica.incarnation == Incarnation(incarnation))
        }
        try scenario.expectKnown(decided, at: 1)
    }

    @Test("never shares an incarnation with an earlier try", arguments: [false, true])
    func interrupted(hasIdentity: Bool) throws {
        let scenario = try Scenario(shards: 1)
        let machine = scenario.machine(3)
        let last = hasIdentity ? FileName.mapTemporary : .identityTemporary
        machine.stopsDisk = { if case .sync(last) = $0 { true } else { false } }
        scenario.restart(machine, wiped: true)
        try scenario.cluster.require(machine.holdsDisk)
        (machine.holdsDisk, machine.stopsDisk) = (false, { _ in false })
        scenario.restart(machine)
        try scenario.awaitVotes(of: machine)
        #expect(machine.replica.incarnation == Incarnation(hasIdentity ? 2 : 3))
    }

    @Test("is not admitted while one of its shards has no leader", arguments: [false, true])
    func noLeader(diskReturns: Bool) throws {
        let scenario = try Scenario(nodes: 6, shards: 1)
        let (cluster, shard) = (scenario.cluster, ShardID(1))
        let decided = try scenario.pay(1...5)
        let nodes = cluster.firstMap.wanted(shard)
        try #require(!nodes.contains(where: cluster.firstMap.wanted(.directory).contains))
        let (empty, disk) = (cluster.machine(nodes[0]), cluster.machine(nodes[0]).disk)
        cluster.kill(nodes[1])
        scenario.restart(empty, wiped: true)
        #expect(!cluster.reaches(empty.newcomer == nil, within: 3_000) && empty.disk.names.isEmpty)
        if diskReturns {
            cluster.kill(empty.node)
            empty.disk = disk
            // The first nodes of a test cluster get no file with the first map.
            disk.put(.map, MapFile(cluster.firstMap).encoded)
        }
        cluster.start(diskReturns ? empty.node : nodes[1])
        try scenario.awaitVotes(of: empty)
        #expect(empty.replica.incarnation == Incarnation(diskReturns ? 1 : 2))
        scenario.expectKnown(decided)
    }

    @Test("has replaced the old disk permanently")
    func oldDisk() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, machine, disk) = (scenario.cluster, scenario.machine(3), scenario.machine(3).disk)
        scenario.restart(machine, wiped: true)
        try scenario.awaitVotes(of: machine)
        try scenario.awaitRest()
        cluster.kill(machine.node)
        machine.disk = disk
        disk.put(.map, MapFile(cluster.firstMap).encoded)
        cluster.start(machine.node)
        #expect(try scenario.pay(1...1)[0].1.outcome == .accepted)
        cluster.run(milliseconds: 2_000)
        #expect(machine.replica == ReplicaID(3) && !cluster.isVoter(machine.replica, of: ShardID(1)))
        let reason = machine.engine?.notVoting(ShardID(1))?.why
        #expect(reason == "another disk has replaced this one")
    }

    @Test("is admitted once, however long the admission is on its way")
    func narrowLinks() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let site = cluster.addMachine()
        cluster.slow(site.id, Pace(bytesPerSecond: 1_000))
        try scenario.perform(.add([site], rebalance: false))
        try cluster.require(cluster.machine(site.id).engine != nil)
        #expect(cluster.machine(site.id).replica.incarnation == .first)
        #expect(cluster.running.allSatisfy { $0.engine?.map.incarnation(of: site.id) == .first })
    }

    @Test("is admitted once by a directory whose commits take seconds")
    func slowDirectory() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let site = cluster.addMachine()
        cluster.kill(site.id)
        try scenario.perform(.add([site], rebalance: false))
        for machine in cluster.machines { cluster.slow(machine.node, Pace(milliseconds: 2_000)) }
        cluster.run(milliseconds: 60_000)
        cluster.start(site.id)
        try cluster.require(cluster.machine(site.id).engine != nil, within: 20_000)
        #expect(cluster.machine(site.id).replica.incarnation == .first)
    }

    @Test("gets the replicas that move to its node, and the disk that it has replaced gets none")
    func noMoveToReplacedDisk() throws {
        let scenario = try Scenario(shards: 1)
        try scenario.addNodes()
        let (cluster, machine, disk) = (scenario.cluster, scenario.machine(4), scenario.machine(4).disk)
        scenario.restart(machine, wiped: true)
        try cluster.require(machine.engine != nil)
        cluster.kill(machine.node)
        machine.disk = disk
        cluster.start(machine.node)
        try cluster.require(cluster.census?.report(of: machine.node)?.replica == ReplicaID(4))
        try scenario.decommission(1)
        #expect(!cluster.reaches(cluster.machines.contains { $0.has(.learnerPromoted) }, within: 10_000))
        #expect(cluster.census?.moves.first?.blocker?.contains("a disk that was replaced") == true)
        scenario.restart(machine, wiped: true)
        try scenario.awaitRest()
        #expect(machine.replica.incarnation == Incarnation(3) && cluster.isVoter(machine.replica, of: ShardID(1)))
    }

    @Test("differs from one that has only lost its map, or only its identity")
    func lostFiles() throws {
        let scenario = try Scenario(shards: 1)
        let machine = scenario.machine(3)
        try scenario.perform(.deadAfter(seconds: 50))
        machine.startsAsNewcomer = true
        let saved = machine.disk.bytes(.map)
        machine.disk.put(.map, [1, 2, 3])
        machine.disk.put(.epoch, [])
        scenario.restart(machine)
        #expect(machine.fatal?.isConfiguration == true && machine.fatal?.text.contains("'epoch'") == true)
        machine.disk.put(.epoch, saved)
        scenario.restart(machine)
        try scenario.awaitVotes(of: machine)
        #expect(machine.replica == ReplicaID(3) && machine.disk.map?.number == 2)
        machine.disk.delete(.identity)
        scenario.restart(machine)
        #expect(machine.fatal?.isConfiguration == true && machine.fatal?.text.contains("'identity'") == true)
    }
}
