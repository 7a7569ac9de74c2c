import ClearingModel

/// Everything that a node needs to start, from `node.yaml`, the topology file, and the disk's identity file.
package struct NodeConfiguration: Sendable {
    /// PEM files: the cluster's CA, this node's certificate and key, and the revocation lists.
    package struct CertificateFiles: Hashable, Sendable {
        package var authority: String
        package var certificate: String
        package var key: String
        /// `nil` = nothing is revoked.
        package var revoked: String?

        package init(authority: String, certificate: String, key: String, revoked: String?) {
            self.authority = authority
            self.certificate = certificate
            self.key = key
            self.revoked = revoked
        }
    }

    package var node: NodeID
    /// The number of this node's disk, from the identity file. It grows with every new, empty disk.
    package var incarnation: Incarnation
    package var topology: ClusterTopology
    /// Absolute path of the directory with the log and the checkpoints.
    package var dataDirectory: String
    package var certificates: CertificateFiles
    /// Path of `faults.json`: the faults that this node injects into itself. `nil` = it takes none.
    package var faultsFile: String?
    /// Where everybody may read `/metrics` and `/healthz`; `nil` = nowhere.
    package var metrics: (address: String, port: UInt16)?
    /// The version of the program, for `/metrics`.
    package var version: String

    /// - Precondition: the topology has a node with this id.
    package init(
        node: NodeID, incarnation: Incarnation, topology: ClusterTopology, dataDirectory: String,
        certificates: CertificateFiles, faultsFile: String?, metrics: (address: String, port: UInt16)?, version: String
    ) {
        precondition(topology.node(node) != nil, "the topology has no node \(node)")
        self.node = node
        self.incarnation = incarnation
        self.topology = topology
        self.dataDirectory = dataDirectory
        self.certificates = certificates
        self.faultsFile = faultsFile
        self.metrics = metrics
        self.version = version
    }

    package var replica: ReplicaID { ReplicaID(node: node, incarnation: incarnation) }
    var peers: [NodeID] { topology.nodes.map(\.id).filter { $0 != node } }
    /// This node's own entry in the topology. The node listens on its address, and connects to other nodes from it.
    package var own: TopologyNode { topology.node(node)! }
}
