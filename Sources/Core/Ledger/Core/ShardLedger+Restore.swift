import SuanpanClearingModel
import SuanpanWire

extension ShardLedger {
    /// Reads the state into this ledger, which must be new. Returns the digest that the index must have.
    func restoreState(_ state: Slab) throws(CheckpointError) -> UInt64 {
        var reader = WireReader(state.bytes)
        defer { withExtendedLifetime(state) {} }
        clusterVersion = try CheckpointError.checkHead(&reader, shard: shard, shardCount: shardCount, cluster: cluster)
        var retained = 0
        var digest = UInt64(0)
        do throws(WireError) {
            appliedIndex = try reader.id()
            appliedTerm = try reader.id()
            lastLedgerTime = try reader.id()
            nextOrdinal = try reader.id()
            guard nextOrdinal.rawValue <= Ordinal.count else {
                throw .invalid(field: "ordinal", value: nextOrdinal.rawValue)
            }
            appliedBytes = try reader.u64()
            checkpointedBytes = appliedBytes
            runningHash = try reader.u64()
            try reader.list(&epochStarts, "epochs", atMost: Int(Epoch.last.rawValue))
            guard epochStarts.last?.epoch ?? .zero == epoch else {
                throw .invalid(field: "epoch", value: UInt64(epoch.rawValue))
            }
            try restoreDirectory(&reader)
            try restoreWindows(&reader)
            retained = try restoreDays(&reader)
            try restoreReservations(&reader)
            try products.restore(&reader, reserved: reservations.numbers.map { reservations[$0].record })
            digest = try restoreIndex(&reader)
            try restoreStreams(&reader)
            try reader.expectEnd()
        } catch { throw .malformed(error) }
        guard retained == options.retainedClosedDays else {
            throw .otherRetention(kept: retained, configured: options.retainedClosedDays)
        }
        return digest
    }

    private func restoreIndex(_ reader: inout WireReader) throws(WireError) -> UInt64 {
        horizon = try reader.id()
        let digest = try reader.u64()
        let runRecords = try reader.u32()
        let cells = try reader.u32()
        guard runRecords == options.runRecords, cells == options.ceilings else {
            throw .invalid(field: "size of memtables or ceilings", value: UInt64(runRecords))
        }
        guard horizon <= nextOrdinal, horizon.rawValue % UInt64(runRecords) == 0 else {
            throw .invalid(field: "horizon", value: horizon.rawValue)
        }
        for day in days {
            UnsafeMutableRawBufferPointer(day.ceilings.values).copyMemory(from: try reader.raw(Int(cells) * 8))
        }
        return digest
    }

    private func restoreDirectory(_ reader: inout WireReader) throws(WireError) {
        calendar = try ClearingCalendar(decoding: &reader)
        directoryVersion = try reader.id()
        directoryCursor = try reader.id()
        newestDirectory = try reader.id()
        learn(try ClusterSecret(decoding: &reader))
        for _ in 0..<(try reader.count("participants", atMost: Limits.maximumParticipants)) {
            let participant = try Versioned<Participant>(decoding: &reader)
            let funds = try Funds(decoding: &reader)
            guard accounts.upsert(participant, shard: shard, slots: slots), accounts.restore(funds) else {
                throw .invalid(field: "participant", value: UInt64(participant.record.id.rawValue))
            }
        }
        for _ in 0..<(try reader.count("permissions", atMost: Limits.maximumPermissions)) {
            permissions.upsert(try Versioned(decoding: &reader))
        }
        try blocks.restore(&reader)
        accountsAdded(from: 0)
        accounts.link(from: 0)
    }

    func known(_ id: ParticipantID) throws(WireError) -> Int {
        guard let slot = accounts.slot(of: id) else {
            throw .invalid(field: "participant", value: UInt64(id.rawValue))
        }
        return slot
    }

