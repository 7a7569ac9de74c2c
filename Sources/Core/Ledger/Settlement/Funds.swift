import SuanpanWire

/// The balance of a participant of this shard at the settlement agent. Payments never read this.
struct Funds: BitwiseCopyable {
    /// The participant's account slot.
    var slot: Int32
    /// Deposits less withdrawals.
    var prefunded: Int128 = 0
    /// The result of all settled windows: credits − debits + dues.
    var settled: Int128 = 0
    /// The dues in `settled`.
    var dues: UInt128 = 0
    /// `settled` of the participants that it sponsors.
    var settledOfSponsored: Int128 = 0
    /// The result of the windows that are closed and not settled, for it and for those that it sponsors.
    var expected: Int128 = 0

    /// What the settlement agent holds for the participant and for those that it sponsors.
    var total: Int128 { prefunded + settled + settledOfSponsored }
}

/// In a state, each participant has these 48 bytes.
extension Funds: WireStruct {
    static let blank = Funds(slot: -1)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&settled)
        try coder.field(&prefunded)
        try coder.field(&dues)
        // Below this, a participant's available liquidity fits in 128 bits.
        let all = settled.magnitude | prefunded.magnitude | dues
        try coder.check(all >> 104 == 0, "money at the settlement agent", 0)
    }
}

extension AccountTable {
    /// The funds of a participant. They are all zero if it belongs to another shard.
    func funds(of slot: Int) -> Funds {
        let row = Int(rows[slot].fundsRow)
        return row < 0 ? .blank : funds[row]
    }

    /// Adds to the prefunded balance of a direct participant of this shard. A withdrawal is negative.
    func prefund(_ amount: Int128, of slot: Int) {
        funds[Int(rows[slot].fundsRow)].prefunded += amount
        rows[slot].available += amount
    }

    /// Adds to the settled balance of a participant of this shard.
    func settle(_ row: SettlementRow, of slot: Int) {
        let amount = row.net + Int128(row.due)
        funds[Int(rows[slot].fundsRow)].dues += row.due
        funds[Int(rows[slot].fundsRow)].settled += amount
        let sponsor = Int(rows[slot].sponsorSlot)
        if sponsor >= 0 { funds[Int(rows[sponsor].fundsRow)].settledOfSponsored += amount }
    }

    /// Adds to the expected result of the closed windows. A window is subtracted when it is settled.
    func expect(_ amount: Int128, of slot: Int) { funds[Int(rows[slot].fundsRow)].expected += amount }

    /// Puts back what the newest participant had in a checkpoint, before it is connected with its sponsor. Returns
    /// `false` if a participant of another shard had something.
    func restore(_ old: Funds) -> Bool {
        let row = Int(rows[count - 1].fundsRow)
        guard row >= 0 else { return old.prefunded == 0 && old.settled == 0 && old.dues == 0 }
        funds[row].prefunded = old.prefunded
        funds[row].settled = old.settled
        funds[row].dues = old.dues
        rows[count - 1].available += old.prefunded + old.settled
        return true
    }
}
