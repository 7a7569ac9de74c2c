extension ShardLedger {
    /// Moves every running timeout by so many microseconds (`EntryHeader.timeShift`). O(reservations + participants),
    /// but an entry has a shift only if a clock was corrected.
    func shiftTimeouts(by shift: Int64) {
        // 0 and the largest number stand for "none".
        func moved(_ time: UInt64) -> UInt64 { UInt64(min(max(Int128(time) + Int128(shift), 1), 1 << 63)) }
        reservations.moveDeadlines { reservation in
            let record = reservation.record
            let deadline = moved(reservation.deadline)
            guard record.acceptBy != 0 else { return deadline }
            // `acceptBy` is a time of day, and no duration.
            return min(deadline, calendar.start(of: record.id.day).rawValue + UInt64(record.acceptBy) * 1_000)
        }
        let parties = accounts.parties.base
        for slot in 0..<accounts.count where parties[slot].nextProbe != 0 {
            parties[slot].nextProbe = moved(parties[slot].nextProbe)
        }
    }
}
