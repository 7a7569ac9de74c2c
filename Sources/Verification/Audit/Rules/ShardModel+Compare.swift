import SuanpanClearingModel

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
                let value: UInt64 = try reader.take()
                if value != expected { return "its \(name) is \(value), the replay has \(expected)" }
            }
            _ = try reader.take(8, "a state's bytes")
            let hash: UInt64 = try reader.take()
            if hash == runningHash { return try differenceOfReports(&reader) }
            return "its running hash \(hash) is not that of the replay, \(runningHash): an outcome, a batch or a "
                + "report differs"
        } catch {
            return "cannot be decoded: \(error)"
        }
    }

    /// Compares the reports of the closed windows. The reader stands behind the running hash.
    private func differenceOfReports(_ reader: inout ByteReader) throws(DecodeError) -> String? {
        _ = try reader.take(23 * reader.count("epochs", atMost: Int(Epoch.last.rawValue)), "a state's epochs")
        _ = try reader.take(52, "a state's directory")
        // Participants, permissions and blocks.
        for size in [75, 60, 13] {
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

    /// Another model of this shard, with this state. It has no connection to other models.
    func decoded(_ state: UnsafeRawBufferPointer) throws(DecodeError) -> ShardModel {
        let findings = Findings()
        let other = ShardModel(
            shard: shard, topology: topology, directory: DirectoryModel(topology: topology, findings: findings),
            streams: StreamBook(shardCount: shardCount), entries: EntriesInMemory(), findings: findings)
        try other.restore(state)
        return other
    }

    /// Decodes a ledger's state into another model and returns the first difference; `nil` if there is none.
    ///
    /// It does not compare the daily sums of permissions, because errors there show in outcomes. It does not compare
    /// the index, because a state contains only its digest.
    func difference(fromState state: UnsafeRawBufferPointer) -> String? {
        if let fault = fault(inState: state) { return fault }
        let other: ShardModel
        do throws(DecodeError) {
            other = try decoded(state)
        } catch {
            return "it cannot be decoded: \(error)"
        }
        var first: String?
        func compare<Value: Equatable>(_ what: @autoclosure () -> String, _ value: (ShardModel) -> Value) {
            guard first == nil, value(other) != value(self) else { return }
            first = "\(what()): it has \(value(other)), the replay \(value(self))"
        }
        if other.secret != secret { return "its secret is different" }
        compare("the position in the directory") { [$0.directoryCursor, $0.directoryVersion, $0.newestVersion] }
        compare("the reasons to reopen the shard") { $0.epochStarts.map(\.reopenReasons) }
        compare("the starts of the epochs") {
            $0.epochStarts.map {
                [UInt64($0.epoch.rawValue), $0.nextOrdinal, $0.ledgerTime, UInt64($0.window.rawValue)]
            }
        }
        compare("the horizon", \.horizon)
        compare("the calendar", \.calendar)
        if other.blocks.rows != blocks.rows { return first ?? "its blocks are different" }
        compare("the open days and the newest one") { $0.openDays.map(\.day) + [$0.newestDay] }
        compare("the windows") { [$0.windows.open, $0.windows.settled, $0.closedThrough, $0.settledThrough] }
        compare("the number of reservations", \.reservations.count)
        for (id, mine) in reservations.sorted(by: { $0.value.ordinal < $1.value.ordinal }) {
            compare("the reservation of payment \(mine.payment.id)") { $0.reservations[id] }
        }
        first = first ?? products.difference(to: other.products)
        compare("the number of participants", \.accounts.count)
        for id in (0..<accounts.count).map({ ParticipantID(accounts[$0].id) }) {
            guard other.row(id) >= 0 else { return first ?? "it does not know participant \(id)" }
            func account(_ model: ShardModel) -> Account { model.accounts[model.row(id)] }
            compare("net, settled, net debit cap, prefunded, sponsored money and dues of participant \(id)") { model in
                let one = account(model)
                return [one.net, one.settled, Int128(one.netDebitCap), one.prefunded, one.sponsored, one.closedDues]
            }
            compare("participant \(id) in the open window") { account($0).totals }
            compare("whether participant \(id) may send and receive") { [account($0).maySend, account($0).mayReceive] }
            compare("the authorisations of participant \(id)") { account($0).authorisations }
        }
        // A correction may leave a window without positions.
        if other.earlierTotals != earlierTotals.filter({ !$0.value.isEmpty }) {
            return first ?? "its positions in earlier open windows are different"
        }
        for peer in 1..<shardCount + 1 where peer != shard {
            compare("the stream to shard \(peer)") { $0.outgoing[peer] }
            compare("the stream from shard \(peer)") { $0.incoming[peer] }
        }
        compare("the sum of open credits") { $0.openCredits.reduce(UInt128(0)) { $0 + $1.amount } }
        return first
    }
}
