import SuanpanClearingModel

// If the oldest entries are deleted, the replay starts from the state of a checkpoint (docs/reference/entries.md,
// "State"). The audit cannot check what happened before, and the report says so.

extension ByteReader {
    mutating func window() throws(DecodeError) -> WindowID { WindowID(try take()) }

    /// Reads a count and that many open credits.
    mutating func openCredits() throws(DecodeError) -> [CreditRow] {
        let count = try count("open credits", atMost: Limits.maximumParticipants)
        var rows: [CreditRow] = []
        for _ in 0..<count {
            let row = CreditRow(participant: try take(), window: try window(), amount: try take(), payments: try take())
            // A line that is resent may be a part of a larger sum.
            let most = max(UInt128(UInt64.max), UInt128(row.payments) * 1_000_000_000_000)
            guard row.payments > 0, row.amount <= most else {
                throw DecodeError("an open credit of \(row.amount) from \(row.payments) payments")
            }
            rows.append(row)
        }
        return rows
    }

    /// Reads a line of a credit batch. In a batch of totals, the window is 0, and the sum has 96 bits.
    mutating func line(in window: WindowID) throws(DecodeError) -> CreditRow {
        let participant: UInt32 = try take()
        let upper: UInt32 = try take()
        guard upper == 0 || window == .zero else {
            throw DecodeError("a credit line's reserved field is \(upper), not zero")
        }
        let lower: UInt64 = try take()
        return CreditRow(
            participant: participant, window: window, amount: UInt128(upper) << 64 | UInt128(lower),
            payments: try take())
    }

    /// Reads the first fields of every state: version, shard, number of shards and cluster.
    @discardableResult
    mutating func stateHead(shard: Int, shardCount: Int, cluster: ClusterID) throws(DecodeError) -> ClusterVersion {
        let head = try take(24, "a state")
        let version = ClusterVersion(field: head.little(0, UInt16.self))
        if let error = version.error(in: "the state") { throw DecodeError("\(error)") }
        guard Int(head.little(2, UInt16.self)) == shard,
            Int(head.little(4, UInt32.self)) == shardCount, head.cluster(8) == cluster
        else { throw DecodeError("it is not a state of this shard") }
        return version
    }
}

extension ShardModel {
    /// Loads a state. The model must not have applied anything before.
    func restore(_ state: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(state)
        clusterVersion = try reader.stateHead(shard: shard, shardCount: shardCount, cluster: topology.cluster)
        index = try reader.take()
        term = try reader.take()
        ledgerTime = try reader.take()
        nextOrdinal = try reader.take()
        _ = try reader.take(8, "a state's bytes")
        runningHash = try reader.take()
        for _ in 0..<(try reader.count("epochs", atMost: Int(Epoch.last.rawValue))) {
            epochStarts.append(
                EpochStart(
                    epoch: Epoch(try reader.take()), nextOrdinal: try reader.take(), ledgerTime: try reader.take(),
                    window: try reader.window(), reopenReasons: try reader.take(), continuedAt: ledgerTime,
                    firstUnsettled: WindowID(1)))
        }
        guard epoch == Term(term).epoch else { throw DecodeError("epoch \(epoch) in term \(Term(term))") }
        directory.windows.announce(epoch)
        try restoreDirectory(&reader)
        try restoreWindows(&reader)
        try restoreDays(&reader)
        try restoreReservations(&reader)
        try products.restore(&reader, reserved: reservations.values.sorted { $0.ordinal < $1.ordinal }.map(\.payment))
        horizon = try reader.take()
        _ = try reader.take(12, "a state's digest and memtable size")
        _ = try reader.take(Int(try reader.take(UInt32.self)) * 8 * openDays.count, "the ceilings")
        try restoreStreams(&reader)
        try reader.end("a state")
    }

    private func restoreDirectory(_ reader: inout ByteReader) throws(DecodeError) {
        calendar = try reader.calendar()
        directoryVersion = try reader.take()
        directoryCursor = try reader.take()
        newestVersion = try reader.take()
        learn(try reader.secret())
        let participants = try reader.count("participants", atMost: Limits.maximumParticipants)
        for _ in 0..<participants {
            _ = try reader.take(8, "a participant's version")
            guard upsert(try reader.participant()) else { throw DecodeError("a participant appears twice") }
            let last = accounts.count - 1
            accounts[last].settled = try reader.money("a settled sum")
            accounts[last].prefunded = try reader.money("a prefunded sum")
            // At this point the sum covers only the settled windows.
            accounts[last].closedDues = try reader.money("a sum of dues")
            accounts[last].closedNet = accounts[last].settled - accounts[last].closedDues
            let held = accounts[last].settled + accounts[last].prefunded
            tally(accounts[last].currency) { $0.before += held }
        }
        let permissions = try reader.count("permissions", atMost: Limits.maximumPermissions)
        for _ in 0..<permissions {
            _ = try reader.take(8, "a permission's version")
            upsert(try reader.permission())
        }
        for number in 0..<(try reader.count("blocks", atMost: Limits.maximumBlocks)) {
            let block = try reader.block()
            if block.scope != .lifted { blocks.put(block, in: number) }
        }
        assignCells()
    }

