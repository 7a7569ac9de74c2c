import ClearingModel

/// Finds the credit of one payment in the log of a node. Meanwhile the node may write.
///
/// It begins with the newest segment, and goes back only as far as it must. Of most entries it reads only the header of
/// their record. Use the leader of a shard: other replicas may have entries that nobody has committed.
package final class RecentLog {
    private struct Entry {
        var record: WrittenRecord
        var file: DataFile
    }

    /// Where a shard has booked a payment for its creditor.
    package struct Credit: Hashable, Sendable {
        /// The number of the batch of credits.
        package var batch: UInt64
        /// The entry that contains the batch.
        package var index: LogIndex
        package var ledgerTime: WallTime
    }

    /// The clocks of two leaders may differ by half of this. In microseconds.
    private static let clockMargin: UInt64 = 1_000_000

    private let reader: NodeReader
    private let replica: ReplicaID
    private let cluster: ClusterID
    private let isOver: () -> Bool

    /// - Parameters:
    ///   - directory: the data directory of the node.
    ///   - isOver: whether the deadline has passed. Then nothing is found.
    package init?(node: NodeID, directory: String, cluster: ClusterID, isOver: @escaping () -> Bool) {
        let reader = NodeReader(
            node: node, directory: directory, cluster: cluster, shardCount: 0, findings: Findings())
        guard reader.open(), let replica = reader.replica else { return nil }
        self.reader = reader
        self.replica = replica
        self.cluster = cluster
        self.isOver = isOver
    }

    /// Where the creditor's shard has booked a payment from another shard. `nil` = it was not found in time.
    ///
    /// The credit is in the first batch of the other shard that names the creditor, and that was closed with the
    /// payment's entry or later.
    ///
    /// - Parameter decision: what the debtor's shard has decided.
    package func credit(of decision: Decision, to creditor: ParticipantID, in home: ShardID) -> Credit? {
        let paidAt = decision.ledgerTime.rawValue
        let begin = WallTime(paidAt - min(paidAt, Self.clockMargin))
        let entries = entries(of: home) { entry in ledgerTime(of: entry).map { $0 <= begin } ?? false }
        let data = entries.filter { $0.record.detail == WrittenRecord.data }
        let first = data.partitionPoint { entry in ledgerTime(of: entry).map { $0 < begin } ?? true }
        let key = SipKey(k0: cluster.high, k1: cluster.low)
        for entry in data.dropFirst(first) {
            if isOver() { return nil }
            let credit = read(entry) { head, _ -> Credit? in
                let batches = head.sections.filter { $0.type == 1 }.compactMap { try? BatchBytes($0.body, key: key) }
                let batch = batches.first { batch in
                    batch.source == Int(decision.shard.rawValue) && batch.cursor.sourceIndex >= decision.index
                        && batch.rows.contains { $0.participant == creditor.rawValue }
                }
                return batch.map {
                    Credit(batch: $0.cursor.number, index: entry.record.index, ledgerTime: WallTime(head.ledgerTime))
                }
            }
            if let credit { return credit }
        }
        return nil
    }

    // MARK: - Entries

    /// The newest entries of a shard, ascending. They go back to one that `isEnough`, or to the first entry of the
    /// shard. Empty if the log does not reach so far, or if the deadline has passed.
    private func entries(of shard: ShardID, backTo isEnough: (Entry) -> Bool) -> [Entry] {
        var found: [Entry] = []
        for number in reader.segments.reversed() {
            guard let older = entries(of: shard, in: number) else { return [] }
            // The newer segment may have replaced the last entries of this one.
            let end = found.first?.record.index ?? LogIndex(.max)
            found = older.filter { $0.record.index < end } + found
            if let first = found.first, first.record.index == LogIndex(1) || isEnough(first) { return found }
        }
        return []
    }

    /// The entries of a shard in one segment, ascending. `nil` if it cannot be read, or if the deadline has passed.
    private func entries(of shard: ShardID, in number: UInt64) -> [Entry]? {
        guard let file = reader.segment(number) else { return nil }
        let size = file.size
        var found: [Entry] = []
        var place = LogPosition(segment: number, offset: FileHeader.size)
        var lastBatch: UInt64 = 0
        while let bytes = file.bytes(place.offset, WriteBatchHeader.size) {
            if isOver() { return nil }
            let header = bytes.withUnsafeBytes {
                WriteBatchHeader($0, at: place, cluster: cluster, replica: replica, fileSize: size)
            }
            guard let header, header.number > lastBatch else { break }
            let table = file.bytes(place.offset + WriteBatchHeader.size, header.records * WrittenRecord.size) ?? []
            for slot in 0..<table.count / WrittenRecord.size {
                let record = table.withUnsafeBytes {
                    WrittenRecord($0.slice(slot * WrittenRecord.size, WrittenRecord.size))
                }
                guard let record, record.kind == .entry, record.shard == shard else { continue }
                // A later leader may have replaced entries.
                while let last = found.last, last.record.index >= record.index { found.removeLast() }
                found.append(Entry(record: record, file: file))
            }
            lastBatch = header.number
            place = LogPosition(segment: number, offset: place.offset + header.length)
        }
        return found
    }

    /// `nil` for an entry without payments and sections.
    private func ledgerTime(of entry: Entry) -> WallTime? {
        guard entry.record.detail == WrittenRecord.data, entry.record.length >= EntryHead.size else { return nil }
        return entry.file.bytes(entry.record.offset + 8, 8).map { bytes in
            WallTime(bytes.withUnsafeBytes { $0.little(0, UInt64.self) })
        }
    }

    /// Reads the payload of an entry. `nil` if it is damaged.
    private func read<Result>(_ entry: Entry, _ body: (EntryHead, UnsafeRawBufferPointer) -> Result?) -> Result? {
        guard let payload = entry.file.bytes(entry.record.offset, entry.record.length) else { return nil }
        return payload.withUnsafeBytes { bytes in
            guard bytes.crc() == entry.record.checksum, let head = try? EntryHead(bytes) else { return nil }
            return body(head, bytes)
        }
    }
}
