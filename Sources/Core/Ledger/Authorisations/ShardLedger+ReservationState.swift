import SuanpanClearingModel
import SuanpanWire

// The reservations in an encoded state. docs/reference/entries.md, "State", describes the bytes.
extension ShardLedger {
    func encodeReservations(_ writer: inout WireWriter) {
        writer.u32(UInt32(reservations.count))
        for number in reservations.numbers {
            let reservation = reservations[number]
            writer.id(reservation.ordinal)
            writer.u64(reservation.deadline)
            writer.u8(reservation.cap.rawValue)
            reservation.record.withBytes { writer.raw($0) }
        }
        let authorisers = accounts.slotsByID().filter {
            let party = accounts.parties[$0]
            return party.lastResponse != 0 || party.nextProbe != 0
        }
        writer.u32(UInt32(authorisers.count))
        for slot in authorisers {
            writer.u32(accounts.rows[slot].id)
            writer.u64(accounts.parties[slot].lastResponse)
            writer.u64(accounts.parties[slot].nextProbe)
        }
    }

    /// Participants, permissions and days must be restored before.
    func restoreReservations(_ reader: inout WireReader) throws(WireError) {
        var ids: Set<TransactionID> = []
        var lowest = Ordinal.zero
        for _ in 0..<(try reader.count("reservations", atMost: options.reservations)) {
            let reservation = try restoreReservation(&reader)
            guard reservation.ordinal >= lowest, ids.insert(reservation.record.id).inserted else {
                throw .invalid(field: "reservation", value: reservation.ordinal.rawValue)
            }
            lowest = reservation.ordinal.next
        }
        for _ in 0..<(try reader.count("authorisers", atMost: accounts.count)) {
            let slot = try known(try reader.id())
            accounts.parties.base[slot].lastResponse = try reader.u64()
            accounts.parties.base[slot].nextProbe = try reader.u64()
        }
    }

    private func restoreReservation(_ reader: inout WireReader) throws(WireError) -> Reservation {
        let ordinal: Ordinal = try reader.id()
        let deadline = try reader.u64()
        let cap = try reader.u8()
        let record = try reader.raw(Instruction.size).loadUnaligned(as: Instruction.self)
        let day = days.firstIndex { $0.day == record.id.day }
        // In the table, the largest number stands for a free row.
        guard ordinal < nextOrdinal, deadline < .max, let cap = Reservation.Cap(rawValue: cap), let day,
            record.error == nil, record.act == .payment, record.needsAuthorisation,
            record.amount <= Limits.maximumAmount
        else { throw .invalid(field: "reservation", value: ordinal.rawValue) }
        let reservation = Reservation(
            record: record, ordinal: ordinal, deadline: deadline, cap: cap, debtor: try known(record.id.debtor),
            creditor: try known(record.creditor), instructing: try known(record.id.instructing))
        if let key = permissionKey(of: reservation), permissions.find(key) == nil {
            throw .invalid(field: "permission of a reservation", value: ordinal.rawValue)
        }
        reservations.insert(reservation)
        days[day].reservations += 1
        return reservation
    }

    /// Makes the reserved slots, and deducts the reserved funds from the participants' available liquidity. Their
    /// accounts must be connected with their sponsors.
    func reserveRestored() {
        for number in reservations.numbers {
            let reservation = reservations[number]
            index.store(
                IndexSlot(fingerprint.key(reservation.record.id), ordinal: reservation.ordinal, outcome: .reserved))
            post(-Int128(reservation.record.amount), to: reservation.debtor)
            parties.began(reservation)
        }
    }
}
