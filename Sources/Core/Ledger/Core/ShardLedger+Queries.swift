import SuanpanClearingModel
import SuanpanWire

/// Totals of one currency on one shard, in minor units.
package struct CurrencyBalance: Hashable, Sendable {
    package var currency: UInt16
    package var postedDebits: UInt128 = 0
    package var postedCredits: UInt128 = 0
    /// Credits to other shards that are in open batches, or in closed batches that the destination has not confirmed.
    package var creditsInFlight: UInt128 = 0
}

extension ShardLedger {
    /// A day whose index is kept, open or closed.
    func keptDay(_ number: BusinessDay) -> Day? {
        days.first { $0.day == number } ?? closedDays.first { $0.day == number }
    }

    /// Whether the shard can say nothing about the ids of a day, because it no longer keeps the day's index.
    ///
    /// The shard only ever forgets the earliest day that it has. So a day without an index that is later than a closed
    /// day was never opened, and nothing was decided in it.
    package func isExpired(_ day: BusinessDay) -> Bool {
        guard day <= newestDay, keptDay(day) == nil else { return false }
        return closedDays.first.map { day < $0.day } ?? true
    }

    /// The status of a new record whose fingerprint was already in the index. `stored` is the earlier record.
    ///
    /// If one of the two records is a `queryOrVoid`, only the ids are compared. So a `queryOrVoid` gets the result of
    /// the original payment. A payment that arrives after the `queryOrVoid` gets the outcome `voided`.
    package static func compare(new: Instruction, stored: Instruction) -> SubmitStatus {
        if new.id != stored.id { return .chooseAnotherSequence }
        if new.kind == .queryOrVoid || stored.kind == .queryOrVoid { return .duplicate }
        if new.kind == .inquiry { return new.isSatisfied(by: stored) ? .duplicate : .idConflict }
        // A claim of another bill has this id.
        if new.kind == .claim, new.billSecret != stored.billSecret { return .chooseAnotherSequence }
        return new.hasSameBody(as: stored) ? .duplicate : .idConflict
    }

    /// The open days, ascending.
    package var openDays: [BusinessDay] { days.map(\.day) }
    /// The closed days whose index is still kept, ascending.
    package var retainedDays: [BusinessDay] { closedDays.map(\.day) }

    /// The entries that opened the retained and the open days.
    package var dayOpenings: [LogIndex] { (closedDays + days).map(\.openedAt) }

    /// The markers that a leader puts into its next entry, in this order, so that the open days follow the calendar.
    /// Days are closed before others are opened. No day is opened twice, and none before the shard has the secret.
    package func dueMarkers(at wall: WallTime) -> [Marker] {
        guard secret != .none else { return [] }
        let wanted = calendar.openDays(at: wall)
        let kept = openDays.filter { wanted.contains($0) }
        // Only days before the calendar's first open day are closed. If the wall clock is behind, later days stay open.
        // And a day waits until all of its reservations have ended.
        var markers = openDays.filter { $0 < wanted.lowerBound }.map { Marker.closeDay($0) }.filter(admits)
        var room = Limits.maximumOpenDays - (openDays.count - markers.count)
        var day = wanted.lowerBound
        while day <= wanted.upperBound {
            if day > newestDay, !kept.contains(day), room > 0 {
                markers.append(.openDay(day))
                room -= 1
            }
            day = day.next
        }
        return markers
    }

    /// Whether the ledger accepts this marker now. Otherwise the marker changes nothing.
    package func admits(_ marker: Marker) -> Bool {
        switch marker {
        case .openDay(let day): secret != .none && day > newestDay && days.count < Limits.maximumOpenDays
        case .closeDay(let day): days.contains { $0.day == day && $0.reservations == 0 }
        case .reopen: !epochStarts.isEmpty
        }
    }

    package var participants: [Participant] { accounts.slotsByID().map { accounts.rows[$0].participant } }
    package func participant(_ id: ParticipantID) -> Participant? {
        accounts.slot(of: id).map { accounts.rows[$0].participant }
    }

    /// All permissions, ascending by instructing participant and then by debtors.
    package var permissionList: [Permission] { permissions.slotsByKey().map { permissions.rows[$0].permission } }

