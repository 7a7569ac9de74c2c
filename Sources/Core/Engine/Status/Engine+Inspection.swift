import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// The state of one group after a loop iteration, for checks from outside the engine. Contains only plain values, so
/// that copying is fast.
package struct GroupInspection: Equatable, Sendable {
    package var shard: ShardID
    package var raft: RaftInspection
    /// The last committed entry and the last applied entry.
    package var commit: LogIndex
    package var applied: LogIndex
    /// A hash over all applied entries (docs/reference/entries.md). 0 for the directory, which has no such hash.
    package var runningHash: UInt64
    /// The directory version that the group has applied completely.
    package var directoryVersion: DirectoryVersion
}

/// How much memory a node uses for everything that `Limits` restricts. Most values are the largest of their kind.
package struct ResourceInspection: Hashable, Sendable {
    package var unsyncedBytes = 0
    package var cachedBytes = 0
    package var queuedRecords = 0
    /// Records that were in flight when a leader proposed its newest entry, and still are. And the limit for them.
    package var pipelinedRecords = 0
    package var pipelineRecords = 1
    package var uncommittedEntries = 0
    package var waitingBatches = 0
    package var unconfirmedBatches = 0
    package var openDays = 0
    package var connectionRequests = 0
    package var postponedRefusals = 0
    package var connectionBytes = 0
    package var outputBytes = 0
    package var recordInquiries = 0
    package var originalReads = 0
    package var reads = 0
    package var pageReads = 0
    package var groups = 0
}

// Functions for checks from outside the engine. They change nothing.
extension Engine {
    /// Number of groups on this node. Groups appear during the start, and come and go when replicas move.
    package var inspectedGroups: Int { replicas.groups.all.count }

    /// 64 bits that change when the group changes. `position` is the group's position in shard order. O(1), so fast
    /// enough for every loop iteration.
    package func inspectionStamp(_ position: Int) -> UInt64 {
        let group = replicas.groups.all[position]
        precondition(group.mirrorsRaft, "shard \(group.shard) has missed a change of its Raft replica")
        let indexes = group.applied.rawValue << 32 ^ group.commit.rawValue ^ UInt64(group.shard.rawValue) << 48
        return group.raft.inspectStamp() ^ (indexes &* 0xBF58_476D_1CE4_E5B9)
    }

    /// Returns the state of a group. `position` is the group's position in shard order. O(1).
    package func inspectGroup(_ position: Int) -> GroupInspection {
        let group = replicas.groups.all[position]
        return GroupInspection(
            shard: group.shard, raft: group.raft.inspect(), commit: group.commit, applied: group.applied,
            runningHash: group.clearing?.ledger.runningHash ?? 0, directoryVersion: group.ledger.directoryVersion)
    }

    /// The groups that this node leads, and that wait for an operator to confirm the date. O(groups).
    package var shardsAwaitingDate: [ShardID] {
        replicas.groups.all.filter { $0.isReady && $0.awaitsDate(in: context) }.map(\.shard)
    }

    /// The address of the log's next write batch.
    package var logEndAddress: LogAddress { replicas.log.lastAddress }

    /// How far this node knows the log of a peer to be durable.
    package func knownLogEnd(of replica: ReplicaID) -> LogAddress? {
        links.peer(replica.node).flatMap { $0.mark.incarnation == replica.incarnation ? $0.mark.synced : nil }
    }

    /// Whether this node has found that its disk is an old image, and would still know it after a crash.
    package var hasFencedOldImage: Bool {
        replicas.isOldImage && phase != .starting && replicas.log.syncedThrough >= replicas.fencedAt
    }

    /// The current membership of a group. Empty if this node has no replica of the group.
    package func membership(of shard: ShardID) -> Membership {
        replicas.groups[shard]?.raft.inspectMembership() ?? .empty
    }

    /// The term of an entry in a replica's log; `nil` if the entry is not in the log.
    package func term(of shard: ShardID, at index: LogIndex) -> Term? {
        replicas.groups[shard]?.raft.termInPlace(at: index)
    }

    /// The entry that opened a shard's oldest kept day; `nil` if the replica keeps no day.
    package func firstKeptEntry(of shard: ShardID) -> LogIndex? {
        replicas.groups[shard].flatMap { replicas.dayOpenings(of: $0).min() }
    }

