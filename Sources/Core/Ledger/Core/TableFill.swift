import SuanpanClearingModel

/// How full one of a ledger's bounded tables is.
package struct TableFill: Hashable, Sendable {
    package enum Table: String, CaseIterable, Sendable {
        case reservations, ordinals, windows, participants, permissions, merchants, blocks, days
    }

    package let table: Table
    /// 0 = empty. From 1 on, the table refuses more.
    package let ratio: Double

    init(_ table: Table, _ used: some BinaryInteger, of capacity: some BinaryInteger) {
        self.table = table
        ratio = Double(used) / Double(capacity)
    }
}

extension ShardLedger {
    /// O(participants).
    package var tableFills: [TableFill] {
        // A bank gets no more authorisation requests when as many payments wait for it as there are free rows.
        let waiting = (0..<accounts.count).lazy.map { Int(self.accounts.parties[$0].waiting) }.max() ?? 0
        // Days have no limit but the disk. One late day is usual if windows are settled once a day.
        let late = closedDays.dropLast(options.retainedClosedDays).count { $0.lastWindow > windowState.settled }
        return [
            TableFill(.days, late, of: 2),
            TableFill(.reservations, reservations.count + waiting, of: options.reservations),
            TableFill(.ordinals, nextOrdinal.rawValue, of: Ordinal.count),
        ]
    }
}

extension DirectoryLedger {
    package var tableFills: [TableFill] {
        [
            TableFill(.windows, windows.open.rawValue - windows.settled.rawValue, of: Limits.unsettledWindows),
            TableFill(.participants, participants.count, of: maximumParticipants),
            TableFill(.permissions, permissions.count, of: Limits.maximumPermissions),
            TableFill(.merchants, merchants.rows.count, of: Limits.maximumMerchants),
            TableFill(.blocks, blocks.count, of: Limits.maximumBlocks),
        ]
    }
}
