import ClearingModel
import Configuration
import Glibc

/// What is checked before the first process starts, so that the user does not wait for nodes that cannot work.
extension Workspace {
    /// Throws an error that names every node whose ports cannot be used.
    func checkPorts(of nodes: [ClusterState.Node]) throws(LaunchError) {
        var errors: [String] = []
        var elsewhere: [String] = []
        var taken: [(node: UInt32, listener: Listener)] = []
        for node in nodes {
            for listener in node.listeners where !listener.address.contains(":") {
                // A name may lead to another machine at any moment.
                guard TopologyFile.isNumericAddress(listener.address) else {
                    elsewhere.append("\(listener.address) of node \(node.id)")
                    continue
                }
                switch PortProbe.blocker(listener.address, listener.port) {
                case 0: continue
                case EADDRNOTAVAIL: elsewhere.append("\(listener.address) of node \(node.id)")
                case EADDRINUSE: taken.append((node.id, listener))
                case let code:
                    errors.append("node \(node.id) cannot listen on \(listener): \(String(cString: strerror(code)))")
                }
            }
        }
        if !taken.isEmpty { errors += explain(taken, nodes: nodes.count) }
        if !elsewhere.isEmpty {
            errors.append(
                "not IP addresses of this machine: \(elsewhere.joined(separator: ", ")). 'suanpan cluster create' "
                    + "makes the files for other machines. docs/operating/deployment.md says how to start their nodes")
        }
        if !errors.isEmpty { throw .configuration(errors.joined(separator: "\n")) }
    }

    /// Says who uses these ports, and what to type.
    private func explain(_ taken: [(node: UInt32, listener: Listener)], nodes: Int) -> [String] {
        var lines: [String] = []
        var unexplained = taken
        for other in KnownClusters.all where other != self && other.isRunning {
            let listeners = ((try? other.state())?.nodes ?? []).flatMap { $0.listeners }
            guard let first = unexplained.first(where: { listeners.contains($0.listener) }) else { continue }
            unexplained.removeAll { listeners.contains($0.listener) }
            lines.append(
                "node \(first.node) cannot listen on \(first.listener): the cluster in \(other.root) uses its ports. "
                    + "'suanpan cluster down\(other.flag)' stops that cluster")
        }
        for one in unexplained {
            lines.append(
                "node \(one.node) cannot listen on \(one.listener), another process does: end it "
                    + "('ss -ltnp sport = :\(one.listener.port)' shows it)")
        }
        if let base = try? PortReservation().reserveBlock(nodes: nodes) {
            lines.append("or take other ports: add --ports \(base) to your command")
        }
        return lines
    }

    /// Throws an error if a node runs on one of these disks. No supervisor knows of a node that systemd or the user has
    /// started, but every node locks its data directory.
    func requireUnusedDisks(of nodes: [NodeID]) async throws {
        func isInUse(_ node: NodeID) -> Bool {
            let lock = open("\(dataDirectory(node))/lock", O_RDONLY | O_CLOEXEC)
            guard lock >= 0 else { return false }
            defer { close(lock) }
            return flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
        }
        // The nodes of a supervisor that was killed a moment ago may still be ending.
        try await waitUntil(for: .seconds(2)) { !nodes.contains(where: isInUse) }
        guard let node = nodes.first(where: isInUse) else { return }
        throw LaunchError.failed(
            "node \(node) still runs on \(dataDirectory(node)): stop it first ('lslocks' shows its process). Nothing "
                + "was removed")
    }

    /// Throws an error if a disk has no room for the logs of a new cluster. It would take no payments. A cluster
    /// that has logs already can start on a full disk.
    func checkSpace(for nodes: [ClusterState.Node]) throws(LaunchError) {
        let nodes = nodes.map(\.nodeID)
        guard !nodes.contains(where: hasLog) else { return }
        var disks: [dev_t: [NodeID]] = [:]
        for node in nodes {
            var status = stat()
            if stat(dataDirectory(node), &status) == 0 { disks[status.st_dev, default: []].append(node) }
        }
        var errors: [String] = []
        for nodes in disks.values {
            // Each log begins with one segment, and one in reserve.
            let needed = UInt64(Limits.diskReserveBytes + 2 * Limits.segmentBytes * nodes.count)
            guard let free = FileStore.freeBytes(dataDirectory(nodes[0])), free < needed else { continue }
            errors.append(
                "the disk of \(nodes.named) is too small: \(free >> 20) MiB are free, \(needed >> 20) MiB are needed")
        }
        guard !errors.isEmpty else { return }
        errors.append("free space, then start the cluster with 'suanpan cluster up\(flag)'")
        throw .configuration(errors.joined(separator: "\n"))
    }
}
