import SuanpanWire

/// Several faults at the same time: the worst of each value applies, and clock skews add up.
extension NodeFaults {
    mutating func add(_ other: NodeFaults) {
        for link in other.links { add(link) }
        areClientsPartitioned = areClientsPartitioned || other.areClientsPartitioned
        disk.add(other.disk)
        clockMilliseconds += other.clockMilliseconds
    }

    mutating func add(_ link: Link) {
        if let index = links.firstIndex(where: { $0.peer == link.peer }) {
            links[index].incoming.add(link.incoming)
            links[index].outgoing.add(link.outgoing)
        } else {
            links.append(link)
            links.sort { $0.peer < $1.peer }
        }
    }

    /// The `peer` of a link that stands for all clients.
    static let clients: UInt32 = 0

    /// Whether clients cannot use the node.
    package var shutsOutClients: Bool {
        areClientsPartitioned || links.contains { $0.peer == Self.clients && $0.incoming.breaks }
    }
}

extension NodeFaults.Way {
    fileprivate mutating func add(_ other: NodeFaults.Way) {
        delayMilliseconds = max(delayMilliseconds, other.delayMilliseconds)
        bytesPerSecond = lower(bytesPerSecond, other.bytesPerSecond)
        isPartitioned = isPartitioned || other.isPartitioned
        breaks = breaks || other.breaks
    }
}

extension NodeFaults.Disk {
    fileprivate mutating func add(_ other: NodeFaults.Disk) {
        stalls = stalls || other.stalls
        syncDelayMilliseconds = max(syncDelayMilliseconds, other.syncDelayMilliseconds)
        isFull = isFull || other.isFull
        failingWrite = lower(failingWrite, other.failingWrite)
        failingSync = lower(failingSync, other.failingSync)
    }
}

/// The lower of two limits; `nil` = no limit.
private func lower<Value: Comparable>(_ a: Value?, _ b: Value?) -> Value? { [a, b].compactMap { $0 }.min() }
