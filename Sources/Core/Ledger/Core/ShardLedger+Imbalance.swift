extension ShardLedger {
    /// Reconciles the available liquidity of this shard's participants with its books, in each currency:
    ///
    ///     available = net debit cap + deposits − withdrawals + settled + credits − debits − reserved
    ///
    /// Every payment changes both sides, each in separate code. The result has the differences of all
    /// participants, added up without their signs. Everything but 0 is a bug. After a restart, the left side is
    /// computed from the right side, so the result begins with 0 again. O(participants of this shard).
    package func imbalances() -> [(currency: UInt16, amount: UInt128)] {
        let funds = accounts.funds
        // The right side without the net debit cap, by the participant's row in `funds`.
        var own = (0..<funds.count).map { row -> Int128 in
            let slot = Int(funds[row].slot)
            let reserved = Int128(accounts.parties[slot].reserved)
            return funds[row].prefunded + funds[row].settled + positions[slot].net - reserved
        }
        for window in ended {
            for slot in window.slots { own[Int(accounts.rows[slot].fundsRow)] += window.positions[slot]?.net ?? 0 }
        }
        // A sponsor pays with the money of those that it sponsors.
        var money = own
        for row in own.indices {
            let sponsor = Int(accounts.rows[Int(funds[row].slot)].sponsorSlot)
            if sponsor >= 0 { money[Int(accounts.rows[sponsor].fundsRow)] += own[row] }
        }
        var sums: [UInt16: UInt128] = [:]
        for row in money.indices {
            let account = accounts.rows[Int(funds[row].slot)]
            sums[account.currency, default: 0] +=
                (account.available - Int128(account.netDebitCap) - money[row]).magnitude
        }
        return sums.keys.sorted().map { ($0, sums[$0, default: 0]) }
    }
}
