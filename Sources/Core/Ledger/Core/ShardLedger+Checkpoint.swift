import SuanpanWire

extension ShardLedger {
    /// Encodes the state after `appliedIndex`, and the memtables. A restore needs nothing else.
    package func encodeCheckpoint() -> CheckpointContent {
        checkpointedBytes = appliedBytes
        let index = memtables.flatMap { $0.encoded() }
        return CheckpointContent(state: encodeState(), index: index, version: clusterVersion)
    }

    /// A hash of the whole encoded state. The state has only the digest of the index. Cost: O(state).
    package var stateHash: UInt64 { hashKey.hash(encodeState()) }

    /// Encodes the state. All replicas produce the same bytes. docs/reference/entries.md, "State", describes them.
    package func encodeState() -> Slab {
        let reportBytes = reports.reduce(0) { $0 + $1.bytes.count }
        let paymentBytes = reservations.count * 145 + products.encodedSize
        let directoryBytes = accounts.count * 128 + blocks.rows.count * 13
        var writer = WireWriter(reserving: 4_096 + directoryBytes + paymentBytes + reportBytes)
        writer.u16(UInt16(clusterVersion.rawValue))
        writer.id(shard)
        writer.u32(UInt32(shardCount))
        cluster.encode(into: &writer)
        writer.id(appliedIndex)
        writer.id(appliedTerm)
        writer.id(lastLedgerTime)
        writer.id(nextOrdinal)
        writer.u64(appliedBytes)
        writer.u64(runningHash)
        writer.u32(UInt32(epochStarts.count))
        for start in epochStarts { start.encode(into: &writer) }
        encodeDirectory(&writer)
        encodeWindows(&writer)
        encodeDays(&writer)
        encodeReservations(&writer)
        products.encode(into: &writer)
        encodeIndex(&writer)
        encodeStreams(&writer)
        return Slab(writer)
    }

    private func encodeDirectory(_ writer: inout WireWriter) {
        calendar.encode(into: &writer)
        writer.id(directoryVersion)
        writer.id(directoryCursor)
        writer.id(newestDirectory)
        secret.encode(into: &writer)
        writer.u32(UInt32(accounts.count))
        for slot in accounts.slotsByID() {
            writer.u64(accounts.rows[slot].version)
            accounts.rows[slot].participant.encode(into: &writer)
            accounts.funds(of: slot).encode(into: &writer)
        }
        writer.u32(UInt32(permissions.count))
        for slot in permissions.slotsByKey() {
            writer.u64(permissions.rows[slot].version)
            permissions.rows[slot].permission.encode(into: &writer)
        }
        blocks.encode(into: &writer)
    }

    private func encodeDays(_ writer: inout WireWriter) {
        writer.id(newestDay)
        writer.u16(UInt16(closedDays.count))
        writer.u16(UInt16(days.count))
        writer.u16(UInt16(truncatingIfNeeded: options.retainedClosedDays - 2))
        for day in closedDays + days {
            writer.id(day.day)
            writer.u16(0)
            writer.u32(UInt32(day.caps.count))
            writer.id(day.openedAt)
            writer.id(day.ordinals.lowerBound)
            writer.id(day.ordinals.upperBound)
            writer.id(day.lastWindow)
            for row in sortedCaps(day.caps) {
                let key = permissions.rows[Int(row.holder)].key
                writer.u32(key.instructing)
                writer.u32(UInt32(key.scope))
                writer.u32(key.value)
                writer.u32(accounts.rows[Int(row.debtor)].id)
                writer.u64(row.used)
            }
        }
    }

    private func encodeIndex(_ writer: inout WireWriter) {
        writer.id(horizon)
        writer.u64(memtables[memtables.count - 1].digest)
        writer.u32(UInt32(options.runRecords))
        writer.u32(UInt32(options.ceilings))
        for day in days { writer.raw(UnsafeRawBufferPointer(day.ceilings.values)) }
    }

    /// Sorts by permission and debtor, not by slot, because a restored replica may have other slots.
    private func sortedCaps(_ caps: CapUsage) -> [CapUsage.Row] {
        caps.rows.sorted { a, b in
            let x = permissions.rows[Int(a.holder)].key
            let y = permissions.rows[Int(b.holder)].key
            return x != y ? x < y : accounts.rows[Int(a.debtor)].id < accounts.rows[Int(b.debtor)].id
        }
    }

    private func encodeStreams(_ writer: inout WireWriter) {
        for other in 1...shardCount where other != Int(shard.rawValue) {
            let sent = outgoing[other]
            let received = incoming[other]
            sent.last.encode(into: &writer)
            sent.confirmed.encode(into: &writer)
            received.cursor.encode(into: &writer)
            writer.u8(sent.halt.rawValue)
            writer.u8(received.halt.rawValue)
            writer.u16(0)
            writer.id(sent.completeThrough)
            writer.id(received.completeThrough)
            encodeTotals(&writer, with: other)
            writer.u32(UInt32(sent.unconfirmed.count))
            for batch in sent.unconfirmed {
                writer.u32(UInt32(batch.bytes.count))
                writer.raw(batch.bytes.bytes)
            }
            writer.u32(UInt32(sent.waiting.count))
            for credits in sent.waiting { writer.credits(credits) }
            writer.credits(openCredits.credits(to: other, accounts))
        }
    }
}

extension WireWriter {
    mutating func credits(_ credits: [OpenCredit]) {
        u32(UInt32(credits.count))
        for credit in credits { credit.encode(into: &self) }
    }
}
