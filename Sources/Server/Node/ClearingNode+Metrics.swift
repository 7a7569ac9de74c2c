import ClearingModel
import Engine
import Ledger
import TLS
import Text

/// The page `/metrics`: a value for each `Metric`.
extension ClearingNode {
    func metrics() -> MetricsText {
        var text = MetricsText()
        let groups = engine.groupGauges()
        for metric in Metric.allCases {
            text.begin(metric)
            write(metric, groups, to: &text)
        }
        return text
    }

    private func write(_ metric: Metric, _ groups: [GroupGauges], to text: inout MetricsText) {
        let counts = engine.metrics
        func each(_ value: (GroupGauges) -> Int) { for group in groups { text.add(value(group), "\(group.shard)") } }
        switch metric {
        case .build: text.add(1, configuration.version)
        case .cpu: text.add(Double(ProcessClock.cpu) / 1e9)
        case .residentBytes: text.add(ProcessClock.residentBytes)
        case .certificateExpiry: if let seconds = tls?.certificateSecondsLeft { text.add(seconds) }
        case .clockOffset: if let offset = engine.clockOffsetMicros { text.add(Double(offset) / 1e6) }
        case .clockJump: text.add(engine.clockJumpSeconds)
        case .activeFaults: for fault in faults.kinds { text.add(1, fault.kind, fault.peer) }
        case .loopBusy: text.add(Double(iterationTime.sum) / 1e9)
        case .loopIterations: text.add(iterationTime.count)
        case .longestIteration: text.add(longestIteration.span.milliseconds / 1e3)

        case .connections: text.add(connections.count)
        case .connectionsOpened: text.add(counts.connectionsOpened)
        case .connectionsClosed: text.add(counts.connectionsClosed)
        case .connectionsRefused: text.add(refusedHandshakes)
        case .receivedBytes: text.add(counts.bytesReceived)
        case .sentBytes: text.add(counts.bytesSent)
        case .malformedFrames: text.add(counts.malformedFrames)
        case .truncatedFrames: text.add(counts.truncatedFrames)
        case .clientMemory: text.add(memory.bytes)
        case .limitFill:
            for (name, fill) in engine.limitFills { text.add(fill, name) }
            text.add(Double(engine.clientCount) / Double(connectionLimits.clients), "connections")
            text.add(connectionLimits.handshakeFill, "handshakes")
            text.add(Double(memory.bytes) / Double(Limits.clientMemoryBytes), "client_memory")
            text.add(pageServers.map(\.fill).max() ?? 0, "http_connections")

        case .submittedRecords: text.add(counts.submittedRecords)
        case .appliedRecords: text.add(counts.appliedRecords)
        case .decisions:
            for outcome in Outcome.allCases { text.add(counts.outcomes[Int(outcome.rawValue)], outcome.name) }
        case .submitStatuses:
            for status in SubmitStatus.allCases where status != .needsDuplicateCheck {
                text.add(counts.statuses[Int(status.rawValue)], "\(status)")
            }
        case .refusals: for code in RefusalCode.allCases { text.add(counts.refused[Int(code.rawValue)], code.name) }
        case .duplicateChecks: text.add(counts.duplicateChecks)
        case .recordsFetched: text.add(counts.recordsFetched)
        case .commitTime: text.add(commitTime)
        case .creditBatchesSent: text.add(counts.creditBatchesSent)
        case .ledgerImbalance:
            var sums: [UInt16: UInt128] = [:]
            for imbalance in groups.flatMap(\.imbalances) { sums[imbalance.currency, default: 0] += imbalance.amount }
            for currency in sums.keys.sorted() { text.add(sums[currency, default: 0], Money.letters(currency)) }

        case .subscriptions: text.add(engine.subscriptionCount)
        case .notifications: text.add(counts.notifications)
        case .expiredFrames: text.add(counts.expiredFrames)

        case .logWrittenBytes: text.add(diskStatistics.bytesWritten)
        case .logSyncs: text.add(diskStatistics.syncs)
        case .writeTime: text.add(diskStatistics.writeTime)
        case .syncTime: text.add(diskStatistics.syncTime)
        case .logThreadBusy: text.add(Double(diskStatistics.writeLaneBusy) / 1e9)
        case .readThreadBusy: text.add(Double(diskStatistics.readLaneBusy) / 1e9)
        case .unsyncedBytes: text.add(engine.unsyncedBytes)
        case .freeBytes: if let free = engine.freeBytes { text.add(free) }

        case .checkpoints: text.add(counts.checkpoints)
        case .snapshotsSent: text.add(counts.snapshotsSent)
        case .snapshotsInstalled: text.add(counts.snapshotsInstalled)
        case .damagedRecords: text.add(counts.damagedRecords)
        case .statesLost: text.add(counts.statesLost)
        case .repairRequests: text.add(counts.repairRequests)
        case .repairedEntries: text.add(counts.repairedEntries)
        case .backfillRequests: text.add(counts.backfillRequests)
        case .backfilledEntries: text.add(counts.backfilledEntries)
        case .stateHashMismatches: text.add(counts.stateHashMismatches)

        case .openWindow: text.add(engine.windows.open.rawValue)
        case .settledWindow: text.add(engine.windows.settled.rawValue)

        case .electionsWon: text.add(counts.elections)
        case .failoverTime: text.add(failoverTime)
        case .shardLeader: each { $0.isLeader ? 1 : 0 }
        case .shardTerm: each { Int(clamping: $0.term.rawValue) }
        case .shardCommitIndex: each { Int(clamping: $0.commit.rawValue) }
        case .shardAppliedIndex: each { Int(clamping: $0.applied.rawValue) }
        case .shardQueue: each { $0.queuedRecords }
        case .shardFollowerLag: each { $0.lag }
        case .shardUnconfirmedBatches: each { $0.unconfirmedBatches }
        case .shardHaltedStreams: each { $0.haltedStreams }
        case .shardClosedWindow: each { Int($0.closedWindow.rawValue) }
        case .shardAwaitedShards: each { $0.awaitedShards }
        case .shardMissingEntries: each { $0.missingEntries }
        case .shardDamagedEntries: each { $0.damagedEntries }
        case .shardNotVoting: each { $0.isNotVoting ? 1 : 0 }
        case .shardBlocked:
            for group in groups {
                for blocker in group.blockers { text.add(1, "\(group.shard)", blocker.kind.rawValue) }
            }
        case .shardLedgerAhead:
            for group in groups {
                if let ahead = group.ledgerAheadMicros { text.add(Double(ahead) / 1e6, "\(group.shard)") }
            }
        case .shardTableFill:
            for group in groups {
                for fill in group.tableFills { text.add(fill.ratio, "\(group.shard)", fill.table.rawValue) }
            }
        case .shardCreditsInFlight:
            for group in groups {
                for balance in group.balances {
                    text.add(balance.creditsInFlight, "\(group.shard)", Money.letters(balance.currency))
                }
            }
        }
    }
}
