import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanSupervisor
import SuanpanText
import SuanpanToolTestKit
import SuanpanWire
import SuanpanWorkspace
import Testing

struct ClusterHealthTests {
    private let here = Workspace()

    private func full(_ shards: [Int], stores: Bool = false) throws -> ClusterStatus {
        var status = try ClusterStatus.sample()
        try status.putOut(2, of: shards, why: "its disk is full", advice: "free space on node 2", stores: stores)
        return status
    }

    @Test func aHealthyCluster() throws {
        let health = try ClusterStatus.sample().health
        #expect(health.level == .healthy && health.text(in: here) == "healthy: 12 of 12 replicas in sync\n")
    }

    @Test func nodesElsewhereGetNoAdviceThatNeedsASupervisor() throws {
        var status = try ClusterStatus.sample()
        status.isElsewhere = true
        status.stop(2)
        #expect(status.health.reasons == ["node 2 is stopped: check the network, and its machine"])
        (status.nodes[1].state, status.nodes[1].why) = (.unresponsive, "certificate revoked")
        #expect(status.health.reasons == ["node 2 is unresponsive: certificate revoked"])
        (status.nodes[1].state, status.nodes[1].why) = (.starting, "node 2 does not serve yet: its disk is empty")
        #expect(status.health.reasons == ["node 2 does not serve yet: its disk is empty"])
    }

    @Test func everyReplicaThatIsNotVotingIsNamed() throws {
        let health = try full([0, 1, 3]).health
        #expect(health.level == .degraded)
        #expect(try Golden("health-not-voting").differences(from: health.text(in: here)) == [])
    }

