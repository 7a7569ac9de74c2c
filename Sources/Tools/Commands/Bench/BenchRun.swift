import ClearingModel
import CommandSupport
import Experiments
import Glibc
import LocalCluster
import Synchronization
import Workload

/// Runs one case. The load runs on its own thread. The main thread reads the CPU time of all processes at the beginning
/// and at the end of the measurement, and kills nodes or a bank in between if the case needs it.
final class BenchRun {
    let one: BenchCase
    let cluster: ScratchCluster
    let plan: BenchPlan
    private let seed: UInt64
    private let verbose: Bool
    var meter = ProcessMeter()
    /// The processes of the banks that authorise payments, or the one that settles windows.
    var helpers: [HelperProcess] = []
    private var nextPoll: UInt64 = 0

    /// Values that the load's event loop passes to the main thread, and `isDone` for the other direction.
    final class Shared: Sendable {
        let phase = Mutex<LoadPhase?>(nil)
        let intervals = Mutex<[LoadInterval]>([])
        /// True ends the load, because the case has all its figures.
        let isDone = Atomic<Bool>(false)
        let acceptances = AcceptanceLog()
        let feeds = FeedMeter()
    }
    let shared = Shared()

    init(case one: BenchCase, cluster: ScratchCluster, plan: BenchPlan, seed: UInt64, verbose: Bool) {
        self.one = one
        self.cluster = cluster
        self.plan = plan
        self.seed = seed
        self.verbose = verbose
    }

    func run() throws -> CaseResult {
        try cluster.start()
        let configuration = try configuration()
        defer { endHelpers() }
        try startBanks()
        if one.settles { try startWindows() }
        let subscribers = try startSubscribers()
        let load = BackgroundLoad(configuration)
        var (failover, marks, feeds): (FailoverFigures?, [LongMark], FeedFigures?) = (nil, [], nil)
        var death: Double?
        let result: LoadResult
        let machine: HostTime
        do {
            try reach(.measuring, load)
            try read { meter.begin($0, $1) }
            shared.feeds.begin()
            let before = Host.time
            switch one.offer {
            case .kills: failover = try kill(load)
            case .payments: marks = try awaitMarks(load)
            default: break
            }
            if one.banks == .dying { death = try killLargestBank(load) }
            try reach(.draining, load)
            machine = Host.time - before
            try read { meter.end($0, $1) }
            if case .bureaus = one.subscribers { feeds = try shared.feeds.figures() }
            result = try end(load)
        } catch {
            // Wait until the load has ended, before the cluster is stopped.
            shared.isDone.store(true, ordering: .relaxed)
            _ = try? end(load)
            end(subscribers)
            throw Interrupts.count > 0 ? LaunchError.interrupted : error
        }
        end(subscribers)
        if Interrupts.count > 0 { throw LaunchError.interrupted }
        var figures = CaseResult(name: one.name, load: result, processes: meter.uses, machine: machine)
        (figures.failover, figures.feeds) = (failover, feeds)
        figures.deadBank = death.map { at in
            DeadBankFigures(shared.intervals.withLock { $0 }, at: at, apart: result.apart)
        }
        if let failure = figures.deadBank?.failure { figures.failures.append(failure) }
        if let feeds, feeds.lines < result.acceptedInTime {
            figures.failures.append(
                "the subscribers received only \(feeds.lines) notifications: each payment needs at least one")
        }
        if case .step = one.offer {
            let step = configuration.plan.steps[0].seconds
            figures.step = StepFigures(shared.intervals.withLock { $0 }, at: step)
        }
        if one.settles { try checkWindows(&figures, seconds: configuration.plan.totalSeconds) }
        try stop(&figures)
        if case .payments = one.offer {
            figures.long = LongFigures(marks: marks, nodes: BenchSuite.nodes, restartSeconds: try restart(&figures))
        }
        figures.notes += plan.shortcomings(of: one) + remarks(figures)
        figures.audit = .init(try AuditSetup.run(cluster.workspace, journal: cluster.journal) { _ in })
        if Interrupts.count > 0 { throw LaunchError.interrupted }
        return figures
    }

