/// The CPU limits of a cluster's nodes.
package struct CPULimits: Sendable {
    /// How many cores each node may use.
    package let cpus: Double
    /// The paths of the nodes' control groups.
    private let groups: [String]

    /// `nil` if the nodes have no CPU limit.
    package init?(_ state: ClusterState) {
        guard let cpus = state.cpus, let machine = CPUCgroups.ofThisMachine else { return nil }
        self.cpus = cpus
        groups = state.nodes.map { machine.group(of: $0.nodeID, in: state.cluster) }
    }

    /// Throws an error if nodes on this machine cannot have such a limit. The error says why, and what to do.
    package static func check(cpus: Double) throws(LaunchError) {
        _ = try CPUQuota(cpus: cpus)
        _ = try CPUCgroups.usable()
    }

    /// How long nodes were throttled: the sum over all nodes and cores since the limits were set.
    /// The counters are gone when the limits are removed.
    package var throttledSeconds: Double {
        groups.map { Self.throttledSeconds(stat: FileStore.read("\($0)/cpu.stat") ?? "") }.reduce(0, +)
    }

    /// Reads the file `cpu.stat` of a control group. Version 1 counts nanoseconds, and version 2 microseconds.
    package static func throttledSeconds(stat: String) -> Double {
        for line in stat.split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count == 2, let number = Double(words[1]) else { continue }
            if words[0] == "throttled_time" { return number / 1e9 }
            if words[0] == "throttled_usec" { return number / 1e6 }
        }
        return 0
    }
}
