extension ShardModel {
    /// docs/reference/entries.md, "The time shift".
    func shiftTimeouts(by shift: Int64) {
        func add(to time: inout UInt64) {
            let sum = Int128(time) + Int128(shift)
            time = sum < 1 ? 1 : sum > 1 << 63 ? 1 << 63 : UInt64(sum)
        }
        reservations = reservations.mapValues { old in
            var new = old
            add(to: &new.deadline)
            let latest = calendar.start(of: old.payment.id.day).rawValue &+ UInt64(old.payment.acceptBy) * 1_000
            if old.payment.acceptBy != 0, new.deadline > latest { new.deadline = latest }
            return new
        }
        for row in 0..<accounts.count where accounts[row].authorisations.next != 0 {
            add(to: &accounts.base[row].authorisations.next)
        }
    }
}
