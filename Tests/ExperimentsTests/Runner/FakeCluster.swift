import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanRunner
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace

/// Three nodes, their load and a manual clock. Time passes only while the run sleeps. The run's one task and the tasks
/// that it awaits use it in turn.
final class FakeCluster: Testbed, MainLoad, RunClock, @unchecked Sendable {
    let supervisor = SupervisorClient(Workspace(path: "/nonexistent"))
    let topology: ClusterTopology
    let seenIntervention = 0
    let excuses = Excuses()
    let start = Clocks.monotonic()
    let wall = Clocks.wall()

    private(set) var now = 0.0
    private(set) var pauses: [ClosedRange<Double>] = []
    private(set) var faults: [ActiveFault] = []
    /// All that the run has asked of the cluster, the load and the workloads.
    private(set) var calls: [String] = []
    /// Sees each call before it has its effect.
    var onCall: (String) throws -> Void = { _ in }
    /// A time in which the run's process stands still.
    var pause: ClosedRange<Double>?
    /// The seconds that a node needs after its fault.
    var catchUp = 0.5

    private var backAt: [NodeID: Double] = [:]
    private var load = LoadState()
    private var receive: StatusReceiver?
    private var injections = 0

    init() throws {
        topology = try TopologyPlan(nodes: 3, shards: 3, replicas: 3, cities: nil)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        load.acceptedByShard = [0, 0, 0, 0]
    }

    func note(_ call: String) throws {
        calls.append(call)
        try onCall(call)
    }

    // MARK: - The clock

    /// Each sleep takes a tenth of a second, whatever the run asks for.
    func sleep(for duration: Duration) {
        let before = now
        now = (now * 10 + 1).rounded() / 10
        if let pause = pause.take(where: { $0.lowerBound < now }) {
            pauses.append(pause)
            now = pause.upperBound
        }
        var tenth = LoadInterval()
        (tenth.end, tenth.seconds, tenth.offered, tenth.accepted, tenth.p99Ms) = (now, now - before, 30, 30, 2)
        load.tenths.append(tenth)
        load.accepted += 30
        for shard in 1...3 { load.acceptedByShard[shard] += 10 }
        receive?(survey(), now)
    }

    // MARK: - The cluster

    func survey() -> ClusterStatus {
        var status = ClusterStatus.of(topology, processes: [:], replies: [:])
        let held = faults.flatMap(\.holds)
        for (index, node) in status.nodes.enumerated() {
            let isDown = held.contains(Child.node(node.id).name)
            status.nodes[index].state = isDown ? .stopped : now < backAt[node.id] ?? 0 ? .starting : .running
            status.nodes[index].lag = 0
        }
        let running = status.nodes.filter { $0.state == .running }.map(\.id)
        status.directory.leader = running.count > 1 ? running[0] : nil
        for index in status.shards.indices {
            (status.shards[index].leader, status.shards[index].openDays) = (status.directory.leader, ["20261123"])
        }
        return status
    }

    func poll(every: Duration, _ clock: any RunClock, _ receive: @escaping StatusReceiver) -> Task<Void, Never> {
        self.receive = receive
        return Task {}
    }

    func supervision() -> Supervision? { nil }

    func inject(_ fault: Fault, acceptsLoss: Bool) throws -> ActiveFault {
        var active = try ActiveFault(fault, in: survey())
        try note("inject \(active.text)")
        injections += 1
        (active.number, active.since) = (injections, WallTime(wall.rawValue + UInt64((now * 1e6).rounded())))
        faults.append(active)
        return active
    }

    func end(_ fault: ActiveFault) throws {
        try note("end \(fault.text)")
        remove([fault])
    }

    func heal(_ numbers: [Int]) throws -> [ActiveFault] {
        try note("heal")
        defer { remove(faults) }
        return faults
    }

    private func remove(_ ended: [ActiveFault]) {
        for node in ended.flatMap(\.nodes) { backAt[node] = now + catchUp }
        faults.removeAll(where: ended.contains)
    }

    func stopNodes(_ record: inout RunRecord, _ checks: Checks) throws { try note("stop nodes") }
    func audit(journal: String, _ record: inout RunRecord, _ checks: Checks) throws { try note("audit nodes") }

    // MARK: - The load

    func withState<Value: Sendable>(_ body: (inout LoadState) -> Value) -> Value { body(&load) }

    func warmUp() throws -> any RunClock {
        try note("start load")
        return self
    }

    func finish() throws -> LoadResult {
        try note("finish load")
        return LoadResult()
    }

    func cancel() { try? note("cancel load") }
}

/// A workload that only reports its steps to the cluster's `calls`.
final class FakeWorkload: PacingWorkload {
    private let name: String
    private let cluster: FakeCluster
    /// The time until which it delays the faults.
    var readyAt = 0.0

    init(_ name: String, _ cluster: FakeCluster) { (self.name, self.cluster) = (name, cluster) }

    func start() throws { try cluster.note("start \(name)") }
    func begin(_ record: RunRecord, _ clock: any RunClock) throws { try cluster.note("begin \(name)") }
    func advance() -> WorkloadState { cluster.now < readyAt ? .starting : .active }
    func end(_ record: inout RunRecord) throws { try cluster.note("end \(name)") }
    func check(_ record: inout RunRecord, _ checks: Checks) throws { try cluster.note("check \(name)") }
    func stop() { try? cluster.note("stop \(name)") }
    func audit(_ record: inout RunRecord, _ checks: Checks) throws { try cluster.note("audit \(name)") }
}

extension Optional {
    fileprivate mutating func take(where isDue: (Wrapped) -> Bool) -> Wrapped? { map(isDue) == true ? take() : nil }
}
