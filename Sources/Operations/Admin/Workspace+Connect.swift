import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanTLS
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

extension Workspace {
    /// Makes this the workspace of a cluster that runs elsewhere, or gives such a workspace other seeds. The caller
    /// holds the lock of the workspace.
    ///
    /// - Parameter folder: has `ca.pem`, and the certificate and key of an operator, a regulator or a participant. The
    ///   workspace links to it.
    package func connect(to seeds: [Seed], certificates folder: String) async throws -> ClusterTopology {
        let source = Certificates(directory: absolutePath(folder))
        let cluster = try source.holdersCluster()
        if hasCluster, try state().seeds == nil || state().cluster != cluster.description {
            throw Failure.configuration("there is a cluster in \(root) already: name another --dir")
        }
        // 'cluster purge' removes this name. So it must be no more than a link.
        var status = stat()
        let isTaken = lstat(certificates.directory, &status) == 0 && status.st_mode & S_IFMT != S_IFLNK
        guard !isTaken, source != certificates, hasCluster || !FileStore.exists(topologyFile) else {
            throw Failure.configuration("\(root) has 'certificates' or 'topology.yaml' of its own: name another --dir")
        }
        let map = try await source.map(of: cluster, from: seeds)
        let topology = map.topology.withUsedDistances
        try ignoreInGit()
        unlink(certificates.directory)
        guard symlink(source.directory, certificates.directory) == 0 else {
            throw Failure.file(path: certificates.directory, action: "make the link", code: errno)
        }
        var state = ClusterState(
            cluster: cluster.description, nodes: topology.nodes.map { .init($0) }, allowFaults: false, participants: 0)
        state.seeds = seeds
        if hasCluster { state.recoveries = try self.state().recoveries }
        state.mapNumber = map.number
        try FileStore.replace(stateFile, with: JSON.text(state), mode: 0o600)
        try FileStore.replace(topologyFile, with: TopologyFile.text(topology))
        KnownClusters.add(self, cluster)
        return topology
    }
}

extension Certificates {
    /// The name of the certificate with the most rights, of those that have their key here.
    private var holder: String? {
        (["operator", "regulator"] + participants.map { Self.name(of: $0) })
            .first { FileStore.exists(certificate($0)) && FileStore.exists(key($0)) }
    }

    /// The cluster that the holder's certificate names.
    fileprivate func holdersCluster() throws(Failure) -> ClusterID {
        guard FileStore.exists(authority), let holder else {
            throw .configuration(
                "\(directory) needs ca.pem, and a certificate with its key: operator.pem and operator.key, or those of "
                    + "'regulator' or 'participant-N'. Copy them from the workspace in which the cluster was made")
        }
        let own = try credentials(holder)
        do { try own.check() } catch { throw .configuration("\(certificate(holder)): \(error)") }
        let names = own.uris.compactMap { $0.split(separator: "/").dropFirst().first }
        guard let cluster = names.compactMap({ ClusterID(String($0)) }).first else {
            throw .configuration("\(certificate(holder)) names no cluster: take a certificate that Suanpan has issued")
        }
        return cluster
    }

    /// A node as the holder of one of these certificates calls it, on a connection that its requests share.
    func endpoint(
        _ host: String, _ port: UInt16, node: NodeID? = nil, of cluster: ClusterID, as holder: String = "operator"
    ) -> NodeEndpoint {
        NodeEndpoint(host: host, port: Int(port), node: node, of: cluster, sharedBy: certificate(holder)) {
            try credentials(holder)
        }
    }

    /// The newest map of the seeds that reply.
    func map(of cluster: ClusterID, from seeds: [Seed]) async throws(Failure) -> ClusterMap {
        let places = seeds.indices.map { NodeID(UInt32($0)) }
        let replies = await Nodes.each(places) { place throws(NodeError) in
            let seed = seeds[Int(place.rawValue)]
            let endpoint = endpoint(seed.host, seed.port, of: cluster, as: holder ?? "operator")
            return try await endpoint.send(ClusterRequest(), within: .seconds(1), retries: true).map
        }
        if let map = replies.values.compactMap({ try? $0.get() }).max(by: { $0.number < $1.number }) { return map }
        let errors = zip(seeds, places).compactMap { seed, place -> String? in
            guard case .failure(let error) = replies[place] else { return nil }
            return "\n    \(seed): \(error)"
        }
        throw Failure(
            .nodeUnreachable,
            "no address has sent the map of cluster \(cluster): give the port of a node" + errors.joined())
    }
}
