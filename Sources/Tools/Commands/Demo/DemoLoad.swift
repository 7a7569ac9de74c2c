import ClearingModel
import CommandSupport
import Experiments
import Glibc
import LocalCluster
import SuanpanClient
import Synchronization
import Wire
import Workload

/// Runs the load on its own thread. Meanwhile the main thread kills the node that leads the most shards, and restarts
/// it later.
final class DemoLoad {
    let cluster: ScratchCluster
    let subscribers: DemoSubscribers
    let rate: Int
    let seconds: Int
    private(set) var result = LoadResult()
    /// The share of all cores that was busy during the load.
    private(set) var machineBusy = 0.0
    let failover: DemoFailover

    /// The load's event loop writes lines here, and the main thread prints them.
    private final class Shared: Sendable { let lines = Mutex<[String]>([]) }
    private let shared = Shared()
    /// The line that says how many shards each node leads. It is printed when it changes.
    private var leaders = ""
    /// The processes whose end was seen.
    private var ended: Set<ClusterProgram> = []

    init(_ cluster: ScratchCluster, _ subscribers: DemoSubscribers, rate: Int, seconds: Int) {
        self.cluster = cluster
        self.subscribers = subscribers
        self.rate = rate
        self.seconds = seconds
        failover = DemoFailover(cluster, subscribers)
    }

    func run() throws {
        var configuration = try LoadSetup.configuration(
            cluster.workspace, plan: .rate(Double(rate), seconds: Double(seconds)))
        configuration.mix = .clearing
        configuration.journalPath = cluster.journal
        configuration.batch = 64
        configuration.acceptances = failover.acceptances
        let shared = shared
        configuration.live = { line in shared.lines.withLock { $0.append(line) } }
        configuration.stops = { Interrupts.count }
        Terminal.out("Load: \(rate.grouped) TPS for \(seconds) s. Most payments need authorisation; some are rejected.")
        Terminal.out(LoadInterval.heading)
        let before = Host.time
        result = try watch(BackgroundLoad(configuration))
        let span = Host.time - before
        machineBusy = Double(span.busy + span.stolen) / Double(max(span.total, 1))
        if result.interrupted { throw LaunchError.interrupted }
        try failover.awaitReturn()
    }

    /// Runs on the main thread during the load: prints the lines of the load, kills the node, and restarts it.
    private func watch(_ load: BackgroundLoad) throws -> LoadResult {
        let began = Deadline.now()
        while true {
            if let outcome = load.outcome {
                try report()
                return try outcome.get()
            }
            let elapsed = Int((Deadline.now() - began) / 1_000_000_000)
            if failover.killed == nil, elapsed >= seconds / 3 { try failover.kill() }
            if failover.restarted == nil, elapsed >= seconds * 2 / 3 { try failover.restart() }
            try report()
            try failover.poll()
            Deadline.pause(milliseconds: failover.isUrgent ? 5 : 50)
        }
    }

    private func report() throws {
        let lines = shared.lines.withLock { lines in
            defer { lines = [] }
            return lines
        }
        guard !lines.isEmpty else { return }
        for line in lines { Terminal.out(line) }
        // The console, or a command in another terminal, may want a node back.
        _ = try cluster.launcher.superviseOnce(ended: &ended)
        let status = try cluster.status()
        let counts = status.nodes.map { node in
            let count = status.shards.filter { $0.leader == node.id }.count
            return node.state == .stopped ? "\(node.id):stopped" : "\(node.id):\(count)"
        }
        let text = "    shards led by each node: " + counts.joined(separator: " ")
        if text != leaders { Terminal.out(text) }
        leaders = text
    }
}

/// Kills the node that leads the most shards, and measures how the other nodes take over.
final class DemoFailover {
    private struct Election {
        var shard: UInt16
        var term: UInt64
        var leader: UInt32?
        var milliseconds = 0.0
    }

    private let cluster: ScratchCluster
    private let subscribers: DemoSubscribers
    private(set) var victim = NodeID(0)
    private(set) var killed: UInt64?
    private(set) var restarted: UInt64?
    private var elections: [Election] = []
    private var catchUp: CatchUp?
    /// Whether notifications of the last payment before the kill are still outstanding.
    private var isFollowing = false
    let acceptances = AcceptanceLog()
    /// The killed node has decided nothing after this moment.
    private var death = WallTime.zero

    init(_ cluster: ScratchCluster, _ subscribers: DemoSubscribers) {
        self.cluster = cluster
        self.subscribers = subscribers
    }

