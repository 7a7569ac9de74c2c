import SuanpanAdmin
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanRunner
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import Testing

/// Three nodes that all have a replica of shard 1. Node 3 leads it, until a test says otherwise.
private struct History {
    var run = EvaluationSample.run()
    private var leaderships = Leaderships()
    private var gaps: [DecisionGap] = []
    private var group: ClusterStatus.Group
    private var tenth = 0

    /// - Parameter faults: their kinds, nodes, beginnings and ends.
    init(_ faults: (kind: Fault.Kind, node: NodeID, begin: Double, end: Double)...) throws {
        group = try runningCluster().shards[0]
        (group.leader, group.term) = (3, 1)
        run.faults = zip(1..., faults).map { number, fault in
            var record = EvaluationSample.fault(number, fault.kind, at: fault.begin)
            record.text = "\(fault.kind) of node \(fault.node)"
            (record.nodes, record.end, record.caughtUp) = ([fault.node], fault.end, fault.end + 0.5)
            return record
        }
        (run.acceptedByShard, run.load.seconds) = ([0, 3_000], 15)
    }

    /// Polls ten times a second until this time. Then the leader changes.
    mutating func at(_ time: Double, leader: NodeID?, handOverIsPlanned: Bool? = nil) {
        while Double(tenth) / 10 < time {
            leaderships.see(group, during: Double(tenth) / 10...Double(tenth) / 10 + 0.01)
            tenth += 1
        }
        if let handOverIsPlanned { group.handOver = .init(term: Term(group.term), isPlanned: handOverIsPlanned) }
        group.leader = leader
        if leader != nil { group.term += 1 }
    }

    mutating func gap(_ before: NodeID, _ after: NodeID, _ time: ClosedRange<Double>, workedAt: Double? = nil) {
        gaps.append(
            DecisionGap(
                shard: 1, before: before, after: after, workedAt: workedAt ?? time.lowerBound, begin: time.lowerBound,
                end: time.upperBound))
    }

    mutating func outage(_ time: ClosedRange<Double>) {
        run.outages.append(Outage(shard: 1, begin: time.lowerBound, end: time.upperBound))
    }

    var evaluation: Evaluation {
        var history = self
        history.at(15, leader: group.leader)
        history.run.leaderships = history.leaderships.timed(by: gaps)
        return Evaluation(history.run)
    }

    var failovers: [Double?] { evaluation.rows.map(\.longestFailover) }
    var outages: [[Double]] { evaluation.rows.map(\.outages) }
    /// The output, with single spaces.
    var words: String { evaluation.text(in: "RUN").split(whereSeparator: \.isWhitespace).joined(separator: " ") }
}

private func runningCluster() throws -> ClusterStatus {
    let topology = try TopologyPlan(nodes: 3, shards: 1, replicas: 3, cities: nil)
        .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
    var status = ClusterStatus.of(topology, processes: nil, replies: [:])
    for position in status.nodes.indices { (status.nodes[position].state, status.nodes[position].lag) = (.running, 0) }
    (status.directory.leader, status.shards[0].leader) = (1, 1)
    return status
}

@Suite("The failover time of a lost leader")
struct FailoverTimeTests {
    @Test("it needs no outage, and ends with a decision of the successor, not with a reply that was on its way")
    func replyOnItsWay() throws {
        var history = try History((.kill, 3, 5, 7))
        history.at(5.04, leader: 1)
        history.gap(3, 3, 4.99...5.02)
        history.gap(3, 1, 5.02...5.06, workedAt: 4.99)
        #expect(history.failovers == [60] && history.outages == [[]])
        #expect(history.words.contains("1 lost leader: median 60 ms, longest 60 ms resolution 5 ms"))
    }

    @Test("the return of a leadership is no failover, not even during another fault of its node")
    func plannedTransfer() throws {
        var history = try History((.kill, 3, 5, 7), (.clock, 1, 8, 14))
        history.at(5.04, leader: 1)
        history.at(12, leader: 3, handOverIsPlanned: true)
        history.gap(3, 1, 5...5.06)
        history.gap(1, 3, 12...12.3)
        #expect(history.failovers == [60, nil])
    }

