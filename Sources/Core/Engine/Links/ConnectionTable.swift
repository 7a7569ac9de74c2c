import SuanpanClearingModel

/// The connections of this node. When a connection ends, a new connection may use its slot, but gets another id.
final class ConnectionTable {
    /// A class, so that `slots` changes only when it grows, and a look-up needs no check of exclusive access.
    private final class Slot {
        var generation: UInt32 = 0
        var connection: Connection?
    }

    private var slots: [Slot] = []
    /// The slots from here on were never used.
    private var usedSlots: Int = 0
    private var free: [Int] = []
    /// An account outlives its connections, as their requests do. Only certificates of the cluster add accounts.
    private var accounts: [CertificateHolder?: Account] = [nil: .operators]

    subscript(id: ConnectionID) -> Connection? {
        guard id.slot < slots.count, let connection = slots[id.slot].connection, connection.id == id else { return nil }
        return connection
    }

    /// All connections, in the order of their slots.
    var all: some Sequence<Connection> { slots[..<usedSlots].lazy.compactMap { $0.connection } }

    func add(authority: Authority, dialled: NodeID?, now: MonotonicTime) -> Connection {
        let slot = free.popLast() ?? usedSlots
        usedSlots = max(usedSlots, slot + 1)
        if slot == slots.count { slots = slots + (0...slot).map { _ in Slot() } }
        // Short connections all take the same slot. With 100 of them a second, this wraps in the second year.
        slots[slot].generation = slots[slot].generation % .max + 1
        let account = accounts[authority.account] ?? Account(number: accounts.count)
        accounts[authority.account] = account
        let connection = Connection(
            id: ConnectionID(slot: slot, generation: slots[slot].generation), authority: authority, account: account,
            dialled: dialled, openedAt: now)
        slots[slot].connection = connection
        return connection
    }

    func remove(_ connection: Connection) {
        slots[connection.id.slot].connection = nil
        free.append(connection.id.slot)
    }
}
