import Foundation

/// The directories of a machine on which a node is installed, in a place of their own.
struct Machine {
    private let root: String

    init(beside cluster: LocalCluster) throws {
        root = "\(cluster.root)/machine"
        try FileManager.default.createDirectory(atPath: "\(root)/disk", withIntermediateDirectories: true)
    }

    /// A path, or a text with paths, as it is on this machine.
    func moved(_ text: String) -> String {
        text.replacingOccurrences(of: "/etc/suanpan", with: "\(root)/files")
            .replacingOccurrences(of: "/var/lib/suanpan", with: "\(root)/disk")
    }

    /// Writes a file below `/etc/suanpan`.
    func write(_ name: String, _ text: String) throws {
        let file = URL(fileURLWithPath: "\(root)/files/\(name)")
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try moved(text).write(to: file, atomically: true, encoding: .utf8)
    }
}

extension LocalCluster {
    /// The files of three nodes with addresses of other machines. Node 3 stands in a data centre of its own. The
    /// cluster has its own network, where these addresses can be added.
    ///
    /// - Parameters:
    ///   - address: the address of each node. The usual ones are nobody's: TEST-NET-2 (RFC 5737).
    ///   - keys: more keys of each node in the topology file.
    ///   - participants: how many get certificates, as far as they send payments.
    static func forOtherMachines(
        address: (Int) -> String = { "198.51.100.\($0)" }, keys: String = "", participants: Int = 0,
        flags: [String] = []
    ) throws -> LocalCluster {
        let cluster = try LocalCluster(ownNetwork: true)
        let nodes = zip(1...3, ["A", "A", "B"]).map { node, centre in
            "  - {id: \(node), city: Beijing, dataCentre: \(centre), address: \(address(node))\(keys)}\n"
        }
        let text = "version: 1\nshards: 2\nreplicas: 3\nnodes:\n" + nodes.joined()
        let file = try cluster.file("plan.yaml", text)
        try cluster.mustRun(["cluster", "create", "--topology", file, "--participants", "\(participants)"] + flags)
        return cluster
    }

    /// Makes files from the cluster's topology, beside the cluster's directory.
    func generate(_ kind: String) throws -> Outcome {
        let flags = ["--topology", "\(directory)/topology.yaml", "--output", "\(root)/\(kind)"]
        return try launch([Self.binary(), "cluster", "generate", kind] + flags).wait()
    }
}