    @Test("a leader that gives way is lost to its own fault, not to a later one")
    func givingWay() throws {
        var history = try History((.disk, 3, 5, 9), (.clock, 2, 6, 9))
        history.at(6.5, leader: 1, handOverIsPlanned: false)
        history.gap(3, 1, 6.49...6.5)
        #expect(history.failovers == [1_500, nil])
    }

    @Test("a leader that loses its quorum is not lost to its harmless fault, and may be its own successor")
    func lostQuorum() throws {
        var history = try History((.kill, 1, 5, 13), (.clock, 3, 6, 13), (.pause, 2, 8, 11), (.clock, 3, 8.2, 9))
        history.at(8.5, leader: nil)
        history.at(11.2, leader: 3)
        history.gap(3, 3, 8.01...11.25, workedAt: 7.99)
        history.gap(3, 3, 11.25...11.27)
        history.gap(3, 1, 14...14.01)
        #expect(history.failovers == [nil, nil, 3_250, nil])
    }

    @Test("a fault that takes a moment to have its effect keeps its lost leader from a harmless later one")
    func lateEffect() throws {
        var history = try History((.kill, 1, 5, 13), (.partition, 2, 8, 10), (.clock, 3, 8.4, 9))
        history.at(8.6, leader: nil)
        history.at(10.4, leader: 2)
        history.gap(3, 2, 8.008...10.5, workedAt: 8.006)
        #expect(history.failovers == [nil, 2_500, nil])
    }

    @Test("a restart costs no leader, and hides none that another fault has cost")
    func restart() throws {
        var history = try History((.partition, 3, 5, 8), (.restart, 3, 5.5, 12), (.restart, 1, 5.5, 12))
        history.at(6.9, leader: 1, handOverIsPlanned: false)
        history.at(11, leader: 2)
        history.gap(3, 1, 5...6.9)
        history.gap(1, 2, 11...11.01)
        #expect(history.failovers == [1_900, nil, nil])
    }

    @Test("a node that leads again after its kill, and gives way, has a failover time of its own")
    func secondLoss() throws {
        var history = try History((.kill, 3, 5, 7))
        history.run.faults[0].caughtUp = 9
        history.at(5.04, leader: 1)
        history.at(7.5, leader: 3, handOverIsPlanned: true)
        history.at(8.5, leader: 2, handOverIsPlanned: false)
        history.gap(3, 1, 5...5.06)
        history.gap(1, 3, 7.5...7.51)
        history.gap(3, 2, 8.5...8.52)
        #expect(history.words.contains("2 lost leaders: median 40 ms, longest 60 ms"))
    }

    @Test func aRunThatWasCutOffClaimsNothingAboutTheRecovery() throws {
        var history = try History((.kill, 3, 14.5, 14.9))
        history.at(14.6, leader: nil)
        history.run.faults[0].caughtUp = nil
        #expect(history.words.contains("never") && history.words.contains("did not catch up"))
        history.run.interrupted = true
        #expect(!history.words.contains("never") && !history.words.contains("did not catch up"))
    }

    @Test("a leader that only misses some polls is not lost")
    func shortPause() throws {
        var group = try runningCluster().shards[0]
        var leaderships = Leaderships()
        group.term = 1
        for (second, leader) in [1, nil, 1].enumerated() {
            group.leader = leader.map { NodeID(UInt32($0)) }
            leaderships.see(group, during: Double(second)...Double(second))
        }
        #expect(leaderships.timed(by: []).map(\.missedAt) == [nil])
    }

    @Test func withoutASuccessorOrWithoutPayments() throws {
        var history = try History((.wipe, 3, 5, 7))
        history.at(5.04, leader: nil)
        #expect(history.failovers == [.infinity])
        history.run.acceptedByShard = []
        #expect(history.failovers == [nil] && history.words.contains("1 lost leader; no payment has measured the time"))
    }

