import SuanpanClearingModel

/// Counts the connections of clients by account.
///
/// A client may keep a connection as long as it likes. So anybody may take free slots, and when none is left, the
/// account that holds most gives one up. Operators also have `Limits.operatorConnections` slots of their own.
struct ClientLimits {
    /// By the number of the account. For operators, this is negative while some of their own slots are free.
    private var held = [-Limits.operatorConnections]
    /// The shared slots that are taken.
    private(set) var used = 0

    mutating func add(_ count: Int, to account: Account) {
        if account.number >= held.count { held += repeatElement(0, count: account.number + 1 - held.count) }
        let before = held[account.number]
        held[account.number] = before + count
        used += max(before + count, 0) - max(before, 0)
    }

    /// The account that holds most; `newest` if nobody holds more. So two accounts never keep taking a slot from each
    /// other. O(accounts).
    func largest(or newest: Account) -> Account {
        Account(number: held.indices.reduce(newest.number) { held[$1] > held[$0] ? $1 : $0 })
    }
}

extension Links {
    /// Gives a new connection of a client a slot.
    ///
    /// - Parameter limit: how many connections the clients of this node may have together.
    /// - Returns: the connection that is refused and closed for lack of a slot: the new one, or an idle one of an
    ///   account that holds more.
    func admit(_ id: ConnectionID, limit: Int) -> ConnectionID? {
        guard let new = connections[id] else { return nil }
        new.hasSlot = true
        clientLimits.add(1, to: new.account)
        guard clientLimits.used > limit else { return nil }
        let largest = clientLimits.largest(or: new.account)
        let loser = largest == new.account ? new : idlestConnection(of: largest) ?? new
        releaseSlot(of: loser)
        refuseAndClose(
            loser, .tooManyConnections,
            "\(limit) clients are connected, as many as this node may have, and nobody has more connections than "
                + "\(loser.authority.summary): use fewer, or raise the node's limit of open files (ulimit -Hn, "
                + "LimitNOFILE of the unit)")
        return loser.id
    }

    func releaseSlot(of connection: Connection) {
        guard connection.hasSlot else { return }
        connection.hasSlot = false
        clientLimits.add(-1, to: connection.account)
    }

    /// The connection that was silent longest, if possible one that waits for nothing. O(connections).
    private func idlestConnection(of account: Account) -> Connection? {
        func rank(_ connection: Connection) -> (Int, MonotonicTime) {
            (connection.pendingRequests == 0 && connection.feeds.isEmpty ? 0 : 1, connection.heardAt)
        }
        return connections.all.lazy.filter { $0.hasSlot && $0.account == account }.min { rank($0) < rank($1) }
    }
}
