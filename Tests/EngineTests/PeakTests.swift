import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

/// What keeps a busy cluster serving while a node is slow or restarts.
struct PeakTests {
    private let shard = ShardID(1)

    @Test func theShardsOfADeadNodeSpreadOverTheSurvivors() throws {
        let cluster = try Scenario(shards: 6).cluster
        cluster.kill(NodeID(1))
        try cluster.require(cluster.allGroupsAreLed)
        #expect((1...6).count { cluster.leader(of: ShardID($0)) == NodeID(2) } == 3)
    }

    @Test(arguments: [0, 1]) func aReplicaThatStillReplaysLetsAReadyOneLead(follower: Int) throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...100)
        let leader = try #require(cluster.leader(of: shard))
        let slow = cluster.machines.filter { $0.node != leader }[follower]
        cluster.kill(slow.node)
        // The reads of the replay are long. That of the last committed entry, for the comparison, is short.
        slow.delaysDisk = { [unowned slow] in
            guard case .read(_, _, let count) = $0 else { return false }
            return slow.engine?.isRunning == true && count > 8_192
        }
        cluster.start(slow.node)
        cluster.run(milliseconds: 300)
        #expect(!cluster.isLevel)
        cluster.kill(leader)
        #expect(scenario.decide(scenario.payment(101, from: 0, to: 1), atMost: 100)?.outcome == .accepted)
    }

    @Test func aFollowerWithAStalledDiskSendsItsSubscribersToTheLeader() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let follower = try SnapshotTests.follower(cluster)
        let bank = Listener(scenario, [.participant(scenario.participants[0])], from: Subscribe.now, at: follower)
        cluster.machine(follower).holdsDisk = true
        _ = try scenario.pay(1...200)
        cluster.expect(bank.refusal != nil, within: 600)
        #expect(bank.refusal?.code == .unavailable && bank.refusal?.leader == cluster.leader(of: shard))
    }

    @Test func noBankIsOfflineAfterAStallOfTheNetwork() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(900...900)
        cluster.run(milliseconds: 1_000)
        let requests = (1...3).map { scenario.payment($0, from: 0, to: 1).withAuthorisation(timeout: 10) }
        for request in requests[..<2] { #expect(scenario.decide(request)?.outcome == .reserved) }
        for machine in cluster.machines { machine.holdsDisk = true }
        scenario.submit(scenario.payment(901, from: 0, to: 1))
        cluster.run(milliseconds: 1_300)
        for machine in cluster.machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        cluster.run(milliseconds: 200)
        #expect(scenario.decide(requests[2])?.outcome == .reserved)
        #expect(scenario.decide(requests[0].accepting)?.outcome == .debtorTimeout, "the deadline has become longer")
    }

    @Test func noBankIsOfflineForARequestThatALongStallHasKeptFromIt() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(900...900)
        let requests = (1...2).map { scenario.payment($0, from: 0, to: 1).withAuthorisation(timeout: 10) }
        for machine in cluster.machines { machine.holdsDisk = true }
        scenario.submit(requests[0])
        cluster.run(milliseconds: 10_000)
        for machine in cluster.machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        cluster.run(milliseconds: 200)
        #expect(scenario.decide(requests[0].accepting)?.outcome == .debtorTimeout)
        #expect(scenario.decide(requests[1])?.outcome == .reserved)
    }

    @Test func everyReplyHasTheDelayOfThePromptBanks() throws {
        let scenario = try Scenario(shards: 1)
        _ = try scenario.pay(900...900)
        let requests = (1...129).map { scenario.payment($0, from: 0, to: 1, amount: 1).withAuthorisation() }
        _ = scenario.submit(Array(requests[..<64]))
        scenario.cluster.run(milliseconds: 600)
        _ = scenario.submit(Array(requests[64..<128]))
        scenario.cluster.run(milliseconds: 300)
        _ = scenario.submit(requests[..<128].map(\.accepting))
        scenario.cluster.run(milliseconds: 20)
        for status in [SubmitStatus.decided, .duplicate] {
            #expect(scenario.decide(requests[128])?.status == status)
            let (_, body) = try #require(scenario.client.frames.last { $0.0.type == .submitReply })
            let delay = try body.withUnsafeBytes { try Decisions.decode($0).responseDelay }
            #expect((280...320).contains(delay))
        }
    }

    @Test func aSenderThatIgnoresItsLimitIsRefusedAndTheOthersAreNot() throws {
        let scenario = try Scenario(shards: 1) { $0.logOptions.segmentBytes = 32 << 20 }
        let cluster = scenario.cluster
        let reserved = scenario.payment(1, from: 0, to: 1).withAuthorisation()
        #expect(scenario.decide(reserved)?.outcome == .reserved)
        let other = TestClient([.participant(scenario.participants[1])])
        cluster.connect(other, to: try #require(cluster.leader(of: shard)))
        for machine in cluster.machines { machine.holdsDisk = true }
        for batch in 1...UInt64(12) {
            _ = scenario.submit((0..<8_000).map { scenario.payment(batch * 10_000 + $0, from: 0, to: 1, amount: 1) })
        }
        cluster.run(milliseconds: 250)
        let (flood, response) = (
            scenario.submit(scenario.payment(2, from: 0, to: 1)), scenario.submit(reserved.accepting)
        )
        let modest = scenario.payment(3, from: 1, to: 0)
        var writer = WireWriter()
        Submit.encode(request: 1, shard: shard, modest, into: &writer)
        cluster.send(writer.bytes, from: other)
        for machine in cluster.machines {
            machine.holdsDisk = false
            cluster.releaseDisk(machine)
        }
        cluster.run(milliseconds: 100)
        #expect(scenario.client.refusals[flood]?.code == .overloaded && scenario.client.refusals[response] == nil)
        #expect(scenario.query(modest.id)?.outcome == .accepted)
    }
}
