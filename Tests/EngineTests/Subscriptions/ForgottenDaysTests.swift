import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import Testing

/// The first payment of a quiet shard belongs to a day that nobody keeps any more. Since then, the payments of another
/// shard have filled the log.
///
/// ```
///   segment 1: first payment     gone
///   segment 2: the kept day begins
///   segment 9: next payment      if there is one
/// ```
@Suite("A subscriber from the start, after days that nobody keeps")
struct ForgottenDaysTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    /// The quiet shard, and a participant that pays there.
    private let shard: ShardID
    private let payer: Int

    init() throws {
        scenario = try Scenario(configure: SnapshotTests.small)
        cluster = scenario.cluster
        let crossing = try scenario.crossing()
        shard = crossing.destination
        payer = crossing.creditor
    }

    /// Pays once in the quiet shard.
    private func pay(_ number: UInt64) throws -> Instruction {
        let payment = scenario.payment(number, from: payer, to: 0)
        let decision = try #require(scenario.decide(payment))
        #expect(decision.outcome == .accepted)
        return payment
    }

    /// Whether a running node has this payment in its log.
    private func isKept(_ payment: Instruction) -> Bool { cluster.running.contains { $0.disk.holds(payment.id) } }

    /// Pays in the quiet shard, and lets days pass until this payment is gone.
    private func forgetFirstPayment() throws {
        let first = try pay(1)
        #expect(isKept(first))
        _ = try scenario.pay(1...80)
        try scenario.settleFirstWindow()
        cluster.jump(days: 4)
        let today = scenario.day
        try cluster.require(cluster.daysAre { $0.contains(today) })
        // Each round fills a segment. Then every shard takes a checkpoint.
        for round in UInt64(1)...4 {
            _ = try scenario.pay(round * 1_000...round * 1_000 + 80)
            cluster.run(milliseconds: 2_000)
        }
        // For half a minute, the log also keeps what a dead follower lacks.
        cluster.run(milliseconds: 40_000)
        #expect(!isKept(first))
    }

    private func listen(at node: NodeID) -> Listener {
        Listener(scenario, [.regulator("r")], from: .zero, at: node, shard: shard)
    }

    @Test("learns at every replica that it has missed some, and hears what comes next", arguments: [true, false])
    func continuesAfterGap(isPaidBefore: Bool) throws {
        try forgetFirstPayment()
        let before = try isPaidBefore ? [pay(2)] : []
        try cluster.require(cluster.isLevel)
        let listeners = cluster.machines.map { listen(at: $0.node) }
        cluster.run(milliseconds: 100)
        for listener in listeners {
            #expect(listener.refusal == nil && listener.missesSome)
            #expect(listener.lines.map(\.payment) == before)
        }
        let next = try pay(3)
        cluster.run(milliseconds: 100)
        for listener in listeners { #expect(listener.lines.map(\.payment) == before + [next]) }
    }

    @Test("is sent away by a replica that lacks payments of kept days, and hears them at the others")
    func lacksPayments() throws {
        let dead = try #require(cluster.machines.last { $0.node != cluster.leader(of: shard) })
        cluster.kill(dead.node)
        try forgetFirstPayment()
        let payment = try pay(2)
        // Now every shard takes another checkpoint. The dead node will get it instead of the payment.
        _ = try scenario.pay(5_000...5_080)
        cluster.run(milliseconds: 2_000)
        // Too little room to fetch old entries.
        dead.disk.freeBytes = 1 << 30 + 1
        cluster.start(dead.node)
        try cluster.require(cluster.isLevel, within: 30_000)
        cluster.run(milliseconds: 2_000)
        #expect(!dead.disk.holds(payment.id))
        for machine in cluster.machines {
            let listener = listen(at: machine.node)
            cluster.run(milliseconds: 100)
            if machine.node == dead.node {
                #expect(listener.refusal?.code == .unavailable)
            } else {
                #expect(listener.refusal == nil && listener.lines.map(\.payment) == [payment])
            }
        }
    }
}
