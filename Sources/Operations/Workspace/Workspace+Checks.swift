import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles

/// What is checked before the first process starts, so that the user does not wait for nodes that cannot work.
extension Workspace {
    /// Throws an error that names every node whose ports cannot be used.
    package func checkPorts(of nodes: [ClusterState.Node]) throws(Failure) {
        var errors = [String]()
        var elsewhere = [String]()
        var isTaken = false
        for node in nodes {
            for listener in node.listeners where !listener.address.contains(":") {
                let problem = "node \(node.id) cannot listen on \(listener)"
                // A name may lead to another machine at any moment.
                let isNumeric = TopologyFile.isNumericAddress(listener.address)
                switch isNumeric ? PortProbe.blocker(listener.address, listener.port) : EADDRNOTAVAIL {
                case 0: continue
                case EADDRNOTAVAIL: elsewhere.append("\(listener.address) of node \(node.id)")
                case EADDRINUSE:
                    let reason = user(of: listener)
                    if !errors.contains(where: { $0.hasSuffix(reason) }) { errors.append("\(problem): \(reason)") }
                    isTaken = true
                case let code: errors.append("\(problem): \(String(cString: strerror(code)))")
                }
            }
        }
        if isTaken, let base = try? PortReservation().reserveBlock(nodes: nodes.count, gateways: 1) {
            errors.append("or take other ports: add --ports \(base) to your command")
        }
        if !elsewhere.isEmpty {
            errors.append(
                "not IP addresses of this machine: \(elsewhere.joined(separator: ", ")). 'suanpan cluster create' "
                    + "makes the files for other machines. docs/operating/deployment.md says how to start their nodes")
        }
        if !errors.isEmpty { throw .configuration(errors.joined(separator: "\n")) }
    }

    private func isInUse(_ node: NodeID) -> Bool { FileStore.isLocked("\(dataDirectory(node))/lock") }

    /// Says who uses a port, and what to type.
    private func user(of listener: Listener) -> String {
        for other in KnownClusters.all where other != self {
            guard (try? other.state())?.nodes.flatMap(\.listeners).contains(listener) == true,
                other.nodesWithFolder.contains(where: other.isInUse)
            else { continue }
            return
                "the cluster in \(other.root) uses its ports. 'suanpan cluster down\(other.dirOption)' stops it"
        }
        return "end the process that does ('ss -ltnp sport = :\(listener.port)' shows it)"
    }

    /// Throws an error if a node runs on one of these disks. No supervisor knows of a node that systemd or the user has
    /// started, but every node locks its data directory.
    package func requireUnusedDisks(of nodes: [NodeID]) async throws {
        // The nodes of a supervisor that was killed a moment ago may still be ending.
        try await waitUntil(for: .seconds(2)) { !nodes.contains(where: isInUse) }
        guard let node = nodes.first(where: isInUse) else { return }
        throw Failure(
            .alreadyRunning,
            "node \(node) still runs on \(dataDirectory(node)): stop it first ('lslocks' shows its process). Nothing "
                + "was removed")
    }

    /// Throws an error if a disk has no room for the logs of a new cluster. It would take no payments. A cluster
    /// that has logs already can start on a full disk.
    package func checkSpace(for nodes: [ClusterState.Node]) throws(Failure) {
        let nodes = nodes.map(\.id)
        guard !nodes.contains(where: hasLog) else { return }
        var disks: [dev_t: [NodeID]] = [:]
        for node in nodes {
            var status = stat()
            if stat(dataDirectory(node), &status) == 0 { disks[status.st_dev, default: []].append(node) }
        }
        for nodes in disks.values {
            let isSmall = (try? NodeFile(path: nodeFile(nodes[0])))?.hasSmallDisk == true
            let (segment, reserve) = isSmall ? NodeFile.smallDisk : (Limits.segmentBytes, Limits.diskReserveBytes)
            // Each log begins with one segment, and one in reserve.
            let needed = UInt64(reserve + 2 * segment * nodes.count)
            guard let free = FileStore.freeBytes(dataDirectory(nodes[0])), free < needed else { continue }
            throw .configuration(
                "the disk of \(nodes.named) is too small: \(free >> 20) MiB are free, \(needed >> 20) MiB are needed\n"
                    + "free space, then start the cluster with 'suanpan cluster up'")
        }
    }
}
