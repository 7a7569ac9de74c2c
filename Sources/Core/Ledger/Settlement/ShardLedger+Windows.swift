import SuanpanClearingModel
import SuanpanWire

// The life cycle of a window on a shard:
//
//     open     payments are booked in it                       until an entry names a later open window
//     ended    credits of other shards still arrive            until every other shard says that they are complete
//     closed   its report of net positions is final            until the central bank has booked it
//     settled  its net positions are part of the settled balances
//
// Of these steps, only the last changes a participant's available liquidity: it rises by the participant's due.

extension ShardLedger {
    /// The shards whose credits are missing, so that the next window cannot close. Empty if only the cut-off is
    /// missing.
    package var awaitedShards: [ShardID] {
        guard closedThrough.next < windowState.open else { return [] }
        return (1...UInt16(shardCount)).map { ShardID($0) }.filter {
            $0 != shard && incoming[Int($0.rawValue)].completeThrough <= closedThrough
        }
    }

    /// The report of a closed window with its hash; `nil` = not closed, or forgotten.
    package func report(of window: WindowID) -> (rows: [SettlementRow], hash: UInt64)? {
        let position = reports.count - 1 - (Int(closedThrough.rawValue) - Int(window.rawValue))
        guard reports.indices.contains(position) else { return nil }
        return (reports[position].rows, reports[position].hash)
    }

    /// The net positions and dues of all windows up to this one, with their hash; `nil` = the window is not closed, or
    /// a later one is settled. O(participants of the shard × unsettled windows).
    package func cumulativeReport(through last: WindowID) -> (rows: [SettlementRow], hash: UInt64)? {
        guard settledThrough <= last, last <= closedThrough else { return nil }
        var rows: [SettlementRow] = []
        for position in 0..<accounts.funds.count {
            let funds = accounts.funds[position]
            let slot = Int(accounts.funds[position].slot)
            var net = funds.settled - Int128(funds.dues)
            var due = funds.dues
            for window in ended where window.id <= last {
                net += window.positions[slot]?.net ?? 0
                due += window.gain(of: slot).due
            }
            guard net != 0 || due != 0 else { continue }
            rows.append(
                SettlementRow(
                    participant: ParticipantID(accounts.rows[slot].id), currency: accounts.rows[slot].currency,
                    debits: min(net, 0).magnitude, credits: max(net, 0).magnitude, due: due))
        }
        rows.sort { $0.participant < $1.participant }
        return (rows, KeptReport(WindowReport(window: last, rows: rows), key: hashKey).hash)
    }

    // MARK: Applying

    /// Takes over the windows of an entry's header.
    func enter(_ windows: WindowState) {
        precondition(
            windows.open >= windowState.open && windows.settled >= windowState.settled, "windows never go back")
        if windows.open > windowState.open {
            let last = openPositions()
            for slot in last.slots { positions[slot] = Position() }
            ended.append(last)
            // A shard without a leader learns of several cut-offs at once.
            for skipped in windowState.open.rawValue + 1..<windows.open.rawValue {
                ended.append(EndedWindow(WindowID(skipped)))
            }
            rollOpenCredits(to: windows.open)
        }
        windowState = windows
    }

    /// The positions of the open window, in the form that they have after its end. O(participants of the shard).
    func openPositions() -> EndedWindow {
        var window = EndedWindow(windowState.open)
        for row in 0..<accounts.funds.count {
            let slot = Int(accounts.funds[row].slot)
            if !positions[slot].isZero { window.set(positions[slot], of: slot, holder: holder(of: slot)) }
        }
        return window
    }

    /// Changes a participant's position in a window that is not closed.
    ///
    /// - Parameter amount: the change of the participant's net position.
    func book(_ amount: Int128, for slot: Int, in window: WindowID, _ change: (inout Position) -> Void) {
        if window >= windowState.open {
            change(&positions[slot])
        } else {
            ended[offset(of: window)].book(amount, for: slot, holder: holder(of: slot), change)
        }
        post(amount, to: slot)
    }

    /// The index of a window in `ended`.
    private func offset(of window: WindowID) -> Int { Int(window.rawValue - settledThrough.rawValue) - 1 }

    /// Closes and settles every window that is ready for it.
    func closeAndSettle() {
        while closedThrough.next < windowState.open, awaitedShards.isEmpty { closeNext() }
        while settledThrough < min(closedThrough, windowState.settled) { settleNext() }
    }

    /// Closes the next window. O(participants of the shard), however many windows wait for their settlement. After an
    /// outage of another shard, one entry may close dozens of them.
    private func closeNext() {
        let window = closedThrough.next
        let offset = offset(of: window)
        for row in 0..<accounts.funds.count {
            let funds = accounts.funds[row]
            let slot = Int(funds.slot)
            guard ParticipantID(accounts.rows[slot].id).sponsor == nil else { continue }
            let money = funds.total + funds.expected + ended[offset].gain(of: slot).net
            if money < 0 { ended[offset].setDue(money.magnitude, of: slot) }
        }
        for (slot, amount) in ended[offset].money { accounts.expect(amount, of: slot) }
        let rows = ended[offset].slots.map { row(of: $0, in: ended[offset]) }
        let report = KeptReport(
            WindowReport(window: window, rows: rows.sorted { $0.participant < $1.participant }), key: hashKey)
        reports.append(report)
        if reports.count > Limits.keptReports { reports.removeFirst() }
        closedThrough = window
        mix(report.hash)
    }

    private func row(of slot: Int, in window: EndedWindow) -> SettlementRow {
        let position = window.positions[slot] ?? Position()
        return SettlementRow(
            participant: ParticipantID(accounts.rows[slot].id), currency: accounts.rows[slot].currency,
            debits: position.debits, credits: position.credits, debitCount: position.debitCount,
            creditCount: position.creditCount, due: window.gain(of: slot).due)
    }

    private func settleNext() {
        let window = ended.removeFirst()
        for (slot, amount) in window.money { accounts.expect(-amount, of: slot) }
        for slot in window.slots {
            let row = row(of: slot, in: window)
            accounts.settle(row, of: slot)
            post(Int128(row.due), to: slot)
        }
        settledThrough = window.id
    }
}
