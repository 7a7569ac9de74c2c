import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Timeouts run in elapsed time, whatever the clocks do")
struct ElapsedTimeTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let shard = ShardID(1)

    init() throws {
        scenario = try Scenario(shards: 1)
        cluster = scenario.cluster
    }

    /// Reserves a payment that gives its debtor's bank so many seconds.
    private func reserve(_ number: UInt64, seconds: UInt16) -> Instruction {
        let request = scenario.payment(number, from: 0, to: 1).withAuthorisation(timeout: seconds * 10)
        #expect(scenario.decide(request)?.outcome == .reserved)
        return request
    }

    private func outcome(_ payment: Instruction) -> Outcome? { scenario.query(payment.id)?.outcome }

    /// Leaves ledger time five minutes ahead of all clocks.
    private func jumpAndReturn() throws {
        cluster.secondsAhead = 300
        _ = try scenario.pay(900...901)
        cluster.secondsAhead = 0
        cluster.run(milliseconds: 200)
    }

    @Test("a payment times out neither late nor early while ledger time is ahead")
    func deadline() throws {
        try jumpAndReturn()
        let (early, silent) = (reserve(1, seconds: 2), reserve(2, seconds: 2))
        cluster.run(milliseconds: 1_900)
        #expect(scenario.decide(early.accepting)?.outcome == .accepted)
        cluster.run(milliseconds: 500)
        #expect(outcome(silent) == .debtorTimeout)
        #expect(cluster.hashesAgree)
    }

    @Test("a late approval is not accepted")
    func lateApproval() throws {
        try jumpAndReturn()
        let request = reserve(1, seconds: 1)
        cluster.run(milliseconds: 1_030)
        #expect(scenario.decide(request.accepting)?.outcome == .debtorTimeout)
    }

    @Test("a payment keeps its time when the clocks jump forward and back", arguments: [300, -300] as [Int64])
    func jump(seconds: Int64) throws {
        let (early, silent) = (reserve(1, seconds: 4), reserve(2, seconds: 4))
        cluster.secondsAhead = seconds
        cluster.run(milliseconds: 2_500)
        cluster.secondsAhead = 0
        cluster.run(milliseconds: 1_300)
        #expect(scenario.decide(early.accepting)?.outcome == .accepted)
        cluster.run(milliseconds: 600)
        #expect(outcome(silent) == .debtorTimeout)
    }

    @Test("acceptBy stays a time of day when the clocks jump past it")
    func acceptBy() throws {
        var request = scenario.payment(1, from: 0, to: 1).withAuthorisation(timeout: 600)
        let midnight = cluster.topology.calendar.start(of: scenario.day)
        request.acceptBy = UInt32(cluster.wall.milliseconds - midnight.milliseconds) + 30_000
        #expect(scenario.decide(request)?.outcome == .reserved)
        cluster.secondsAhead = 60
        #expect(scenario.decide(request.accepting)?.outcome == .debtorTimeout)
    }

    @Test("a bank that was silent gets authorisation requests again after a second")
    func silentBank() throws {
        // The ordinal 0 stands for "no response yet", so the request needs another one.
        _ = try scenario.pay(900...900)
        cluster.run(milliseconds: 1_000)
        let request = reserve(1, seconds: 1)
        cluster.secondsAhead = 300
        try cluster.require(outcome(request) == .debtorTimeout, within: 1_500)
        cluster.secondsAhead = 0
        #expect(scenario.decide(scenario.payment(2, from: 0, to: 1).withAuthorisation())?.outcome == .debtorOffline)
        cluster.run(milliseconds: 1_100)
        _ = reserve(3, seconds: 1)
    }

    @Test("the time goes on with the next leader, and after a restart of all nodes", arguments: [false, true])
    func failover(isRestart: Bool) throws {
        try jumpAndReturn()
        let request = reserve(1, seconds: 8)
        cluster.run(milliseconds: 4_000)
        let nodes = isRestart ? cluster.machines.map(\.node) : [try #require(cluster.leader(of: shard))]
        for node in nodes { cluster.kill(node) }
        for node in nodes { cluster.start(node) }
        cluster.run(milliseconds: 3_800)
        #expect(outcome(request) == .reserved)
        cluster.run(milliseconds: 1_500)
        #expect(outcome(request) == .debtorTimeout)
    }

    @Test("cut-offs by schedule go on")
    func schedule() throws {
        #expect(scenario.perform(.schedule(seconds: 1))?.result == .done)
        cluster.secondsAhead = 300
        cluster.run(milliseconds: 1_500)
        cluster.secondsAhead = 0
        let engine = try #require(cluster.machines[0].engine)
        let before = engine.windows.open.rawValue
        cluster.run(milliseconds: 5_000)
        #expect((4...5).contains(engine.windows.open.rawValue - before))
    }

    @Test("the leader says that ledger time is ahead, until the clock has caught up")
    func meetsTheClock() throws {
        cluster.secondsAhead = 5
        _ = try scenario.pay(1...2)
        cluster.secondsAhead = 0
        _ = try scenario.pay(3...4)
        #expect(cluster.blockers == [.ledgerTimeAhead])
        cluster.run(milliseconds: 5_100)
        #expect(cluster.blockers.isEmpty)
        #expect(try scenario.pay(5...5)[0].1.ledgerTime <= cluster.wall)
    }
}