    @Test func aReplicaThatLacksRunsIsWaitedFor() throws {
        var status = try ClusterStatus.sample()
        status.nodes[2].lacksRuns = [1, 3]
        #expect(
            status.health.text(in: here)
                .hasPrefix("degraded: node 3 lacks sorted runs or old entries of shards 1 3, and fetches"))
        #expect(!status.isOperational && !status.areBack([3]) && status.areBack([1, 2]))
        #expect(status.nodes.map(status.isBehind) == [false, false, true], "a rolling restart waits for it")
        #expect(status.table(in: here).contains("runs missing  shards 1 3\n"))
    }

    @Test func aWipeMustNotTakeTheOnlyWholeReplica() throws {
        var status = try ClusterStatus.sample()
        (status.nodes[1].lacksRuns, status.nodes[2].lacksRuns) = ([1], [1, 3])
        #expect([1, 2, 3].map { status.shards(wholeOnlyOn: [$0]) } == [[ShardID(1)], [], []])
    }

    /// That may last for 30 days, and must not prevent a rolling restart.
    @Test func runsThatNobodyHasAreNotWaitedFor() throws {
        var status = try ClusterStatus.sample()
        for node in 0..<3 { status.nodes[node].lacksRuns = [2] }
        #expect(status.isOperational && status.areBack([1, 2, 3]))
        #expect(status.table(in: here).contains("runs missing  shard 2\n"))
    }

    @Test func shardsWithoutLeaderComeFirst() throws {
        var status = try ClusterStatus.sample()
        for node in [2, 3] { status.stop(node) }
        for index in status.shards.indices { status.shards[index].leader = nil }
        #expect(status.health.level == .down)
        #expect(try Golden("health-no-leader").differences(from: status.health.text(in: here)) == [])
    }

    @Test("shards without an open business day cannot clear payments, and the reason says why")
    func noBusinessDay() throws {
        var status = try ClusterStatus.sample()
        status.shards[0].openDays = nil
        for index in 1...2 { (status.shards[index].openDays, status.shards[index].directoryVersion) = (nil, 0) }
        #expect(status.health.level == .down)
        #expect(try Golden("health-no-day").differences(from: status.health.text(in: here)) == [])
    }

    @Test func aLostDiskIsNamedWithTheCommandThatHelps() throws {
        var status = try ClusterStatus.sample()
        for node in [2, 3] {
            status.stop(node)
            status.nodes[node - 1].disk = NodeStatus.NotVoting(
                "its disk is empty", do: "suanpan cluster restart \(node)")
        }
        // The shards were recovered already. Before that, nodes are not refilled.
        #expect(try Golden("health-empty-disks").differences(from: status.health.text(in: here)) == [])
        for index in status.shards.indices { status.shards[index].leader = nil }
        #expect(try Golden("health-lost-quorum").differences(from: status.health.text(in: here)) == [])
    }

    @Test func aShardWithTooFewReplicasIsNeverHealthy() throws {
        var status = try ClusterStatus.sample()
        (status.shards[0].replicas, status.shards[0].absent) = ([2, 3], [1])
        #expect(status.health.text(in: here) == "degraded: node 1 is catching up: wait\n")
        #expect(!status.isOperational && status.table(in: here).contains("under-replicated  shard 1\n"))
    }

    /// Whatever its state is, the usual advice for it does not help.
    @Test func aRevokedCertificateIsNamedWithTheCommandThatHelps() throws {
        var status = try ClusterStatus.sample()
        status.stop(3)
        try status.putOut(2, of: [1], why: "it has no leader", advice: "start the other nodes")
        for node in [2, 3] {
            status.nodes[node - 1].certificate = NodeStatus.NotVoting(
                "its certificate is revoked", do: "suanpan admin certificates renew node-\(node)")
        }
        #expect(status.health.level == .degraded)
        #expect(try Golden("health-revoked").differences(from: status.health.text(in: here)) == [])
    }

    @Test("a node that is not back yet adds no redundancy", arguments: [false, true])
    func aNodeThatCatchesUp(isKnownToLeaders: Bool) throws {
        var status = try ClusterStatus.sample()
        status.nodes[1].lag = isKnownToLeaders ? 682 : nil
        status.nodes[1].catchingUp = isKnownToLeaders ? [ShardID(1)] : nil
        #expect(status.health.text(in: here) == "degraded: node 2 is catching up: wait\n")
        status.nodes[1].state = .starting
        #expect(status.health.text(in: here) == "degraded: node 2 is starting: wait\n")
    }

    @Test("a node that has every entry on its disk, and thousands left to apply, is not in sync")
    func aNodeThatReplays() throws {
        var status = try ClusterStatus.sample()
        status.nodes[1].catchingUp = [2, 3]
        #expect(status.health.text(in: here) == "degraded: node 2 is catching up: wait\n")
        #expect(!status.areBack([2]) && !status.isOperational && status.areBack([1, 3]))
        #expect(status.table(in: here).contains(/catching up +shards 2 3\nin sync +the directory and shard 1\n/))
        status.shards[0].isStalled = true
        #expect(status.health.level == .down && status.health.reasons[0] == "shard 1 cannot clear payments")
    }

    @Test func whichFaultsTakeAQuorum() throws {
        // Shard 1 is on the nodes 2 to 4, shard 2 on 3 to 5, and shard 3 on 4 to 6.
        let status = try ClusterStatus.sample(nodes: 6)
        func stopped(_ faults: Fault...) throws -> [UInt16] {
            try status.shardsWithoutQuorum(during: faults.map { try ActiveFault($0, in: status) }).map(\.rawValue)
                .sorted()
        }
        let (three, four) = (Target.node(NodeID(3)), Target.node(NodeID(4)))
        #expect(try stopped() == [] && stopped(.kill(four)) == [] && stopped(.partition(.ring)) == [])
        #expect(try stopped(.kill(Target("1,4,6")!)) == [3])
        #expect(try stopped(.disk(three, .stall), .partition(.around(four))) == [1, 2])
        #expect(try stopped(.partition(.clients(four))) == [] && stopped(.partition(.clients(.all))) == [1, 2, 3])
    }

    @Test func followersAndRandomNodesRun() throws {
        var status = try ClusterStatus.sample(shards: 2)
        #expect(try Target("follower:1")?.nodes(in: status) == [NodeID(1)], "it leads nothing")
        status.stop(1)
        #expect(try Target("follower:1")?.nodes(in: status) == [NodeID(3)])
        for _ in 0..<20 {
            let cut = try Fault.partition(.between(.random, .node(NodeID(2)), isOneWay: true)).fixed(in: status)
            #expect(cut == .partition(.between(.node(NodeID(3)), .node(NodeID(2)), isOneWay: true)))
        }
    }

    @Test func creditsThatHaveStopped() throws {
        var status = try ClusterStatus.sample()
        status.stoppedCredits = ["credits from shard 1 to shard 2, from batch 7 on (mismatch)", "credits from shard 1"]
        #expect(status.health.level == .degraded)
        #expect(try Golden("health-credits-stopped").differences(from: status.health.text(in: here)) == [])
    }

    @Test(arguments: Blocker.Kind.allCases)
    func moneyThatCannotMoveIsNotHealthy(kind: Blocker.Kind) throws {
        var status = try ClusterStatus.sample()
        status.blockers = [.init(shards: [1, 2], Blocker(kind, "it waits", do: "suanpan settle"))]
        let stops = [.clockAheadOfLog, .ordinalsUsedUp, .rulesAwaited, .transfersAwaited, .voterAwaited].contains(kind)
        let head = stops ? "down: shards 1 2 cannot clear payments\n" : "degraded: "
        #expect(status.health.text(in: here) == head + "in shards 1 2, it waits: suanpan settle\n")
        #expect(status.isOperational == !stops && JSON.text(status).contains("\"kind\":\"\(kind)\""))
    }

    @Test func aShardWithoutALeaderExplainsWhyOthersWait() throws {
        var status = try ClusterStatus.sample()
        status.shards[1].leader = nil
        let before = status.health
        status.blockers = [.init(shards: [1], Blocker(.windowNotClosing, "it waits", do: "check the network"))]
        #expect(status.health == before)
    }

    @Test func anElectionPasses() throws {
        var status = try ClusterStatus.sample()
        status.shards[1].leader = nil
        #expect(
            status.health.text(in: here) == "down: shard 2 cannot clear payments\nleader election in progress: wait\n")
    }

    @Test func aClusterThatWasStopped() throws {
        var status = try ClusterStatus.sample()
        for node in 1...3 { status.stop(node) }
        #expect(status.health.text(in: here) == "down: no node is running: suanpan cluster up\n")
        let elsewhere = Workspace(path: "/srv/my pay")
        #expect(
            status.health.text(in: elsewhere) == "down: no node is running: suanpan cluster up --dir \"/srv/my pay\"\n")
    }

    @Test("a command gets the workspace, and is never broken into two lines")
    func commands() throws {
        var status = try ClusterStatus.sample()
        status.nodes[0].state = .paused
        try status.putOut(
            2, of: [1], why: "its log contradicts what was committed",
            advice: "suanpan audit; then suanpan cluster restart 2 --wipe")
        #expect(
            try Golden("health-commands").differences(
                from: status.health.text(in: Workspace(path: "/srv/payments/clusters/beijing-1"))) == [])
    }

    @Test func aWarningBeforeTheLastQuorumGoes() throws {
        #expect(try ClusterStatus.sample().warning(without: [NodeID(1)]) == nil)
        let warning = try full([1, 3]).warning(without: [NodeID(1)])
        #expect(warning?.hasPrefix("shards 1 3 will have no quorum") == true, "\(warning ?? "")")
        // A full disk still takes what the leader sends.
        #expect(try full([1, 3], stores: true).warning(without: [NodeID(1)]) == nil)
        // What has no quorum anyway is not lost by this.
        var status = try ClusterStatus.sample()
        for node in [2, 3] { status.stop(node) }
        #expect(status.warning(without: [NodeID(1)]) == nil)
    }
}