    private func known(_ id: UInt32) throws(DecodeError) -> Int {
        let row = accountRows.find(UInt64(id))
        guard row >= 0 else { throw DecodeError("participant \(id) is not in it") }
        return row
    }

    private func restoreWindows(_ reader: inout ByteReader) throws(DecodeError) {
        windows = WindowState(open: try reader.window(), settled: try reader.window())
        let closed = try reader.window()
        settledThrough = try reader.window()
        guard windows.isPossible, settledThrough <= closed, closed < windows.open else {
            throw DecodeError("windows \(windows.open), \(windows.settled), \(closed) and \(settledThrough)")
        }
        let count = try reader.count("reports", atMost: Limits.keptReports)
        guard closed.rawValue - settledThrough.rawValue <= count, count <= closed.rawValue else {
            throw DecodeError("\(count) reports of windows up to \(closed)")
        }
        closedThrough = WindowID(closed.rawValue - UInt32(count))
        firstWindow = closedThrough.next
        let kept = try (0..<count).map { _ throws(DecodeError) in try reader.report(key) }
        for report in kept {
            for line in report.rows {
                let row = try known(line.participant.rawValue)
                if report.window > settledThrough {
                    accounts[row].net += line.totals.net
                } else {
                    // `keep` adds them again.
                    accounts[row].closedNet -= line.totals.net
                    accounts[row].closedDues -= Int128(line.due)
                }
            }
        }
        for row in 0..<accounts.count where accounts[row].closedNet != 0 {
            let earlier = BookKey(window: closedThrough, currency: accounts[row].currency)
            closedBooks[earlier, default: .init()].add(net: accounts[row].closedNet)
        }
        for report in kept {
            guard report.window == closedThrough.next else { throw DecodeError("a report is missing") }
            keep(report)
        }
        for _ in 0..<(try reader.count("windows", atMost: Int(windows.open.rawValue - closed.rawValue))) {
            let window = try reader.window()
            guard window > closed, window <= windows.open else { throw DecodeError("positions in window \(window)") }
            for _ in 0..<(try reader.count("positions", atMost: Limits.maximumParticipants)) {
                let id: UInt32 = try reader.take()
                let row = try known(id)
                let totals = try reader.windowTotals()
                accounts[row].net += totals.net
                if window == windows.open {
                    accounts[row].totals = totals
                } else {
                    earlierTotals[window, default: [:]][id] = totals
                }
            }
        }
        sponsors()
    }

    private func restoreDays(_ reader: inout ByteReader) throws(DecodeError) {
        newestDay = try reader.take()
        let closed = Int(try reader.take(UInt16.self))
        let open = Int(try reader.take(UInt16.self))
        guard open <= 3 else { throw DecodeError("\(open) days are open") }
        _ = try reader.take(2, "closed days to keep")
        var firstWholeDay = Int(newestDay) + 1
        for at in 0..<closed + open {
            let day: UInt16 = try reader.take()
            try reader.zero(UInt16.self, "a day's reserved field")
            let sums = Int(try reader.take(UInt32.self))
            let first: UInt64 = try reader.take(28, "a day").little(8)
            if first >= restored.border { firstWholeDay = min(firstWholeDay, Int(day)) }
            if first < restored.border, at >= closed { restored.earlyDays[day] = first }
            guard day > 0 else { throw DecodeError("day 0") }
            if at >= closed { openDays.append(Day(day: day, start: start(of: day))) }
            for _ in 0..<sums {
                let instructing: UInt32 = try reader.take()
                let scope: UInt32 = try reader.take()
                let value: UInt32 = try reader.take()
                let debtor = try known(try reader.take(UInt32.self))
                let used: UInt64 = try reader.take()
                let permission = (scope == 0 ? onePermissions : classPermissions).find(
                    UInt64(instructing) | UInt64(value) << 32)
                guard permission >= 0 else { throw DecodeError("a daily sum without permission") }
                if at >= closed { capSums[CapKey(day: day, permission: permission, debtor: debtor)] = used }
            }
        }
        if restored.border > 0 { restored.firstWholeDay = firstWholeDay }
    }

