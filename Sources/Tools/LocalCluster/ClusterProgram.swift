import ClearingModel
import Wire

/// A program of a cluster. Each one runs in a process of its own.
package enum ClusterProgram: Hashable, Sendable, CustomStringConvertible {
    case node(NodeID)
    /// `suanpan simulate bank`, which responds to authorisation requests.
    case banks

    package var description: String {
        switch self {
        case .node(let node): "node \(node)"
        case .banks: "the process of the banks"
        }
    }

    /// In the name of a request to the launcher: `3`, or `banks`.
    var name: String {
        switch self {
        case .node(let node): "\(node)"
        case .banks: "banks"
        }
    }

    init?(name: some StringProtocol) {
        if name == "banks" {
            self = .banks
        } else if let number = UInt32(name) {
            self = .node(NodeID(number))
        } else {
            return nil
        }
    }

    /// The file with everything that the process prints.
    func log(in workspace: Workspace) -> String {
        switch self {
        case .node(let node): workspace.logFile(node)
        case .banks: workspace.bankLog
        }
    }

    /// The words behind `suanpan`. No other process has the same ones.
    private func arguments(in workspace: Workspace) -> [String] {
        switch self {
        case .node(let node): ["node", "--config", workspace.nodeFile(node)]
        case .banks: ["simulate", "bank", "--attached", "--dir", workspace.root]
        }
    }

    // MARK: - Processes

    /// The command lines of all processes on this machine.
    private static var commands: [(pid: Int32, words: [String])] {
        var commands: [(pid: Int32, words: [String])] = []
        for pid in (FileStore.names("/proc") ?? []).compactMap({ Int32($0) }) {
            let line = FileStore.read("/proc/\(pid)/cmdline") ?? ""
            commands.append((pid, line.split(separator: "\0").map(String.init)))
        }
        return commands
    }

    /// The files of all nodes that run on this machine, as in `suanpan node --config FILE`.
    static var nodeFiles: [String] {
        var files: [String] = []
        for (_, words) in commands {
            guard let option = words.firstIndex(of: "--config"), option > 0, words[option - 1] == "node",
                option + 1 < words.count
            else { continue }
            files.append(words[option + 1])
        }
        return files
    }

    /// Finds a running process of this program that is missing in the cluster's state. This happens if the launcher is
    /// killed right after it has started the program.
    func find(in workspace: Workspace) -> ProcessIdentity? {
        let arguments = arguments(in: workspace)
        for (pid, words) in Self.commands {
            guard let first = words.firstIndex(of: arguments[0]), words[first...].starts(with: arguments),
                let process = ProcessIdentity(pid: pid)
            else { continue }
            return process
        }
        return nil
    }

    /// Starts the program in its own session. Its output is appended to its log.
    ///
    /// - Parameters:
    ///   - parent: the launcher with which the process ends, or `nil` if it continues without the launcher. It really
    ///     ends with the *thread* that started it, so call this on the launcher's main thread.
    ///   - group: the path of a cgroup that the process belongs to from its first moment.
    func spawn(
        in workspace: Workspace, binary: String, parent: Int32?, group: String?
    ) throws(LaunchError) -> ProcessIdentity {
        var command = [binary] + arguments(in: workspace)
        if let parent { command += ["--parent", String(parent)] }
        if let group {
            // The shell enters the group, and then becomes the program.
            let script = #"echo 0 >"$0" && exec "$@""#
            command = ["/bin/sh", "-c", script, "\(group)/cgroup.procs"] + command
        }
        let pid = try ChildProcess.start(command[0], Array(command.dropFirst()), log: log(in: workspace))
        guard let identity = ProcessIdentity(pid: pid) else { throw death(pid, in: workspace) }
        return identity
    }

    /// The error for a program whose process has ended. If a node's disk is not the reason, the end of the node's log
    /// says why it has ended.
    func death(_ pid: Int32, in workspace: Workspace) -> LaunchError {
        let how = ChildProcess.reap(pid)?.description ?? "ended"
        guard case .node(let node) = self else { return .failed("\(self) \(how): see \(log(in: workspace))") }
        if let entry = (try? workspace.state())?.node(node), let error = workspace.mustRejoin(entry) { return error }
        if let refusal = workspace.certificates.refusal(of: node) {
            return .configuration(
                "node \(node) cannot start, because \(refusal.why): '\(refusal.advice)\(workspace.flag)' issues a "
                    + "new one. Then start the node again")
        }
        return .nodeDied(node, how: how, log: workspace.logFile(node), tail: workspace.logTail(node))
    }
}