    package func position(of id: ParticipantID) -> PositionReply {
        let slot = accounts.slot(of: id)
        let account = slot.map { accounts.rows[$0] } ?? .nobody
        var rows: [PositionRow] = []
        func add(_ position: Position, _ window: WindowID) {
            rows.append(
                PositionRow(
                    window: window, postedDebits: Int128(position.debits), postedCredits: Int128(position.credits)))
        }
        if let slot {
            for window in ended {
                if let position = window.positions[slot], !position.isZero { add(position, window.id) }
            }
            add(positions[slot], windowState.open)
        }
        let funds = slot.map { accounts.funds(of: $0) } ?? .blank
        var reply = PositionReply(
            participant: id, shard: shard, status: ParticipantStatus(rawValue: account.status),
            currency: account.currency, applied: appliedIndex, directoryVersion: directoryVersion,
            settled: funds.settled, prefunded: funds.prefunded, netDebitCap: account.netDebitCap,
            reserved: slot.map { Int128(accounts.parties[$0].reserved) } ?? 0, available: account.available,
            rows: rows)
        reply.isInDefault = account.isInDefault
        reply.hasStandIn = account.hasStandIn
        return reply
    }

    /// Calls `body` for every participant whose payments this shard decides, with its available liquidity. The
    /// participants come in the order in which the shard learned of them.
    package func forEachAvailable(_ body: (ParticipantID, Int128) -> Void) {
        for slot in 0..<accounts.count where accounts.rows[slot].rights & AccountRow.decides != 0 {
            body(ParticipantID(accounts.rows[slot].id), accounts.rows[slot].available)
        }
    }

    /// Totals for each currency, in ascending order, over the windows that are not settled. As long as no shard has
    /// settled a window, the sums over all shards are equal:
    ///
    ///     Σ postedDebits = Σ postedCredits + Σ creditsInFlight
    ///
    /// There is one exception. After a destination has applied a batch, the source still counts the batch as in flight
    /// until the source has applied the confirmation. During this time the right side contains the batch twice.
    /// `creditsInFlight(to:after:)` can leave out such batches.
    ///
    /// In a new epoch, the sums are equal again when the destination has the totals of the source.
    package func balances() -> [CurrencyBalance] {
        var totals: [CurrencyBalance] = []
        func add(_ currency: UInt16, _ change: (inout CurrencyBalance) -> Void) {
            let position = totals.firstIndex { $0.currency >= currency } ?? totals.count
            if position == totals.count || totals[position].currency != currency {
                totals.insert(CurrencyBalance(currency: currency), at: position)
            }
            change(&totals[position])
        }
        for window in ended + [openPositions()] {
            for slot in window.slots {
                guard let position = window.positions[slot], !position.isZero else { continue }
                add(accounts.rows[slot].currency) {
                    $0.postedDebits += position.debits
                    $0.postedCredits += position.credits
                }
            }
        }
        for destination in 1...shardCount {
            for (creditor, amount) in amountsInFlight(to: destination, after: .zero) {
                let currency = accounts.rows[accounts.slot(of: creditor)!].currency
                add(currency) { $0.creditsInFlight += amount }
            }
        }
        return totals
    }

    /// Sum of the credits to a destination, without the batches up to `number`. Includes credits in no batch yet.
    package func creditsInFlight(to destination: ShardID, after number: BatchNumber) -> UInt128 {
        amountsInFlight(to: Int(destination.rawValue), after: number).reduce(0) { $0 + $1.amount }
    }

    private func amountsInFlight(
        to destination: Int, after number: BatchNumber
    ) -> [(creditor: ParticipantID, amount: UInt128)] {
        let stream = outgoing[destination]
        let lines = stream.unconfirmed.filter { $0.number > number && !$0.isTotals }.flatMap(\.lines)
        var amounts = lines.map { (creditor: $0.participant, amount: UInt128($0.amount)) }
        for credit in stream.waiting.flatMap({ $0 }) + openCredits.credits(to: destination, accounts) {
            amounts.append((credit.participant, credit.amount))
        }
        return amounts
    }
}
