import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanTestKit
import SuanpanWire
import Testing

// Windows, and money at the central bank.
extension AuditedCluster {
    func order(_ order: WindowOperation) { commitDirectory { $0.add(order) } }
    func cutOff() { order(.cutOff(directoryLedger.windows.open.next)) }

    func isClosed(_ window: WindowID) -> Bool { ledgers.allSatisfy { $0.closedThrough >= window } }

    /// The digest of what all shards report of a closed window.
    func digest(of window: WindowID) -> UInt64 {
        let hashes = ledgers.map { $0.report(of: window)!.hash.littleEndian }
        return hashes.withUnsafeBytes { SipHash(cluster: topology.cluster).hash($0) }
    }

    /// The central bank books the next window, or the difference after a loss, if all shards have closed it.
    func settleWindow() {
        let (next, epoch) = (directoryLedger.windows.settled.next, directoryLedger.epoch)
        guard directoryLedger.windowReply(.done).settledEpoch == epoch else {
            if let (last, digest) = difference { order(.settled(last, digest: digest, epoch: epoch)) }
            return
        }
        if isClosed(next) { order(.settled(next, digest: digest(of: next), epoch: epoch)) }
    }

    /// The last window of the difference, and its digest; `nil` = a shard has not closed it.
    var difference: (last: WindowID, digest: UInt64)? {
        let last = ledgers.compactMap(\.epochStarts.last?.window).reduce(directoryLedger.windows.settled.next, max)
        guard isClosed(last) else { return nil }
        let hashes = ledgers.map { $0.cumulativeReport(through: last)!.hash.littleEndian }
        return (last, hashes.withUnsafeBytes { SipHash(cluster: topology.cluster).hash($0) })
    }

    /// Nothing new happens, until every credit is posted and all windows before the open one are closed.
    func rest() {
        for _ in 0..<12 {
            for shard in 1...shardCount { commit(shard, flush: true) { addCredits(shard, &$0) } }
        }
    }

    /// Some participants of this shard bring money to the central bank, or want some back. Some records are wrong.
    func cash(_ shard: Int) -> [Instruction] {
        let owners = people.map(\.id).filter { Int(topology.slots.home(of: $0).rawValue) == shard }
        let agent = population.participants.last { $0.kind == .settlementAgent }!
        return (0..<3).map { _ in
            nextSequence += 1
            let id = TransactionID(
                debtor: owners[Int(random.below(UInt64(owners.count)))], instructing: agent.id, day: day,
                sequence: nextSequence)
            var one = Instruction(
                id: id, kind: random.below(2) == 0 ? .deposit : .withdrawal, amount: 1 + random.below(60_000),
                currency: Population.currency, creditor: .none)
            switch random.below(30) {
            case 0: one.amount = 0
            case 1: one.currency = 840
            case 2: one.creditor = people[0].id
            case 3: one.id.instructing = people[0].id
            case 4..<8: one.timeoutOrReason = UInt16(1 + random.below(4) / 3)
            default: break
            }
            return one
        }
    }

    // MARK: - Forged credits

    /// A batch that continues a stream, and that the source has never closed.
    func forgedBatch(
        from source: Int, to destination: Int, window: WindowID = WindowID(1), completeThrough: WindowID = .zero,
        _ lines: [CreditLine]
    ) -> CreditBatch {
        let from = ShardID(UInt16(source))
        let last = ledger(destination).incomingCursor(from: from)
        return CreditBatch(
            source: from, destination: ShardID(UInt16(destination)), number: last.number.next,
            sourceIndex: indexes[source], sourceTerm: term, directoryVersion: .zero, previousHash: last.hash,
            window: window, completeThrough: completeThrough, lines: lines, key: SipHash(cluster: topology.cluster))
    }

    /// The same batch, but its first creditor gets 1,000 more.
    func enlarged(_ real: CreditBatch) -> CreditBatch {
        var lines = real.lines
        lines[0].amount += 1_000
        return CreditBatch(
            source: real.source, destination: real.destination, number: real.number, sourceIndex: real.sourceIndex,
            sourceTerm: real.sourceTerm, directoryVersion: real.directoryVersion, previousHash: real.previousHash,
            window: real.window, completeThrough: real.completeThrough, lines: lines,
            key: SipHash(cluster: topology.cluster))
    }

    // MARK: - Replay

    /// Gives a replay the logs of the first node. The caller must keep the entries as long as the replay.
    func replayed(idSpan: UInt64? = nil) throws -> (replay: LiveReplay, logs: [[RaftEntry]]) {
        let replay = LiveReplay(topology: topology, idSpan: idSpan)
        replay.announce(term.epoch)
        var logs: [[RaftEntry]] = []
        for (shard, last) in indexes.enumerated() {
            let id = ShardID(UInt16(shard))
            logs.append(try #require(nodes[0].readAll(id, from: LogIndex(1), through: last)))
            for entry in logs[shard] where entry.kind == .data {
                replay.apply(entry.payload.bytes, shard: id, index: entry.index, term: entry.term)
            }
        }
        return (replay, logs)
    }
}
