import ClearingModel

extension ShardModel {
    /// Compares the first fields of a ledger's state and its reports with this model. Returns the difference; `nil` if
    /// they agree.
    func fault(inState state: UnsafeRawBufferPointer) -> String? {
        do throws(DecodeError) {
            var reader = ByteReader(state)
            try reader.stateHead(shard: shard, shardCount: shardCount, cluster: topology.cluster)
            // Entries without a payload change the index and the term, but not the state.
            _ = try reader.take(16, "a state's index and term")
            for (name, expected) in [("ledger time", ledgerTime), ("next ordinal", nextOrdinal)] {
                let value: UInt64 = try reader.take("a state")
                if value != expected { return "its \(name) is \(value), the replay has \(expected)" }
            }
            _ = try reader.take("a state's bytes", UInt64.self)
            let hash: UInt64 = try reader.take("a state's running hash")
            if hash == runningHash { return try differenceOfReports(&reader) }
            return "its running hash \(hash) is not that of the replay, \(runningHash): an outcome, a batch or a "
                + "report differs"
        } catch {
            return "cannot be decoded: \(error)"
        }
    }

    /// Compares the reports of the closed windows. The reader stands behind the running hash.
    private func differenceOfReports(_ reader: inout ByteReader) throws(DecodeError) -> String? {
        _ = try reader.take(52, "a state's directory")
        // Participants and permissions.
        for size in [59, 60] {
            let count = try reader.count("directory records", atMost: Limits.maximumPermissions)
            _ = try reader.take(count * size, "a state's directory")
        }
        _ = try reader.take(8, "a state's windows")
        let closed = try reader.window()
        if closed != closedThrough { return "it has closed window \(closed), the replay \(closedThrough)" }
        _ = try reader.take(4, "a state's windows")
        let count = try reader.count("reports", atMost: Limits.keptReports)
        if count != reports.count { return "it has \(count) reports of windows, the replay \(reports.count)" }
        for report in reports {
            guard try reader.report(key) == report else {
                return "its report of window \(report.window) is not that of the replay"
            }
        }
        return nil
    }

    /// Decodes a ledger's state into another model and returns the first difference; `nil` if there is none.
    ///
    /// It does not compare the daily sums of permissions, because errors there show in outcomes. It does not compare
    /// the index, because a state contains only its counts.
    func difference(fromState state: UnsafeRawBufferPointer) -> String? {
        if let fault = fault(inState: state) { return fault }
        let findings = Findings()
        let other = ShardModel(
            shard: shard, topology: topology, directory: DirectoryModel(topology: topology, findings: findings),
            streams: StreamBook(shardCount: shardCount), entries: EntriesInMemory(), findings: findings)
        do throws(DecodeError) {
            try other.restore(state)
        } catch {
            return "it cannot be decoded: \(error)"
        }
        return differenceOfPosition(other) ?? differenceOfReservations(other) ?? products.difference(to: other.products)
            ?? differenceOfMoney(other) ?? differenceOfStreams(other)
    }

    private func differenceOfPosition(_ other: ShardModel) -> String? {
        let (theirs, mine) = (other.directoryPosition, directoryPosition)
        if theirs != mine { return "its directory is at \(theirs), the replay's at \(mine)" }
        if other.calendar != calendar { return "its calendar is different" }
        if other.secret != secret { return "its secret is different" }
        if other.openDays.map(\.day) != openDays.map(\.day) || other.newestDay != newestDay {
            return "its open days are \(other.openDays.map(\.day)), the replay's \(openDays.map(\.day))"
        }
        let (theirWindows, myWindows) = (other.windowPosition, windowPosition)
        if theirWindows != myWindows { return "its windows are at \(theirWindows), the replay's at \(myWindows)" }
        return nil
    }

    private var directoryPosition: [UInt64] { [directoryCursor, directoryVersion, newestVersion] }
    private var windowPosition: [WindowID] { [windows.open, windows.settled, closedThrough, settledThrough] }

    private func differenceOfReservations(_ other: ShardModel) -> String? {
        if other.reservations.count != reservations.count {
            return "it has \(other.reservations.count) reservations, the replay \(reservations.count)"
        }
        let different = reservations.filter { other.reservations[$0.key] != $0.value }
        return different.min { $0.value.ordinal < $1.value.ordinal }.map {
            "its reservation of payment \($0.value.payment.id) is not that of the replay"
        }
    }

    private func differenceOfMoney(_ other: ShardModel) -> String? {
        guard other.accounts.count == accounts.count else {
            return "it has \(other.accounts.count) participants, the replay \(accounts.count)"
        }
        for row in 0..<accounts.count {
            let mine = accounts[row]
            let found = other.accountRows.find(UInt64(mine.id))
            guard found >= 0 else { return "it does not know participant \(mine.id)" }
            let theirs = other.accounts[found]
            if (theirs.net, theirs.settled, theirs.netDebitCap, theirs.prefunded, theirs.sponsored)
                != (mine.net, mine.settled, mine.netDebitCap, mine.prefunded, mine.sponsored)
            {
                return
                    "participant \(mine.id) stands at \(theirs.net) minor units with net debit cap "
                    + "\(theirs.netDebitCap), \(theirs.prefunded) "
                    + "prefunded and \(theirs.settled) settled, in the replay at \(mine.net) with \(mine.netDebitCap), "
                    + "\(mine.prefunded) and \(mine.settled)"
            }
            if theirs.totals != mine.totals {
                return "participant \(mine.id) has \(theirs.totals) in the open window, in the replay \(mine.totals)"
            }
            if theirs.maySend != mine.maySend || theirs.mayReceive != mine.mayReceive {
                return "participant \(mine.id) has other rights than in the replay"
            }
            if theirs.authorisations != mine.authorisations {
                return
                    "participant \(mine.id) authorises as \(theirs.authorisations), in the replay as "
                    + "\(mine.authorisations)"
            }
        }
        // A correction may leave a window without positions.
        return other.earlierTotals == earlierTotals.filter { !$0.value.isEmpty }
            ? nil : "its positions in earlier open windows are different"
    }

    private func differenceOfStreams(_ other: ShardModel) -> String? {
        for peer in 1..<shardCount + 1 where peer != shard {
            let (mine, theirs) = (outgoing[peer], other.outgoing[peer])
            if theirs.totals != mine.totals { return "its totals of credits to shard \(peer) are different" }
            if other.incoming[peer].totals != incoming[peer].totals {
                return "its totals of credits from shard \(peer) are different"
            }
            if theirs != mine {
                return
                    "its stream to shard \(peer) stands at \(theirs.last.name), confirmed \(theirs.confirmed.name); in "
                    + "the replay at \(mine.last.name), \(mine.confirmed.name)"
            }
            if other.incoming[peer] != incoming[peer] {
                return
                    "it applied batch \(other.incoming[peer].cursor.name) of shard \(peer), the replay "
                    + "\(incoming[peer].cursor.name)"
            }
        }
        let mine = openCredits.reduce(UInt128(0)) { $0 + $1.amount }
        let theirs = other.openCredits.reduce(UInt128(0)) { $0 + $1.amount }
        return mine == theirs ? nil : "its open credits sum to \(theirs), the replay's to \(mine)"
    }
}
