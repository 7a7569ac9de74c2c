import Foundation

/// The directories of a machine on which a node is installed, in a place of their own.
struct Machine {
    let root: String

    init(beside cluster: LocalCluster, name: String = "machine") throws {
        root = "\(cluster.root)/\(name)"
        try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true)
    }

    /// A path, or a text with paths, as it is on this machine.
    func moved(_ text: String) -> String {
        text.replacingOccurrences(of: "/etc/suanpan", with: "\(root)/files")
            .replacingOccurrences(of: "/var/lib/suanpan", with: "\(root)/disk")
    }

    /// Writes a file below `/etc/suanpan`, which the path must name.
    func write(_ path: String, _ text: String) throws {
        guard moved(path).hasPrefix(root) else { throw Failure("\(path) is not on the machine") }
        let file = URL(fileURLWithPath: moved(path))
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try moved(text).write(to: file, atomically: true, encoding: .utf8)
    }

    /// A command in a mount namespace, where the cluster's files and the other machines are hidden.
    ///
    /// - Parameter binds: what it sees of them nevertheless. The targets are below `root`.
    func isolated(_ command: [String], binds: [(source: String, target: String, isReadOnly: Bool)] = []) -> [String] {
        var lines = ["set -e", #"cd "$0""#]
        for (source, target, isReadOnly) in binds {
            lines.append(
                "if [ -d '\(source)' ]; then mkdir -p '.\(target)'; else install -D /dev/null '.\(target)'; fi")
            lines.append("mount --bind '\(source)' '.\(target)'")
            if isReadOnly { lines.append("mount -o remount,bind,ro '.\(target)'") }
        }
        lines.append(#"mount -t tmpfs none "${0%/*}"; mkdir "$0"; mount --no-canonicalize --rbind . "$0""#)
        lines.append(#"cd /; exec "$@""#)
        return ["unshare", "--mount", "sh", "-c", lines.joined(separator: "\n"), root] + command
    }
}

extension LocalCluster {
    /// The files of three nodes with addresses of other machines. Node 3 stands in a data centre of its own. The
    /// cluster has its own network, where these addresses can be added.
    ///
    /// - Parameters:
    ///   - address: the address of each node. The usual ones are nobody's: TEST-NET-2 (RFC 5737).
    ///   - keys: more keys of each node in the topology file.
    ///   - participants: how many are generated. `cluster init` imports them.
    static func forOtherMachines(
        address: (Int) -> String = { "198.51.100.\($0)" }, keys: String = "", participants: Int = 0,
        flags: [String] = []
    ) throws -> LocalCluster {
        let cluster = try LocalCluster(ownNetwork: true)
        let file = try cluster.planForOtherMachines(address: address, keys: keys)
        try cluster.mustRun(
            ["cluster", "create", "--topology", file, "--participants", "\(participants)", "--no-authorisation"] + flags
        )
        return cluster
    }

    /// Writes the topology file for `forOtherMachines`, and returns its path.
    func planForOtherMachines(address: (Int) -> String, keys: String) throws -> String {
        let nodes = zip(1...3, ["A", "A", "B"]).map { node, centre in
            "  - {id: \(node), city: Beijing, dataCentre: \(centre), address: \(address(node))\(keys)}\n"
        }
        return try file("plan.yaml", "version: 1\nshards: 2\nreplicas: 3\nnodes:\n" + nodes.joined())
    }

    /// Makes files from the cluster's topology, beside the cluster's directory.
    func generate(_ kind: String) throws -> Outcome {
        let flags = ["--topology", "\(directory)/topology.yaml", "--output", "\(root)/\(kind)"]
        return try launch([Self.binary(), "cluster", "generate", kind] + flags).wait()
    }
}
