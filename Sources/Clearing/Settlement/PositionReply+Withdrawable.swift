import SuanpanWire

extension PositionReply {
    /// How much the participant can withdraw now, by the rules of docs/reference/entries.md, "Cash".
    ///
    /// `nil` = the reply is not enough to compute it. The participant is indirect, or it sponsors others. Their
    /// payments count too, and are in other replies.
    package var withdrawable: Int128? {
        if isInDefault { return 0 }
        let free = available - Int128(netDebitCap)
        var money = prefunded + settled
        var most = min(free, money)
        // Each window needs enough money when it is settled.
        for row in rows {
            money += row.postedCredits - row.postedDebits
            most = min(most, money)
        }
        return participant.sponsor == nil && money - reserved == free ? max(0, most) : nil
    }
}
