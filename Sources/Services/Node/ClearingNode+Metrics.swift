import SuanpanClearingModel
import SuanpanEngine
import SuanpanFiles
import SuanpanMeters
import SuanpanService

/// The page `/metrics`: what only the process knows, and then the metrics of its engine.
extension ClearingNode {
    func metrics() -> MetricsText {
        var page = MetricsText()
        // A node that has left the cluster must raise no alert.
        guard !engine.isDropped else { return page }
        page.add(Self.meters, of: self)
        page.add(Engine.meters, of: engine)
        return page
    }

    fileprivate static var meters: [Meter<ClearingNode>] {
        [
            // The process
            Meter("suanpan_build_info", "The version of the program. The value is always 1.", by: ["version"]) {
                node, page in page.add(1, node.configuration.version)
            },
            Meter(
                "suanpan_cluster_version",
                "The highest cluster version that the program knows, and the required and the active one of its map.",
                by: ["kind"]
            ) { node, page in
                page.add(Int(ClusterVersion.highest.rawValue), "highest")
                page.add(Int(node.engine.map.requiredVersion.rawValue), "required")
                page.add(Int(node.engine.map.activeVersion.rawValue), "active")
            },
            Meter("suanpan_cpu_seconds_total", "User and system CPU time of the process.") { _ in
                Double(ProcessClock.cpu) / 1e9
            },
            // The event loop's own thread makes the page.
            Meter("suanpan_loop_cpu_seconds_total", "CPU time of the event loop, which can use at most one core.") {
                _ in Double(ProcessClock.threadCPU) / 1e9
            },
            Meter("suanpan_cpu_cores", "CPU cores that the process may use.") { _ in ResourceLimits().cores },
            Meter("suanpan_resident_bytes", "Resident memory of the process.") { _ in ProcessClock.residentBytes },
            Meter(
                "suanpan_certificate_expiry_seconds", "Time until the node's certificate expires; negative afterwards.",
                \.ports.server.certificateSecondsLeft),
            Meter(
                "suanpan_fault_active", "1 for each injected fault. peer is a node, or 'clients', or empty.",
                by: ["kind", "peer"]
            ) { node, page in
                for fault in node.faults.kinds { page.add(1, fault.kind, fault.peer) }
            },
            Meter("suanpan_loop_busy_seconds_total", "Time the event loop spent on the work that ends its iterations.")
            { Double($0.iterationTime.sum) / 1e9 },
            Meter(
                "suanpan_loop_iterations_total", "Iterations of the event loop that ended with work.",
                \.iterationTime.count),
            Meter(
                "suanpan_loop_longest_iteration_seconds",
                "CPU time of the longest loop iteration in the last one to two minutes, or up to 1 ms more."
            ) { $0.longestIteration.span.milliseconds / 1e3 },

            // Clients
            Meter("suanpan_connections", "Open connections.", \.connections.count),
            Meter(
                "suanpan_connections_refused_total", "Connections refused before or at their first frame.",
                \.refusedHandshakes),
            Meter(
                "suanpan_client_memory_bytes", "Memory held by incomplete requests and unread replies.",
                \.memory.bytes),
            Meter(
                "suanpan_limit_fill_ratio",
                "Utilisation of a limit that clients share. At 1, the heaviest client gets no more.", by: ["limit"]
            ) { node, page in
                for (name, fill) in node.engine.limitFills { page.add(fill, name) }
                page.add(Double(node.engine.clientCount) / Double(node.connectionLimits.clients), "connections")
                page.add(node.connectionLimits.handshakeFill, "handshakes")
                page.add(Double(node.memory.bytes) / Double(Limits.clientMemoryBytes), "client_memory")
                page.add(node.ports.pageServers.map(\.fill).max() ?? 0, "http_connections")
                page.add(FreeMemory.fill, "memory")
            },

            // The disk
            Meter(
                "suanpan_log_written_bytes_total", "Bytes written to the data directory.", \.diskStatistics.bytesWritten
            ),
            Meter("suanpan_log_appended_bytes_total", "Bytes appended to the log.", \.diskStatistics.bytesAppended),
            Meter("suanpan_log_syncs_total", "fdatasync and fsync calls.", \.diskStatistics.syncs),
            .histogram("suanpan_log_write_seconds", "Latency of one gather write.", \.diskStatistics.writeTime),
            .histogram("suanpan_log_sync_seconds", "Latency of one sync.", \.diskStatistics.syncTime),
            Meter("suanpan_log_thread_busy_seconds_total", "Busy time of the log thread.") {
                Double($0.diskStatistics.writeLaneBusy) / 1e9
            },
            Meter("suanpan_read_thread_busy_seconds_total", "Busy time of the read thread.") {
                Double($0.diskStatistics.readLaneBusy) / 1e9
            },
        ]
    }
}

extension Metric {
    /// Every metric that a node exports.
    package static var all: [Metric] { ClearingNode.meters.map(\.metric) + Engine.meters.map(\.metric) }
}
