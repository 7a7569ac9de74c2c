import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanWorkspace

/// The ids, sites, addresses and files of nodes that are added to a cluster.
extension Workspace {
    /// Chooses what the operator has left open. Writes nothing.
    func complete(_ wanted: [NewNode], in map: ClusterMap, ports: PortReservation) throws -> [TopologyNode] {
        var topology = map.topology
        let dropped = try state().dropped
        let used = map.incarnations.map(\.node) + dropped
        var added: [TopologyNode] = []
        for var new in wanted {
            let neighbour = topology.nodes.first { node in
                new.machine.map { $0 == node.machineName } ?? (node.address == new.address && !topology.isOneMachine)
            }
            if let neighbour {
                new.machine = neighbour.machineName
                new.city = new.city ?? neighbour.city
                new.dataCentre = new.dataCentre ?? neighbour.dataCentre
            }
            let known = topology.nodes.map(\.id) + used
            let prepared = nodesWithFolder.filter { !known.contains($0) }.first { isPrepared($0, as: new) }
            let highest = (known + nodesWithFolder).map(\.rawValue).max() ?? 0
            guard let id = new.id ?? prepared ?? (highest < .max ? NodeID(highest + 1) : nil) else {
                throw MapEditor.refusal("no id follows \(highest): choose one with --id")
            }
            if let same = topology.node(id) {
                throw MapEditor.refusal("node \(id) exists, at \(same.address):\(same.port): choose another id")
            }
            let site = try topology.site(for: new, without: map.leaving)
            var node =
                if let address = new.address {
                    try nodeElsewhere(id, site, address: address, port: new.port, machine: new.machine, in: topology)
                } else {
                    try nodeHere(id, site, in: topology, ports: ports)
                }
            node.machine = new.machine
            topology.nodes.append(node)
            added.append(node)
        }
        try requireReadable(topology)
        return added
    }

    /// The workspace must be able to read the topology that it writes.
    func requireReadable(_ topology: ClusterTopology) throws(Failure) {
        do {
            _ = try TopologyFile.plan(text: TopologyFile.text(topology.withUsedDistances), file: topologyFile)
        } catch {
            throw MapEditor.refusal(error.problem)
        }
        if let conflict = topology.portConflict { throw MapEditor.refusal("\(conflict): choose another address") }
    }

    private func isPrepared(_ node: NodeID, as new: NewNode) -> Bool {
        guard let address = new.address, let listen = (try? NodeFile(path: nodeFile(node)))?.listen else {
            return false
        }
        let host = TopologyFile.isNumericAddress(address) ? address : "0.0.0.0"
        return listen.address == host && listen.port == new.port ?? listen.port
            && FileStore.read(nodeFile(node))?.hasSuffix(Self.addressNote(address)) == true
    }

    /// The last line of a prepared `node.yaml`. `listen` does not tell a host name.
    private static func addressNote(_ address: String) -> String { "# Other nodes reach it at \(address).\n" }

    private func nodeElsewhere(
        _ id: NodeID, _ site: Site, address: String, port: UInt16?, machine: String?, in topology: ClusterTopology
    ) throws -> TopologyNode {
        let file = try? NodeFile(path: nodeFile(id))
        let neighbours = topology.nodes.filter {
            $0.address == address || $0.machineName == machine || topology.isOneMachine
        }
        let taken = neighbours.flatMap { [$0.port, $0.adminPort] }
        func free(from first: UInt16, _ other: UInt16?) -> UInt16 {
            (first ... .max).first { !taken.contains($0) && $0 != other } ?? first
        }
        let port = port ?? file?.listen.port ?? free(from: topology.nodes[0].port, nil)
        let node = TopologyNode(
            id: id, city: site.city, dataCentre: site.dataCentre, address: address, port: port,
            adminPort: file?.adminPort ?? free(from: topology.nodes[0].adminPort, port))
        var alone = topology
        alone.nodes = [node]
        guard alone.isOneMachine == topology.isOneMachine else {
            throw MapEditor.refusal(
                "\(address) and \(topology.nodes[0].address) of node \(topology.nodes[0].id) do not reach each other, "
                    + "because one of them is a loopback address: "
                    + (topology.isOneMachine ? "leave out --address" : "give the address of the node's machine"))
        }
        return node
    }

