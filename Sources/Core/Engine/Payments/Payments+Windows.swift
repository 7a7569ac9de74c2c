import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Settlement windows. The directory decides which window is open, and which one was settled last. Every leader writes
/// both numbers into its entries.
///
/// ```
/// command ──▶ directory's log ──▶ its replicas ──heartbeats──▶ all nodes: learn ──▶ next entry of each shard
///                                                                                     │ W: opens, and later closes
///                                                                                     ▼ S: is settled
/// ```
extension Payments {
    /// Adopts windows that the directory has decided, if they are newer. Shards that this node leads then write an
    /// entry that names them, also without payments.
    ///
    /// - Parameter heard: from this node's replica of the directory, from another node, or from an entry of a shard.
    func learn(_ heard: WindowState) {
        let known = windows
        router.windows.raise(to: heard)
        guard windows != known else { return }
        for leader in shardLeaders { leader.isQuiet = false }
    }

    /// An epoch begins. Only the windows in this node's ledgers still count: others may be of a history that is lost.
    func forgetHeardWindows() {
        router.windows = .first
        for group in replicas.groups.all { learn(group.ledger.windowState) }
    }

    // MARK: Requests

    /// - Parameter ledger: from `readDirectory`.
    func respond(_ request: WindowRequest, from ledger: DirectoryLedger, _ reply: ReplyAddress, _ sender: Authority) {
        let result = ledger.reply(to: request.operation)
        guard let operation = request.operation, result == .done else {
            return links.send(ledger.windowReply(result).named(by: context.map), to: reply)
        }
        guard directoryLeader(for: reply)?.logCommand(for: reply, { $0.add(operation) }) == true else { return }
        context.emit(.operation, ["operator": sender.summary, "command": "\(operation)"])
    }

    func respond(_ request: ReportRequest, _ reply: ReplyAddress, _ connection: Connection) {
        guard replicas.groups.isClearing(request.shard) else {
            return replicas.refuse(reply, shard: request.shard, .wrongShard)
        }
        guard let shard = replicas.groups[request.shard]?.clearing, shard.isReady else {
            return replicas.refuse(reply, shard: request.shard, .notLeader)
        }
        if replicas.refusesForEpoch(reply, shard.group) { return }
        var page = shard.page(request, for: connection)
        page.hasFork = replicas.hasFork
        links.send(page, to: reply)
    }

    /// Credits to and from a replica's shard that have stopped, and do not continue without a new epoch.
    func stoppedCredits(of replica: ClearingShard) -> [NodeStatus.StoppedCredits] {
        leader(of: replica.shard)?.stoppedCredits ?? replica.haltedCredits
    }
}

extension ClearingShard {
    /// A page of a report, with the rows that this client may see. O(rows).
    fileprivate func page(_ request: ReportRequest, for connection: Connection) -> ReportReply {
        var page = ReportReply(
            .found, shard: shard, windows: ledger.windowState, closed: ledger.closedThrough,
            waitsFor: ledger.awaitedShards)
        let authority = connection.authority
        if authority.isOverseer { page.next = ledger.nextOrdinal }
        page.epoch = ledger.epoch
        page.epochWindow = ledger.epochStarts.last?.window ?? .zero
        let window = request.window
        guard window > .zero else { return page }
        guard let report = request.isCumulative ? ledger.cumulativeReport(through: window) : ledger.report(of: window)
        else {
            page.result = window > ledger.closedThrough ? .notClosed : .forgotten
            return page
        }
        // The work is as large as the report, also for a participant that gets only one row.
        connection.largeReplies.bytes += report.rows.count * MemoryLayout<SettlementRow>.size
        let seesAll = authority.isOverseer || authority.isSettlementAgent(ledger.participant)
        // With the hash, a participant could test guesses of the other rows.
        if seesAll { page.hash = report.hash }
        let first = report.rows.partitionPoint { $0.participant <= request.after }
        for row in report.rows[first...]
        where seesAll || authority.mayInstruct(row.participant) || authority.mayInstruct(row.participant.direct) {
            if page.rows.count == ReportReply.maximumRows {
                page.hasMore = true
                break
            }
            page.rows.append(row)
        }
        return page
    }

    /// The credit streams to and from this shard that the ledger has halted.
    fileprivate var haltedCredits: [NodeStatus.StoppedCredits] {
        ledger.haltedStreams.map { stream in
            let source = stream.source
            let destination = stream.destination
            let last = destination == shard ? ledger.incomingCursor(from: source) : ledger.confirmed(by: destination)
            return NodeStatus.StoppedCredits(
                from: source, to: destination, why: "from batch \(last.number.next) on (\(stream.reason))")
        }
    }
}

extension ShardLeader {
    /// The halted credit streams, and those in which this leader misses a batch that the source no longer has.
    var stoppedCredits: [NodeStatus.StoppedCredits] {
        let lost = (1..<incoming.count).filter { incoming[$0].hasLostBatches }.map { number in
            let source = ShardID(UInt16(number))
            let next = ledger.incomingCursor(from: source).number.next
            return NodeStatus.StoppedCredits(
                from: source, to: shard, why: "from batch \(next) on (shard \(source) no longer has it)")
        }
        return replica.haltedCredits + lost
    }
}
