/// Stops a node gracefully: other nodes take over its leadership first.
extension Engine {
    /// Stops accepting work and transfers the leadership of all groups to other nodes. `isDrained` shows when this is
    /// complete.
    package func stop() {
        guard phase == .running else { return }
        phase = .stopping
        for group in groups.all where group.isLeader {
            raft(of: group) { $0.transferLeadership(to: nil, now: now, &$1) }
        }
    }

    package var isDrained: Bool {
        phase != .stopping
            || groups.all.allSatisfy { !$0.isLeader || $0.raft.membership.voters.count == 1 } && log.unsyncedBytes == 0
    }

    /// Announces on every connection that this node closes it gracefully.
    package func sayGoodbye() {
        for connection in connections.all where !connection.isClosing { sayGoodbye(to: connection) }
    }

    /// Closes a connection gracefully. The other side does not take its end for a failure of this node.
    func sayGoodbye(to connection: Connection) {
        connection.output.write { $0.frame(.goodbye, request: 0) { _ in } }
        markDirty(connection)
        effects.close.append(connection.id)
    }
}