    @Test func theCatchUpCountsFromTheEndOfTheFault() throws {
        var history = try History((.powerOff, 3, 5, 7))
        history.run.faults[0].caughtUp = 12
        for tenth in 70..<120 { history.run.tenths[tenth].p50Ms = 9 }
        #expect(history.evaluation.rows[0].catchUpTime == 5)
        #expect(history.words.contains("p50 was 3.0 times the usual during the catch-up"))
    }
}

@Suite("The row of an outage")
struct OutageRowTests {
    /// A node is down, another one has a harmless clock, and then the disk of the third one gets slow.
    private func slowQuorum() throws -> History {
        var history = try History((.kill, 3, 5, 14), (.clock, 1, 7, 12), (.disk, 2, 8, 14))
        history.outage(4.995...5.1)
        history.outage(8.3...14.2)
        return history
    }

    @Test("an outage has one row, although faults begin and end during it")
    func oneRow() throws {
        let history = try slowQuorum()
        #expect(history.outages == [[105], [], [5_900]])
        #expect(
            history.evaluation.reasons
                == ["fault 3 stopped shard 1 for 5.900 s, during faults 1, 2 too; the limit is 5.000 s"])
        var junit = JUnit()
        junit.add(history.evaluation, named: "run")
        #expect(junit.xml.contains(#"name="fault 1: kill"/>"#) && junit.xml.contains(#"disk fault"><failure"#))
    }

    @Test("its row's limit judges it, or else the strictest one of the faults that overlap it")
    func limits() throws {
        var history = try slowQuorum()
        history.run.scenario.limits = [.kill: .init(outage: 3), .clock: .init(outage: 2)]
        let stopped = "fault 3 stopped shard 1 for 5.900 s, during faults 1, 2 too"
        #expect(history.evaluation.reasons == ["\(stopped); the limit is 2.000 s, that of fault 2"])
        history.run.scenario.limits[.disk] = .init(outage: 6)
        #expect(history.evaluation.reasons == [])
        history.run.scenario.limits = [.kill: .init(outage: 9)]
        #expect(history.evaluation.service == .valid)
        #expect(history.evaluation.reasons == ["\(stopped); the limit is 9.000 s, that of fault 1"])
    }

    @Test("a fault of other nodes, or of a gateway, does not get it")
    func untouched() throws {
        var history = try History((.kill, 3, 5, 9), (.kill, 4, 6, 9), (.gateway, 0, 6.5, 9), (.bank, 0, 10, 11))
        history.outage(7...7.5)
        history.outage(10.1...10.2)
        #expect(history.outages == [[500], [], [], [100]])
    }

    @Test("of two faults around its beginning, the nearer one gets it", arguments: [(4.98, 0), (5.02, 0), (5.09, 1)])
    func usualWait(begin: Double, row: Int) throws {
        var history = try History((.kill, 3, 5, 9), (.pause, 1, 5.1, 9))
        history.run.outageResolution = 0.28
        history.outage(begin...6)
        #expect(history.outages.firstIndex { !$0.isEmpty } == row)
    }

    @Test func anOutageAfterTheEndSaysSo() throws {
        var history = try History((.powerOff, 3, 5, 7))
        history.outage(7.6...7.939)
        #expect(history.words.contains("outage: shard 1, 0.6 s after the fault ended"))
    }

    @Test("a failed verdict tells the story of the worst shard, from logs of either format")
    func story() throws {
        var history = try slowQuorum()
        let lost = #"NOTICE node=1 event=leadership_lost msg="leadership lost" reason="no quorum replied" shard="#
        let won = #"{"level":"notice","msg":"this node is now the leader","reason":"no leader was heard","shard":"1"}"#
        let lines: [(Double, NodeID, String)] = [
            (8.6, 1, lost + "1"), (8.7, 1, lost + "11"), (9, 1, lost + "1"), (9.5, 2, #"INFO msg="peer connected""#),
            (10, 2, #"WARNING msg="link timed out" peer=1"#), (10, 4, #"WARNING msg="of another node""#),
            (14.1, 2, won),
        ]
        history.run.logs = lines.map { .init(time: $0, node: $1, text: $2) }
        let story = """
            worst shard shard 1 on nodes 1, 2, 3, led by node 3: 5.00 s: fault 1: kill of node 3 \
            7.00 s: fault 2: clock of node 1 8.00 s: fault 3: disk of node 2 8.30 s: the shard serves no payment \
            8.60 s: node 1: leadership lost: no quorum replied (2 times) 10.00 s: node 2: link timed out (node 1) \
            12.00 s: fault 2 ends 14.00 s: fault 3 ends 14.00 s: fault 1 ends \
            14.10 s: node 2: this node is now the leader: no leader was heard 14.20 s: the shard serves payments again
            """
        #expect(history.words.contains(story))
        history.run.unlimited = .defaults
        #expect(!history.words.contains("worst shard"))
        history.run.failures = ["node 2 had to be killed"]
        #expect(history.words.contains("led by node 3 (this outage has missed no limit):"))
    }
}

@Suite("How long a run waits for a node")
struct CatchUpWaitTests {
    /// When the wait for node 3 ends, if it has this lag at each second; `nil` = not within ten minutes.
    private func end(_ change: (Int, inout ClusterStatus.Node) -> Void) throws -> Int? {
        var status = try runningCluster()
        status.nodes[2].catchingUp = [1]
        var wait = CatchUpWait(from: 0, timeout: 60)
        return (0...600).first { second in
            change(second, &status.nodes[2])
            return wait.isOver([3], in: status, at: Double(second))
        }
    }

    @Test func aNodeThatGainsGetsAllTheTimeThatItNeeds() throws {
        #expect(try end { $1.lag = UInt64($0 < 20 ? $0 * 100 : 2_000 - $0) } == nil)
        #expect(try end { ($1.lag, $1.toFetch) = (UInt64($0), UInt64(1_000 - $0)) } == nil)
    }

    @Test func aNodeThatDoesNotGainIsGivenUp() throws {
        #expect(try end { $1.lag = UInt64($0) } == 61)
        #expect(try end { $1.lag = UInt64(500 + $0 % 2) } == 61)
        #expect(try end { $1.lag = UInt64(max(300, 400 - $0)) } == 161)
        #expect(try end { ($1.state, $1.lag) = (.stopped, UInt64(1_000 - $0)) } == 61)
    }
}

struct SettledFaultTests {
    @Test func anOutageAfterAFaultHasSettledIsWithoutAFaultButKeepsItsLimit() throws {
        var history = try History((.slow, 2, 2, 3))
        history.outage(13...13.9)
        #expect(history.outages == [[]] && history.evaluation.service == .valid)
        history.run.scenario.limits[.slow] = .init(outage: 0.5)
        let reason = "without a fault, shard 1 stopped for 0.900 s; the limit is 0.500 s, that of fault 1"
        #expect(history.evaluation.reasons == [reason] && history.evaluation.service == .failed)
    }

    @Test func aFaultOwnsOutagesUntilItsLeaderHasReturned() throws {
        var history = try History((.kill, 3, 1, 2))
        history.at(1.1, leader: 1)
        history.at(12.6, leader: 3, handOverIsPlanned: true)
        history.outage(12.5...12.55)
        history.outage(14...14.9)
        #expect(history.outages == [[50]] && history.words.contains("900 ms without a fault"))
    }

    @Test func aFaultThatLastsTakesOverFromOneThatHasSettled() throws {
        var history = try History((.disk, 2, 2, 14), (.clock, 1, 3, 4))
        history.outage(10...10.9)
        #expect(history.outages == [[900], []])
    }
}
