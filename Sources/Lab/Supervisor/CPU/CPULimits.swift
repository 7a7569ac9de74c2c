import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import Subprocess

/// The CPU limits of a supervisor's nodes. Each node has a fixed share, so the others do not profit when one is dead.
package struct CPULimits: Sendable {
    private let machine: CPUCgroups
    private let quota: CPUQuota
    /// A shell that removes the groups, also if this process is killed. The kernel does not clear them away.
    private let janitor: Task<Void, Never>
    private let ends = AsyncStream.makeStream(of: Never.self)

    /// Throws an error if nodes on this machine cannot have such a limit. The error says why, and what to do.
    package static func check(cpus: Double) throws(Failure) {
        _ = try CPUQuota(cpus: cpus)
        _ = try CPUCgroups.usable()
    }

    /// Makes a control group for each node.
    init(cpus: Double, progress: (String) -> Void, nodes: [NodeID]) async throws {
        quota = try CPUQuota(cpus: cpus)
        machine = try CPUCgroups.usable()
        let folder = machine.folder(of: getpid())
        let (began, sink) = AsyncStream.makeStream(of: Never.self)
        janitor = Task { [ends] in
            // The shell's input ends with this process at the latest. A group is busy until its node has ended.
            let script = #"read _; for _ in $(seq 100); do rmdir "$0"/*/ "$0"; [ -d "$0" ] || break; sleep 0.1; done"#
            var options = PlatformOptions()
            options.createSession = true
            _ = try? await run(
                .path("/bin/sh"), arguments: ["-c", script, folder], platformOptions: options, input: .inputWriter,
                output: .discarded, error: .discarded
            ) { _ in
                sink.finish()
                for await _ in ends.stream {}
            }
            sink.finish()
        }
        for await _ in began {}
        do {
            for node in nodes { try machine.limit(node, of: getpid(), to: quota) }
        } catch {
            await remove()
            throw error
        }
        let cores = ResourceLimits().cores
        if Double(quota.microseconds * nodes.count) > Double(CPUQuota.period) * cores {
            progress(
                "warning: \(nodes.count) nodes with \(cpus) cores each may use more than the "
                    + "\(cores.counted("core")) available here. So the others still profit when a node is dead")
        }
    }

    func add(_ pid: Int32, as node: NodeID) throws(Failure) {
        // The node may have been added since the start.
        try machine.limit(node, of: getpid(), to: quota)
        try machine.move(pid, to: machine.group(of: node, supervisor: getpid()))
    }

    /// Call this when all nodes have ended.
    func remove() async {
        ends.continuation.finish()
        await janitor.value
    }

    /// How long the nodes of a supervisor were throttled: the sum over all nodes and cores since the limits were set.
    static func throttledSeconds(of nodes: [NodeID], supervisor: Int32) -> Double {
        guard let machine = CPUCgroups() else { return 0 }
        return nodes.compactMap { FileStore.read("\(machine.group(of: $0, supervisor: supervisor))/cpu.stat") }
            .map(throttledSeconds).reduce(0, +)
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
