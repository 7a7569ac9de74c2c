import ClearingModel
import Glibc

/// What is checked before the first process starts, so that the user does not wait for nodes that cannot work.
extension Launcher {
    /// Throws an error that names every node whose ports cannot be used.
    func checkPorts(of nodes: [ClusterState.Node]) throws(LaunchError) {
        var faults: [String] = []
        var elsewhere: [String] = []
        var taken: [TakenPort] = []
        for node in nodes {
            for place in node.listeners where !place.address.contains(":") {
                // A name may lead to another machine at any moment.
                guard TopologyFile.isNumericAddress(place.address) else {
                    elsewhere.append("\(place.address) of node \(node.id)")
                    continue
                }
                switch PortProbe.blocker(place.address, place.port) {
                case 0: continue
                case EADDRNOTAVAIL: elsewhere.append("\(place.address) of node \(node.id)")
                // The node runs already, but the launcher was killed before it could save the process number.
                case EADDRINUSE where ClusterProgram.node(node.nodeID).find(in: directory) != nil: continue
                case EADDRINUSE: taken.append(TakenPort(node: node.id, place: place))
                case let code:
                    faults.append("node \(node.id) cannot listen on \(place): \(String(cString: strerror(code)))")
                }
            }
        }
        if !taken.isEmpty { faults += explain(taken, nodes: nodes.count) }
        if !elsewhere.isEmpty {
            faults.append(
                "not IP addresses of this machine: \(elsewhere.joined(separator: ", ")). 'suanpan cluster create' "
                    + "makes the files for other machines. docs/operating/runbook.md, \"Not on one machine\", says how to "
                    + "start their nodes")
        }
        if !faults.isEmpty { throw .configuration(faults.joined(separator: "\n")) }
    }

    /// A place where a node should listen, and where another process does.
    private struct TakenPort {
        var node: UInt32
        var place: ClusterState.Listener
    }

    /// Says who uses these ports, and what to type.
    private func explain(_ taken: [TakenPort], nodes: Int) -> [String] {
        var lines: [String] = []
        var strangers = taken
        for other in KnownClusters.all {
            let places = ((try? other.state())?.running ?? []).flatMap { $0.listeners }
            guard let first = strangers.first(where: { places.contains($0.place) }) else { continue }
            strangers.removeAll { places.contains($0.place) }
            lines.append(
                "node \(first.node) cannot listen on \(first.place): the cluster in \(other.root) uses its ports. "
                    + "'suanpan cluster down\(other.flag)' stops that cluster")
        }
        for one in strangers {
            lines.append(
                "node \(one.node) cannot listen on \(one.place), another process does: end it "
                    + "('ss -ltnp sport = :\(one.place.port)' shows it)")
        }
        if let base = try? PortProbe.freeBase(nodes: nodes) {
            lines.append("or take other ports: add --ports \(base) to your command")
        }
        return lines
    }

    /// Throws an error if a disk has no room for the logs of a new cluster. It would take no payments. A cluster
    /// that has logs already can start on a full disk.
    func checkSpace(for nodes: [ClusterState.Node]) throws(LaunchError) {
        let nodes = nodes.map(\.nodeID)
        guard !nodes.contains(where: directory.hasLog) else { return }
        var disks: [dev_t: [NodeID]] = [:]
        for node in nodes {
            var status = stat()
            if stat(directory.dataDirectory(node), &status) == 0 { disks[status.st_dev, default: []].append(node) }
        }
        var faults: [String] = []
        for nodes in disks.values {
            // Each log begins with one segment, and one in reserve.
            let needed = UInt64(Limits.diskReserveBytes + 2 * Limits.segmentBytes * nodes.count)
            guard let free = FileStore.freeBytes(directory.dataDirectory(nodes[0])), free < needed else { continue }
            faults.append(
                "the disk of \(nodes.named) is too small: \(free >> 20) MiB are free, \(needed >> 20) MiB are needed")
        }
        guard !faults.isEmpty else { return }
        faults.append("free space, then start the cluster with 'suanpan cluster up\(directory.flag)'")
        throw .configuration(faults.joined(separator: "\n"))
    }
}
