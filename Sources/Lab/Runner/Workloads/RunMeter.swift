import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire

/// Measures what the processes of a testbed, this process and the whole machine use.
final class RunMeter: Workload {
    private let testbed: any Testbed
    /// The first and the newest reading of each process. A node that starts again is another process.
    private var readings: [(name: String, pid: Int32, first: ProcessUse, last: ProcessUse)] = []
    private var own = ProcessUse()
    private var host = HostReading()
    private var throttledSeconds = 0.0
    private let limits: ResourceLimits = ResourceLimits()
    private var samples: [MachineSample] = []
    /// The readings of the last sample.
    private var lastHost: HostReading = HostReading()
    private var lastSyncs: [NodeID: LatencyHistogram] = [:]

    init(_ testbed: any Testbed) { self.testbed = testbed }

    func begin(_: RunRecord, _ clock: any RunClock) async throws {
        own = .own
        host = HostReading()
        lastHost = host
        await read(try testbed.children())
        for position in readings.indices { readings[position].first = readings[position].last }
        throttledSeconds = try await throttledSoFar()
    }

    func sample(_ status: ClusterStatus, at time: Double) {
        var syncs: LatencyHistogram = LatencyHistogram(limits: [], counts: [])
        for node in status.nodes {
            guard let now = node.speed?.syncs, let earlier = lastSyncs.updateValue(now, forKey: node.id) else {
                continue
            }
            syncs.add(now, since: earlier)
        }
        let reading: HostReading = HostReading(limits: limits)
        samples.append(
            MachineSample(
                end: time.rounded(places: 3), longestSyncMs: syncs.quantile(1), host: reading.time(since: lastHost)))
        lastHost = reading
    }

    func save(_ nodes: [NodeID], _ status: ClusterStatus) async {
        await read((try? testbed.children())?.filter { $0.node.map(nodes.contains) ?? true } ?? [])
    }

    private func read(_ children: [ChildStatus]) async {
        let awake = children.filter { $0.isRunning && !$0.isPaused }.compactMap(\.node)
        let nodes = try? Nodes(of: testbed.workspace)
        let pages = await nodes?.metrics(of: awake + testbed.remoteNodes) ?? [:]
        for (node, page) in pages where !awake.contains(node) { read(node, ProcessUse(metrics: page)) }
        for child in children where child.isRunning {
            guard var use = ProcessUse.of(child.pid) else { continue }
            let earlier = readings.firstIndex { $0.pid == child.pid }
            // Without its metrics, a node keeps the counters that it had.
            if let earlier { use.takeMetrics(from: readings[earlier].last) }
            if let page = child.node.flatMap({ pages[$0] }) { use.takeMetrics(from: ProcessUse(metrics: page)) }
            if let earlier {
                readings[earlier].last = use
            } else {
                readings.append((child.name, child.pid, ProcessUse(), use))
            }
        }
    }

    /// Notes the resource use of a node on another machine. Counters that have fallen mean that it has restarted.
    private func read(_ node: NodeID, _ use: ProcessUse) {
        let name = Child.node(node).name
        guard let earlier = readings.lastIndex(where: { $0.name == name }),
            readings[earlier].last.cpu.total <= use.cpu.total
        else { return readings.append((name, 0, ProcessUse(), use)) }
        readings[earlier].last = use
    }

    func end(_ record: inout RunRecord) async throws {
        record.host = HostReading().time(since: host)
        var used = ["load": ProcessUse.own - own]
        await read(try testbed.children())
        for one in readings { used[one.name] = (used[one.name] ?? ProcessUse()) + (one.last - one.first) }
        (record.processes, record.machines) = (used, samples)
        // A node that has left takes its part with it.
        record.throttledSeconds = max(0, try await throttledSoFar() - throttledSeconds)
    }

    /// A survey is enough. The whole status would also decode the central bank's books, within the measured time.
    private func throttledSoFar() async throws -> Double {
        try await testbed.survey().cpuLimit?.throttledSeconds ?? 0
    }
}