    private func restoreReservations(_ reader: inout ByteReader) throws(DecodeError) {
        for _ in 0..<(try reader.count("reservations", atMost: Limits.reservations)) {
            let ordinal: UInt64 = try reader.take()
            let deadline: UInt64 = try reader.take()
            let cap: UInt8 = try reader.take()
            let record = RecordBytes(try reader.take(EntryHead.recordSize, "a reservation").baseAddress!)
            let reservation = Reservation(payment: record.instruction, ordinal: ordinal, deadline: deadline, cap: cap)
            for id in [record.debtor, record.creditor, record.instructing] { _ = try known(UInt32(id)) }
            guard record.act == .payment, record.authorisedBy == .debtor || record.authorisedBy == .creditor,
                reservations[record.id] == nil,
                openDays.contains(where: { $0.day == record.id.day }), cap == 0 || capKey(of: reservation) != nil
            else { throw DecodeError("a reservation that cannot be: \(reservation.payment.id)") }
            hold(reservation)
            let fingerprint = outcomes.fingerprint(of: record.id)
            restored.add(outcomes.slot(record.id, fingerprint, ordinal: ordinal, outcome: Outcome.reserved.rawValue))
        }
        for _ in 0..<(try reader.count("authorisers", atMost: Limits.maximumParticipants)) {
            let row = try known(try reader.take(UInt32.self))
            accounts[row].authorisations.lastResponse = try reader.take()
            accounts[row].authorisations.next = try reader.take()
        }
    }

    /// What the state says of halts in the streams to and from another shard.
    private func restoreFaults(_ other: Int) {
        let start = "\(place): the state from which the replay starts has a halted stream"
        if outgoing[other].isHalted {
            streams.add("\(start) to shard \(other)", \.sourceFaults, from: shard, to: other)
        }
        if incoming[other].isHalted {
            streams.add("\(start) from shard \(other)", \.destinationFaults, from: other, to: shard)
        }
    }

    private func restoreStreams(_ reader: inout ByteReader) throws(DecodeError) {
        for other in 1...shardCount where other != shard {
            outgoing[other].last = try StreamCursor(&reader)
            outgoing[other].confirmed = try StreamCursor(&reader)
            incoming[other].cursor = try StreamCursor(&reader)
            outgoing[other].isHalted = try reader.take(UInt8.self) != 0
            incoming[other].isHalted = try reader.take(UInt8.self) != 0
            try reader.zero(UInt16.self, "a stream's reserved field")
            outgoing[other].completeThrough = try reader.window()
            incoming[other].completeThrough = try reader.window()
            outgoing[other].notifiedThrough = try reader.take()
            incoming[other].notifiedThrough = try reader.take()
            outgoing[other].totals = try reader.creditTotals()
            incoming[other].totals = try reader.creditTotals()
            for total in outgoing[other].totals.rows() + incoming[other].totals.rows() {
                _ = try known(total.participant)
            }
            var batches: [StreamBook.Closed] = []
            for _ in 0..<(try reader.count("unconfirmed batches", atMost: 8)) {
                let length = try reader.count("a batch", atMost: 128 << 10)
                let batch = try BatchBytes(try reader.take(length, "a batch"), key: key)
                for row in batch.rows { _ = try known(row.participant) }
                outgoing[other].unconfirmed.append(Unconfirmed(cursor: batch.cursor, rows: batch.rows))
                batches.append(
                    StreamBook.Closed(cursor: batch.cursor, lines: batch.rows.count, amounts: amounts(batch.rows)))
            }
            let last = outgoing[other].last
            let confirmed = outgoing[other].confirmed
            guard last.number >= confirmed.number, last.number - confirmed.number == UInt64(batches.count) else {
                throw DecodeError("unconfirmed batches are missing")
            }
            streams.begin(from: shard, to: other, confirmed: confirmed.number, closed: last.number, batches: batches)
            streams.begin(from: other, to: shard, applied: incoming[other].cursor.number)
            restoreFaults(other)
            // The waiting credits of up to 64 windows, and of up to 8 batches that are resent.
            for _ in 0..<(try reader.count("waiting credits", atMost: 72)) {
                let rows = try reader.openCredits()
                for row in rows { _ = try known(row.participant) }
                outgoing[other].waiting.append(rows)
            }
            for row in try reader.openCredits() {
                let account = try known(row.participant)
                guard Int(accounts[account].home) == other else { throw DecodeError("an open credit of another shard") }
                cells[other][Int(accounts[account].cell)] = row
                outgoing[other].openLines += 1
            }
        }
    }
}
