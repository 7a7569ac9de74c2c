import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import Text
import Workload

extension Demo {
    /// Runs the scenario, and tells how the other nodes take over from the one that it kills.
    func load(_ scenario: Scenario) async throws -> RunRecord {
        let (rate, seconds) = (scenario.load.rate ?? 1, scenario.load.seconds ?? 1)
        Terminal.out(
            "Load: \(rate.grouped) TPS for \(seconds.timeText). Most payments need authorisation; some are rejected.")
        Terminal.out(LoadInterval.heading)
        let narrator = DemoNarrator(self)
        var experiment = Experiment(scenario, on: testbed)
        experiment.journal = testbed.journal
        experiment.stopsTestbed = false
        // The load ends on time, even if this machine is too busy to return to its earlier latency.
        experiment.configure = { $0.plan = .rate(Double(rate), seconds: seconds) }
        experiment.progress = { try await narrator.tell($0) }
        let run = try await experiment.run()
        if run.interrupted { throw LaunchError.interrupted }
        try await narrator.awaitReturn()
        return run
    }
}

private actor DemoNarrator {
    private let demo: Demo
    /// The line that says how many shards each node leads. It is printed when it changes.
    private var leaders = ""
    private var victim: ClusterStatus.Node?
    /// The groups that the victim led, just before the kill.
    private var led: [ClusterStatus.Group] = []
    private var payment: Instruction?
    /// When the victim was killed, or started again.
    private var since = ContinuousClock.now
    private var elapsed: Int { (.now - since).wholeMilliseconds }

    init(_ demo: Demo) { self.demo = demo }

    func tell(_ progress: Experiment.Progress) async throws {
        switch progress {
        case .second(let second, let status):
            Terminal.out(second.text)
            tellLeaders(status)
        case .willBegin(let fault):
            let status = try await demo.workspace.survey()
            victim = status.nodes.first { !fault.fixedNodes(of: [$0.id]).isEmpty }
            led = status.groups.filter { $0.leader == victim?.id }
            payment = try await demo.pay(in: led.map { ShardID($0.id) })
            since = .now
        case .began: try await tellFailover()
        case .ended(let fault):
            since = .now
            Terminal.out("    node \(fault.nodes[0]) is restarted")
        case .over(let fault):
            Terminal.out("    node \(fault.nodes[0]) has caught up with all of its shards after \(elapsed) ms")
        case .missed(let fault): throw LaunchError.failed("no node was killed: \(fault.failure ?? "")")
        }
    }

    private func tellLeaders(_ status: ClusterStatus) {
        let counts = status.nodes.map { node in
            "\(node.id):\(node.state == .stopped ? "stopped" : "\(status.shards.count { $0.leader == node.id })")"
        }
        let text = "    shards led by each node: " + counts.joined(separator: " ")
        if text != leaders { Terminal.out(text) }
        leaders = text
    }

    private func tellFailover() async throws {
        guard let victim, let payment else { return }
        let shards = led.map { ShardID($0.id) }
        Terminal.out("    kill -9 of node \(victim.id) (\(victim.dataCentre)), leader of \(shards.named)")
        Terminal.out(
            "    just before, it accepted a payment of bank \(payment.id.debtor) to institution \(payment.creditor)")
        try await waitUntil(every: .milliseconds(5), for: .seconds(5)) {
            for group in try await demo.workspace.survey(demo.testbed.topology).groups {
                guard let leader = group.leader, led.contains(where: { $0.id == group.id && $0.term < group.term })
                else { continue }
                led.removeAll { $0.id == group.id }
                Terminal.out("    \([ShardID(group.id)].named): new leader node \(leader) after \(elapsed) ms")
            }
            return led.isEmpty
        }
        Terminal.out("    notified: \(try await demo.subscribers.notified())")
    }

    /// Waits until the restarted node leads its preferred shards again.
    func awaitReturn() async throws {
        guard let node = victim?.id else { return }
        let own = demo.testbed.topology.placements.filter { $0.preferredLeader.rawValue == node }.map(\.shard)
        let isBack = try await waitUntil(every: .milliseconds(100), for: .seconds(12)) {
            try await demo.workspace.survey().groups.allSatisfy { $0.leader == node || !own.contains(ShardID($0.id)) }
        }
        Terminal.out("    node \(node) \(isBack ? "leads" : "does not yet lead") its preferred shards again")
    }
}
