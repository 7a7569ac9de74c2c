import SuanpanClearingModel

/// The durable part of one replica's log. It follows every write and sync, or reads the files.
///
/// It knows nothing about the process that writes. It regards as durable what the disk has synced.
package final class LogFollower {
    private struct Batch {
        var place: LogPosition
        var end: LogPosition
        var records: [(record: WrittenRecord, membership: Voters?)] = []
    }

    package let replica: ReplicaID
    private let cluster: ClusterID
    private let shardCount: Int
    private var logs: [ReplicaLog]
    private var votesChanged = false
    /// Write batches that are written and not synced yet, oldest first.
    private var pending: [Batch] = []
    /// For each segment, in ascending order, the end of the last write batch that was seen to become durable.
    private var durableEnds: [LogPosition] = []
    private var reader: NodeReader?
    /// Whether nothing was written since all files were read.
    private var isReaderFresh = false
    /// For each shard, the last entry of the last scan.
    private var scannedThrough: [UInt64] = []
    private let findings = Findings()

    package init(replica: ReplicaID, cluster: ClusterID, shardCount: Int) {
        self.replica = replica
        self.cluster = cluster
        self.shardCount = shardCount
        logs = Array(repeating: ReplicaLog(), count: shardCount + 1)
    }

    /// The first problem in this log, found in a write or in the files; `nil` if there is none.
    package var problem: String? { findings.report.problems.first }

    // MARK: Following

    /// Data was written to a segment. Calls `body` with each log record and its payload. The payload is valid only
    /// inside `body`.
    ///
    /// - Returns: what is wrong with the write; `nil` if it is correct. Writes that are not write batches (headers and
    ///   tables of segments) are ignored.
    package func wrote(
        segment: UInt64, offset: UInt64, _ parts: [UnsafeRawBufferPointer],
        _ body: (WrittenRecord, UnsafeRawBufferPointer) -> Void
    ) -> String? {
        isReaderFresh = false
        let place = LogPosition(segment: segment, offset: Int(offset))
        if let end = durableEnds.last(where: { $0.segment == segment }), place < end {
            return "a write at \(place) overwrites what is durable up to \(end.offset)"
        }
        guard let head = parts.first, head.count >= WriteBatchHeader.size,
            let header = WriteBatchHeader(
                head, at: place, cluster: cluster, replica: replica, fileSize: Int(UInt32.max)),
            WriteBatchHeader.size + header.records * WrittenRecord.size <= head.count
        else { return nil }
        var batch = Batch(place: place, end: LogPosition(segment: segment, offset: place.offset + header.length))
        batch.records.reserveCapacity(header.records)
        var part = 1
        var partOffset = head.count
        var fault: String?
        for slot in 0..<header.records {
            guard
                var record = WrittenRecord(
                    head.slice(WriteBatchHeader.size + slot * WrittenRecord.size, WrittenRecord.size)),
                Int(record.shard.rawValue) <= shardCount, record.batch == header.number
            else { return "record \(slot) of the write batch at \(place) is not valid" }
            var payload = UnsafeRawBufferPointer(start: nil, count: 0)
            if record.length > 0 {
                guard part < parts.count, record.offset - Int(offset) == partOffset, record.length == parts[part].count
                else { return "the payload of record \(slot) of the write batch at \(place) is not where it should be" }
                payload = parts[part]
                partOffset += record.length
                part += 1
            }
            record.isGood = payload.crc() == record.checksum
            if !record.isGood {
                fault = "the payload of record \(slot) of the write batch at \(place) has another checksum"
            }
            batch.records.append((record, record.hasVoters ? Voters(payload) : nil))
            body(record, payload)
        }
        if let end = durableEnds.last, place < end {
            fault = "the write batch at \(place) overwrites what is durable up to \(end)"
        }
        while let last = pending.last, last.place >= place { pending.removeLast() }
        pending.append(batch)
        return fault
    }

    /// Everything that was written to this segment so far is durable.
    package func synced(segment: UInt64) {
        // Each segment is synced before the next one is written.
        while let batch = pending.first, batch.place.segment == segment {
            pending.removeFirst()
            for (record, membership) in batch.records {
                if record.kind == .hardState { votesChanged = true }
                let shard = Int(record.shard.rawValue)
                if !logs[shard].apply(record, segment: segment, membership: membership) {
                    findings.problem("a record of shard \(shard), index \(record.index), contradicts the log before it")
                }
            }
            if durableEnds.last?.segment == segment { durableEnds.removeLast() }
            durableEnds.append(batch.end)
        }
    }

    /// Whether a hard state has become durable since the last call.
    package func takeVotesChanged() -> Bool {
        defer { votesChanged = false }
        return votesChanged
    }

    // MARK: Files

    /// Reads the log again from its files, after a power loss or after damage.
    ///
    /// - Parameter isIntact: whether all durable data is undamaged. Then it still must not be overwritten.
    package func restart(from files: any DataFiles, isIntact: Bool) {
        pending = []
        reader = nil
        if !isIntact { durableEnds = [] }
        logs = Array(repeating: ReplicaLog(), count: shardCount + 1)
        guard let reader = scan(files) else { return }
        logs = reader.logs
        votesChanged = true
        isReaderFresh = true
    }

    /// Makes the next scan read all files again, because a process starts or ends. A scan that has just followed a
    /// power loss is reused.
    package func forgetScan() {
        scannedThrough = Array(repeating: 0, count: shardCount + 1)
        if !isReaderFresh { reader = nil }
    }

    /// Reads what is new in the files since the last scan. `nil` if there is no log.
    private func scan(_ files: any DataFiles) -> NodeReader? {
        if reader?.hasLostItsPlace == true { reader = nil }
        if reader == nil {
            let fresh = NodeReader(
                node: replica.node, directory: "node \(replica.node)", files: files, cluster: cluster,
                shardCount: shardCount, findings: findings)
            guard fresh.open() else { return nil }
            reader = fresh
            scannedThrough = Array(repeating: 0, count: shardCount + 1)
        }
        reader?.advance()
        if reader?.isStale == true { reader = nil }
        return reader
    }

    /// Reads what is new in the files since the last scan, while the process may write to them. Calls `body` with every
    /// entry that is new or was replaced, and with whether the files say that it is committed. After `forgetScan` these
    /// are all entries.
    ///
    /// - Returns: `false` if no log could be read.
    package func scan(_ files: any DataFiles, _ body: (ShardID, LogIndex, EntryRef, Bool) -> Void) -> Bool {
        guard let reader = scan(files) else { return false }
        for (shard, log) in reader.logs.enumerated() {
            // Entries that are not known to be committed may have been replaced.
            let first = max(log.base, min(scannedThrough[shard], log.hint)) + 1
            scannedThrough[shard] = log.last
            // The hint must be durable, and must not stand behind records that the files have lost.
            let committed = min(logs[shard].hint, log.hint)
            for index in stride(from: first, through: log.last, by: 1) {
                if let ref = log.ref(index) { body(ShardID(UInt16(shard)), LogIndex(index), ref, index <= committed) }
            }
        }
        return true
    }

    // MARK: What is durable

    /// The last durable entry of a shard.
    package func last(of shard: ShardID) -> LogIndex { LogIndex(logs[Int(shard.rawValue)].last) }

    /// The term of the last durable entry of a shard.
    package func lastTerm(of shard: ShardID) -> Term { Term(logs[Int(shard.rawValue)].endTerm) }

    /// A durable entry; `nil` if there is none at this index, or if it cannot be read.
    package func entry(of shard: ShardID, at index: LogIndex) -> EntryRef? {
        logs[Int(shard.rawValue)].ref(index.rawValue)
    }

    /// The last entry before the durable start of the log.
    package func start(of shard: ShardID) -> LogIndex { LogIndex(logs[Int(shard.rawValue)].startIndex) }

    /// The durable term, vote and commit index.
    package func vote(of shard: ShardID) -> DurableVote { logs[Int(shard.rawValue)].hardState }
}
