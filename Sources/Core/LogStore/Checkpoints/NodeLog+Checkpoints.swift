import SuanpanClearingModel
import SuanpanLedger

/// A section of a checkpoint file. The section can be read in pieces.
package struct CheckpointSection: Hashable, Sendable {
    package var shard: ShardID
    /// The index of the checkpoint whose file contains the section.
    package var index: LogIndex
    var offset: UInt64
    package var length: UInt64
    package var checksum: UInt32
}

/// A checkpoint whose sections can be read in pieces.
package struct OpenCheckpoint: Sendable {
    package var info: CheckpointInfo
    /// The section with the state, then that with the memtables.
    package var sections: [CheckpointSection]
    package var stateBytes: UInt64 { sections[0].length }
    package var totalBytes: UInt64 { sections.reduce(0) { $0 + $1.length } }
}

extension NodeLog {
    /// The checkpoints of a shard, newest first. Each of them had an undamaged header at the start, or was written
    /// later.
    package func checkpoints(of shard: ShardID) -> [CheckpointInfo] { logs[shardPosition(shard)].checkpoints.infos }

    /// Writes a checkpoint to a temporary file, syncs the file, and then gives it the final name. Ends with the event
    /// `.checkpointDurable` or `.checkpointFailed`.
    ///
    /// Afterwards the log keeps the two newest checkpoints, and those that `keepCheckpoints` has named.
    /// - Precondition: no other checkpoint of this shard is being written. `head` is above the newest checkpoint, and
    ///   all entries up to it are committed.
    package mutating func writeCheckpoint(
        shard: ShardID, at head: SnapshotHead, content: CheckpointContent, ops: inout [DiskOperation]
    ) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(shard)].checkpoints.write(content, at: head, &disk)
    }

    /// Keeps the last checkpoint before each of these entries, in place of those that were kept so far. Returns the
    /// first entry that a replay needs to reach all of them from a checkpoint.
    @discardableResult
    package mutating func keepCheckpoints(of shard: ShardID, before entries: [LogIndex]) -> LogIndex? {
        let shardPosition = shardPosition(shard)
        logs[shardPosition].checkpoints.keptBefore = entries
        return entries.map { logs[shardPosition].checkpoints.last(before: $0)?.index.next ?? $0 }.min()
    }

    /// Reads the newest checkpoint that can be read. Ends with the event `.checkpointLoaded`. Before that,
    /// an event `.checkpointDamaged` comes for each file that cannot be read.
    package mutating func loadCheckpoint(shard: ShardID, ops: inout [DiskOperation], events: inout [LogEvent]) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(shard)].checkpoints.read(isOutline: false, &disk, &events)
    }

    /// Removes all checkpoints of a shard. None may be in use.
    package mutating func removeCheckpoints(of shard: ShardID, ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(shard)].checkpoints.removeAll(&disk)
    }

    /// Finds the checkpoint at `index`, or else the newest one with an undamaged header. Keeps its file until
    /// `closeCheckpoint`. Ends with the event `.checkpointOpened`.
    package mutating func openCheckpoint(
        shard: ShardID, at index: LogIndex? = nil, ops: inout [DiskOperation], events: inout [LogEvent]
    ) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(shard)].checkpoints.read(at: index, isOutline: true, &disk, &events)
    }

    /// Reads a piece of a section of the open checkpoint, and does not check the bytes. Ends with the event
    /// `.checkpointPiece`.
    package mutating func readCheckpoint(
        _ section: CheckpointSection, offset: UInt64, count: Int, token: UInt64, ops: inout [DiskOperation]
    ) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(section.shard)].checkpoints.readPiece(
            section, offset: offset, count: count, token: token, &disk)
    }

    /// Releases the shard's open checkpoint, so its files may be removed.
    package mutating func closeCheckpoint(shard: ShardID, ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(shard)].checkpoints.close(&disk)
    }

    /// Stops using the open checkpoint, because it is damaged. Sends the event `.checkpointDamaged`.
    package mutating func distrustCheckpoint(
        _ section: CheckpointSection, ops: inout [DiskOperation], events: inout [LogEvent]
    ) {
        defer { disk.drain(to: &ops) }
        logs[shardPosition(section.shard)].checkpoints.distrust(section.index, &disk, &events)
    }
}

/// Snapshots that a peer sends. Each piece is written to disk when it arrives, so the node never holds a whole snapshot
/// in memory. The log receives one snapshot at a time.
///
/// ```
/// beginSnapshot ──▶ appendSnapshot … ──▶ finishSnapshot: header, sync, rename ──▶ .checkpointDurable
///   incoming-….part       │ .snapshotWritten                                      or .checkpointFailed
///                         └─ .snapshotFailed or dropSnapshot ──▶ the file is removed
/// ```
/// If the node stops before `finishSnapshot`, the next start removes the file.
extension NodeLog {
    /// Creates the file for a snapshot of the state after `index`. `sectionBytes` are the lengths of the sections.
    package mutating func beginSnapshot(
        shard: ShardID, index: LogIndex, sectionBytes: [UInt64], ops: inout [DiskOperation]
    ) {
        defer { disk.drain(to: &ops) }
        precondition(snapshot == nil, "two snapshots at a time")
        snapshot = IncomingSnapshot(shard: shard, index: index, sectionBytes: sectionBytes, &disk)
    }

    /// Writes the next bytes, one section after the other. Ends with the event `.snapshotWritten` or `.snapshotFailed`.
    /// - Precondition: the sections have room for these bytes.
    package mutating func appendSnapshot(_ bytes: UnsafeRawBufferPointer, ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        precondition(snapshot != nil, "a piece of no snapshot")
        snapshot?.append(bytes, &disk)
    }

    /// Turns the complete snapshot into a checkpoint. Ends with the event `.checkpointDurable` or
    /// `.checkpointFailed`.
    /// - Precondition: as for `writeCheckpoint`.
    package mutating func finishSnapshot(at head: SnapshotHead, version: ClusterVersion, ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        guard let snapshot, snapshot.hasAllBytes else { preconditionFailure("the end of no snapshot, or of a part") }
        self.snapshot = nil
        logs[shardPosition(snapshot.shard)].checkpoints.complete(snapshot, at: head, version: version, &disk)
    }

    /// Gives up the unfinished snapshot, and removes its file.
    package mutating func dropSnapshot(ops: inout [DiskOperation]) {
        defer { disk.drain(to: &ops) }
        snapshot?.drop(&disk)
        snapshot = nil
    }

    mutating func snapshotPiece(
        _ id: UInt64, through: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]
    ) {
        guard let snapshot, snapshot.id == id else { return }
        if case .failed(let error) = result {
            snapshot.drop(&disk)
            self.snapshot = nil
            events.append(.snapshotFailed(snapshot.shard, snapshot.index, error))
        } else if through > 0 {
            events.append(.snapshotWritten(snapshot.shard, snapshot.index, bytes: through))
        }
    }
}