    /// Returns how many closed days the ledger keeps that wrote the state.
    private func restoreDays(_ reader: inout WireReader) throws(WireError) -> Int {
        newestDay = try reader.id()
        let closed = Int(try reader.u16())
        let open = Int(try reader.u16())
        guard open <= Limits.maximumOpenDays, secret != .none || closed + open == 0 else {
            throw .invalid(field: "open days", value: UInt64(open))
        }
        let retained = Int(Int16(bitPattern: try reader.u16())) + 2
        for position in 0..<closed + open {
            let number: BusinessDay = try reader.id()
            let reserved = try reader.u16()
            guard reserved == 0 else { throw .invalid(field: "day reserved", value: UInt64(reserved)) }
            let before = position < closed ? closedDays.last?.day : days.last?.day
            guard number > before ?? BusinessDay(0), number <= newestDay else {
                throw .invalid(field: "business day", value: UInt64(number.rawValue))
            }
            let caps = Int(try reader.u32())
            let openedAt: LogIndex = try reader.id()
            let first: Ordinal = try reader.id()
            let end: Ordinal = try reader.id()
            let isClosed = position < closed
            guard first <= min(end, nextOrdinal), isClosed ? end <= nextOrdinal : end.rawValue == Ordinal.count else {
                throw .invalid(field: "ordinals of a day", value: first.rawValue)
            }
            let day = Day(
                number, openedAt: openedAt, ordinals: first..<end, cells: isClosed ? 0 : options.ceilings,
                secret: secret)
            day.lastWindow = try reader.id()
            for _ in 0..<caps {
                let key = PermissionKey(
                    instructing: try reader.u32(), scope: UInt8(truncatingIfNeeded: try reader.u32()),
                    value: try reader.u32())
                guard let permission = permissions.find(key) else {
                    throw .invalid(field: "permission of a daily sum", value: UInt64(key.instructing))
                }
                let debtor = try known(try reader.id())
                let used = try reader.u64()
                guard used <= Limits.maximumNetDebitCap, day.caps.sums.used(holder: permission, debtor: debtor) == 0
                else { throw .invalid(field: "daily sum", value: used) }
                day.caps.sums.add(used, holder: permission, debtor: debtor)
            }
            if isClosed { closedDays = closedDays + [day] } else { days = days + [day] }
        }
        return retained
    }

    private func restoreStreams(_ reader: inout WireReader) throws(WireError) {
        openCredits.window = windowState.open
        for other in 1...shardCount where other != Int(shard.rawValue) {
            outgoing[other].last = try CreditCursor(decoding: &reader)
            outgoing[other].confirmed = try CreditCursor(decoding: &reader)
            incoming[other].cursor = try CreditCursor(decoding: &reader)
            outgoing[other].halt = try reader.halt()
            incoming[other].halt = try reader.halt()
            _ = try reader.u16()
            outgoing[other].completeThrough = try reader.id()
            incoming[other].completeThrough = try reader.id()
            // In a new epoch, the other shard says again which windows are complete.
            guard incoming[other].completeThrough >= closedThrough || epoch > .zero else {
                throw .invalid(field: "credits of a closed window", value: UInt64(other))
            }
            try restoreTotals(&reader, with: other)
            for _ in 0..<(try reader.count("unconfirmed batches", atMost: Limits.maximumUnconfirmedBatches)) {
                let length = try reader.count("batch length", atMost: CreditBatch.maximumBytes)
                outgoing[other].unconfirmed.append(try CreditBatch(decoding: try reader.raw(length), key: hashKey))
            }
            try checkStream(to: other)
            let most = Int(windowState.open.rawValue) + Limits.maximumUnconfirmedBatches
            for _ in 0..<(try reader.count("waiting credits", atMost: most)) {
                outgoing[other].waiting.append(
                    try restoreWaiting(&reader, from: outgoing[other].waiting.last?[0].window ?? WindowID(1)))
            }
            for credit in try reader.credits() {
                let slot = try known(credit.participant)
                guard accounts.rows[slot].home == UInt16(other), credit.window == windowState.open,
                    openCredits.put(credit, account: accounts.rows[slot])
                else { throw .invalid(field: "open credit", value: UInt64(credit.participant.rawValue)) }
            }
        }
    }

    /// Credits of one window that ended before they were in a batch, or of one batch that is sent again.
    private func restoreWaiting(_ reader: inout WireReader, from first: WindowID) throws(WireError) -> [OpenCredit] {
        let credits = try reader.credits()
        guard let window = credits.first?.window, window >= first, window <= windowState.open,
            credits.allSatisfy({ $0.window == window })
        else { throw .invalid(field: "window of open credits", value: UInt64(credits.first?.window.rawValue ?? 0)) }
        return credits
    }

    /// Checks that the unconfirmed batches are exactly those between the last confirmed and the last closed batch.
    private func checkStream(to other: Int) throws(WireError) {
        let stream = outgoing[other]
        var number = stream.confirmed.number
        for batch in stream.unconfirmed {
            number = number.next
            guard batch.number == number, batch.source == shard, Int(batch.destination.rawValue) == other else {
                throw .invalid(field: "unconfirmed batch", value: batch.number.rawValue)
            }
        }
        guard number == stream.last.number else {
            throw .invalid(field: "last batch", value: stream.last.number.rawValue)
        }
    }
}

extension WireReader {
    mutating func halt() throws(WireError) -> StreamHalt {
        let code = try u8()
        guard let halt = StreamHalt(rawValue: code) else { throw .invalid(field: "stream halt", value: UInt64(code)) }
        return halt
    }

    mutating func credits() throws(WireError) -> [OpenCredit] {
        var credits: [OpenCredit] = []
        try list(&credits, "open credits", atMost: Limits.maximumParticipants)
        return credits
    }
}