    /// Calls `body` for every other shard, with the state of the credit streams to and from that shard. O(shards).
    package func forEachStream(of shard: ShardID, _ body: (ShardID, StreamInspection) -> Void) {
        guard let ledger = replicas.groups[shard]?.clearing?.ledger else { return }
        for other in 1..<UInt16(ledger.shardCount) + 1 where other != shard.rawValue {
            body(ShardID(other), ledger.inspectStream(with: ShardID(other)))
        }
    }

    /// The encoded state of a shard that clears payments. Equal states have equal encodings. O(state).
    package func encodedState(of shard: ShardID) -> Slab? { replicas.groups[shard]?.clearing?.ledger.encodeState() }

    /// The hash of a group's complete state. O(state).
    package func stateHash(of shard: ShardID) -> UInt64? { replicas.groups[shard]?.ledger.stateHash }

    /// What a shard's index contains for an id, or `nil`.
    ///
    /// - Parameter files: gives the contents of this node's runs.
    package func indexHit(
        of id: TransactionID, in shard: ShardID, files: (FileName) -> UnsafeRawBufferPointer? = { _ in nil }
    ) -> IndexHit? {
        guard let shard = replicas.groups[shard]?.clearing else { return nil }
        return shard.ledger.lookup(id) { shard.runs($0).inspect($1, in: $2, files: files) }
    }

    /// The sorted runs of a shard that this node believes to be complete and undamaged.
    package func soundRuns(of shard: ShardID) -> [SortedRunName] {
        SortedRunKind.allCases.flatMap { replicas.runs.set($0, of: shard)?.soundNames ?? [] }
    }

    /// Whether a shard has no index for the id's business day, and so cannot tell whether the id was used.
    package func isExpired(_ id: TransactionID, in shard: ShardID) -> Bool {
        replicas.groups[shard]?.clearing?.ledger.isExpired(id.day) ?? false
    }

    /// Calls `body` for every participant of the shard, with the participant's available liquidity.
    /// O(participants).
    package func forEachAvailable(in shard: ShardID, _ body: (ParticipantID, Int128) -> Void) {
        replicas.groups[shard]?.clearing?.ledger.forEachAvailable(body)
    }

    /// The last settlement window that a shard's replica has closed; 0 = none.
    package func closedThrough(in shard: ShardID) -> WindowID {
        replicas.groups[shard]?.clearing?.ledger.closedThrough ?? .zero
    }

    /// A replica's report of a closed window; `nil` if it has none.
    package func report(of window: WindowID, in shard: ShardID) -> (rows: [SettlementRow], hash: UInt64)? {
        replicas.groups[shard]?.clearing?.ledger.report(of: window)
    }

    /// Measures what the node keeps in memory. O(groups × shards + connections), so too slow for every loop iteration.
    package func inspectResources() -> ResourceInspection {
        var found = ResourceInspection(
            unsyncedBytes: replicas.log.unsyncedBytes, recordInquiries: payments.duplicateCheck.inquiries,
            originalReads: payments.duplicateCheck.readCount, reads: payments.queries.ids.used,
            groups: replicas.groups.all.count)
        found.pipelineRecords = context.configuration.pipelineRecords
        found.pageReads = payments.pageReads.count
        for group in replicas.groups.all {
            found.cachedBytes = max(found.cachedBytes, group.raft.cachedBytes)
            found.uncommittedEntries = max(found.uncommittedEntries, group.raft.inspectProposals())
            found.postponedRefusals += group.postponed.count
        }
        for leader in payments.shardLeaders {
            found.queuedRecords = max(found.queuedRecords, leader.queuedRecords)
            let newest = leader.proposed.last?.entry.records ?? 0
            found.pipelinedRecords = max(found.pipelinedRecords, leader.proposedRecords - newest)
            for stream in leader.incoming { found.waitingBatches = max(found.waitingBatches, stream.waiting.count) }
        }
        for shard in replicas.groups.clearing {
            found.openDays = max(found.openDays, shard.ledger.openDays.count)
            for destination in 1...shard.ledger.shardCount {
                let unconfirmed = shard.ledger.unconfirmedBatches(to: ShardID(UInt16(destination)))
                found.unconfirmedBatches = max(found.unconfirmedBatches, unconfirmed.count)
            }
        }
        for connection in links.connections.all {
            found.connectionRequests = max(found.connectionRequests, connection.pendingRequests)
            found.connectionBytes = max(found.connectionBytes, connection.pendingBytes)
            found.outputBytes = max(found.outputBytes, connection.output.byteCount)
        }
        return found
    }
}
