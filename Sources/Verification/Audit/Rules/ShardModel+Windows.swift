import SuanpanClearingModel

extension ShardModel {
    /// Takes the open window and the last settled one from an entry's header.
    func enter(_ new: WindowState) {
        if new.open < windows.open || new.settled < windows.settled {
            problem(
                "its windows go back: \(new.open) is open and \(new.settled) settled, after \(windows.open) and "
                    + "\(windows.settled)")
        }
        // Only a window that all shards have closed can be settled. But this shard may have lost that.
        if new.settled > max(windows.settled, closedThrough),
            !directory.windows.mayHaveSettled(new.settled, before: epoch)
        {
            problem("window \(new.settled) is settled, but this shard has closed only window \(closedThrough)")
        }
        if new.open > windows.open {
            setAsideOpenCredits()
            for row in 0..<accounts.count where accounts[row].totals != WindowTotals() {
                earlierTotals[windows.open, default: [:]][accounts[row].id] = accounts[row].totals
                accounts[row].totals = WindowTotals()
            }
        }
        windows.raise(to: new)
        directory.windows.hear(windows, in: shard, index: index)
    }

    /// The windows that are not closed, oldest first.
    var unclosed: [WindowID] { (closedThrough.rawValue..<windows.open.rawValue).map { WindowID($0 + 1) } }

    /// What a participant has paid and received in a window that is not closed.
    func totals(of row: Int, in window: WindowID) -> WindowTotals {
        window == windows.open ? accounts[row].totals : earlierTotals[window]?[accounts[row].id] ?? WindowTotals()
    }

    /// The reports of the windows that are closed and not settled, oldest first.
    var unsettledReports: ArraySlice<ReplayedReport> { reports.drop { $0.window <= settledThrough } }

    // MARK: - Closing and settling

    /// Closes the windows whose credits are complete. Then applies the settlement of those that are settled.
    func closeWindows() {
        while closedThrough.next < windows.open,
            (1...shardCount).allSatisfy({ $0 == shard || incoming[$0].completeThrough > closedThrough })
        {
            close(closedThrough.next)
        }
        while settledThrough < min(closedThrough, windows.settled), let next = unsettledReports.first {
            applySettlement(next)
        }
    }

    private func close(_ window: WindowID) {
        // What each direct participant has at the central bank when all windows up to this one are settled. Those that
        // it sponsors count too.
        var money = [Int128](repeating: 0, count: accounts.count)
        for row in 0..<accounts.count {
            money[group(of: row)] += accounts[row].prefunded + accounts[row].settled + totals(of: row, in: window).net
        }
        for line in unsettledReports.flatMap(\.rows) { money[group(of: row(line.participant))] += line.money }

        var lines: [ReplayedRow] = []
        for row in 0..<accounts.count {
            let totals = totals(of: row, in: window)
            let due = money[row] < 0 ? money[row].magnitude : 0
            guard totals != WindowTotals() || due > 0 else { continue }
            lines.append(
                ReplayedRow(
                    participant: ParticipantID(accounts[row].id), currency: accounts[row].currency, totals: totals,
                    due: due))
        }
        lines.sort { $0.participant < $1.participant }
        let report = ReplayedReport(window: window, rows: lines, key: key)
        earlierTotals[window] = nil
        keep(report)
        mix(report.hash)
    }

    /// Adds the report of the next closed window.
    func keep(_ report: ReplayedReport) {
        closedThrough = report.window
        reports.append(report)
        if reports.count > Limits.keptReports { reports.removeFirst() }
        for line in report.rows {
            closedBooks[BookKey(window: report.window, currency: line.currency), default: .init()].add(line.totals)
            accounts[row(line.participant)].closedNet += line.totals.net
            accounts[row(line.participant)].closedDues += Int128(line.due)
        }
        directory.windows.close(report, cumulative: epoch > .zero ? cumulativeReport : nil, by: shard, in: epoch)
    }

    /// The net positions and dues of all closed windows together. The difference after a loss is made from it.
    var cumulativeReport: ReplayedReport {
        let lines = (0..<accounts.count).map { accounts[$0] }.filter { $0.closedNet != 0 || $0.closedDues != 0 }.map {
            var totals = WindowTotals()
            totals.add(net: $0.closedNet)
            return ReplayedRow(
                participant: ParticipantID($0.id), currency: $0.currency, totals: totals, due: $0.closedDues.magnitude)
        }
        return ReplayedReport(window: closedThrough, rows: lines.sorted { $0.participant < $1.participant }, key: key)
    }

    /// The positions of a settled window become money at the central bank.
    private func applySettlement(_ report: ReplayedReport) {
        for line in report.rows {
            let row = row(line.participant)
            accounts[row].settled += line.money
            accounts[row].net -= line.totals.net
            tally(line.currency) { $0.collected += line.due }
        }
        settledThrough = report.window
        directory.windows.applySettlement(report)
    }

    /// Debits and credits by window and currency.
    var books: [BookKey: WindowTotals] {
        var sums = closedBooks
        for window in unclosed {
            for row in 0..<accounts.count where totals(of: row, in: window) != WindowTotals() {
                let key = BookKey(window: window, currency: accounts[row].currency)
                sums[key, default: .init()].add(totals(of: row, in: window))
            }
        }
        return sums
    }
}

extension WindowTotals {
    /// Adds only the money.
    mutating func add(_ other: WindowTotals) {
        debits += other.debits
        credits += other.credits
    }

    /// Adds a gain to the credits, and a loss to the debits.
    mutating func add(net: Int128) {
        if net < 0 { debits += net.magnitude } else { credits += net.magnitude }
    }
}