    private func nodeHere(
        _ id: NodeID, _ site: Site, in topology: ClusterTopology, ports: PortReservation
    ) throws -> TopologyNode {
        guard !hasData(id) else {
            throw MapEditor.refusal(
                "\(dataDirectory(id)) has the data of an earlier node: remove it, or take another id")
        }
        let taken = Set(topology.nodes.flatMap { [$0.port, $0.adminPort] })
        return TopologyNode(
            id: id, city: site.city, dataCentre: site.dataCentre, address: topology.localAddress(in: site),
            port: try ports.reservePort(from: topology.nodes[0].port, besides: taken),
            adminPort: try ports.reservePort(from: topology.nodes[0].adminPort, besides: taken))
    }

    /// Issues a certificate, and writes a `node.yaml` with the settings of the other nodes.
    func writeFiles(of node: TopologyNode, beside others: ClusterTopology, isForHere: Bool) throws(Failure) {
        var topology = others
        topology.nodes.append(node)
        let name = Certificates.name(of: node.id)
        // A prepared node may have been given its certificate already.
        if !FileStore.exists(certificates.key(name)) || certificates.refusal(of: node.id) != nil {
            let issued = try certificates.issue([.node(node.id)], by: certificates.issuer(), cluster: topology.cluster)
            try certificates.write(name, issued)
        }
        let other = others.nodes.compactMap { try? NodeFile(path: nodeFile($0.id)) }.first
        let text = NodeFile.text(
            node, allowFaults: try state().allowFaults, logLevel: other?.logLevel ?? "info",
            logFormat: other?.logFormat ?? .text, metrics: isForHere ? nil : topology.metricsAddress(of: node))
        try FileStore.makeDirectory(nodeDirectory(node.id))
        try FileStore.makeDirectory(dataDirectory(node.id), mode: 0o700)
        try FileStore.replace(nodeFile(node.id), with: text + (isForHere ? "" : Self.addressNote(node.address)))
        try update { $0.dropped.removeAll { $0 == node.id } }
    }

    /// Undoes `writeFiles`, for a node that the cluster has refused.
    func removeFiles(of node: NodeID, withCertificate: Bool) throws(Failure) {
        let name = Certificates.name(of: node)
        let pair = withCertificate ? [certificates.certificate(name), certificates.key(name)] : []
        for path in pair + [nodeDirectory(node)] { try FileStore.removeAll(path) }
    }
}

extension ClusterTopology {
    /// The site that the operator has named. Otherwise the city with the fewest nodes, and its emptiest data centre.
    package func site(for new: NewNode, without leaving: [NodeID]) throws(Failure) -> Site {
        func fits(_ name: String, _ wanted: String?) -> Bool {
            wanted.map { $0.lowercased() == name.lowercased() } ?? true
        }
        let staying = nodes.filter { !leaving.contains($0.id) }
        func fill(_ node: TopologyNode) -> (Int, Int) {
            let near = staying.filter { $0.city == node.city }
            return (near.count, near.count { $0.dataCentre == node.dataCentre })
        }
        let inCity = nodes.filter { fits($0.city, new.city) }
        if let best = inCity.filter({ fits($0.dataCentre, new.dataCentre) }).min(by: { fill($0) < fill($1) }) {
            return Site(city: best.city, dataCentre: best.dataCentre)
        }
        guard let named = new.city else {
            throw MapEditor.refusal("no node is in the data centre '\(new.dataCentre ?? "")': give its --city too")
        }
        let city = inCity.first?.city ?? named
        return Site(city: city, dataCentre: new.dataCentre ?? "\(city)-A")
    }

    /// The next address of the form 127.77.SITE.NODE, or the first node's address if the nodes do not use that form.
    fileprivate func localAddress(in site: Site) -> String {
        let places = nodes.compactMap { node -> (site: Site, number: Int, host: Int)? in
            guard let parts = node.address.wholeMatch(of: #/127\.77\.([0-9]+)\.([0-9]+)/#), let number = Int(parts.1),
                let host = Int(parts.2)
            else { return nil }
            return (Site(city: node.city, dataCentre: node.dataCentre), number, host)
        }
        guard !places.isEmpty else { return nodes[0].address }
        let number = places.first { $0.site == site }?.number ?? (1...254).first { !places.map(\.number).contains($0) }!
        let host = (1...254).first { host in !places.contains { $0.number == number && $0.host == host } }!
        return "127.77.\(number).\(host)"
    }
}

extension NodeID {
    /// The nodes of `machine:NAME`. The list is never empty.
    package static func onMachine(
        _ name: String, among nodes: [(id: NodeID, machine: String)]
    ) throws(Failure) -> [NodeID] {
        let found = nodes.filter { $0.machine == name }.map(\.id)
        guard found.isEmpty else { return found }
        let names = Set(nodes.map(\.machine)).sorted().joined(separator: ", ")
        throw .usage("there is no machine '\(name)': machines are \(names)")
    }
}
