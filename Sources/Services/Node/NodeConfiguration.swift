import SuanpanClearingModel

/// What `node.yaml` says. The node's certificate names its cluster, and its disk has its incarnation and the map.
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
    /// An IP address, from which the node also connects to other nodes. 0.0.0.0 = all addresses of the machine.
    package var listen: (address: String, port: UInt16)
    /// The port of the admin server, which listens on 127.0.0.1.
    package var adminPort: UInt16
    /// Absolute path of the directory with the log and the checkpoints.
    package var dataDirectory: String
    package var certificates: CertificateFiles
    /// Path of `faults.json`: the faults with which this node starts. `nil` = it takes no faults at all.
    package var faultsFile: String?
    /// Where everybody may read `/metrics` and `/healthz`; `nil` = nowhere.
    package var metrics: (address: String, port: UInt16)?
    /// The version of the program, for `/metrics`.
    package var version: String
    /// The size of a segment of the log, and the free space below which the node takes no new work.
    package var disk = (segmentBytes: Limits.segmentBytes, reserveBytes: Limits.diskReserveBytes)
    /// See `EngineConfiguration.comparedAfter`.
    package var comparedAfter = WallTime.zero

    package init(
        node: NodeID, listen: (address: String, port: UInt16), adminPort: UInt16, dataDirectory: String,
        certificates: CertificateFiles, faultsFile: String?, metrics: (address: String, port: UInt16)?, version: String
    ) {
        self.node = node
        self.listen = listen
        self.adminPort = adminPort
        self.dataDirectory = dataDirectory
        self.certificates = certificates
        self.faultsFile = faultsFile
        self.metrics = metrics
        self.version = version
    }

    /// `nil` = any.
    var ownAddress: String? { ["0.0.0.0", "::"].contains(listen.address) ? nil : listen.address }
}
