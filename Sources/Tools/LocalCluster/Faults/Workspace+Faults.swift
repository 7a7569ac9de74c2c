import ClearingModel
import Foundation
import Wire

/// The content of `DIR/faults.json`.
struct FaultList: Codable {
    /// The number of the newest fault.
    var newest = 0
    var faults: [ActiveFault] = []
    /// Commands that still bring nodes back, although their fault has ended.
    var commands: [ProcessIdentity] = []
}

extension Workspace {
    var faultFile: String { "\(root)/faults.json" }
    /// The faults that a node injects into itself. The node reads this file.
    package func nodeFaultFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/faults.json" }
    /// Whoever changes faults holds this lock until the nodes know it.
    var faultLock: String { "\(root)/faults.lock" }
    /// What the commands print that restart nodes, bring them back with empty disks, or end faults that were left
    /// behind.
    package var faultLog: String { "\(root)/faults.log" }

    /// The active faults, the oldest first.
    package func activeFaults() throws(LaunchError) -> [ActiveFault] {
        guard hasCluster else { throw .noCluster(workspace: root) }
        return try faultList().faults
    }

    /// The oldest fault that keeps this node from running.
    func fault(stopping node: NodeID) throws(LaunchError) -> ActiveFault? {
        try activeFaults().first { $0.stops(node.rawValue) }
    }

    func faultList() throws(LaunchError) -> FaultList {
        guard let text = FileStore.read(faultFile) else {
            if errno == ENOENT { return FaultList() }
            throw .file(path: faultFile, action: "read", code: errno)
        }
        guard var list = try? JSONDecoder().decode(FaultList.self, from: Data(text.utf8)) else {
            throw .configuration(
                "\(faultFile) is damaged: remove it, then type 'suanpan cluster heal\(flag)'. If a node is still "
                    + "paused or stopped after that, 'suanpan cluster restart N\(flag)' helps")
        }
        // If this process has started them, they are zombies until it reaps them.
        let commands = list.faults.compactMap(\.restart) + list.commands
        for command in commands where !command.isAlive { _ = ChildProcess.reap(command.pid) }
        list.faults.removeAll(where: \.isOver)
        list.commands.removeAll { !$0.isAlive }
        return list
    }

    func write(_ list: FaultList) throws(LaunchError) {
        try FileStore.replace(faultFile, with: Self.json(list), mode: 0o600)
    }

    /// What the file of a node says. Without a file, the node has no faults.
    func faults(of node: NodeID) -> NodeFaults {
        let text = FileStore.read(nodeFaultFile(node)) ?? ""
        return (try? JSONDecoder().decode(NodeFaults.self, from: Data(text.utf8))) ?? NodeFaults()
    }

    /// Writes the files of the nodes whose faults have changed. Returns these nodes.
    func writeNodeFaults(_ list: FaultList) throws(LaunchError) -> [NodeID] {
        var changed: [NodeID] = []
        for node in try state().nodes.map(\.nodeID) {
            let old = faults(of: node)
            var new = list.faults.faults(of: node.rawValue)
            new.revision = old.revision
            guard new != old else { continue }
            new.revision += 1
            try FileStore.replace(nodeFaultFile(node), with: Self.json(new))
            changed.append(node)
        }
        return changed
    }

    private static func json(_ value: some Encodable) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        guard let data = try? encoder.encode(value) else { preconditionFailure("numbers and texts always encode") }
        return String(decoding: data, as: UTF8.self) + "\n"
    }
}
