import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A clock that is far ahead of the log")
struct OutageTests {
    private let scenario: Scenario
    private let cluster: EngineCluster

    init() throws {
        scenario = try Scenario(shards: 2)
        cluster = scenario.cluster
    }

    private func restartAll(meanwhile: () -> Void = {}) {
        for machine in cluster.machines { cluster.kill(machine.node) }
        meanwhile()
        for machine in cluster.machines { cluster.start(machine.node) }
        cluster.run(milliseconds: 3_000)
    }

    private func confirm(_ day: BusinessDay) {
        for shard in cluster.topology.placements.map(\.shard) {
            scenario.operate(.confirmDate(shard: shard, today: day), shard: shard)
        }
        cluster.run(milliseconds: 100)
    }

    private func expectPayments(sourceLocation: SourceLocation = #_sourceLocation) throws {
        #expect(cluster.blockers.isEmpty, sourceLocation: sourceLocation)
        #expect(try scenario.pay(11...15).allSatisfy { $0.1.outcome == .accepted }, sourceLocation: sourceLocation)
    }

    @Test(
        "is not followed at a start: no day is lost, and payments go on when the clocks are right",
        arguments: [30, 47, 9_600] as [Int64])
    func wrongAtStart(hours: Int64) throws {
        let (today, paid) = (scenario.day, try scenario.pay(1...5))
        restartAll { cluster.secondsAhead = hours * 3_600 }
        confirm(today)
        #expect(cluster.blockers == [.clockAheadOfLog] && cluster.machines.contains { $0.has(.clockAheadOfLog) })
        #expect(scenario.refusal(scenario.payment(6, from: 0, to: 1)) == .dateNotConfirmed)
        #expect(scenario.client.refusals.values.contains { $0.message.contains("suanpan window calendar confirm") })
        cluster.secondsAhead = 0
        cluster.run(milliseconds: 1_000)
        #expect(cluster.daysAre { $0 == today...today })
        scenario.expectKnown(paid)
        try expectPayments()
    }

    @Test("is followed when an operator confirms the date, also by later leaders", arguments: [11, 600, 7_200])
    func outage(minutes: Int) throws {
        let before = scenario.day
        restartAll { cluster.jump(seconds: minutes * 60) }
        #expect(cluster.blockers == [.clockAheadOfLog] && cluster.daysAre { $0 == before...before })
        confirm(scenario.day)
        restartAll()
        try expectPayments()
    }

    @Test("waits also after nodes that wait have restarted one by one")
    func noNodeThatWaitsVouches() {
        restartAll { cluster.jump(seconds: 3_600) }
        restartOneByOne()
        #expect(cluster.blockers == [.clockAheadOfLog])
    }

    @Test("is no matter for a cluster that was idle for days, and then down for seven minutes")
    func shortOutage() throws {
        cluster.jump(days: 5)
        cluster.run(milliseconds: 2_000)
        cluster.jump(seconds: 110)
        restartAll { cluster.jump(seconds: 7 * 60) }
        try expectPayments()
    }

    @Test("may be an hour further ahead of a log that release 0.1.0 wrote last", arguments: [59 + 8, 59 + 13])
    func firstRelease(minutes: Int) {
        restartAll {
            cluster.jump(seconds: minutes * 60)
            for machine in cluster.machines { machine.disk.markAsFirstRelease() }
        }
        #expect(cluster.blockers == (minutes < 70 ? [] : [.clockAheadOfLog]))
    }

    private func restartOneByOne() {
        for machine in cluster.machines {
            cluster.kill(machine.node)
            cluster.start(machine.node)
            cluster.run(milliseconds: 3_000)
        }
    }

    @Test("is followed by a rolling restart, as after a suspension of the machines")
    func rollingRestart() throws {
        cluster.secondsAhead = 3 * 3_600
        cluster.run(milliseconds: 1_000)
        restartOneByOne()
        try expectPayments()
    }

    @Test("is no matter for a shard whose nodes return beside a living directory")
    func outageOfOneShard() throws {
        let scenario = try Scenario(EngineCluster(.sample(nodes: 3, shards: 2, replicas: 1)))
        let (cluster, directory) = (scenario.cluster, scenario.cluster.leader(of: .directory))
        let away = cluster.machines.map(\.node).filter { $0 != directory }
        for node in away { cluster.kill(node) }
        cluster.jump(seconds: 3 * 3_600)
        for node in away { cluster.start(node) }
        cluster.run(milliseconds: 3_000)
        #expect(cluster.blockers.isEmpty && cluster.allGroupsAreLed)
        #expect(try scenario.pay(1...5).allSatisfy { $0.1.outcome == .accepted })
    }

    @Test("or far behind it, hides the age of an old image", arguments: [(30, true), (900, false)])
    func logInTheFuture(seconds: Int64, isSupervised: Bool) throws {
        restartAll {
            cluster.secondsAhead = -seconds
            let start = isSupervised ? WallTime(cluster.wall.rawValue - UInt64(seconds) * 1_000_000) : .zero
            cluster.configure = { $0.comparedAfter = start }
        }
        #expect(scenario.refusal(scenario.payment(6, from: 0, to: 1)) == .dateNotConfirmed)
        confirm(scenario.day)
        restartOneByOne()
        #expect(!cluster.blockers.contains(.clockAheadOfLog))
    }

    @Test("waits after any outage if a supervisor is going to compare the logs")
    func comparison() throws {
        restartAll {
            cluster.jump(seconds: 1)
            let now = cluster.wall
            cluster.configure = { $0.comparedAfter = now }
        }
        #expect(scenario.refusal(scenario.payment(6, from: 0, to: 1)) == .dateNotConfirmed)
        confirm(scenario.day)
        restartAll()
        try expectPayments()
    }
}
