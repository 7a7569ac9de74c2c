import Foundation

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
        let nodes = zip(1...3, ["A", "A", "B"]).map { node, centre in
            "  - {id: \(node), city: Beijing, dataCentre: \(centre), address: \(address(node))\(keys)}\n"
        }
        let file = try cluster.file("plan.yaml", "version: 1\nshards: 2\nreplicas: 3\nnodes:\n" + nodes.joined())
        try cluster.mustRun(
            ["cluster", "create", "--topology", file, "--participants", "\(participants)", "--no-authorisation"] + flags
        )
        return cluster
    }

    /// Makes files from the cluster's topology, beside the cluster's directory.
    func generate(_ kind: String) throws -> Outcome {
        let flags = ["--topology", "\(directory)/topology.yaml", "--out", "\(root)/\(kind)"]
        return try launch([Self.binary(), "cluster", "generate", kind] + flags).wait()
    }
}
