import LocalCluster

/// Measures what the processes of a testbed, this process and the whole machine use.
struct RunMeter {
    private let testbed: Testbed
    private let state: ClusterState
    /// The first and the newest reading of each process. A node that starts again is another process.
    private var readings: [(name: String, pid: Int32, first: ProcessUse, last: ProcessUse)] = []
    private var (own, host, throttledSeconds) = (ProcessUse(), HostTime(), 0.0)

    init(_ testbed: Testbed) throws {
        self.testbed = testbed
        state = try testbed.workspace.state()
    }

    mutating func begin() async throws {
        (own, host) = (.own, Host.time)
        await read(try await testbed.supervisor.children())
        for position in readings.indices { readings[position].first = readings[position].last }
        throttledSeconds = try await testbed.status().cpuLimit?.throttledSeconds ?? 0
    }

    mutating func read(_ children: [ChildStatus]) async {
        for child in children where child.isRunning {
            guard var use = ProcessUse.of(child.pid) else { continue }
            let earlier = readings.firstIndex { $0.pid == child.pid }
            // Without its metrics, a node keeps the counters that it had.
            if let earlier { use.syncs = readings[earlier].last.syncs }
            if !child.isPaused, let admin = child.node.flatMap(state.node)?.admin {
                await use.readMetrics(admin: admin)
            }
            if let earlier {
                readings[earlier].last = use
            } else {
                readings.append((child.name, child.pid, ProcessUse(), use))
            }
        }
    }

    mutating func end(into record: inout RunRecord) async throws {
        record.host = Host.time - host
        var used = ["load": ProcessUse.own - own]
        await read(try await testbed.supervisor.children())
        for one in readings { used[one.name] = (used[one.name] ?? ProcessUse()) + (one.last - one.first) }
        record.processes = used
        record.throttledSeconds = (try await testbed.status().cpuLimit?.throttledSeconds ?? 0) - throttledSeconds
    }
}