    /// Whether the demo waits for a new leader or for the restarted node, so that it must poll again soon.
    var isUrgent: Bool { elections.contains { $0.leader == nil } || catchUp != nil }

    func kill() throws {
        let status = try cluster.status()
        guard let busiest = status.busiest else { throw LaunchError.failed("no node leads a shard") }
        victim = NodeID(busiest.id)
        let led = status.groups.filter { $0.leader == busiest.id }
        elections = led.map { Election(shard: $0.id, term: $0.term) }
        let payment = try DemoPayment(cluster: cluster, subscribers: subscribers).pay(in: led.map { ShardID($0.id) })
        guard let process = try cluster.process(of: victim), process.signal(SIGKILL) else {
            throw LaunchError.failed("node \(victim) was gone before it could be killed: see its node.log")
        }
        killed = Deadline.now()
        death = Clocks.wall()
        Terminal.out("    kill -9 of node \(victim) (\(busiest.dataCentre)), leader of \(Self.names(led.map(\.id)))")
        let (debtor, creditor) = (payment.id.debtor, payment.creditor)
        Terminal.out("    just before, it accepted a payment of bank \(debtor) to institution \(creditor)")
        isFollowing = true
    }

    func restart() throws {
        restarted = Deadline.now()
        try cluster.launcher.startNode(victim, foreground: true)
        catchUp = CatchUp(node: victim)
        Terminal.out("    node \(victim) is restarted")
    }

    /// Polls the nodes once, if the demo waits for something.
    func poll() throws {
        if isFollowing, let notified = subscribers.notified {
            isFollowing = false
            Terminal.out("    notified: \(notified)")
        }
        guard let killed, isUrgent else { return }
        let state = try cluster.workspace.state()
        if elections.contains(where: { $0.leader == nil }) {
            for node in state.running where node.nodeID != victim {
                guard let report = NodeStatus.fetch(node) else { continue }
                for index in elections.indices where elections[index].leader == nil {
                    let shard = report.shards.first { $0.id == elections[index].shard }
                    guard let shard, shard.isLeader, shard.term > elections[index].term else { continue }
                    elections[index].leader = report.node
                    elections[index].milliseconds = Double(Deadline.now() - killed) / 1e6
                }
            }
            if elections.allSatisfy({ $0.leader != nil }) {
                let text = elections.map {
                    "\(Self.name($0.shard)): new leader node \($0.leader!) after \(Int($0.milliseconds)) ms"
                }
                for line in text { Terminal.out("    \(line)") }
            }
        } else if let restarted, let shards = try catchUp?.poll(cluster.workspace) {
            catchUp = nil
            let milliseconds = (Deadline.now() - restarted) / 1_000_000
            Terminal.out(
                "    node \(victim) has caught up with all \(shards) of its shards after \(milliseconds) ms")
        }
    }

    /// Waits until the restarted node leads its preferred shards again, and prints the result.
    func awaitReturn() throws {
        guard let restarted else { return }
        let preferred = cluster.topology.placements.filter { $0.preferredLeader == victim }.map(\.shard.rawValue)
        let back = try Deadline(seconds: 12).await(every: 100) { () -> UInt64? in
            if catchUp != nil { try poll() }
            let groups = try cluster.status().groups
            let all = preferred.allSatisfy { shard in groups.first { $0.id == shard }?.leader == victim.rawValue }
            return all ? Deadline.now() : nil
        }
        if let back {
            Terminal.out(
                "    node \(victim) leads \(Self.names(preferred)) again "
                    + "\((back - restarted) / 1_000_000_000) s after its start")
        } else {
            Terminal.out("    node \(victim) does not lead all of \(Self.names(preferred)) again yet")
        }
    }

    /// For each affected shard, the milliseconds from the kill until the load received the first payment that the shard
    /// accepted afterwards.
    var failovers: [(shard: UInt16, milliseconds: Double)] {
        guard let killed else { return [] }
        let recorded = acceptances.recorded(since: MonotonicTime(killed))
        return elections.compactMap { one in
            recorded.first(of: ShardID(one.shard), decidedAfter: death)
                .map { (one.shard, Double($0.rawValue - min(killed, $0.rawValue)) / 1e6) }
        }
    }

    private static func name(_ shard: UInt16) -> String { shard == 0 ? "the directory" : "shard \(shard)" }
    private static func names(_ shards: [UInt16]) -> String {
        let numbered = shards.filter { $0 != 0 }.map { ShardID($0) }
        let parts = (shards.contains(0) ? [name(0)] : []) + (numbered.isEmpty ? [] : [numbered.named])
        return parts.isEmpty ? "nothing" : parts.joined(separator: " and ")
    }
}
