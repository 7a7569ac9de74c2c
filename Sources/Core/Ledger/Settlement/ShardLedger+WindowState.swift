import SuanpanClearingModel
import SuanpanWire

// The windows in an encoded state. docs/reference/entries.md, "State", describes the bytes.
extension ShardLedger {
    func encodeWindows(_ writer: inout WireWriter) {
        writer.id(windowState.open)
        writer.id(windowState.settled)
        writer.id(closedThrough)
        writer.id(settledThrough)
        writer.u32(UInt32(reports.count))
        for report in reports { writer.raw(report.bytes.bytes) }
        let unclosed = ended.filter { $0.id > closedThrough } + [openPositions()]
        writer.u32(UInt32(unclosed.count))
        for window in unclosed {
            let slots = window.slots.sorted { accounts.rows[$0].id < accounts.rows[$1].id }
            writer.id(window.id)
            writer.u32(UInt32(slots.count))
            for slot in slots {
                writer.u32(accounts.rows[slot].id)
                window.positions[slot]?.encode(into: &writer)
            }
        }
    }

    /// Participants must be restored before, and connected with their sponsors.
    func restoreWindows(_ reader: inout WireReader) throws(WireError) {
        windowState = WindowState(open: try reader.id(), settled: try reader.id())
        closedThrough = try reader.id()
        settledThrough = try reader.id()
        guard windowState.isPossible, closedThrough < windowState.open,
            settledThrough == min(closedThrough, windowState.settled)
        else { throw .invalid(field: "closed window", value: UInt64(closedThrough.rawValue)) }
        try restoreReports(&reader)

        let unclosed = try reader.u32()
        guard unclosed == windowState.open.rawValue - closedThrough.rawValue else {
            throw .invalid(field: "windows", value: UInt64(unclosed))
        }
        for number in closedThrough.rawValue + 1...windowState.open.rawValue {
            let window = try restoreUnclosed(WindowID(number), &reader)
            if window.id < windowState.open {
                ended.append(window)
            } else {
                for slot in window.slots { positions[slot] = window.positions[slot] ?? Position() }
            }
        }
    }

    private func restoreReports(_ reader: inout WireReader) throws(WireError) {
        let count = try reader.count("reports", atMost: Limits.keptReports)
        guard count == min(Int(closedThrough.rawValue), Limits.keptReports) else {
            throw .invalid(field: "reports", value: UInt64(count))
        }
        var next = WindowID(closedThrough.rawValue - UInt32(count))
        for _ in 0..<count {
            let report = try WindowReport(decoding: &reader)
            next = next.next
            guard report.window == next else {
                throw .invalid(field: "window of a report", value: UInt64(report.window.rawValue))
            }
            reports.append(KeptReport(report, key: hashKey))
            if report.window > settledThrough { ended.append(try restoreEnded(report)) }
        }
    }

    /// A window that is closed and not settled. Everything about it is in its report.
    private func restoreEnded(_ report: WindowReport) throws(WireError) -> EndedWindow {
        var window = EndedWindow(report.window)
        for row in report.rows {
            guard (row.debits | row.credits | row.due) >> 104 == 0 else {
                throw .invalid(field: "row of a report", value: UInt64(row.participant.rawValue))
            }
            let position = Position(
                debits: row.debits, credits: row.credits, debitCount: row.debitCount, creditCount: row.creditCount)
            let slot = try restore(position, of: row.participant, in: &window)
            if row.due > 0 { window.setDue(row.due, of: slot) }
        }
        for (slot, amount) in window.money { accounts.expect(amount, of: slot) }
        return window
    }

    private func restoreUnclosed(_ id: WindowID, _ reader: inout WireReader) throws(WireError) -> EndedWindow {
        let found: WindowID = try reader.id()
        guard found == id else { throw .invalid(field: "window", value: UInt64(found.rawValue)) }
        var window = EndedWindow(id)
        for _ in 0..<(try reader.count("positions", atMost: accounts.count)) {
            let participant: ParticipantID = try reader.id()
            _ = try restore(try Position(decoding: &reader), of: participant, in: &window)
        }
        return window
    }

    /// Returns the account slot of the participant.
    private func restore(
        _ position: Position, of participant: ParticipantID, in window: inout EndedWindow
    ) throws(WireError) -> Int {
        let slot = try known(participant)
        guard accounts.rows[slot].fundsRow >= 0, window.positions[slot] == nil else {
            throw .invalid(field: "position", value: UInt64(participant.rawValue))
        }
        window.set(position, of: slot, holder: holder(of: slot))
        post(position.net, to: slot)
        return slot
    }
}