    private func configuration() throws -> LoadConfiguration {
        var configuration = try LoadSetup.configuration(cluster.workspace, plan: .maximum(seconds: 1), asBureau: true)
        one.configure(&configuration, seconds: plan.seconds)
        configuration.seed = seed
        configuration.journalPath = cluster.journal
        if case .kills = one.offer { configuration.acceptances = shared.acceptances }
        let shared = shared
        configuration.phase = { phase in shared.phase.withLock { $0 = phase } }
        configuration.interval = { interval in shared.intervals.withLock { $0.append(interval) } }
        configuration.stops = { Interrupts.count + (shared.isDone.load(ordering: .relaxed) ? 1 : 0) }
        if verbose {
            Terminal.note("    \(LoadInterval.heading)")
            configuration.live = { Terminal.note("    \($0)") }
        }
        return configuration
    }

    /// Waits until the load has reached a phase, or has ended.
    private func reach(_ wanted: LoadPhase, _ load: BackgroundLoad) throws {
        while true {
            let phase = shared.phase.withLock { $0 }
            if phase == wanted || (phase == .draining && wanted == .measuring) { return }
            if let outcome = load.outcome {
                _ = try outcome.get()
                return
            }
            try supervise()
            Deadline.pause(milliseconds: 5)
        }
    }

    private func end(_ load: BackgroundLoad) throws -> LoadResult {
        while true {
            if let outcome = load.outcome { return try outcome.get() }
            Deadline.pause(milliseconds: 5)
        }
    }

    /// Ends a wait with an error if the user interrupts the command, or if a node ends that was not killed on purpose.
    /// Checks the nodes only four times a second, because the CPU time of this thread counts as the load's.
    func supervise(except killed: NodeID? = nil) throws {
        if Interrupts.count > 0 { throw LaunchError.interrupted }
        let now = Deadline.now()
        guard now >= nextPoll else { return }
        nextPoll = now + 250_000_000
        for helper in helpers { try helper.requireAlive() }
        try cluster.workspace.requireNodes(except: killed.map { [$0] } ?? [], during: "'\(one.name)'")
    }

    static func name(_ node: NodeID) -> String { "node-\(node)" }

    private func read(_ take: (String, ProcessUse) -> Void) throws {
        take("load", .own)
        for helper in helpers { take(helper.name, try helper.use()) }
        for node in try cluster.workspace.state().running { take(Self.name(node.nodeID), try reading(node)) }
    }

    /// What a node's process has used since its start.
    func reading(_ node: ClusterState.Node) throws -> ProcessUse {
        let deadline = Deadline(seconds: 5)
        let use = try deadline.await(every: 5) { () -> ProcessUse? in
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            return node.process.flatMap { ProcessUse.node(process: $0.pid, admin: node.admin) }
        }
        guard let use else { throw LaunchError.failed("node \(node.id) does not serve its metrics") }
        return use
    }

    /// Stops all nodes normally. A node that has to be killed is a failure of the case.
    private func stop(_ figures: inout CaseResult) throws {
        let killed = try cluster.launcher.drain { Interrupts.count > 0 }
        if Interrupts.count > 0 { throw LaunchError.interrupted }
        for node in killed { figures.failures.append("node \(node) did not shut down cleanly and had to be killed") }
    }

    /// Starts the stopped cluster and stops it again. Returns the seconds until every shard had a leader.
    private func restart(_ figures: inout CaseResult) throws -> Double {
        var launcher = cluster.launcher
        // The case measures this time, so the usual limit does not apply.
        launcher.startSeconds = 600
        let began = Deadline.now()
        try launcher.start(foreground: true)
        try launcher.awaitLeaders()
        let seconds = Double(Deadline.now() - began) / 1e9
        try stop(&figures)
        return seconds
    }

    private func remarks(_ figures: CaseResult) -> [String] {
        var texts: [String] = []
        let other = figures.share(figures.otherCPU)
        if other > 0.1 {
            texts.append(
                "\(Int(other * 100))% of all cores went to the kernel's own work and other processes: "
                    + "was the machine quiet?")
        }
        let stolen = figures.share(figures.machine.stolen)
        if stolen > 0.02 { texts.append("\(Int(stolen * 100))% of all cores went to other guests of the host") }
        for rejection in figures.load.rejected {
            texts.append("\(rejection.value) payments were rejected: \(rejection.key)")
        }
        for refusal in figures.load.refused {
            texts.append("\(refusal.value) payments were refused: \(refusal.key)")
        }
        if figures.load.unknown > 0 { texts.append("\(figures.load.unknown) payments have an unknown outcome") }
        // If the case kills nodes, connections break. Do not report them then.
        if figures.failover == nil { texts += figures.load.errors.suffix(3).map { "connection: \($0)" } }
        return texts
    }
}
