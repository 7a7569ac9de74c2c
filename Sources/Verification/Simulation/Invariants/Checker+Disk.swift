import SuanpanAudit
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

// Checks what is written to the disks.
extension Checker {
    /// A complete write to a file has ended.
    package func wrote(_ node: NodeID, file: FileName, offset: UInt64, slabs: [Slab]) {
        if case .snapshotIncoming = file { track(node)?.hasSnapshots = true }
        guard violation == nil, case .segment(let number) = file, let track = track(node) else { return }
        var details: String?
        let fault = track.log.wrote(segment: number, offset: offset, slabs.map(\.bytes)) { record, payload in
            switch record.kind {
            case .entry, .repair:
                track.give(record.index, of: record.shard)
                if let found = take(record, payload, track.replica), details == nil { details = found }
            case .truncation:
                let last = track.engine == nil ? nil : track.last[record.shard.position]
                report(LeaderAppendOnly.self, leaderAppendOnly.truncated(track.replica, record, now: last))
            case .hardState, .logStart: report(ElectionSafety.self, electionSafety.wrote(record, track))
            }
        }
        report(LogMatching.self, details)
        report(DurableRecords.self, durableRecords.decoded(track.replica, fault: fault))
    }

    /// Remembers an entry, or compares it with the known entry of the same index and term.
    private func take(_ record: WrittenRecord, _ payload: UnsafeRawBufferPointer, _ replica: ReplicaID) -> String? {
        let shard = record.shard.position
        let known = tables[shard].find(record.index, record.term)
        let details = logMatching.wrote(record, by: replica, known: known)
        if known == nil || (known?.previousTerm == nil && record.kind == .entry) {
            tables[shard].put(
                record.index,
                KnownEntry(
                    term: record.term, previousTerm: record.kind == .entry ? record.previousTerm : nil,
                    kind: record.detail, checksum: record.checksum, payload: known?.payload ?? arena.keep(payload)))
        }
        if known == nil { report(OldImagesWait.self, oldImagesWait.wrote(record, by: replica)) }
        if !record.shard.isDirectory, record.detail == EntryKind.data.rawValue, let header = EntryHeader.peek(payload) {
            newestStamps[shard] = max(newestStamps[shard], header.ledgerTime)
        }
        if known == nil, record.detail == EntryKind.configuration.rawValue,
            let membership = try? Membership(decoding: Slab(copying: payload))
        {
            let proposed = ProposedMembership(index: record.index, term: record.term, membership: membership)
            proposedMemberships[shard].append(proposed)
        }
        return details
    }

    /// Everything that was written to this file before is now durable.
    package func synced(_ node: NodeID, file: FileName) {
        guard case .segment(let number) = file, let track = track(node) else { return }
        track.log.synced(segment: number)
        track.rememberVotes()
        for shard in shards where violation == nil { checkSuccession(in: shard) }
    }

    package func renamed(_ node: NodeID, to: FileName) {
        if case .checkpoint(let shard, let index) = to { track(node)?.namedCheckpoints.append((shard, index)) }
        if case .run(let name) = to, let track = track(node), !isAstray(track, in: name.shard),
            let bytes = track.files.disk.contents(to)
        {
            if !equalSortedRuns.isKnown(name) {
                report(LedgerModel.self, ledgerModel.wrote(to, bytes, by: track.replica, replay))
            }
            report(EqualSortedRuns.self, equalSortedRuns.wrote(name, bytes, by: track.replica))
        }
    }

    /// All creations, renames and removals so far are durable.
    package func directorySynced(_ node: NodeID) {
        guard let track = track(node) else { return }
        for (shard, index) in track.namedCheckpoints {
            track.checkpoints[shard.position] = max(track.checkpoints[shard.position], index)
        }
        track.namedCheckpoints.removeAll()
    }

    /// The track of this replica, even if its disk was emptied since then. `nil` if the replica never ran.
    func track(_ replica: ReplicaID) -> NodeTrack? {
        if let track = track(replica.node), track.replica == replica { return track }
        return former.last { $0.replica == replica }
    }

    /// Whether the entry is durable on a replica's disk, either in the log or as part of a state.
    func holding(_ voter: ReplicaID, _ shard: ShardID, _ index: LogIndex, _ term: Term) -> CommittedOnQuorum.Holding {
        guard let track = track(voter) else { return .absent }
        if let entry = track.log.entry(of: shard, at: index) {
            if entry.term == term, !entry.isDamaged { return .durable }
        } else if track.log.start(of: shard) >= index {
            return .durable
        }
        if track.checkpoints[shard.position] >= index { return .durable }
        // Later entries arrived after the damage, so it is certain whether the disk has them.
        return track.isDamaged && index <= track.heldWhenHarmed[shard.position] ? .unknown : .absent
    }

    /// Whether a voter's disk contains the vote for a new leader.
    func ballot(of voter: ReplicaID, for iteration: GroupIteration) -> ElectedByQuorum.Ballot {
        guard let track = track(voter) else { return .none }
        let durable = track.durableVotes[iteration.shard.position]
        if durable.term == iteration.raft.term, durable.vote == iteration.replica { return .granted }
        return durable.term > iteration.raft.term || track.isDamaged ? .unknown : .none
    }
}
