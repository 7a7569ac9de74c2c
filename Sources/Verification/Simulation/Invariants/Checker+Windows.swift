import SuanpanClearingModel
import SuanpanWire

// Checks settlement windows and the money at the central bank.
extension Checker {
    /// Looks at the reports of the windows that a replica has closed since its last iteration. After a restart, it
    /// looks at all reports that the replica has kept.
    func compareReports(_ iteration: GroupIteration) {
        let shard = iteration.shard
        let closed = iteration.engine.closedThrough(in: shard)
        let kept = WindowID(closed.rawValue - min(closed.rawValue, UInt32(Limits.keptReports)))
        var window = max(kept, iteration.track.closedWindows[shard.position])
        while violation == nil, window < closed {
            window = window.next
            guard let (rows, hash) = iteration.engine.report(of: window, in: shard) else {
                return report(
                    EqualReports.self,
                    "shard \(shard): \(iteration.replica) has closed window \(window), and has no report")
            }
            let found = ClosedReport(rows: rows, hash: hash)
            if let known = reports.find(window, of: shard) {
                report(EqualReports.self, equalReports.closed(window, iteration, found, known: known))
            } else {
                closedFirst(window, of: shard, found)
            }
        }
        iteration.track.closedWindows[shard.position] = closed
    }

    /// No replica of this shard was seen to close the window before.
    private func closedFirst(_ window: WindowID, of shard: ShardID, _ found: ClosedReport) {
        let before = reports.closedThrough
        reports.add(found, of: shard)
        for row in found.rows where mayOweNothing(row.participant, in: shard) {
            report(PrefundedOnly.self, prefundedOnly.closed(window, row))
        }
        guard reports.closedThrough > before else { return }
        guard map.epoch > .zero, window <= joinedThrough || !agreesOnLosses else {
            let rows = reports.rows(of: window)
            report(NetPositions.self, netPositions.closed(window, rows))
            return report(ClosedWindows.self, closedWindows.closed(window, rows))
        }
        guard window == joinedThrough, agreesOnLosses else { return }
        let rows = (1...window.rawValue).flatMap { reports.rows(of: WindowID($0)) }
        report(NetPositions.self, netPositions.closed(window, rows))
    }

    /// The model has applied a shard's first data entry of an epoch.
    func begin(_ epoch: Epoch, in shard: ShardID) {
        begun[shard.position] = epoch
        if !shard.isDirectory { joinedThrough = max(joinedThrough, replay.windows(of: shard).open) }
    }

    /// Whether the participant's net debit cap was 0 all the time.
    func mayOweNothing(_ participant: ParticipantID, in shard: ShardID) -> Bool {
        replay.position(of: participant, in: shard)?.netDebitCap == 0 && !replay.wasLowered(participant, in: shard)
    }

    // MARK: Replies to clients

    package func observed(_ reply: WindowReply) {
        guard violation == nil else { return }
        report(SettledOnce.self, settledOnce.observed(reply))
    }

    package func observed(_ reply: ReportReply, to request: ReportRequest) {
        guard violation == nil, !isOutdated(request.shard) else { return }
        let known = reports.find(request.window, of: request.shard)
        report(EqualReports.self, equalReports.observed(reply, to: request, known: known))
    }

    // MARK: The central bank

    /// The settlement agent submits a window to the central bank, perhaps again.
    package func settles(_ window: WindowID, digest: UInt64, isDifference: Bool = false) {
        guard violation == nil else { return }
        report(SettledOnce.self, settledOnce.handedIn(window, digest: digest, isDifference: isDifference))
    }

    /// Compares an account at the central bank with the ledger.
    ///
    /// - Parameters:
    ///   - group: the direct participant that has the account, and then those that it sponsors.
    ///   - underWay: what an order changes whose decision the central bank does not know yet.
    ///   - settled: the last window that the central bank has settled.
    package func account(of group: [ParticipantID], has balance: Int128, underWay: Int128, settled: WindowID) {
        guard violation == nil, let owner = group.first else { return }
        let shard = topology.slots.home(of: owner)
        var ledger = group.reduce(Int128(0)) { sum, participant in
            let position = replay.position(of: participant, in: shard)
            return sum + (position.map { $0.prefunded + $0.settled } ?? 0)
        }
        // The shard may not know yet that the last windows are settled.
        var window = replay.settledThrough(of: shard)
        while window < settled {
            window = window.next
            for row in reports.find(window, of: shard)?.rows ?? [] where group.contains(row.participant) {
                ledger += row.net + Int128(row.due)
            }
        }
        report(
            MoneyAtCentralBank.self,
            moneyAtCentralBank.compare(owner, balance, underWay: underWay, ledger: ledger))
    }
}
